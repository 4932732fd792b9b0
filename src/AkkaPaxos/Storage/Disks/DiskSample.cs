namespace AkkaPaxos.Node;

/// <summary>A size that is measured on the thread pool, so that a hung disk blocks no actor. Only one actor may use it.</summary>
internal sealed class DiskSample
{
    // A hung disk must not take one thread for each group.
    private static readonly TaskFactory Measuring = new(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);

    private Task<long?> _next = Task.FromResult<long?>(null);
    private long? _latest;

    /// <summary>Returns the latest result, or null before the first, and starts a measurement unless one is in progress.</summary>
    public long? Read(Func<long?> measure)
    {
        if (_next.IsCompletedSuccessfully) _latest = _next.Result;
        if (_next.IsCompleted) _next = Measuring.StartNew(measure);
        return _latest;
    }
}
