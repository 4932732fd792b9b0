using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Keys in the order of their bytes: a sorted list of leaves for ranges, and optionally a hash set for single keys. Counting a range adds
/// up the leaves' sizes, which no collection of the base library can do.
/// </summary>
/// <remarks>
/// Both hold ids of a <see cref="KeyTable"/> instead of references. So the garbage collector does not scan them, and overwriting a key
/// changes neither. A frozen copy shares the leaves, which are copied before they change.
/// </remarks>
internal sealed class KeyIndex
{
    /// <summary>The id of a key that is not in the index.</summary>
    public const int NoId = -1;

    private const int Full = KeyLeaf.Capacity;

    private readonly KeyTable _table;
    private readonly List<KeyLeaf> _leaves; // none is empty
    private readonly HashSet<int>? _ids; // null in a frozen copy, and without hashing
    private readonly HashSet<int>.AlternateLookup<ReadOnlySpan<byte>> _byKey;
    private readonly bool _isFrozen;
    private int _epoch; // the number of frozen copies so far
    private bool _isUnordered; // there are no leaves until EnsureOrder

    /// <summary>An index without items.</summary>
    /// <param name="isHashed">Whether to keep the hash set, which makes lookups faster and changes slower.</param>
    public KeyIndex(bool isHashed = true)
    {
        (_table, _leaves) = (new(), []);
        if (!isHashed) return;
        _ids = new(_table);
        _byKey = _ids.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    private KeyIndex(KeyIndex of) => (_table, _leaves, Count, _isFrozen) = (of._table.Freeze(), [.. of._leaves], of.Count, true);

    /// <summary>How many items there are.</summary>
    public int Count { get; private set; }

    /// <summary>The item with an id. A new value must have the same key.</summary>
    public VersionedKey this[int id]
    {
        get => _table[id];
        set => _table.Set(id, _isFrozen ? throw Frozen() : value);
    }

    /// <summary>Returns a copy that any thread may read while this index changes.</summary>
    public KeyIndex Freeze()
    {
        EnsureOrder();
        _epoch++;
        return new KeyIndex(this);
    }

    /// <summary>
    /// Stops keeping the keys in order until that is needed, because sorting a snapshot's keys once is much faster than inserting each.
    /// The index must be hashed.
    /// </summary>
    public void DeferOrder()
    {
        _leaves.Clear();
        _isUnordered = true;
    }

    /// <summary>Sorts the keys, if that was deferred.</summary>
    public void EnsureOrder()
    {
        if (!_isUnordered) return;
        int[] ids = [.. _ids!];
        KeySort.Sort(_table, ids);
        for (var at = 0; at < ids.Length; at += Full)
        {
            _leaves.Add(new KeyLeaf(_epoch));
            _leaves[^1].Insert(0, ids.AsSpan(at, Math.Min(Full, ids.Length - at)), _table);
        }
        _isUnordered = false;
    }

    /// <summary>The id of a key, or <see cref="NoId"/>.</summary>
    public int IdOf(ByteString key)
    {
        if (_ids is not null) return _byKey.TryGetValue(key.Span, out var id) ? id : NoId;
        return IdAt(Seek(key.Span), key);
    }

    /// <summary>The item of <paramref name="key"/>, or null.</summary>
    public VersionedKey? Find(ByteString key) => IdOf(key) is var id and not NoId ? _table[id] : null;

    /// <summary>Adds a key that the index does not have, and returns its id.</summary>
    public int Add(in VersionedKey item)
    {
        if (_isFrozen) throw Frozen();
        var id = _table.Add(item);
        _ids?.Add(id);
        Count++;
        if (_isUnordered) return id;
        var key = item.Kv.Key.Span;
        var isHighest = _leaves.Count > 0 && _table.KeyOf(_leaves[^1].Ids[^1]).SequenceCompareTo(key) < 0;
        var at = isHighest ? (Leaf: _leaves.Count, Index: 0) : Seek(key);
        if (_leaves.Count == 0) _leaves.Add(new KeyLeaf(_epoch));
        // A key between two leaves goes to the end of the lower one.
        if (at.Index == 0 && at.Leaf > 0) at = (at.Leaf - 1, _leaves[at.Leaf - 1].Count);
        var leaf = Writable(at.Leaf);
        if (leaf.Count == Full)
        {
            // Ascending keys, as in a queue, leave full leaves behind.
            var kept = at.Index == Full && at.Leaf == _leaves.Count - 1 ? Full : Full / 2;
            var upper = leaf.CopyFrom(kept, _epoch, _table);
            leaf.Remove(kept, Full, _table);
            _leaves.Insert(at.Leaf + 1, upper);
            if (at.Index > kept || kept == Full) (leaf, at.Index) = (upper, at.Index - kept);
        }
        leaf.Insert(at.Index, [id], _table);
        return id;
    }

    /// <summary>Removes a key, and returns its item; null if there is none.</summary>
    public VersionedKey? Remove(ByteString key)
    {
        if (_isFrozen) throw Frozen();
        if (_isUnordered) return IdOf(key) is var found and not NoId ? Release(found) : null;
        var at = Seek(key.Span);
        var id = IdAt(at, key);
        if (id == NoId) return null;
        Writable(at.Leaf).Remove(at.Index, at.Index + 1, _table);
        MergeSmallLeaves(at.Leaf, at.Leaf);
        return Release(id);
    }

    /// <summary>Removes every item in a range, and returns how many.</summary>
    /// <param name="range">The range.</param>
    /// <param name="removing">Receives the items by key, a leaf at a time, which fits the CPU's cache. It must not use the index.</param>
    public int Remove(KeyRange range, Action<List<VersionedKey>> removing)
    {
        if (_isFrozen) throw Frozen();
        var count = CountIn(range);
        if (count == 0) return 0;
        // Hashing the remaining keys again is cheaper if they are few. Clearing the set takes time in proportion to its capacity.
        var rehashes = _ids is not null && count > Math.Max(Count / 2, _ids.Capacity / Full);
        var items = new List<VersionedKey>(Math.Min(count, Full));
        var (first, start) = Seek(range.Start.Span);
        var next = first;
        for (var left = count; left > 0; left -= items.Count, start = 0)
        {
            var leaf = Writable(next++);
            var ids = leaf.Ids.Slice(start, Math.Min(left, leaf.Count - start));
            items.Clear();
            foreach (var id in ids) items.Add(_table[id]);
            removing(items);
            foreach (var id in ids)
            {
                if (!rehashes) _ids?.Remove(id);
                _table.Remove(id);
            }
            leaf.Remove(start, start + ids.Length, _table);
        }
        Count -= count;
        MergeSmallLeaves(first, next - 1);
        if (rehashes) Rehash();
        return count;
    }

    /// <summary>The items in <paramref name="range"/>, by key. The index must not change meanwhile.</summary>
    public IEnumerable<VersionedKey> Range(KeyRange range)
    {
        if (range.IsPoint)
        {
            if (Find(range.Start) is { } item) yield return item;
            yield break;
        }
        for (var at = Seek(range.Start.Span); at.Leaf < _leaves.Count; at = (at.Leaf + 1, 0))
        {
            var leaf = _leaves[at.Leaf];
            for (var i = at.Index; i < leaf.Count; i++)
            {
                var item = _table[leaf.Ids[i]];
                if (!range.Contains(item.Kv.Key)) yield break;
                yield return item;
            }
        }
    }

    /// <summary>The items in <paramref name="range"/>, the highest key first. The index must not change meanwhile.</summary>
    public IEnumerable<VersionedKey> RangeDown(KeyRange range)
    {
        if (range.IsPoint)
        {
            if (Find(range.Start) is { } item) yield return item;
            yield break;
        }
        EnsureOrder();
        var end = range.IsOpen ? (Leaf: _leaves.Count, Index: 0) : Seek(range.End);
        for (var i = end.Leaf; i >= 0; i--)
        {
            if (i == _leaves.Count) continue;
            var leaf = _leaves[i];
            for (var j = (i == end.Leaf ? end.Index : leaf.Count) - 1; j >= 0; j--)
            {
                var item = _table[leaf.Ids[j]];
                if (!range.Contains(item.Kv.Key)) yield break;
                yield return item;
            }
        }
    }

    /// <summary>All items, by key. The index must not change meanwhile.</summary>
    public IEnumerable<VersionedKey> All()
    {
        EnsureOrder();
        foreach (var leaf in _leaves)
            for (var i = 0; i < leaf.Count; i++) yield return _table[leaf.Ids[i]];
    }

    /// <summary>How many items are in <paramref name="range"/>.</summary>
    public int CountIn(KeyRange range)
    {
        if (range.IsPoint) return IdOf(range.Start) == NoId ? 0 : 1;
        var from = Seek(range.Start.Span);
        var to = range.IsOpen ? (_leaves.Count, 0) : Seek(range.End);
        if (to.CompareTo(from) <= 0) return 0;
        var count = to.Item2 - from.Index;
        for (var i = from.Leaf; i < to.Item1; i++) count += _leaves[i].Count;
        return count;
    }

    /// <summary>The position of the lowest item that is not below <paramref name="key"/>; after the last leaf if there is none.</summary>
    private (int Leaf, int Index) Seek(ReadOnlySpan<byte> key)
    {
        EnsureOrder();
        int low = 0, high = _leaves.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_leaves[middle].IsAbove(key)) high = middle;
            else low = middle + 1;
        }
        if (low == 0) return (0, 0);
        var leaf = _leaves[low - 1];
        var index = leaf.Seek(key, _table);
        return index < leaf.Count ? (low - 1, index) : (low, 0);
    }

    private int IdAt((int Leaf, int Index) at, ByteString key) =>
        at.Leaf < _leaves.Count && _leaves[at.Leaf].Ids[at.Index] is var id && _table.Equals(key.Span, id) ? id : NoId;

    private void Rehash()
    {
        _ids!.Clear();
        foreach (var leaf in _leaves)
            foreach (var id in leaf.Ids) _ids.Add(id);
    }

    private KeyLeaf Writable(int index) =>
        _leaves[index] is var leaf && leaf.Epoch == _epoch ? leaf : _leaves[index] = leaf.CopyFrom(0, _epoch, _table);

    // The hash set goes first, because it reads the key from the table.
    private VersionedKey Release(int id)
    {
        _ids?.Remove(id);
        Count--;
        return _table.Remove(id);
    }

    private void MergeSmallLeaves(int firstChanged, int lastChanged)
    {
        var (from, to) = (Math.Max(0, firstChanged - 1), Math.Min(_leaves.Count, lastChanged + 2));
        var kept = from;
        for (var i = from; i < to; i++)
        {
            var leaf = _leaves[i];
            if (leaf.Count == 0) continue;
            if (kept > from && _leaves[kept - 1].Count is var lower && lower + leaf.Count <= Full / 2)
                Writable(kept - 1).Insert(lower, leaf.Ids, _table);
            else _leaves[kept++] = leaf;
        }
        _leaves.RemoveRange(kept, to - kept);
    }

    private static InvalidOperationException Frozen() => new("a frozen index cannot be modified");
}
