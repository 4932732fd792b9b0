namespace AkkaPaxos.Node;

/// <summary>Compacts the managed heap shortly before it reaches its limit, so that large arrays can still be allocated (B1).</summary>
/// <remarks>
/// The runtime lets garbage fill the heap. Its own last collection keeps the freed regions for small objects, so a large array, such as the
/// journal's buffer, can fail with half of the heap free. Only an aggressive collection releases those regions. One instance is always
/// unreachable, so its finalizer runs after every collection.
/// </remarks>
internal sealed class HeapCompactor
{
    private const long ReserveBytes = 32 << 20;

    private static int _isStarted;
    private static long _liveBytes; // the smallest heap since the last compaction

    private HeapCompactor()
    {
    }

    ~HeapCompactor()
    {
        try
        {
            CompactIfNeeded();
            _ = new HeapCompactor();
        }
        catch (OutOfMemoryException)
        {
            GC.ReRegisterForFinalize(this);
        }
    }

    /// <summary>Starts it for the rest of the process's life. Further calls have no effect.</summary>
    public static void Start()
    {
        if (Interlocked.Exchange(ref _isStarted, 1) == 0) _ = new HeapCompactor();
    }

    /// <summary>Whether the reserve is in use and a compaction would free as much, apart from gen0, which fills again at once.</summary>
    public static bool ShouldCompact(long limitBytes, long committedBytes, long gen0Bytes, long liveBytes) =>
        limitBytes - committedBytes < ReserveBytes && committedBytes - gen0Bytes - liveBytes > ReserveBytes;

    private static void CompactIfNeeded()
    {
        var heap = GC.GetGCMemoryInfo();
        _liveBytes = Math.Min(_liveBytes, heap.HeapSizeBytes);
        var gen0Bytes = heap.GenerationInfo[0].SizeBeforeBytes;
        if (!ShouldCompact(heap.TotalAvailableMemoryBytes, heap.TotalCommittedBytes, gen0Bytes, _liveBytes)) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        _liveBytes = GC.GetGCMemoryInfo(GCKind.FullBlocking).HeapSizeBytes;
    }
}
