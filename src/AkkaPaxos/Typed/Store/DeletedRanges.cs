namespace AkkaPaxos.Typed;

/// <summary>Range tombstones: many rows are deleted with one write, and are removed from the store later, a few at a time.</summary>
/// <remarks>
/// Invariant: ranges do not overlap, their first and last keys exist as rows, and no row in a range is visible. A range is itself a row, so
/// rollback, snapshots and the checksum cover it. Its key ends with its last key and a byte 1, so one seek finds the range around a key.
/// </remarks>
/// <param name="rows">All rows, including deleted ones.</param>
internal sealed class DeletedRanges(IRows rows)
{
    private bool? _hasAny;

    /// <summary>Stores or removes a row, whether it is deleted or not, and returns its previous value.</summary>
    public delegate ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value);

    /// <summary>The keys from <paramref name="First"/> to <paramref name="Last"/>, inclusive.</summary>
    public readonly record struct Range(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Last)
    {
        public byte[] RowKey => Keys.Join(Keys.DeletedRanges, Last.Span, [1]);
    }

    /// <summary>Whether any rows wait for a sweep.</summary>
    public bool HasAny => _hasAny ??= FirstEndingFrom([]) is not null;

    /// <summary>Call this when the rows of ranges may have changed.</summary>
    public void Invalidate() => _hasAny = null;

    /// <summary>The range that contains a key; null if there is none.</summary>
    public Range? Around(ReadOnlySpan<byte> key) =>
        key.StartsWith(Keys.Collections) && HasAny && FirstEndingFrom(key) is { } range && range.First.Span.SequenceCompareTo(key) <= 0
            ? range : null;

    /// <summary>Deletes the rows from one visible row to another.</summary>
    public void Add(Range range, Write write)
    {
        while (FirstEndingFrom(range.First.Span) is { } inner && inner.Last.Span.SequenceCompareTo(range.Last.Span) < 0)
            write(inner.RowKey, default);
        write(range.RowKey, range.First);
    }

    /// <summary>Takes a key out of its range. The caller then overwrites the row.</summary>
    public void Split(Range range, ReadOnlySpan<byte> key, Write write)
    {
        write(range.RowKey, default);
        if (!range.First.Span.SequenceEqual(key)) Store(range with { Last = rows.Before(key)!.Value.Key });
        if (!range.Last.Span.SequenceEqual(key)) Store(range with { First = rows.After(key)!.Value.Key });

        void Store(Range part) => write(part.RowKey, part.First);
    }

    /// <summary>Removes deleted rows until none is left, or their number or size has reached a limit.</summary>
    public void Sweep(int maxRows, long maxBytes, Write write)
    {
        var (count, bytes) = (0, 0L);
        while (HasRoom() && FirstEndingFrom([]) is { } range)
        {
            var next = range.First;
            for (; HasRoom() && !next.IsEmpty; count++)
            {
                bytes += next.Length + write(next, default).Length;
                next = next.Span.SequenceEqual(range.Last.Span) ? default : rows.After(next.Span)!.Value.Key;
            }
            write(range.RowKey, next);
        }

        bool HasRoom() => count < maxRows && bytes < maxBytes;
    }

    private Range? FirstEndingFrom(ReadOnlySpan<byte> key) =>
        rows.After(Keys.Join(Keys.DeletedRanges, key)) is { } row && row.Key.Span.StartsWith(Keys.DeletedRanges)
            ? new Range(row.Value, row.Key[Keys.DeletedRanges.Length..^1]) : null;
}
