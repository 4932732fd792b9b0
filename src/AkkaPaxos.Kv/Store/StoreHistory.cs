using static AkkaPaxos.Kv.Event.Types;

namespace AkkaPaxos.Kv;

/// <summary>The store's revision and its past revisions: compaction, watch events and hashes.</summary>
internal sealed class StoreHistory(Keyspace keys)
{
    public const int ChangesTidiedAtOnce = 10_000; // some milliseconds
    // One response scans this many changes, whether or not they match its watch. That takes well under a millisecond.
    private const int ChangesAtOnce = 4000;
    private const long MaxBumpedRevision = long.MaxValue / 2; // leaves room for as many revisions again

    public long Revision { get; set; }

    /// <summary>Whether a command has asked for history. From then on all nodes have the same, whenever each was upgraded.</summary>
    public bool IsEnabled { get; set; }

    /// <summary>Whether the current operation has written.</summary>
    public bool HasWritten { get; set; }

    /// <summary>The lowest revision that the current operation can read.</summary>
    public long MinReadable { get; set; }

    /// <summary>The revision including the current operation's writes.</summary>
    public long Now => HasWritten ? Revision + 1 : Revision;

    public ResponseHeader Header() => new() { Revision = Now };

    /// <summary>Increases the revision and discards the history.</summary>
    public void Bump(long by) => keys.BeginHistory(Revision = checked(Revision + by));

    public Result Compact(CompactionRequest compaction)
    {
        if (compaction.GoOn && compaction.Revision > Revision && compaction.Revision <= MaxBumpedRevision)
        {
            Bump(compaction.Revision - Revision);
            return new() { Compaction = new() { Header = Header() } };
        }
        // Without history, the keyspace's own mark depends on when this node took or restored a snapshot.
        if (compaction.Revision <= (IsEnabled ? keys.Compacted : Revision)) return new() { Error = KvErrors.Compacted() };
        if (compaction.Revision > Revision) return new() { Error = KvErrors.FutureRevision() };
        keys.Compact(compaction.Revision);
        keys.Tidy(ChangesTidiedAtOnce);
        return new() { Compaction = new() { Header = Header() } };
    }

    /// <summary>The lowest revision that can be read, and watched from; 0 if all can.</summary>
    public long Compacted => Math.Max(0, Start);

    // As with etcd, it is -1 from the start until the first compaction.
    public long Start => IsEnabled ? keys.Compacted : Revision == 1 ? -1 : Revision + 1;

    public Result Events(EventsRequest asked)
    {
        var response = new EventsResponse { Header = Header(), CompactRevision = Compacted, NextRevision = Compacted };
        if (asked.StartRevision >= Compacted) response.NextRevision = AddEvents(response, asked);
        return new() { Events = response };
    }

    /// <summary>Returns the revision at which the next response starts.</summary>
    private long AddEvents(EventsResponse response, EventsRequest asked)
    {
        var range = new KeyRange(asked.Key, asked.RangeEnd);
        var (revision, bytes, looked) = (0L, 0L, 0);
        foreach (var kv in asked.Key.IsEmpty ? keys.ChangesFrom(asked.StartRevision) : keys.ChangesFrom(asked.StartRevision, range))
        {
            // An answer ends between two revisions, as a watch gets all changes of a revision together.
            if (kv.ModRevision != revision && (bytes >= asked.MaxBytes || looked >= ChangesAtOnce) && looked > 0)
                return kv.ModRevision;
            revision = kv.ModRevision;
            looked++;
            if (!asked.Key.IsEmpty && !range.Contains(kv.Key)) continue;
            var change = new Event { Type = VersionedKey.IsDeletion(kv) ? EventType.Delete : EventType.Put, Kv = kv };
            if (asked.PrevKv) change.PrevKv = keys.At(kv.Key, kv.ModRevision - 1);
            response.Events.Add(change);
            bytes += VersionedKey.InAnswer(kv) + (change.PrevKv is { } before ? VersionedKey.InAnswer(before) : 0);
        }
        return Math.Max(asked.StartRevision, Revision + 1);
    }

    public Result Hash(HashKVRequest asked)
    {
        var revision = asked.Revision <= 0 ? Revision : asked.Revision;
        if (revision > Revision) return new() { Error = KvErrors.FutureRevision() };
        if (revision < MinReadable) return new() { Error = KvErrors.Compacted() };
        var digest = keys.DigestOfChangesAt(revision);
        var hash = (uint)(digest ^ (digest >> 32));
        return new() { Hash = new() { Header = Header(), Hash = hash, CompactRevision = Compacted, HashRevision = revision } };
    }
}
