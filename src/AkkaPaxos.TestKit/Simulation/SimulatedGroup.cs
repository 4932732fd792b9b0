using AkkaPaxos.Consensus;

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
    public string Prefix => PrefixOf(Name);

    public Configuration Founding => founding;

    public IReadOnlyList<int> Nodes => nodes;

    public ClusterObserver Observer => observer;

    public required PoisonedEntry Poison { get; init; }

    public ClientCounts Clients { get; } = new();

    /// <summary>The nodes that have left the group, and do not run it until they are members again.</summary>
    public HashSet<string> Dismissed { get; } = [];

    /// <summary>Compares the replicas of a test's own state machine.</summary>
    public ReplicaComparison Comparison { get; } = new(observer);

    public static string PrefixOf(string group) => group == First ? "" : $"{group}.";

    public static string NameOf(int number) => number == 1 ? First : $"g{number}";

    /// <summary>The seed of its roles and clients.</summary>
    public int Seed(int ofCluster) => number == 1 ? ofCluster : SeededChance.Seed(ofCluster, Name);
}
