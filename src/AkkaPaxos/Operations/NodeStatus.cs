using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A node's own status, as returned by <see cref="Paxos.Status"/>.</summary>
/// <param name="NodeId">Its id.</param>
/// <param name="Group">The group's name.</param>
/// <param name="Roles">The status of its roles, in configuration order.</param>
/// <param name="Ballot">The highest ballot that its leader knows of; <see cref="Consensus.Ballot.Bottom"/> before it knows one.</param>
/// <param name="Leader">The leader as seen by this node; <see cref="NodeId.None"/> if none is known.</param>
/// <param name="SlotIn">The next slot for which its replica would propose.</param>
/// <param name="SlotOut">The lowest slot its replica has not executed.</param>
/// <param name="Checksum">The checksum of the replica's state at <paramref name="SlotOut"/>.</param>
/// <param name="SnapshotSlot">Its snapshot on disk covers all lower slots; 1 if it has none.</param>
/// <param name="Peers">All members, including this node, ordered by id.</param>
/// <param name="Problem">
/// Why the node cannot serve (a role is not running, no leader is known, or too few members are reachable); null if it can.
/// </param>
/// <param name="Durability">What an acknowledged write survives here.</param>
/// <param name="Disk">Its disk id; <see cref="DiskId.None"/> until that is known.</param>
/// <param name="ConfigurationVersion">The number of membership changes that led to <paramref name="Peers"/>.</param>
public sealed record NodeStatus(
    NodeId NodeId,
    string Group,
    IReadOnlyList<RoleStatus> Roles,
    Ballot Ballot,
    NodeId Leader,
    long SlotIn,
    long SlotOut,
    ulong Checksum,
    long SnapshotSlot,
    IReadOnlyList<PeerStatus> Peers,
    string? Problem,
    Durability Durability,
    DiskId Disk = default,
    long ConfigurationVersion = 0)
{
    /// <summary>What waits in this node, by its queue.</summary>
    internal IReadOnlyList<(string Queue, long Length)> Queues { get; init; } = [];

    /// <summary>The votes that this node has dropped, by the reason.</summary>
    internal IReadOnlyList<(DroppedVote Why, long Count)> Dropped { get; init; } = [];

    /// <summary>
    /// Whether the node is on its way to serve, and only needs time: it reads its disk, loads its state, or catches up with a leader.
    /// </summary>
    internal bool IsStarting { get; init; }

    /// <summary>
    /// What needs attention although the node is serving, such as a snapshot that does not restore, an upgrade that was rolled back or a
    /// certificate that is about to expire; or null.
    /// </summary>
    public string? Warning { get; init; }

    /// <summary>
    /// How far this node's clock is ahead of the members' median, which it uses instead; negative if it is behind. Zero if it is within
    /// <c>akkapaxos.leader.max-clock-skew</c>.
    /// </summary>
    public TimeSpan ClockSkew { get; init; }

    /// <summary>The group's version of the state machine, as far as this node has executed; 0 if its replica does not answer.</summary>
    public int Version { get; init; }

    /// <summary>The highest version of the state machine that this node's release supports.</summary>
    public int SupportedVersion { get; init; }

    /// <summary>The slot in which the state machine threw, while this node's replica is stopped or skipping it; otherwise null.</summary>
    public long? FailedSlot { get; init; }

    /// <summary>Whether slots of an earlier configuration remain to be executed. They still need a quorum of the earlier voters.</summary>
    internal bool IsReconfiguring { get; init; }

    /// <summary>Why this node cannot vote yet, so that a rolling restart must wait; null if it is ready.</summary>
    public string? NotReady =>
        Problem ?? (Peers.Any(p => p.NodeId == NodeId && !p.Votes) ? "it is a learner and does not vote until it is promoted"
            : IsReconfiguring ? "a membership change has not taken effect yet" : null);

    /// <summary>Joins the warnings that are not null; null if there is none.</summary>
    internal static string? JoinWarnings(params string?[] warnings) =>
        string.Join("; ", warnings.OfType<string>()) is { Length: > 0 } joined ? joined : null;

    /// <summary>
    /// Who is best to lead in the place of the node that does, under <paramref name="next"/>: of the voters that are heard of and may lead,
    /// the one that has executed most.
    /// </summary>
    /// <param name="next">Who votes then.</param>
    /// <param name="members">Who may lead.</param>
    /// <returns><see cref="NodeId.None"/> where there is no such node.</returns>
    internal NodeId Successor(Configuration next, Membership members) => Peers
        .Where(p => p.NodeId != Leader && p.Votes && p.IsReachable && next.HasVoter(p.NodeId) && members.PriorityOf(p.NodeId) > 0)
        .OrderByDescending(p => p.SlotOut).Select(p => p.NodeId).FirstOrDefault();
}

