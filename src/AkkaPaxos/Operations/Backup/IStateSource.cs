using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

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

    /// <summary>The cluster that it comes from; null if it does not record one.</summary>
    ClusterInfo? Cluster { get; }

    /// <summary>The groups of each set that had been regrouped.</summary>
    IReadOnlyList<BackupHeader.Layout> Layouts { get; }

    /// <summary>Why the source may lack acknowledged writes, one line each.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Reads one of <see cref="Groups"/>.</summary>
    SourceGroup Read(string group);

    /// <summary>How far a group's data goes, even if it is a replica that has moved away; null if there is none.</summary>
    SourcePosition? PositionOf(string group);
}

internal static class StateSources
{
    /// <summary>Whether a source knows of a set's groups, even if it lacks their data.</summary>
    public static bool Lists(this IStateSource source, string set) =>
        source.Groups.Concat(source.GroupsElsewhere).Any(group => GroupRange.NumberOf(group, set) is not null);

    /// <summary>The groups that a source's entities of a set are spread over, as far as it lists them.</summary>
    public static GroupRange RangeOf(this IStateSource source, string set) =>
        source.Layouts.FirstOrDefault(layout => layout.Set == set) is { } saved ? new(saved.Offset, saved.Count)
        : new(0, source.Groups.Concat(source.GroupsElsewhere).Max(group => GroupRange.NumberOf(group, set)) ?? 1);

    /// <summary>Whether a source has a set from after a regrouping that other data of that set precedes.</summary>
    /// <param name="source">The source.</param>
    /// <param name="set">The set.</param>
    /// <param name="offset">See <see cref="GroupRange.Offset"/>; that of the other data.</param>
    /// <param name="foundingEpoch">See <see cref="SourcePosition.FoundingEpoch"/>. A restore may have undone the regrouping.</param>
    public static bool HasLaterLayout(this IStateSource source, string set, int offset, long foundingEpoch) =>
        source.RangeOf(set) is var range && range.Offset > offset
        && range.NamesIn(set).Any(group => source.PositionOf(group)?.Epoch >= foundingEpoch);
}

/// <summary>How far one source's data of a group goes.</summary>
/// <param name="FoundingEpoch">For a disk, the epoch of the restore or recovery that it belongs to; otherwise 0.</param>
/// <param name="EndSlot">It has every slot below this one.</param>
/// <param name="Epoch">The highest epoch that it knows of.</param>
/// <param name="LastWrite">The time of its last slot; null if that is unknown.</param>
internal sealed record SourcePosition(long FoundingEpoch, long EndSlot, long Epoch, DateTimeOffset? LastWrite)
{
    /// <summary>Whether this backup has writes that a disk lacks. Slots restart from a restore's source, but epochs only grow.</summary>
    public bool IsNewerThan(SourcePosition disk) => Epoch >= disk.FoundingEpoch && (EndSlot > disk.EndSlot || Epoch > disk.Epoch);
}

/// <summary>What a source holds of one group.</summary>
/// <param name="SnapshotSlot">The latest snapshot includes every slot below this one; 1 if there is none.</param>
/// <param name="Parts">The snapshot's parts, read on demand; null if there is none, or if the state machine's files hold it.</param>
internal sealed record SourceGroup(long SnapshotSlot, IEnumerable<ReadOnlyMemory<byte>>? Parts)
{
    /// <summary>The full path of its file or directory.</summary>
    public string Location { get; init; } = "";

    /// <summary>See <see cref="SourcePosition.FoundingEpoch"/>.</summary>
    public long FoundingEpoch { get; init; }

    /// <summary>The node whose disk it is read from; null for a backup.</summary>
    public NodeId? Owner { get; init; }

    /// <summary>The state machine's own files, which must not be changed; null if there are none.</summary>
    public string? StateFolder { get; init; }

    /// <summary>For a group that a restore regroups, the operations that fill it after its snapshot.</summary>
    public IEnumerable<byte[]> Imports { get; init; } = [];

    /// <summary>What the acceptor had promised and accepted; nothing for a backup.</summary>
    public DurableAcceptorState Acceptor { get; init; } = new(NodeId.None);

    /// <summary>The members that the old cluster was bootstrapped with; null if they are not known.</summary>
    public Configuration? Founding { get; init; }

    /// <summary>For a disk, the restores that its history began with.</summary>
    public RestoreIds Restores { get; init; } = RestoreIds.None;

    /// <summary>The latest members in the disk's journal; null for a backup, or if they have never changed.</summary>
    public Configuration? Members { get; init; }

    /// <summary>The journal shows that the node had executed every lower slot, even those that its acceptor lacks.</summary>
    public long ExecutedBelow { get; init; }

    /// <summary>Whether its database is known to have lost writes, which explains missing slots.</summary>
    public bool HasGoneBack { get; init; }

    /// <summary>Reads the snapshot's first part, unless later slots tell the position.</summary>
    public SourcePosition Position
    {
        get
        {
            var slots = Acceptor.ValuesFrom(SnapshotSlot).ToList();
            var time = slots.Max(pvalue => pvalue.Value.Stamp?.Time);
            var first = time is null && Parts is not null ? StateMachine.Proto.State.Parser.ParseFrom(Parts.First().Span) : null;
            return new(FoundingEpoch, Math.Max(ExecutedBelow, SnapshotSlot + slots.Count),
                Math.Max(Acceptor.Ballot.Epoch, first?.Epoch ?? 0),
                first is { TimeMs: > 0 } ? DateTimeOffset.FromUnixTimeMilliseconds(first.TimeMs) : time);
        }
    }
}
