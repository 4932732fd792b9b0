using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>A disk's progress in joining a cluster.</summary>
internal enum DiskStage
{
    /// <summary>The disk has not been read yet, or is unusable.</summary>
    Unknown,

    /// <summary>The disk is empty.</summary>
    Empty,

    /// <summary>The disk has recorded the bootstrap configuration, and waits until every member has.</summary>
    Recorded,

    /// <summary>The disk belongs to a cluster.</summary>
    Member,
}

/// <summary>
/// A node's description of its disk in each <see cref="Hello"/>. Other members use it to decide whether the node's votes count.
/// </summary>
/// <param name="Stage">The disk's progress in joining a cluster.</param>
/// <param name="Start">The disk's current start.</param>
/// <param name="Window">The window that the node would bootstrap a cluster with.</param>
/// <param name="Founding">The bootstrap configuration; null if the disk has recorded none.</param>
/// <param name="Known">The latest recorded start of this node, each member, and each former member that is reachable.</param>
/// <param name="Configurations">Its <see cref="ConfigurationHistory.Abridged"/> history; null if the members have never changed.</param>
internal sealed record DiskClaim(
    DiskStage Stage, DiskStart Start, long Window, Configuration? Founding, IReadOnlyList<KnownStart> Known,
    ConfigurationHistory? Configurations = null)
{
    /// <summary>
    /// Whether the node has read everything that its roles need from the disk. Without this flag, several nodes with corrupt disks could
    /// each assume that the others are intact and discard their own data.
    /// </summary>
    public bool IsSound { get; init; }

    /// <summary>The quorum system that the node would bootstrap a cluster with.</summary>
    public QuorumSystem Quorums { get; init; } = QuorumSystem.Majority;

    /// <summary>See <see cref="FoundingRecorded.Epoch"/>.</summary>
    internal long FoundingEpoch { get; init; }

    /// <summary>The restores that its history began with.</summary>
    internal RestoreIds Restores { get; init; } = RestoreIds.None;
}

/// <summary>The latest start of a member's disk, and the nodes that have acknowledged it. Other nodes relay this.</summary>
/// <param name="Node">The member.</param>
/// <param name="Start">Its start.</param>
/// <param name="By">The nodes that have the start on disk.</param>
internal sealed record KnownStart(NodeId Node, DiskStart Start, IReadOnlyList<NodeId> By);
