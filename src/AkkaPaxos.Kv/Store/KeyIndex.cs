using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Keys in the order of their bytes: sorted arrays of up to <see cref="Full"/> items in a sorted list, and a dictionary beside them. A
/// search for a range is two binary searches, and its count adds up the arrays' lengths; no collection of the base library counts a range
/// without walking it. A lookup in the dictionary takes a tenth of a search, which fetches a key from memory for each comparison. A frozen
/// copy shares arrays and items, which are copied before they change: so a copy of a million keys takes some microseconds.
/// </summary>
internal sealed class KeyIndex
{
    private const int Full = 256;

    private sealed class Leaf
    {
        public readonly VersionedKey[] Items = new VersionedKey[Full];
        public int Count;
        public int Epoch; // the index's when the leaf was made: in a later epoch a frozen copy shares the leaf
        public VersionedKey First => Items[0];
    }

    // Never holds an empty leaf.
    private readonly List<Leaf> _leaves;
    private readonly Dictionary<ByteString, VersionedKey>? _byKey; // a frozen copy has none
    private int _epoch; // grows by one with each frozen copy
    private bool _isUnordered; // the items are only in the dictionary, and there are no leaves

    /// <summary>An index without items.</summary>
    public KeyIndex() => (_leaves, _byKey) = ([], new(ByteComparer.Instance));

    private KeyIndex(KeyIndex of)
    {
        _leaves = [.. of._leaves];
        Count = of.Count;
    }

