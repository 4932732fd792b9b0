using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// One log of a simulated cluster, with roles, clients and invariants of its own. The groups of a node share its actor system, its disk,
/// its clock and its links, so each fault befalls them all.
/// </summary>
/// <param name="number">Its number, from 1.</param>
/// <param name="founding">Who founds it.</param>
/// <param name="nodes">The nodes that run its roles, spare ones among them.</param>
/// <param name="observer">Checks its invariants.</param>
internal sealed class SimulatedGroup(int number, Configuration founding, IReadOnlyList<int> nodes, ClusterObserver observer)
{
    /// <summary>The name of the first group.</summary>
    public const string First = "default";

    public string Name { get; } = NameOf(number);

    /// <summary>What stands before the names of its roles: <c>g2.acceptor</c>. The first group's have nothing there.</summary>
    public string Prefix { get; } = number == 1 ? "" : $"{NameOf(number)}.";

    public Configuration Founding => founding;

    public IReadOnlyList<int> Nodes => nodes;

    public ClusterObserver Observer => observer;

    public ClientCounts Clients { get; } = new();

    /// <summary>By node, what its latest life knows of the members, where nodes have no introductions.</summary>
    public SortedDictionary<string, Membership> Memberships { get; } = new(StringComparer.Ordinal);

    /// <summary>By node, the lease of its latest life.</summary>
    public SortedDictionary<string, MasterLease> Masters { get; } = new(StringComparer.Ordinal);

    /// <summary>By node, the condition of the replica in its latest life.</summary>
    public Dictionary<string, ReplicaHealth> Health { get; } = [];

    /// <summary>By node, the pace of the roles in its latest life.</summary>
    public Dictionary<string, TickSource> Ticks { get; } = [];

    /// <summary>By node, the result of the monitor in its latest life; null if it has none.</summary>
    public Dictionary<string, LivePeers?> LivePeers { get; } = [];

    /// <summary>The nodes that have left the group, and do not run it until they are members again.</summary>
    public HashSet<string> Dismissed { get; } = [];

    /// <inheritdoc cref="SimulationSettings.Versions"/>
    public MemberVersions? Versions { get; init; }

    /// <summary>Compares the replicas of a test's own state machine.</summary>
    public ReplicaComparison Comparison { get; } = new(observer);

    public static string NameOf(int number) => number == 1 ? First : $"g{number}";

    /// <summary>The seed of its roles and clients.</summary>
    public int Seed(int ofCluster) => number == 1 ? ofCluster : SeededChance.Seed(ofCluster, Name);
}
