using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>One deployment in a <see cref="PlacedCluster"/>: the settings that its machines start with, and its own checks.</summary>
internal sealed class Site(PlacementObserver observer)
{
    public PlacementObserver Observer => observer;

    public PlacedClients Clients { get; } = new(observer);

    public ClusterName Name { get; set; } = ClusterName.DefaultFor("Service", "Production");

    /// <summary>Null for the current addresses of the first living machines.</summary>
    public IReadOnlyList<string>? Seeds { get; set; }

    /// <summary>What a restore or recovery has left on its disks; null if there was none.</summary>
    public Placement.Proto.Origin? Origin { get; init; }

    /// <summary>The other deployment in the network; null if there is none.</summary>
    public Site? Neighbor { get; set; }

    /// <summary>Whether the neighbor was recovered from this one, and so may stop it.</summary>
    public bool IsReplaced { get; set; }
}