/// <summary>A role of a node.</summary>
/// <param name="Name">Its name in the registry.</param>
/// <param name="IsRunning">Whether it runs now.</param>
/// <param name="Problem">What blocks the role or, if nothing does, why it last failed; null if it never failed.</param>
public sealed record RoleStatus(string Name, bool IsRunning, string? Problem)
{
    /// <summary>The role's custom class; null if it is the built-in one.</summary>
    public string? Class { get; init; }
}

/// <summary>A member as seen by this node.</summary>
/// <param name="NodeId">Its id.</param>
/// <param name="Address">Its Akka address.</param>
/// <param name="IsReachable">Whether this node received a handshake message from it in the last two seconds. Informational only.</param>
/// <param name="IsInCluster">Whether Akka.Cluster lists it as a reachable member. Informational only.</param>
/// <param name="SlotOut">Its replica's last reported slotOut, or 0.</param>
/// <param name="Problem">Its last reported problem; null if there is none, and for this node itself.</param>
/// <param name="IsLinked">Whether messages to it use a direct link; false if they use Akka.Remote, and for this node itself.</param>
/// <param name="Votes">True for a voter, false for a learner.</param>
/// <param name="Disk">Its disk id as registered in the log, or <see cref="DiskId.None"/>.</param>
/// <param name="ClientUrl">Its last reported client URL, or null.</param>
public sealed record PeerStatus(
    NodeId NodeId, string Address, bool IsReachable, bool IsInCluster, long SlotOut, string? Problem = null,
    bool IsLinked = false, bool Votes = true,
    DiskId Disk = default, string? ClientUrl = null)
{
    /// <summary>The highest version of the state machine that it last reported; 0 if it has not since this node started.</summary>
    public int SupportedVersion { get; init; }
}

/// <summary>The node can no longer participate.</summary>
/// <param name="message">One line.</param>
/// <param name="startAgain">Whether restarting the node in a new actor system resolves the failure.</param>
/// <param name="isRemoved">Whether the node stopped only because it was removed from the cluster.</param>
public sealed class NodeFailedException(string message, bool startAgain = false, bool isRemoved = false) : PaxosException(message)
{
    /// <summary>Whether the node stopped only because it was removed from the cluster.</summary>
    public bool IsRemoved { get; } = isRemoved;

    /// <summary>Whether restarting the node in a new actor system resolves the failure.</summary>
    public bool StartAgain { get; } = startAgain;

    /// <summary>
    /// Why this group's replica has stopped, such as a <see cref="StateMachine.StateMachineException"/>; null if the node as a whole has.
    /// If it is set, the process should keep running: its other groups are unaffected, and a restart would fail the same way.
    /// </summary>
    public Exception? ReplicaFailure { get; init; }

    /// <summary>Whether the call needs a local replica, and the placement has put the group on other nodes.</summary>
    internal bool IsElsewhere { get; init; }

    /// <summary>Whether the failure may have damaged any part of the process, so that a new actor system is not enough.</summary>
    internal bool NeedsNewProcess { get; private init; }

    /// <summary>A part of the node ran out of memory, or failed where nothing can restart it.</summary>
    /// <param name="part">What failed.</param>
    /// <param name="cause">Why.</param>
    internal static NodeFailedException Crashed(string part, Exception cause) => new(cause.IsOutOfMemory()
        ? $"{part} ran out of memory with a heap limit of {Heap.Limit >> 20} MiB; restart the process, with more memory if this recurs"
        : $"{part} failed: {cause.GetType().Name}: {cause.OneLine()}; restart the process", startAgain: true)
    { NeedsNewProcess = true };
}
