using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Watches the mutable objects that a handler has read or stored, so that no change to one is lost.</summary>
/// <remarks>
/// Invariant: the verdict depends only on what the handler does, so it is the same on all replicas. A changed object is no mistake if its
/// row has since been removed, or replaced by a new object: the handler has then decided what to keep.
/// </remarks>
internal sealed class ValueCopies
{
    /// <summary>Part of the message of every failure.</summary>
    public const string Remedy = "assign it back, or call DiscardCopies() on that collection if it is a scratch copy";

    // A handler may enumerate more than fits into memory, so older copies that are unchanged are no longer watched.
    private const int MinWatched = 16, MaxWatched = 1024, MaxWatchedBytes = 4 << 20;

    private readonly Dictionary<object, Copy> _byValue = new(ReferenceEqualityComparer.Instance);
    private readonly Queue<Copy> _recent = new();
    private readonly List<Copy> _changed = [];
    private readonly Dictionary<(CollectionRows, ByteString), long> _replacedAt = []; // by a new object, whose content may be the same
    private long _recentBytes;
    private long _step;

    public void OnRead(CollectionRows rows, Row row, object value)
    {
        if (_byValue.ContainsKey(value)) return; // a converter may return one instance again
        var copy = _byValue[value] = new(value) { Rows = rows, Row = row, Weight = row.Value.Length, Step = ++_step };
        _recent.Enqueue(copy);
        _recentBytes += copy.Weight;
        while (_recent.Count > MaxWatched || (_recentBytes > MaxWatchedBytes && _recent.Count > MinWatched)) Evict();
    }

    public void OnStored(CollectionRows rows, Row row, object value)
    {
        if (!_byValue.TryGetValue(value, out var copy))
        {
            OnRead(rows, row, value);
            _replacedAt[PlaceOf(rows, row)] = _step;
            return;
        }
        copy.Step = ++_step;
        copy.Rows = rows;
        copy.Row = row;
        copy.WasAssigned = true;
        copy.IsScratch = false;
    }

    /// <summary>Allows changes to the copies that a collection has handed out or stored so far.</summary>
    public void Discard(CollectionRows rows)
    {
        foreach (var copy in _byValue.Values) copy.IsScratch |= copy.Rows == rows;
    }

    /// <exception cref="InvalidOperationException">The handler has changed a copy, and has not stored it.</exception>
    public void RequireStored()
    {
        if (_byValue.Count == 0) return;
        if (_changed.Concat(_recent).ToList().Find(IsLost) is { } lost)
            throw new InvalidOperationException($"a change to the value in {lost.Rows.Describe(lost.Row.Key.Span)} would be lost, "
                + $"because that object is a copy; {Remedy}");
    }

    public void Clear()
    {
        if (_byValue.Count == 0) return;
        _byValue.Clear();
        _recent.Clear();
        _changed.Clear();
        _replacedAt.Clear();
        _recentBytes = 0;
    }

    private void Evict()
    {
        var oldest = _recent.Dequeue();
        _recentBytes -= oldest.Weight;
        if (IsLost(oldest)) _changed.Add(oldest);
        else _byValue.Remove(oldest.Value);
    }

    private bool IsLost(Copy copy)
    {
        if (copy.IsScratch) return false;
        var (rows, row) = (copy.Rows, copy.Row);
        var now = rows.TryEncode(copy.Value);
        if (row.Value.Span.SequenceEqual(now)) return false;
        if (_replacedAt.GetValueOrDefault(PlaceOf(rows, row)) > copy.Step) return false;
        var stored = rows.Find(row.Key.Span);
        if (stored.IsEmpty || stored.Span.SequenceEqual(now)) return false;
        if (!stored.Span.SequenceEqual(row.Value.Span) && !_byValue.Values.Any(IsStoredInstead)) return false;
        // An earlier version may have written the row with other properties.
        return !rows.TryRecode(row.Value).SequenceEqual(now);

        bool IsStoredInstead(Copy other) => other.WasAssigned && other.Rows == rows && other.Row.Key.Span.SequenceEqual(row.Key.Span)
            && other.Row.Value.Span.SequenceEqual(stored.Span);
    }

    private static (CollectionRows, ByteString) PlaceOf(CollectionRows rows, Row row) => (rows, UnsafeByteOperations.UnsafeWrap(row.Key));

    private sealed class Copy(object value)
    {
        public object Value => value;

        public required CollectionRows Rows { get; set; }

        /// <summary>Where it was last read from or stored, with the content at that time.</summary>
        public required Row Row { get; set; }

        /// <summary>When that was, in the order of the handler's reads and writes.</summary>
        public required long Step { get; set; }

        public required int Weight { get; init; }

        /// <summary>Whether the handler has stored it while it was being watched.</summary>
        public bool WasAssigned { get; set; }

        public bool IsScratch { get; set; }
    }
}
