using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>What a node gives each role that it creates. A role knows nothing else of its surroundings.</summary>
/// <param name="Self">The node's number.</param>
/// <param name="Group">The log's name.</param>
/// <param name="Membership">Who votes on, leads and learns which slot.</param>
/// <param name="Peers">References to the other roles, here and on other nodes.</param>
/// <param name="Settings">The protocol's settings.</param>
/// <param name="StateMachine">Creates an empty state machine; called at each start of the replica, and to check a snapshot.</param>
/// <param name="Seed">Seeds the role's random numbers: differs by node, repeats with <c>akkapaxos.random-seed</c>.</param>
public sealed record RoleContext(
    NodeId Self,
    string Group,
    Membership Membership,
    IPeerDirectory Peers,
    ProtocolSettings Settings,
    Func<IStateMachine> StateMachine,
    int Seed)
{
    /// <summary>
    /// How long after its start the role does not write to its journal, because the journal refused the last write. The role serves
    /// meanwhile with what it has on disk, and does not answer what it would have to write down first.
    /// </summary>
    public TimeSpan WritesAfter { get; init; }

    /// <summary>The disk that the role's journal is on; <see cref="DiskId.None"/> where the disk has no id.</summary>
    public DiskId Disk { get; init; }

    /// <summary>Where a custom role declares what it has promised, accepted and decided.</summary>
    public ProtocolReport Report { get; internal init; } = ProtocolReport.None;

    /// <summary>Whether no other node is expected to lead, because the cluster is new or this node is its only voter.</summary>
    internal bool ElectsAtStart { get; init; }

    /// <summary>Whether the replica is an <see cref="ICompactingReplica"/>.</summary>
    internal bool HasCompactingReplica { get; init; }

    /// <summary>The role under whose persistence id snapshots are stored. A custom replica has its own id for its journal.</summary>
    internal string SnapshotOwner => HasCompactingReplica ? "snapshotter" : "replica";

    /// <summary>The folder for the files of a state machine that keeps its own (<see cref="IDurableStateMachine"/>).</summary>
    internal string StateFolder { get; init; } = "";

    /// <summary>Where the role says how its journal and snapshots do, for its node to read.</summary>
    public StoreWatch Store { get; init; } = new();

    /// <summary>Where the leader says until when its node is the master.</summary>
    internal MasterLease Master { get; init; } = new();

    /// <summary>The lease that a leader asks for. Reads use it only if it is <see cref="ProtocolSettings.ReadLease"/>.</summary>
    internal TimeSpan Lease => Master.IsWanted ? MasterLease.DurationBy(Settings) : Settings.ReadLease;

    /// <inheritdoc cref="IRoleHost"/>
    internal IRoleHost Host { get; init; } = IRoleHost.None;

    /// <summary>
    /// Whether the acceptor sends <see cref="Learned"/> before it journals the pvalue, so that the replica runs on the thread that received
    /// the value. Off with custom roles and in scenarios with a sync delay, which may rely on the order.
    /// </summary>
    internal bool SharesValuesEarly { get; init; }

    /// <summary>The condition of the node's replica.</summary>
    internal ReplicaHealth Health { get; init; } = new();

    /// <summary>
    /// Whether the standard leader gives finished commanders and confirmers new work. Off in explorations, whose states would multiply.
    /// </summary>
    internal bool ReusesChildren { get; init; }

    /// <summary>PMMC's WINDOW: as the node is set, and never beyond the slots whose configuration is known.</summary>
    public long Window => Math.Min(Settings.Window, Membership.Latest.Window);

    /// <summary>
    /// Serves the node's own long polls, such as the store's watches. A replica that does not derive from the standard one calls this after
    /// it has applied operations, and for every <see cref="INodeMessage"/> that it does not know.
    /// </summary>
    public void NotifySubscribers(IStateMachine state, AppliedAt at) => Host.NotifySubscribers(state, at, (_, _) => { });

    /// <summary>Makes the subscribers of <see cref="NotifySubscribers"/> ask again. Call it when the state machine is replaced.</summary>
    public void EndSubscriptions() => Host.EndSubscriptions();

    /// <summary>The persistence id of this node's <paramref name="role"/>: <c>paxos-default-1-acceptor</c>.</summary>
    public string PersistenceId(string role) => PersistenceId(Group, Self, role);

    /// <summary>The persistence id of a node's role.</summary>
    internal static string PersistenceId(string group, NodeId node, string role) => $"paxos-{group}-{node}-{role}";

    /// <summary>The group in a persistence id; null if the id is not that of this node and role.</summary>
    internal static string? FindGroupOf(string id, NodeId node, string role) =>
        id.StartsWith("paxos-", StringComparison.Ordinal) && $"-{node}-{role}" is var end && id.EndsWith(end, StringComparison.Ordinal)
            ? id["paxos-".Length..^end.Length] : null;

    internal static bool IsPersistenceIdOf(string role, string id) => id.EndsWith($"-{role}", StringComparison.Ordinal);

    /// <summary>The path of a node's role: <c>akka.tcp://akkapaxos@10.0.0.1:4053/user/paxos/default/replica</c>.</summary>
    internal static string PathOf(string address, string group, string role) => $"{address}/user/paxos/{group}/{role}";

    /// <summary>This node's clock, or the members' median if that differs too much.</summary>
    internal DateTimeOffset CorrectedTime(Akka.Actor.ITimeProvider clock) =>
        Membership.Clocks.Correct(clock.Now, clock.MonotonicClock, Settings.MaxClockSkew);
}
