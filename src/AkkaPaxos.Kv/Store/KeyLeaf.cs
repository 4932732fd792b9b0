using System.Runtime.CompilerServices;

namespace AkkaPaxos.Kv;

/// <summary>The ids of up to <see cref="Capacity"/> consecutive keys of a <see cref="KeyIndex"/>, in key order.</summary>
/// <remarks>
/// Fetching a key takes several cache misses. So each id comes with an abbreviation: the eight bytes after the prefix that all keys of the
/// leaf share. A search fetches a key only if the abbreviations tie.
/// </remarks>
/// <param name="epoch">The index's epoch. In a later one, a frozen copy shares the leaf.</param>
internal sealed class KeyLeaf(int epoch)
{
    public const int Capacity = 256;

    private const int HeadBytes = 32;

    private readonly int[] _ids = new int[Capacity];
    private readonly ulong[] _abbreviations = new ulong[Capacity];
    private ReadOnlyMemory<byte> _first;
    private int _prefixLength;
    private Head _head; // the start of the lowest key, which saves a cache miss for each leaf that a search passes

    [InlineArray(HeadBytes)]
    private struct Head
    {
        private byte _element;
    }

    public int Epoch => epoch;

    public int Count { get; private set; }

    public ReadOnlySpan<int> Ids => _ids.AsSpan(0, Count);

    /// <summary>The lowest key.</summary>
    private ReadOnlySpan<byte> First => _first.Span;

    /// <summary>Whether all keys of the leaf are above this one.</summary>
    public bool IsAbove(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> head = _head;
        var order = head[..Math.Min(HeadBytes, _first.Length)].SequenceCompareTo(key[..Math.Min(HeadBytes, key.Length)]);
        return (order == 0 ? First.SequenceCompareTo(key) : order) > 0;
    }

    /// <summary>Returns a new leaf with the keys from a position on.</summary>
    public KeyLeaf CopyFrom(int start, int newEpoch, KeyTable table)
    {
        var copy = new KeyLeaf(newEpoch) { Count = Count - start, _prefixLength = _prefixLength };
        Array.Copy(_ids, start, copy._ids, 0, copy.Count);
        Array.Copy(_abbreviations, start, copy._abbreviations, 0, copy.Count);
        copy.UpdatePrefix(table);
        return copy;
    }

    /// <summary>The position of the lowest key that is not below this one; <see cref="Count"/> if there is none.</summary>
    /// <param name="key">Not below <see cref="First"/>.</param>
    /// <param name="table">The keys.</param>
    public int Seek(ReadOnlySpan<byte> key, KeyTable table)
    {
        if (!key.StartsWith(First[.._prefixLength])) return Count;
        var (low, high, wanted) = (0, Count, Abbreviate(key));
        while (low < high)
        {
            var middle = (low + high) / 2;
            var found = _abbreviations[middle];
            if (found < wanted || (found == wanted && table.KeyOf(_ids[middle]).SequenceCompareTo(key) < 0)) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>Inserts sorted keys that belong at this position.</summary>
    public void Insert(int index, ReadOnlySpan<int> ids, KeyTable table)
    {
        var isAtEdge = index == 0 || index == Count;
        MoveTail(index, index + ids.Length);
        ids.CopyTo(_ids.AsSpan(index));
        if (isAtEdge && UpdatePrefix(table)) return;
        for (var i = 0; i < ids.Length; i++) _abbreviations[index + i] = Abbreviate(table.KeyOf(ids[i]));
    }

    /// <summary>Removes the keys from one position up to, but not including, another.</summary>
    public void Remove(int start, int end, KeyTable table)
    {
        MoveTail(end, start);
        if (start == 0 || start == Count) UpdatePrefix(table);
    }

    private void MoveTail(int from, int to)
    {
        Array.Copy(_ids, from, _ids, to, Count - from);
        Array.Copy(_abbreviations, from, _abbreviations, to, Count - from);
        Count += to - from;
    }

    // Returns whether it has abbreviated all keys again. A slightly longer prefix is not worth that.
    private bool UpdatePrefix(KeyTable table)
    {
        if (Count == 0) return false;
        _first = table[_ids[0]].Kv.Key.Memory;
        First[..Math.Min(HeadBytes, _first.Length)].CopyTo(_head);
        var common = First.CommonPrefixLength(table.KeyOf(_ids[Count - 1]));
        if (common >= _prefixLength && common <= _prefixLength + 2) return false;
        _prefixLength = common;
        for (var i = 0; i < Count; i++) _abbreviations[i] = Abbreviate(table.KeyOf(_ids[i]));
        return true;
    }

    private ulong Abbreviate(ReadOnlySpan<byte> key) => KeySort.FirstWord(key[_prefixLength..]);
}
