namespace AkkaPaxos.Node;

/// <summary>Compacts the managed heap shortly before it reaches its limit, so that large arrays can still be allocated (B1).</summary>
/// <remarks>
/// The runtime lets garbage fill the heap, and keeps the regions that it then frees for small objects. So a large array, such as the
/// journal's buffer, can fail with half of the heap free. An aggressive collection releases those regions. Committing them again is slow,
/// so that is done only while large arrays are being allocated.
/// <para>One instance is always unreachable, so its finalizer runs after every collection.</para>
/// </remarks>
internal sealed class HeapCompactor
{
    private const long ReserveBytes = 32 << 20;
    private const long LargeArrayBytes = 2 << 20;
    private const int LargeObjectHeap = 3;

    private static int _isStarted;
    private static long _largeBytes; // in the large object heap after the last collection
    private static long _neededBytes; // the least committed memory since the last release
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

    /// <summary>Whether the next gen0 would reach into the reserve, and a compaction is likely to free as much as the reserve.</summary>
    public static bool ShouldCompact(long limitBytes, long heapBytes, long gen0Bytes, long liveBytes) =>
        heapBytes + gen0Bytes > limitBytes - ReserveBytes && heapBytes - liveBytes > ReserveBytes;

    /// <summary>Whether large arrays are being allocated, the reserve is committed, and a release is likely to free half of it.</summary>
    public static bool ShouldRelease(long limitBytes, long committedBytes, long newLargeBytes, long neededBytes) =>
        newLargeBytes >= LargeArrayBytes && committedBytes > limitBytes - ReserveBytes && committedBytes - neededBytes > ReserveBytes / 2;

    private static bool TryRelease(GCMemoryInfo heap)
    {
        var large = heap.GenerationInfo[LargeObjectHeap];
        var newLargeBytes = large.SizeBeforeBytes - large.FragmentationBeforeBytes - _largeBytes;
        _largeBytes = large.SizeAfterBytes - large.FragmentationAfterBytes;
        _neededBytes = Math.Min(_neededBytes, heap.TotalCommittedBytes);
        if (!ShouldRelease(heap.TotalAvailableMemoryBytes, heap.TotalCommittedBytes, newLargeBytes, _neededBytes)) return false;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        _neededBytes = GC.GetGCMemoryInfo(GCKind.FullBlocking).TotalCommittedBytes;
        return true;
    }

    private static void CompactIfNeeded()
    {
        var heap = GC.GetGCMemoryInfo();
        if (TryRelease(heap)) return;
        _liveBytes = Math.Min(_liveBytes, heap.HeapSizeBytes);
        var gen0Bytes = heap.GenerationInfo[0].SizeBeforeBytes;
        if (!ShouldCompact(heap.TotalAvailableMemoryBytes, heap.HeapSizeBytes, gen0Bytes, _liveBytes)) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true, compacting: true);
        _liveBytes = GC.GetGCMemoryInfo(GCKind.FullBlocking).HeapSizeBytes;
    }
}