    /// <summary>A copy of the index as it is now, to be read on any thread while this index goes on to change.</summary>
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
        var sorted = KeySort.Sorted([.. Live.Values]);
        for (var at = 0; at < sorted.Length; at += Full)
        {
            var leaf = new Leaf { Count = Math.Min(Full, sorted.Length - at), Epoch = _epoch };
            Array.Copy(sorted, at, leaf.Items, 0, leaf.Count);
            _leaves.Add(leaf);
        }
        _isUnordered = false;
    }

    /// <summary>A leaf that may be changed: a copy, where a frozen copy shares the leaf.</summary>
    private Leaf Own(int index)
    {
        var leaf = _leaves[index];
        if (leaf.Epoch == _epoch) return leaf;
        var copy = new Leaf { Count = leaf.Count, Epoch = _epoch };
        Array.Copy(leaf.Items, copy.Items, leaf.Count);
        return _leaves[index] = copy;
    }

    /// <summary>How many items there are.</summary>
    public int Count { get; private set; }

    private Dictionary<ByteString, VersionedKey> Live =>
        _byKey ?? throw new InvalidOperationException("a frozen index cannot be modified");

    /// <summary>The item of <paramref name="key"/>, or null.</summary>
    public VersionedKey? Find(ByteString key)
    {
        if (_byKey is not null) return _byKey.TryGetValue(key, out var item) ? item : null;
        var at = Seek(key.Span);
        return IsAt(at, key.Span) ? _leaves[at.Leaf].Items[at.Index] : null;
    }

    /// <summary>Adds a key that the index does not have.</summary>
    /// <param name="kv">Key, value and revisions.</param>
    /// <param name="digest">The version's part of the store's checksum.</param>
    /// <param name="before">The key's earlier versions, from another index; null where there are none.</param>
    public void Add(KeyValue kv, ulong digest, VersionedKey? before = null) =>
        Add(before is null ? new VersionedKey(_epoch, kv, digest) : before.Next(_epoch, kv, digest));

    /// <summary>An item of this index that may be changed: a copy, where a frozen copy shares the item.</summary>
    public VersionedKey Own(VersionedKey item)
    {
        if (item.Epoch == _epoch) return item;
        var at = Seek(item.Kv.Key.Span);
        return Own(at.Leaf).Items[at.Index] = Live[item.Kv.Key] = item.Copy(_epoch);
    }

    private void Add(VersionedKey item)
    {
        Live.Add(item.Kv.Key, item);
        Count++;
        if (_isUnordered) return;
        var at = Seek(item.Kv.Key.Span);
        if (_leaves.Count == 0) _leaves.Add(new Leaf { Epoch = _epoch });
        // A key between two leaves goes to the end of the lower one.
        if (at.Index == 0 && at.Leaf > 0) at = (at.Leaf - 1, _leaves[at.Leaf - 1].Count);
        var leaf = Own(at.Leaf);
        if (leaf.Count == Full)
        {
            // Keys that only grow (a log, a queue) fill their leaves: the last leaf is left as it is and a new one started.
            var kept = at.Index == Full && at.Leaf == _leaves.Count - 1 ? Full : Full / 2;
            var upper = Split(at.Leaf, kept);
            if (at.Index > kept || kept == Full) (leaf, at.Index) = (upper, at.Index - kept);
        }
        Array.Copy(leaf.Items, at.Index, leaf.Items, at.Index + 1, leaf.Count - at.Index);
        leaf.Items[at.Index] = item;
        leaf.Count++;
    }

    /// <summary>Removes every item in <paramref name="range"/>.</summary>
    /// <returns>The removed items, by key.</returns>
    public List<VersionedKey> Remove(KeyRange range)
    {
        List<VersionedKey> removed = [];
        var live = Live;
        if (_isUnordered && range.IsPoint)
        {
            if (live.Remove(range.Start, out var only)) removed.Add(only);
            Count -= removed.Count;
            return removed;
        }
        var at = Seek(range.Start.Span);
        var first = at.Leaf;
        while (at.Leaf < _leaves.Count)
        {
            var leaf = _leaves[at.Leaf];
            var end = at.Index;
            while (end < leaf.Count && range.Contains(leaf.Items[end].Kv.Key)) removed.Add(leaf.Items[end++]);
            var stopsHere = end < leaf.Count;
            if (end > at.Index) leaf = Own(at.Leaf);
            Array.Copy(leaf.Items, end, leaf.Items, at.Index, leaf.Count - end);
            var left = leaf.Count - (end - at.Index);
            Array.Clear(leaf.Items, left, leaf.Count - left);
            leaf.Count = left;
            if (stopsHere) break;
            at = (at.Leaf + 1, 0);
        }
        foreach (var item in removed) live.Remove(item.Kv.Key);
        if (removed.Count > 0) Tidy(Math.Max(0, first - 1), Math.Min(_leaves.Count, at.Leaf + 2));
        Count -= removed.Count;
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
                if (!range.Contains(leaf.Items[i].Kv.Key)) yield break;
                yield return leaf.Items[i];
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
                if (!range.Contains(leaf.Items[j].Kv.Key)) yield break;
                yield return leaf.Items[j];
            }
        }
    }

    /// <summary>All items, by key. The index must not change meanwhile.</summary>
    public IEnumerable<VersionedKey> All()
    {
        EnsureOrder();
        return _leaves.SelectMany(leaf => leaf.Items.Take(leaf.Count));
    }

    /// <summary>All items of a frozen copy, by key. The copy releases them as it goes, and must not be used afterwards.</summary>
    public IEnumerable<VersionedKey> Drain()
    {
        for (var i = 0; i < _leaves.Count; i++)
        {
            (var leaf, _leaves[i]) = (_leaves[i], null!);
            for (var j = 0; j < leaf.Count; j++) yield return leaf.Items[j];
        }
    }

    /// <summary>How many items are in <paramref name="range"/>.</summary>
    public int CountIn(KeyRange range)
    {
        if (range.IsPoint) return Find(range.Start) is null ? 0 : 1;
        var from = Seek(range.Start.Span);
        var to = range.IsOpen ? (_leaves.Count, 0) : Seek(range.End);
        if (to.CompareTo(from) <= 0) return 0;
        var count = to.Item2 - from.Index;
        for (var i = from.Leaf; i < to.Item1; i++) count += _leaves[i].Count;
        return count;
    }

    /// <summary>The place of the lowest item that is not below <paramref name="key"/>; behind the last leaf where there is none.</summary>
    private (int Leaf, int Index) Seek(ReadOnlySpan<byte> key)
    {
        EnsureOrder();
        int low = 0, high = _leaves.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Compare(_leaves[middle].First, key) <= 0) low = middle + 1;
            else high = middle;
        }
        if (low == 0) return (0, 0);
        var leaf = _leaves[low - 1];
        int index = 0, end = leaf.Count;
        while (index < end)
        {
            var middle = (index + end) / 2;
            if (Compare(leaf.Items[middle], key) < 0) index = middle + 1;
            else end = middle;
        }
        return index < leaf.Count ? (low - 1, index) : (low, 0);
    }

    private bool IsAt((int Leaf, int Index) at, ReadOnlySpan<byte> key) =>
        at.Leaf < _leaves.Count && at.Index < _leaves[at.Leaf].Count && Compare(_leaves[at.Leaf].Items[at.Index], key) == 0;

    private static int Compare(VersionedKey item, ReadOnlySpan<byte> key) => item.Kv.Key.Span.SequenceCompareTo(key);

    private Leaf Split(int index, int kept)
    {
        var (lower, upper) = (Own(index), new Leaf { Epoch = _epoch });
        upper.Count = lower.Count - kept;
        Array.Copy(lower.Items, kept, upper.Items, 0, upper.Count);
        Array.Clear(lower.Items, kept, upper.Count);
        lower.Count = kept;
        _leaves.Insert(index + 1, upper);
        return upper;
    }

    /// <summary>Drops empty leaves and joins small neighbors among some leaves.</summary>
    private void Tidy(int from, int to)
    {
        var kept = from;
        for (var i = from; i < to; i++)
        {
            var leaf = _leaves[i];
            if (leaf.Count == 0) continue;
            if (kept > from && _leaves[kept - 1].Count + leaf.Count <= Full / 2)
            {
                var lower = Own(kept - 1);
                Array.Copy(leaf.Items, 0, lower.Items, lower.Count, leaf.Count);
                lower.Count += leaf.Count;
                continue;
            }
            _leaves[kept++] = leaf;
        }
        _leaves.RemoveRange(kept, to - kept);
    }
}
