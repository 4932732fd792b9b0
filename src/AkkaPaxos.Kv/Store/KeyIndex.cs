using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Keys in the order of their bytes: a sorted list of leaves for ranges, and a hash set for single keys. Counting a range adds up the
/// leaves' sizes, which no collection of the base library can do.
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
    private readonly HashSet<int>? _ids; // null in a frozen copy
    private readonly HashSet<int>.AlternateLookup<ReadOnlySpan<byte>> _byKey;
    private int _epoch; // the number of frozen copies so far
    private bool _isUnordered; // there are no leaves until EnsureOrder

    /// <summary>An index without items.</summary>
    public KeyIndex()
    {
        (_table, _leaves) = (new(), []);
        _ids = new(_table);
        _byKey = _ids.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    private KeyIndex(KeyIndex of) => (_table, _leaves, Count) = (of._table.Freeze(), [.. of._leaves], of.Count);

    /// <summary>How many items there are.</summary>
    public int Count { get; private set; }

    /// <summary>The item with an id. A new value must have the same key.</summary>
    public VersionedKey this[int id]
    {
        get => _table[id];
        set => _table.Set(id, _ids is null ? throw Frozen() : value);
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
        var (leaf, index) = Seek(key.Span);
        return leaf < _leaves.Count && _leaves[leaf].Ids[index] is var next && _table.Equals(key.Span, next) ? next : NoId;
    }

    /// <summary>The item of <paramref name="key"/>, or null.</summary>
    public VersionedKey? Find(ByteString key) => IdOf(key) is var id and not NoId ? _table[id] : null;

    /// <summary>Adds a key that the index does not have, and returns its id.</summary>
    public int Add(in VersionedKey item)
    {
        if (_ids is null) throw Frozen();
        var id = _table.Add(item);
        _ids.Add(id);
        Count++;
        if (_isUnordered) return id;
        var at = Seek(item.Kv.Key.Span);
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

    /// <summary>Removes every item in <paramref name="range"/>.</summary>
    /// <returns>The removed items, by key.</returns>
    public List<VersionedKey> Remove(KeyRange range)
    {
        if (_ids is null) throw Frozen();
        if (range.IsPoint)
        {
            if (IdOf(range.Start) is not (var id and not NoId)) return [];
            if (_isUnordered) return [Release(id)];
        }
        List<VersionedKey> removed = [];
        var at = Seek(range.Start.Span);
        var first = at.Leaf;
        for (; at.Leaf < _leaves.Count; at = (at.Leaf + 1, 0))
        {
            var (leaf, end) = (Writable(at.Leaf), at.Index);
            while (end < leaf.Count && range.Contains(_table.KeyOf(leaf.Ids[end]))) removed.Add(Release(leaf.Ids[end++]));
            var stopsHere = end < leaf.Count;
            leaf.Remove(at.Index, end, _table);
            if (stopsHere) break;
        }
        if (removed.Count > 0) MergeSmallLeaves(Math.Max(0, first - 1), Math.Min(_leaves.Count, at.Leaf + 2));
        return removed;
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

    private KeyLeaf Writable(int index) =>
        _leaves[index] is var leaf && leaf.Epoch == _epoch ? leaf : _leaves[index] = leaf.CopyFrom(0, _epoch, _table);

    // The hash set goes first, because it reads the key from the table.
    private VersionedKey Release(int id)
    {
        _ids!.Remove(id);
        Count--;
        return _table.Remove(id);
    }

    private void MergeSmallLeaves(int from, int to)
    {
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
