using System.Diagnostics;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Pages through the entities of a group that have stored values or timers.</summary>
/// <remarks>The cursor is an id, so any replica can serve the next page.</remarks>
internal static class EntityScan
{
    private const int MaxEntries = 1024;
    private const int MaxBytes = 256 << 10;
    // On disk, a seek costs about as much as stepping over this many small rows.
    private const int MaxSteps = 8;
    private const int MaxSteppedBytes = 1 << 10;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(5); // commands wait meanwhile

    /// <param name="store">The group's state.</param>
    /// <param name="scan">The position.</param>
    /// <param name="query">Queries an entity; null to list only ids.</param>
    public static ScanPage ReadPage(StateStore store, Scan scan, Func<string, Reply>? query)
    {
        var (page, bytes, started) = (new ScanPage(), 0L, Stopwatch.GetTimestamp());
        foreach (var id in Ids(store, scan))
        {
            page.HasMore = page.Entries.Count == MaxEntries || bytes >= MaxBytes
                || (page.Entries.Count > 0 && Stopwatch.GetElapsedTime(started) >= MaxDuration);
            if (page.HasMore) break;
            var entry = new ScanEntry { Entity = id };
            if (query is not null) entry.Reply = query(id).ToByteString();
            page.Entries.Add(entry);
            bytes += entry.CalculateSize();
        }
        return page;
    }

    /// <summary>The ids from a position on, ordered by code point.</summary>
    public static IEnumerable<string> Ids(StateStore store, Scan scan)
    {
        using var withValues = EncodedIds(store, Keys.Collections.ToArray(), scan).GetEnumerator();
        using var withTimers = EncodedIds(store, Keys.TimersByName.ToArray(), scan).GetEnumerator();
        var hasValues = withValues.MoveNext();
        var hasTimers = withTimers.MoveNext();
        while (hasValues || hasTimers)
        {
            var order = (hasValues, hasTimers) switch
            {
                (true, true) => withValues.Current.Span.SequenceCompareTo(withTimers.Current.Span),
                (true, false) => -1,
                _ => 1,
            };
            var id = (order <= 0 ? withValues : withTimers).Current.Span;
            yield return Keys.ReadText(ref id);
            if (order <= 0) hasValues = withValues.MoveNext();
            if (order >= 0) hasTimers = withTimers.MoveNext();
        }
    }

    private static IEnumerable<ReadOnlyMemory<byte>> EncodedIds(StateStore store, byte[] table, Scan scan)
    {
        var prefix = Keys.Join(table, Keys.TextPrefix(scan.Prefix));
        var next = store.After(scan.After.Length == 0 ? prefix : Keys.Join(table, Keys.Beyond(Keys.Text(scan.After))), prefix);
        while (next is { } first)
        {
            var entity = first.Key[..(table.Length + Keys.TextLength(first.Key.Span[table.Length..]))];
            yield return entity[table.Length..];
            next = FirstOfNextEntity(store, first, entity.Span, prefix);
        }
    }

    private static Row? FirstOfNextEntity(StateStore store, Row row, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> prefix)
    {
        for (var steps = 0; steps < MaxSteps && row.Value.Length <= MaxSteppedBytes; steps++)
        {
            if (store.After(row.Key.Span, prefix) is not { } next) return null;
            if (!next.Key.Span.StartsWith(entity)) return next;
            row = next;
        }
        return store.After(Keys.Beyond(entity), prefix);
    }
}
