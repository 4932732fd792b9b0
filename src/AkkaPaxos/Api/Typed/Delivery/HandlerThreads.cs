namespace AkkaPaxos.Typed;

/// <summary>
/// The threads on which effect handlers start. A handler may block before its first await, and on the thread pool a few of them would stall
/// the whole node. So a handler never waits for a thread: it gets an idle one, or a new one.
/// </summary>
internal sealed class HandlerThreads : TaskScheduler
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _places = new(256);
    private readonly Queue<Task> _tasks = []; // also the monitor
    private int _idle;

    /// <summary>The threads of this process.</summary>
    public static HandlerThreads Shared { get; } = new();

    /// <summary>Calls a function on one of the threads.</summary>
    /// <exception cref="TimeoutException">Too many other calls are blocked.</exception>
    public async Task<T> RunAsync<T>(Func<T> start, CancellationToken cancellationToken)
    {
        if (!await _places.WaitAsync(StartTimeout, cancellationToken).ConfigureAwait(false))
            throw new TimeoutException("other handlers block all threads for effects; make their I/O asynchronous, or give it a timeout");
        try
        {
            const TaskCreationOptions Options = TaskCreationOptions.HideScheduler | TaskCreationOptions.RunContinuationsAsynchronously;
            return await Task.Factory.StartNew(start, cancellationToken, Options, this).ConfigureAwait(false);
        }
        finally
        {
            _places.Release();
        }
    }

    protected override void QueueTask(Task task)
    {
        lock (_tasks)
        {
            _tasks.Enqueue(task);
            Monitor.Pulse(_tasks);
            if (_tasks.Count <= _idle) return;
        }
        new Thread(Work) { IsBackground = true, Name = "akkapaxos-effect" }.UnsafeStart();
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    private void Work()
    {
        while (Take() is { } task) TryExecuteTask(task);
    }

    // Returns null once the thread has been idle for too long.
    private Task? Take()
    {
        lock (_tasks)
        {
            _idle++;
            for (var isPulsed = true; _tasks.Count == 0 && isPulsed;) isPulsed = Monitor.Wait(_tasks, IdleTimeout);
            _idle--;
            return _tasks.TryDequeue(out var task) ? task : null;
        }
    }
}
