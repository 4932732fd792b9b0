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

    /// <summary>The node's budget. Reading its parts visits every group, so the status of each group must not do that.</summary>
    internal MemoryBudget? MemoryBudget { get; init; }

    /// <summary>The votes that this node has dropped, by the reason.</summary>
    internal IReadOnlyList<(DroppedVote Why, long Count)> Dropped { get; init; } = [];

    /// <summary>
    /// Whether the node is on its way to serve, and only needs time: it reads its disk, loads its state, or catches up with a leader.
    /// </summary>
    internal bool IsStarting { get; init; }

    /// <summary>Whether a command or query has been blocking the replica for seconds.</summary>
    internal bool IsBlocked { get; init; }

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

    /// <summary>The upgrade that a group with a member list waits for; otherwise null.</summary>
    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>The slot in which the state machine threw, while this node's replica is stopped or skipping it; otherwise null.</summary>
    public long? FailedSlot { get; init; }

    /// <summary>The messages and effects in this node's replica, about a second ago; null if the class has none, or unknown.</summary>
    public OutboxStatus? Outbox { get; init; }

    /// <summary>Whether slots of an earlier configuration remain to be executed. They still need a quorum of the earlier voters.</summary>
    internal bool IsReconfiguring { get; init; }

    /// <summary>See <see cref="RestoreGate"/>. A placed group reports this as a warning, because the node has other groups.</summary>
    internal string? WhyWritesWait { get; init; }

    /// <summary>Why a rolling restart must wait, for example because this node cannot vote yet; null if it is ready.</summary>
    public string? NotReady =>
        Problem ?? (Peers.Any(p => p.NodeId == NodeId && !p.Votes) ? "it is a learner and does not vote until it is promoted"
            : IsReconfiguring ? "a membership change has not taken effect yet" : WhyWritesWait);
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
