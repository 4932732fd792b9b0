using System.Buffers.Binary;

namespace AkkaPaxos.Typed;

/// <summary>
/// Rows in a sorted list of sorted leaves. A frozen copy shares the leaves, and a shared leaf is copied before it changes, so freezing a
/// million rows copies only a few thousand references.
/// </summary>
/// <remarks>A row is one immutable array (key length, key, value), so the garbage collector traces one object per row.</remarks>
internal sealed class MemoryRows : IRows
{
    private const int LeafCapacity = 128;
    private const int HintCount = 32;

    /// <param name="Rows">Never empty.</param>
    /// <param name="Generation">The number of freezes before this leaf was created. After another freeze it is shared.</param>
    private readonly record struct Leaf(List<byte[]> Rows, int Generation);

    private readonly List<Leaf> _leaves = [];
    // Recent positions, which may be stale. A write after a read, and each step of a scan, start at one.
    private readonly (int Leaf, int Index)[] _hints = new (int, int)[HintCount];
    private int _generation;

    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key) =>
        Seek(key, out var at) ? Unpack(_leaves[at.Leaf].Rows[at.Index]).Value : default;

    public Row? After(ReadOnlySpan<byte> key)
    {
        if (Seek(key, out var at)) at.Index++;
        if (_leaves.Count > 0 && at.Index == _leaves[at.Leaf].Rows.Count) at = (at.Leaf + 1, 0);
        if (at.Leaf == _leaves.Count) return null;
        return Visit(at);
    }

    public Row? Before(ReadOnlySpan<byte> key)
    {
        Seek(key, out var at);
        if (at == (0, 0)) return null;
        return Visit(at.Index > 0 ? (at.Leaf, at.Index - 1) : (at.Leaf - 1, _leaves[at.Leaf - 1].Rows.Count - 1));
    }

    public ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value)
    {
        if (!Seek(key, out var at))
        {
            if (!value.IsEmpty) Insert(at, Pack(key, value.Span));
            return default;
        }
        var rows = Writable(at.Leaf);
        var previous = Unpack(rows[at.Index]).Value;
        if (value.IsEmpty) Remove(at);
        else rows[at.Index] = Pack(key, value.Span);
        return previous;
    }

    public IEnumerable<Row> Freeze()
    {
        _generation++;
        return Drain([.. _leaves]);
    }

    public void ThrowIfFailed()
    {
    }

    // Releases each leaf once it is read, so that a slow snapshot does not retain overwritten rows.
    private static IEnumerable<Row> Drain(Leaf[] leaves)
    {
        for (var i = 0; i < leaves.Length; i++)
        {
            (var rows, leaves[i]) = (leaves[i].Rows, default);
            foreach (var row in rows) yield return Unpack(row);
        }
    }

    private void Insert((int Leaf, int Index) at, byte[] row)
    {
        if (_leaves.Count == 0) _leaves.Add(new Leaf([], _generation));
        var rows = Writable(at.Leaf);
        if (rows.Count < LeafCapacity)
        {
            rows.Insert(at.Index, row);
            return;
        }
        // Ascending keys, as in a queue or a restore, leave full leaves behind.
        var kept = at.Index == LeafCapacity && at.Leaf == _leaves.Count - 1 ? LeafCapacity : LeafCapacity / 2;
        var upper = rows[kept..];
        rows.RemoveRange(kept, upper.Count);
        _leaves.Insert(at.Leaf + 1, new Leaf(upper, _generation));
        if (at.Index >= kept) upper.Insert(at.Index - kept, row);
        else rows.Insert(at.Index, row);
    }

    private void Remove((int Leaf, int Index) at)
    {
        var rows = Writable(at.Leaf);
        rows.RemoveAt(at.Index);
        if (at.Leaf > 0 && _leaves[at.Leaf - 1].Rows.Count + rows.Count <= LeafCapacity / 2) Writable(at.Leaf - 1).AddRange(rows);
        else if (rows.Count > 0) return;
        _leaves.RemoveAt(at.Leaf);
    }

    private List<byte[]> Writable(int leaf)
    {
        if (_leaves[leaf].Generation != _generation) _leaves[leaf] = new Leaf([.. _leaves[leaf].Rows], _generation);
        return _leaves[leaf].Rows;
    }

    private Row Visit((int Leaf, int Index) at)
    {
        var row = _leaves[at.Leaf].Rows[at.Index];
        HintFor(KeyOf(row)) = at;
        return Unpack(row);
    }

    // A command alternates between headers, items and timers, whose keys mostly differ in their table or length.
    private ref (int Leaf, int Index) HintFor(scoped ReadOnlySpan<byte> key) =>
        ref _hints[key.IsEmpty ? 0 : (key[0] * 7 + key.Length) % HintCount];

    // Finds a key's position, or else the position at which to insert it, which may be the end of a leaf.
    private bool Seek(ReadOnlySpan<byte> key, out (int Leaf, int Index) at)
    {
        ref var hint = ref HintFor(key);
        at = hint;
        if (at.Leaf < _leaves.Count && _leaves[at.Leaf].Rows is var near && at.Index < near.Count)
        {
            var order = KeyOf(near[at.Index]).SequenceCompareTo(key);
            if (order == 0 || (order > 0 && at.Index > 0 && KeyOf(near[at.Index - 1]).SequenceCompareTo(key) < 0)) return order == 0;
        }
        at = default;
        if (_leaves.Count == 0) return false;
        for (var high = _leaves.Count - 1; at.Leaf < high;)
        {
            var middle = (at.Leaf + high + 1) / 2;
            if (KeyOf(_leaves[middle].Rows[0]).SequenceCompareTo(key) <= 0) at.Leaf = middle;
            else high = middle - 1;
        }
        var rows = _leaves[at.Leaf].Rows;
        for (var end = rows.Count; at.Index < end;)
        {
            var middle = (at.Index + end) / 2;
            if (KeyOf(rows[middle]).SequenceCompareTo(key) < 0) at.Index = middle + 1;
            else end = middle;
        }
        hint = at;
        return at.Index < rows.Count && KeyOf(rows[at.Index]).SequenceEqual(key);
    }

    private static byte[] Pack(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var row = new byte[sizeof(int) + key.Length + value.Length];
        BinaryPrimitives.WriteInt32LittleEndian(row, key.Length);
        key.CopyTo(row.AsSpan(sizeof(int)));
        value.CopyTo(row.AsSpan(sizeof(int) + key.Length));
        return row;
    }

    private static ReadOnlySpan<byte> KeyOf(byte[] row) => row.AsSpan(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(row));

    private static Row Unpack(byte[] row)
    {
        var keyLength = BinaryPrimitives.ReadInt32LittleEndian(row);
        return new Row(row.AsMemory(sizeof(int), keyLength), row.AsMemory(sizeof(int) + keyLength));
    }
}
