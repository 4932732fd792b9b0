using System.Collections.Immutable;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>How far a group is on its way into service.</summary>
internal enum GroupStage
{
    /// <summary>No node is known to hold it.</summary>
    Unplaced,

    /// <summary>Its voters may bootstrap it. No call is routed to it, so the attempt can be abandoned.</summary>
    Creating,

    /// <summary>It has had a leader, and may have data. This is final, unless its set is dropped or was never written to.</summary>
    Established,
}

/// <summary>A former member that still has data of a group. It is not added again before it has erased that.</summary>
/// <param name="RemovedIn">A configuration that lacks the node. It may erase its data once that one has settled.</param>
/// <param name="RecordedAt">The version of the map that recorded the departure, which identifies it.</param>
internal sealed record Departure(long RemovedIn, long RecordedAt);

/// <summary>An operator has started a group again on one node, from a surviving replica or a backup.</summary>
/// <param name="Epoch">The epoch at which it began. A replica whose disk began at a lower one is fenced.</param>
/// <param name="Node">Its first voter, which has prepared the state.</param>
/// <param name="Founding">Its first configuration.</param>
/// <param name="Absent">The nodes that keep their fenced replicas, because those may have writes that the recovery lacks.</param>
internal sealed record GroupRecovery(long Epoch, NodeId Node, Configuration Founding, ImmutableSortedSet<NodeId> Absent);

/// <summary>
/// One group in the <see cref="ClusterMap"/>. Once the group is established, its members are facts that its leader has reported from the
/// group's own log. Only <see cref="Target"/> and <see cref="NextLeader"/> are plans.
/// </summary>
internal sealed record GroupRecord(string Name, string Set)
{
    public GroupStage Stage { get; init; }

    /// <summary>The version of the map in which its creation began; 0 if it was adopted.</summary>
    public long Attempt { get; init; }

    /// <summary>A hash of its initial members and their disks, which tells it from an abandoned attempt.</summary>
    public ulong Identity { get; init; }

    /// <summary>The version of the configuration that has <see cref="Voters"/> and <see cref="Learners"/>.</summary>
    public long Configuration { get; init; }

    /// <summary>The latest configuration whose voters need nothing from former members any more (M3).</summary>
    public long Settled { get; init; }

    public ImmutableSortedSet<NodeId> Voters { get; init; } = [];

    public ImmutableSortedSet<NodeId> Learners { get; init; } = [];

    /// <summary>The voters that the master wants.</summary>
    public ImmutableSortedSet<NodeId> Target { get; init; } = [];

    /// <summary>The epoch of the latest leader that has reported.</summary>
    public long Epoch { get; init; }

    /// <summary>The voter that should take over from <see cref="Leader"/>; none if that one may stay.</summary>
    public NodeId NextLeader { get; init; }

    public ImmutableSortedDictionary<NodeId, Departure> Departures { get; init; } = ImmutableSortedDictionary<NodeId, Departure>.Empty;

    /// <summary>Its latest recovery in this cluster; null if there was none.</summary>
    public GroupRecovery? Recovery { get; init; }

    /// <summary>The version of its state machine, or the one that it is about to upgrade to; 0 if none is recorded yet.</summary>
    public int Version { get; init; }

    /// <summary>The version of the map that last changed this record.</summary>
    public long ChangedAt { get; init; }

    public NodeId Leader => Ballot.OfEpoch(Epoch).Leader;

    public ImmutableSortedSet<NodeId> Members => Voters.Union(Learners);

    /// <summary>Whether the members are not yet those that the master wants.</summary>
    public bool IsMoving => !Learners.IsEmpty || !Target.SetEquals(Voters);

    public bool HasMember(NodeId node) => Voters.Contains(node) || Learners.Contains(node);

    /// <summary>Whether a node has data of the group, or is about to get some.</summary>
    public bool Involves(NodeId node) => HasMember(node) || Target.Contains(node) || Departures.ContainsKey(node);
}
