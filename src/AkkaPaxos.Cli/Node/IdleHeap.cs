namespace AkkaPaxos.Cli;

/// <summary>
/// Keeps an idle node small. The garbage collector runs only when its budget is used up, and that budget is sized for load, so an idle node
/// would hold the garbage of its start and of its heartbeats indefinitely.
/// </summary>
internal sealed class IdleHeap : IDisposable
{
    private const long MiB = 1 << 20;
    // A node that allocates less than this in an interval is idle.
    private const long IdleBytes = 4 * MiB;
    // Compacting stops all threads, for about a millisecond per MiB of live objects. That must stay well below the election timeout.
    private const long MaxCompactedBytes = 24 * MiB;
    // Quiescent groups have no election timers, and their node is missed only after more than a second.
    private const long MaxCompactedBytesIfQuiescent = 256 * MiB;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Func<bool> _isQuiescent;
    private readonly Timer _timer;
    private long _allocatedAtCheck = GC.GetTotalAllocatedBytes();
    private long _allocatedAtCollection;
    private bool _isReleased;

    /// <param name="isQuiescent">Returns whether all of the node's groups are quiescent.</param>
    public IdleHeap(Func<bool> isQuiescent)
    {
        _isQuiescent = isQuiescent;
        _timer = new Timer(_ => Check(), null, Interval, Interval);
    }

    private void Check()
    {
        var allocated = GC.GetTotalAllocatedBytes();
        var isIdle = allocated - Interlocked.Exchange(ref _allocatedAtCheck, allocated) < IdleBytes;
        _isReleased &= isIdle;
        if (!isIdle || allocated - _allocatedAtCollection < 2 * MiB) return;
        _allocatedAtCollection = allocated;
        GC.Collect(0);
        if (_isReleased) return;
        if (GC.GetTotalMemory(forceFullCollection: false) > (_isQuiescent() ? MaxCompactedBytesIfQuiescent : MaxCompactedBytes)) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        _isReleased = true;
    }

    public void Dispose() => _timer.Dispose();
}
