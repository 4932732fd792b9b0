using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>The nodes of a <see cref="PlacedCluster"/>, which are named n1, n2, ..., and the settings that they share.</summary>
/// <param name="Nodes">The number of nodes, including those that join later.</param>
/// <param name="Groups">The number of entity groups.</param>
/// <param name="Protocol">Keys of <c>akkapaxos</c>, as HOCON.</param>
internal sealed record ClusterShape(int Nodes, int Groups, string Protocol)
{
    /// <summary>Slow timers and a small window keep a run cheap. Frequent snapshots make moves transfer state.</summary>
    public const string Cheap = """
        leader { heartbeat-interval = 150ms, timeout = 450ms }
        resend-interval = 250ms, progress-interval = 200ms, window = 4
        snapshot { slots = 30, keep-slots = 5 }
        """;

    public int Replicas { get; init; } = 3;

    public int PlacementReplicas { get; init; } = 3;

    /// <summary>The number of zones, over which the nodes are spread in turn; 0 if they name none.</summary>
    public int Zones { get; init; }

    /// <summary>The number of the last nodes that only route.</summary>
    public int Routers { get; init; }

    public int MaxMoves { get; init; } = 4;

    public TimeSpan RepairAfter { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The longest time that a node takes to learn of a change in the Akka cluster.</summary>
    public TimeSpan GossipDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest time for one step of writing a snapshot. A large state takes long to save, and so does its move.</summary>
    public TimeSpan SnapshotDelay { get; init; }

    /// <summary>A node's memory budget, which may be lower than the setting allows; null for the default.</summary>
    public long? Memory { get; init; }

    public IEnumerable<NodeId> Ids => Enumerable.Range(1, Nodes).Select(id => new NodeId(id));

    public GroupSet Entities => new("entities", Groups, Replicas, "store");

    /// <summary>Whether <see cref="Entities"/> exists. Otherwise the machines run only their <see cref="Machine.Service"/>.</summary>
    public bool HasStore { get; init; } = true;

    /// <summary>Whether a single state machine is placed too.</summary>
    public bool HasStateMachine { get; init; }

    /// <summary>The sets that run the simulator's store, which clients call and faults strike.</summary>
    public IEnumerable<GroupSet> StoreSets =>
        !HasStore ? [] : HasStateMachine ? [Entities, new("machine", 0, Replicas, "store")] : [Entities];

    public IEnumerable<string> StoreGroups => StoreSets.SelectMany(set => set.GroupNames);

    public IEnumerable<GroupSet> Sets => [.. StoreSets, new(ClusterMap.PlacementGroup, 0, PlacementReplicas, "placement")];

    public static string NameOf(NodeId node) => $"n{node}";

    public bool IsHost(NodeId node) => node.Value <= Nodes - Routers;

    public string ZoneOf(NodeId node) => Zones == 0 ? "" : $"z{node.Value % Zones}";

    public override string ToString() => $"{Nodes} nodes ({Routers} only route) in {Zones} zones, {Groups} groups "
        + $"{(HasStateMachine ? "and a state machine " : "")}of {Replicas}, a placement group of {PlacementReplicas}, max-moves {MaxMoves}";
}
