namespace AkkaPaxos.Typed;

/// <summary>Tracks when watched entities change, so that commands on other entities rerun no query.</summary>
/// <remarks>
/// Invariant: no command has changed an entity after the slot in its entry. Entries are local to a replica, and losing one only reruns a
/// query, so they can expire by the node's clock.
/// </remarks>
internal sealed class WatchedEntities
{
    private const long ExpiryMs = 10_000; // a watcher returns every second

    private sealed class Entry
    {
        public long ChangedSlot { get; set; }

        public long UsedMs { get; set; }
    }

    private readonly Dictionary<string, Entry> _entries = [];
    private long _sweptMs;

    /// <summary>Starts or continues tracking an entity, and returns the last slot that may have changed it.</summary>
    public long Track(string entity, long currentSlot)
    {
        RemoveExpired();
        if (!_entries.TryGetValue(entity, out var entry)) _entries[entity] = entry = new Entry { ChangedSlot = currentSlot };
        entry.UsedMs = Environment.TickCount64;
        return entry.ChangedSlot;
    }

    public void OnCommand(string entity, long slot)
    {
        if (_entries.Count == 0) return;
        if (_entries.TryGetValue(entity, out var entry)) entry.ChangedSlot = slot;
        RemoveExpired();
    }

    public void OnUpgrade(long slot)
    {
        foreach (var entry in _entries.Values) entry.ChangedSlot = slot;
    }

    /// <summary>A long poll that returns no bytes once an entity may have changed in a slot or after it.</summary>
    /// <remarks>It reads no state, because the replica may replace its state meanwhile.</remarks>
    public Func<bool, ReadOnlyMemory<byte>?> WatchChange(string entity, long fromSlot)
    {
        var entry = _entries.GetValueOrDefault(entity);
        return hasTimedOut =>
        {
            if (!hasTimedOut && entry?.ChangedSlot < fromSlot) return null;
            return ReadOnlyMemory<byte>.Empty;
        };
    }

    private void RemoveExpired()
    {
        var now = Environment.TickCount64;
        if (now - _sweptMs < ExpiryMs) return;
        _sweptMs = now;
        foreach (var (entity, entry) in _entries)
            if (now - entry.UsedMs > ExpiryMs) _entries.Remove(entity);
    }
}
