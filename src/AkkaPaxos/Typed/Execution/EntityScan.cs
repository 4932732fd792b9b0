using System.Diagnostics;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Pages through the entities of a group that have stored values or timers.</summary>
/// <remarks>The cursor is an id, so any replica can serve the next page.</remarks>
internal static class EntityScan
{
    private const int MaxEntries = 256;
    private const int MaxBytes = 256 << 10;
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
            var entry = new ScanEntry { Entity = id, Reply = query?.Invoke(id) };
            page.Entries.Add(entry);
            bytes += entry.CalculateSize();
        }
        return page;
    }

    /// <summary>The ids from a position on, ordered by code point.</summary>
    public static IEnumerable<string> Ids(StateStore store, Scan scan)
    {
        var prefix = Keys.TextPrefix(scan.Prefix);
        var (withValues, withTimers) = (Next(Keys.Collections, scan.After), Next(Keys.TimersByName, scan.After));
        while (Lower(withValues, withTimers) is { } id)
        {
            yield return id;
            if (withValues == id) withValues = Next(Keys.Collections, id);
            if (withTimers == id) withTimers = Next(Keys.TimersByName, id);
        }

        string? Next(ReadOnlySpan<byte> table, string after)
        {
            var bound = after.Length == 0 ? prefix : Keys.Beyond(Keys.Text(after));
            if (store.After(Keys.Join(table, bound), Keys.Join(table, prefix)) is not { } row) return null;
            var key = row.Key.Span[table.Length..];
            return Keys.ReadText(ref key);
        }
    }

    private static string? Lower(string? a, string? b) =>
        a is null || (b is not null && Keys.Text(b).AsSpan().SequenceCompareTo(Keys.Text(a)) < 0) ? b : a;
}
