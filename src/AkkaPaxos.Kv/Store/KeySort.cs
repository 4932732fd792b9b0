using System.Buffers.Binary;

namespace AkkaPaxos.Kv;

/// <summary>
/// Sorts many keys by their bytes. Comparing two keys takes several cache misses, so it sorts by the first eight bytes in which they can
/// differ, and repeats that for keys that tie.
/// </summary>
internal static class KeySort
{
    private const int FewKeys = 8;
    private const int MaxRounds = 8;

    /// <summary>Sorts ids by their keys.</summary>
    public static void Sort(KeyTable table, int[] ids) =>
        Sort(table, ids, new ulong[ids.Length], MaxRounds, (a, b) => table.KeyOf(a).SequenceCompareTo(table.KeyOf(b)));

    private static void Sort(KeyTable table, Span<int> order, Span<ulong> words, int rounds, Comparison<int> compare)
    {
        if (order.Length <= FewKeys || rounds == 0)
        {
            order.Sort(compare);
            return;
        }
        var common = table.KeyOf(order[0]);
        for (var i = 1; i < order.Length && !common.IsEmpty; i++) common = common[..common.CommonPrefixLength(table.KeyOf(order[i]))];
        for (var i = 0; i < order.Length; i++) words[i] = FirstWord(table.KeyOf(order[i])[common.Length..]);
        words.Sort(order);
        for (int start = 0, end = 1; start < order.Length; start = end++)
        {
            while (end < order.Length && words[end] == words[start]) end++;
            if (end - start > 1) Sort(table, order[start..end], words[start..end], rounds - 1, compare);
        }
    }

    /// <summary>The first eight bytes, padded with zeros, as a number that sorts as they do.</summary>
    public static ulong FirstWord(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length >= sizeof(ulong)) return BinaryPrimitives.ReadUInt64BigEndian(bytes);
        var word = 0UL;
        for (var i = 0; i < bytes.Length; i++) word |= (ulong)bytes[i] << (56 - (8 * i));
        return word;
    }
}
