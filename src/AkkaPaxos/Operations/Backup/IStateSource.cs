using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>What a new cluster starts from: a backup file, or the surviving disks of a lost cluster.</summary>
internal interface IStateSource
{
    /// <summary>The full path, for messages.</summary>
    string Location { get; }

    /// <summary>The groups that have data here. The name is empty if the source has one group and does not record which.</summary>
    IReadOnlyList<string> Groups { get; }

    /// <summary>The placed groups that a disk has no usable replica of, or the groups that a partial backup has left out.</summary>
    IReadOnlyList<string> GroupsElsewhere { get; }

    /// <summary>The node whose disk this is, or the lowest of several; null for a backup.</summary>
    NodeId? Survivor { get; }

    /// <summary>Why the source may lack acknowledged writes, one line each.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Reads one of <see cref="Groups"/>.</summary>
    SourceGroup Read(string group);
}

/// <summary>What a source holds of one group.</summary>
/// <param name="SnapshotSlot">The latest snapshot includes every slot below this one; 1 if there is none.</param>
/// <param name="Parts">The snapshot's parts, read on demand; null if there is none, or if the state machine's files hold it.</param>
internal sealed record SourceGroup(long SnapshotSlot, IEnumerable<ReadOnlyMemory<byte>>? Parts)
{
    /// <summary>The node whose disk it is read from; null for a backup.</summary>
    public NodeId? Owner { get; init; }

    /// <summary>The state machine's own files, which must not be changed; null if there are none.</summary>
    public string? StateFolder { get; init; }

    /// <summary>What the acceptor had promised and accepted; nothing for a backup.</summary>
    public DurableAcceptorState Acceptor { get; init; } = new(NodeId.None);

    /// <summary>The members that the old cluster was bootstrapped with; null if they are not known.</summary>
    public Configuration? Founding { get; init; }

    /// <summary>The latest members in the disk's journal; null for a backup, or if they have never changed.</summary>
    public Configuration? Members { get; init; }

    /// <summary>The journal shows that the node had executed every lower slot, even those that its acceptor lacks.</summary>
    public long ExecutedBelow { get; init; }
}
