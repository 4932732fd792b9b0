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

    /// <summary>Returns the items in the order of their keys.</summary>
    public static VersionedKey[] Sorted(VersionedKey[] items)
    {
        var order = new int[items.Length];
        for (var i = 0; i < order.Length; i++) order[i] = i;
        Sort(items, order, new ulong[items.Length], MaxRounds, (a, b) => items[a].Kv.Key.Span.SequenceCompareTo(items[b].Kv.Key.Span));
        return Array.ConvertAll(order, i => items[i]);
    }

    private static void Sort(VersionedKey[] items, Span<int> order, Span<ulong> words, int rounds, Comparison<int> compare)
    {
        if (order.Length <= FewKeys || rounds == 0)
        {
            order.Sort(compare);
            return;
        }
        var common = items[order[0]].Kv.Key.Span;
        for (var i = 1; i < order.Length && !common.IsEmpty; i++) common = common[..common.CommonPrefixLength(items[order[i]].Kv.Key.Span)];
        for (var i = 0; i < order.Length; i++) words[i] = FirstWord(items[order[i]].Kv.Key.Span[common.Length..]);
        words.Sort(order);
        for (int start = 0, end = 1; start < order.Length; start = end++)
        {
            while (end < order.Length && words[end] == words[start]) end++;
            if (end - start > 1) Sort(items, order[start..end], words[start..end], rounds - 1, compare);
        }
    }

    private static ulong FirstWord(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length >= sizeof(ulong)) return BinaryPrimitives.ReadUInt64BigEndian(bytes);
        var word = 0UL;
        for (var i = 0; i < bytes.Length; i++) word |= (ulong)bytes[i] << (56 - (8 * i));
        return word;
    }
}
