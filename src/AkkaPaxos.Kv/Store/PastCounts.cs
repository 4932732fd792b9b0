using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Counts the keys of ranges at past revisions. Each page of a list has the count of all remaining keys, so this remembers recent counts,
/// and subtracts the keys that a list has passed since its previous page. A keyspace shares it with its frozen copies, on any thread.
/// </summary>
/// <remarks>Invariant: the keys of a past revision never change, so a remembered count holds as long as its revision is readable.</remarks>
internal sealed class PastCounts
{
    private const int MaxLists = 64;
    private const int MinRememberedSteps = 256; // cheaper counts would only displace those of long lists
    private const int MaxRememberedKeyBytes = 8 << 10;

    private readonly List<Page> _pages = []; // the oldest first; guarded by its own lock

    /// <summary>Is given each sequence of versions that a count reads, and may cancel it.</summary>
    public delegate IEnumerable<KeyValue> Scan(IEnumerable<KeyValue> versions);

    private sealed record Page(long Revision, ByteString Start, ByteString End, int Count);

    /// <summary>Counts without what is remembered: it undoes the later changes, unless they outnumber the keys.</summary>
    public static int CountDirectly(Keyspace keyspace, KeyRange keys, long revision, Scan scan)
    {
        if (keyspace.CountChangesFrom(revision + 1) > CountEverIn(keyspace, keys)) return scan(keyspace.At(keys, revision)).Count();
        return keyspace.CountIn(keys) - scan(keyspace.ChangesFrom(revision + 1)).Sum(KeysAdded);

        int KeysAdded(KeyValue change) => change.Version > 1 || !keys.Contains(change.Key) ? 0 : VersionedKey.IsDeletion(change) ? -1 : 1;
    }

    /// <summary>Counts the keys of a range at its revision, which must be past and readable.</summary>
    public int CountAndRemember(Keyspace keyspace, RangeRequest range, Scan scan)
    {
        var keys = new KeyRange(range.Key, range.RangeEnd);
        var steps = Math.Min(keyspace.CountChangesFrom(range.Revision + 1), CountEverIn(keyspace, keys));
        if (steps < MinRememberedSteps || range.Key.Length + range.RangeEnd.Length > MaxRememberedKeyBytes)
            return CountDirectly(keyspace, keys, range.Revision, scan);

        var previous = NearestPage(keyspace, range, steps);
        var count = previous is var (page, passed)
            ? page.Count - scan(keyspace.At(passed, range.Revision)).Count()
            : CountDirectly(keyspace, keys, range.Revision, scan);
        lock (_pages)
        {
            if (previous is { } replaced) _pages.Remove(replaced.Page);
            if (_pages.Count == MaxLists) _pages.RemoveAt(0);
            _pages.Add(new(range.Revision, range.Key, range.RangeEnd, count));
        }
        return count;
    }

    /// <summary>The page from which a range's count follows in the fewest steps; null if none needs fewer than those given.</summary>
    private (Page Page, KeyRange Passed)? NearestPage(Keyspace keyspace, RangeRequest range, int steps)
    {
        List<Page> pages;
        lock (_pages) pages = _pages.FindAll(page => page.Revision == range.Revision);
        (Page, KeyRange)? nearest = null;
        foreach (var page in pages)
        {
            if (PassedSince(page, range) is not { } passed) continue;
            var passedKeys = CountEverIn(keyspace, passed);
            if (passedKeys >= steps) continue;
            steps = passedKeys;
            nearest = (page, passed);
        }
        return nearest;
    }

    /// <summary>The keys of a page's range that a later range lacks; null unless that is its upper or its lower part.</summary>
    private static KeyRange? PassedSince(Page page, RangeRequest range)
    {
        var before = new KeyRange(page.Start, page.End);
        if (range.RangeEnd == page.End && before.Contains(range.Key))
        {
            // As an end, the lowest key would mean that there is no end.
            var below = new KeyRange(page.Start, range.Key);
            return below.IsOpen || below.IsPoint ? null : below;
        }
        var hasLowerEnd = !new KeyRange(range.Key, range.RangeEnd).IsOpen && before.Contains(range.RangeEnd);
        return range.Key == page.Start && hasLowerEnd ? new KeyRange(range.RangeEnd, page.End) : null;
    }

    private static int CountEverIn(Keyspace keyspace, KeyRange keys) => keyspace.CountIn(keys) + keyspace.CountDeletedIn(keys);
}
