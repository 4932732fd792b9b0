namespace AkkaPaxos.Threads;

/// <summary>
/// Keeps work that could not be queued because the heap was full, and queues it once there is memory again. A mailbox is scheduled only
/// once, so an actor whose turn was lost would never run again.
/// </summary>
/// <remarks>Keeping work allocates nothing. It does not block either, because the caller may hold the memory that is missing.</remarks>
internal sealed class TurnRescue
{
    private const int Capacity = 4096;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(10);

    private readonly IThreadPoolWorkItem?[] _kept = new IThreadPoolWorkItem?[Capacity];
    private readonly AutoResetEvent _hasWork = new(false);
    private readonly Action<IThreadPoolWorkItem> _queue;

    /// <param name="queue">Queues work, or throws <see cref="OutOfMemoryException"/>.</param>
    public TurnRescue(Action<IThreadPoolWorkItem> queue)
    {
        _queue = queue;
        new Thread(Retry) { IsBackground = true, Name = "AkkaPaxos turn rescue" }.UnsafeStart();
    }

    /// <summary>Keeps work. It waits only if <see cref="Capacity"/> items are kept already.</summary>
    public void Keep(IThreadPoolWorkItem work)
    {
        while (!TryKeep(work)) Thread.Sleep(RetryInterval);
        _hasWork.Set();
    }

    private bool TryKeep(IThreadPoolWorkItem work)
    {
        for (var i = 0; i < _kept.Length; i++)
            if (_kept[i] is null && Interlocked.CompareExchange(ref _kept[i], work, null) is null) return true;
        return false;
    }

    private void Retry()
    {
        while (_hasWork.WaitOne())
            while (!TryQueueAll()) Thread.Sleep(RetryInterval);
    }

    private bool TryQueueAll()
    {
        try
        {
            for (var i = 0; i < _kept.Length; i++)
            {
                if (Volatile.Read(ref _kept[i]) is not { } work) continue;
                _queue(work);
                Volatile.Write(ref _kept[i], null);
            }
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }
}
