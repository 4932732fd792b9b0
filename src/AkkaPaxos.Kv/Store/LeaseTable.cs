using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// The leases, in the order in which they were last granted or renewed, and the keys that each deletes when it ends. The table knows no
/// clock: <see cref="Upkeep.LeaseExpirer"/> finds out when a lease has run out.
/// </summary>
internal sealed class LeaseTable
{
    private readonly Dictionary<long, LinkedListNode<LeaseState>> _byId = [];
    private readonly LinkedList<LeaseState> _byChange = [];
    // A snapshot may restore the keys of a lease before the lease.
    private readonly Dictionary<long, SortedSet<ByteString>> _keys = [];

    /// <summary>How many leases there are.</summary>
    public int Count => _byId.Count;

    /// <summary>How many grants and renewals there were.</summary>
    public long Changes { get; private set; }

    /// <summary>The leases' part of the store's checksum; 0 where there never was a lease.</summary>
    public ulong Digest { get; private set; }

    /// <summary>A lease; null where there is none.</summary>
    public LeaseState? Find(long id) => _byId.TryGetValue(id, out var node) ? node.Value : null;

    /// <summary>All leases, in their order.</summary>
    public IEnumerable<LeaseState> All => _byChange;

    /// <summary>The leases that were granted or renewed after a change, in their order.</summary>
    public IEnumerable<LeaseState> After(long change)
    {
        var node = _byChange.Last;
        while (node?.Previous is { } previous && previous.Value.Change > change) node = previous;
        for (; node is not null; node = node.Next)
            if (node.Value.Change > change) yield return node.Value;
    }

    /// <summary>Adds a lease, or renews it.</summary>
    public void Renew(long id, long ttl)
    {
        Remove(id);
        Add(new() { ID = id, TTL = ttl, Change = Changes + 1 });
    }

    /// <summary>Adds a lease of a snapshot, after those with lower numbers.</summary>
    public void Add(LeaseState lease)
    {
        _byId.Add(lease.ID, _byChange.AddLast(lease));
        Digest += DigestOf(lease);
        CountTo(lease.Change);
    }

    /// <summary>Sets the number of changes, which is not below that of any lease.</summary>
    public void CountTo(long changes)
    {
        Digest += (ulong)(changes - Changes) * 0x9E3779B97F4A7C15;
        Changes = changes;
    }

    /// <summary>Notes how many seconds a lease has left, unless it was renewed since, or a lower number is noted.</summary>
    public void Checkpoint(LeaseState state)
    {
        if (!_byId.TryGetValue(state.ID, out var node) || node.Value is not { } lease || lease.Change != state.Change) return;
        if (state.Remaining <= 0 || state.Remaining >= (lease.Remaining == 0 ? lease.TTL : lease.Remaining)) return;
        Digest -= DigestOf(lease);
        // a snapshot on its way may share the old object
        node.Value = new() { ID = lease.ID, TTL = lease.TTL, Change = lease.Change, Remaining = state.Remaining };
        Digest += DigestOf(node.Value);
    }

    /// <summary>Removes a lease, and keeps the list of its keys.</summary>
    public void Remove(long id)
    {
        if (!_byId.Remove(id, out var node)) return;
        _byChange.Remove(node);
        Digest -= DigestOf(node.Value);
    }

    /// <summary>The keys of a lease, in the order of their bytes.</summary>
    public IEnumerable<ByteString> KeysOf(long id) => _keys.GetValueOrDefault(id) ?? [];

    /// <summary>Unbinds all keys of a lease, and returns them in the order of their bytes.</summary>
    public IEnumerable<ByteString> DetachKeys(long id) => _keys.Remove(id, out var keys) ? keys : [];

    /// <summary>The lowest key of a lease that is not below a bound; null if there is none.</summary>
    public ByteString? FirstKey(long id, ByteString from) =>
        _keys.TryGetValue(id, out var keys) && ByteComparer.Instance.Compare(from, keys.Max) <= 0
            ? keys.GetViewBetween(from, keys.Max).Min : null;

    /// <summary>Binds a key to another lease, once the key was written or deleted.</summary>
    /// <param name="key">The key.</param>
    /// <param name="before">The lease that the key had; 0: none.</param>
    /// <param name="now">The lease that the key has; 0: none.</param>
    public void Attach(ByteString key, long before, long now)
    {
        if (before == now) return;
        if (before != 0 && _keys.TryGetValue(before, out var old) && old.Remove(key) && old.Count == 0) _keys.Remove(before);
        if (now == 0) return;
        if (!_keys.TryGetValue(now, out var keys)) _keys.Add(now, keys = new(ByteComparer.Instance));
        keys.Add(key);
    }

    private static ulong DigestOf(LeaseState lease) =>
        ((((ulong)lease.ID * 0xBF58476D1CE4E5B9) ^ (ulong)lease.TTL) * 0x94D049BB133111EB) ^ ((ulong)lease.Change * 0xD6E8FEB86659FD93)
        ^ ((ulong)lease.Remaining * 0x9FB21C651E98DF25);
}
