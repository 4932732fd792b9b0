using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Placement;

/// <summary>What a node gives its <see cref="PlacementAgent"/>.</summary>
/// <param name="Self">The node, with the names of its sets.</param>
/// <param name="IsHost">Whether it holds groups. Otherwise it only routes.</param>
/// <param name="Settings">The settings.</param>
/// <param name="Groups">All placed groups that it starts with, including the placement group.</param>
/// <param name="Members">The addresses in <c>akkapaxos.members</c>, or of a restore. Bootstrap waits for their data.</param>
/// <param name="Session">Its session with the placement group.</param>
/// <param name="Host">The node.</param>
/// <param name="Held">Runs its groups.</param>
/// <param name="Draw">Returns a random number.</param>
/// <param name="Publish">Receives the agent's state after each change.</param>
internal sealed record AgentContext(NodeRecord Self, bool IsHost, PlacementSettings Settings, IReadOnlyList<PlacedGroup> Groups,
    IReadOnlyList<string> Members, PaxosSession Session, IPlacementHost Host, HeldGroups Held, Func<ulong> Draw,
    Action<AgentState> Publish)
{
    /// <summary>The addresses through which the node finds its cluster; empty if its actor system has another way.</summary>
    public required IReadOnlyList<string> Seeds { get; init; }

    /// <summary>Whether the seeds are its member list, and only the application may join an Akka cluster, which it may never do.</summary>
    public bool MayLackAkkaCluster { get; init; }

    /// <summary>What a restore or recovery has left on its disk; null if there was none.</summary>
    public Proto.Origin? Origin { get; init; }

    /// <inheritdoc cref="Deployment.Environment"/>
    public string Environment { get; init; } = "";

    public Pool Pool { get; init; } = Pool.Default;

    public Deployment Deployment => field ??= new(Self.ClusterName, [.. Seeds], Self.Sets) { Environment = Environment, Pool = Pool };

    /// <summary>Creates this node's <see cref="OmittedSets"/>, from the arguments of that constructor.</summary>
    public Func<ClusterMap, IReadOnlyDictionary<NodeId, Located>, NodeRecord, Pool, OmittedSets> NewOmittedSets { get; init; } =
        (map, answers, self, pool) => new(map, answers, self, pool);

    /// <summary>Its release of each set's state machine.</summary>
    public required IReadOnlyDictionary<string, Release> Releases { get; init; }

    /// <summary>Returns the slot_out of the local replica of the placement group; null unless there is one and it is quiescent.</summary>
    public required Func<long?> QuiescentSlot { get; init; }

    /// <summary>A data directory next to its own that may be its earlier one; null if there is none.</summary>
    public string? UnusedDirectory { get; init; }

    /// <summary>The state machines and entity types that it runs with a member list.</summary>
    public IReadOnlyList<string> Unplaced { get; init; } = [];

    /// <summary>Those that its release omits, and whose data it may have from before placement or from a restore.</summary>
    public IReadOnlyList<string> Omitted { get; init; } = [];

    /// <summary>Whether the node knows that it has had data, which is gone.</summary>
    public bool HasLostDirectory { get; init; }

    /// <summary>Whether its id may come from a member list or a cluster of one, so that its data may be older than any placement.</summary>
    public bool MayAdopt { get; init; }
}

/// <summary>What an agent knows.</summary>
/// <param name="Map">The latest map; null if it has none.</param>
/// <param name="Members">The members of the Akka cluster.</param>
/// <param name="Problem">Why the map is missing or may be stale; null if it is current.</param>
internal sealed record AgentState(ClusterMap? Map, ClusterMembers Members, string? Problem)
{
    public NodeLocations Locations { get; init; } = NodeLocations.None;

    /// <summary>The other nodes of this cluster that answer, including routers and nodes that have not registered yet.</summary>
    public IReadOnlyList<Located> Peers { get; init; } = [];

    /// <summary>What this node answers about its releases now.</summary>
    public Func<IEnumerable<Proto.SetRelease>> Releases { get; init; } = () => [];

    /// <summary>The addresses of the nodes of other clusters that answer.</summary>
    public IReadOnlyList<string> Foreign { get; init; } = [];

    /// <summary>Whether the placement group has confirmed the map in the last few seconds.</summary>
    public bool IsCurrent { get; init; }

    /// <inheritdoc cref="FirstRollout.Excuse"/>
    public string? RolloutExcuse { get; init; }

    /// <inheritdoc cref="Arrival.WhyPending"/>
    public string? WhyNewcomerWaits { get; init; }

    /// <summary>Why this node's release keeps it from getting ready, which stalls a rollout; null if it does not.</summary>
    public string? WhyReleaseStalls { get; init; }

    /// <inheritdoc cref="GracefulStop.Verdict"/>
    public StopVerdict? Stop { get; init; }

    /// <summary>Whether this node plans the moves.</summary>
    public bool IsMaster { get; init; }

    /// <summary>Why calls of this node cannot succeed until an operator acts; null if they can.</summary>
    public string? Refusal { get; init; }

    /// <summary>Whether the <see cref="Refusal"/> is that a recovered cluster has replaced this one.</summary>
    public bool IsFenced { get; init; }

    /// <inheritdoc cref="PlacementMaster.Repairs"/>
    public IReadOnlyList<(NodeId Node, TimeSpan At)> Repairs { get; init; } = [];

    /// <summary>Problems of the cluster that other nodes may not know of.</summary>
    public IReadOnlyList<string> Alerts { get; init; } = [];
}
