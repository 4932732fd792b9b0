namespace AkkaPaxos.MultiPaxos;

/// <summary>Memory that the groups of a node use for one purpose. Thread-safe.</summary>
/// <remarks>
/// A share may grow while it is smaller than a multiple of the free room (Choudhury and Hahne's dynamic threshold). So one busy group
/// leaves room for the others, many get nearly all of the limit, and an empty share always has room for one item.
/// </remarks>
/// <param name="limit">The bytes of all shares together. The last item of each may exceed it.</param>
/// <param name="sharePerFreeRoom">That multiple. With 1, a single share gets half of the limit.</param>
internal sealed class SharedBytes(long limit, int sharePerFreeRoom = 1)
{
    private long _used;

    public long Limit => limit;

    private long MaxShare => sharePerFreeRoom * (limit - Used);

    public long Used => Volatile.Read(ref _used);

    /// <summary>The bytes that one owner uses.</summary>
    internal sealed class Share(SharedBytes pool)
    {
        private long _used;

        public long Used => Volatile.Read(ref _used);

        /// <summary>Its part of what all shares use, from 0 to 1.</summary>
        public double Fraction => Math.Min(1, (double)Used / Math.Max(1, pool.Used));

        /// <summary>Whether the owner may add an item of any size.</summary>
        public bool HasRoom => Used == 0 || Used < pool.MaxShare;

        public void Add(long bytes)
        {
            Interlocked.Add(ref _used, bytes);
            Interlocked.Add(ref pool._used, bytes);
        }

        public void Set(long bytes)
        {
            if (bytes != Used) Interlocked.Add(ref pool._used, bytes - Interlocked.Exchange(ref _used, bytes));
        }
    }
}
