namespace AkkaPaxos.Typed;

/// <summary>
/// The threads on which effect handlers start. A handler may block before its first await, and on the thread pool a few of them would stall
/// the whole node. So a handler never waits for a thread: it gets an idle one, or a new one. <see cref="EffectPermits"/> bound them.
/// </summary>
internal sealed class HandlerThreads : TaskScheduler
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    private readonly Queue<Task> _tasks = []; // also the monitor
    private int _idle;

    /// <summary>The threads of this process.</summary>
    public static HandlerThreads Shared { get; } = new();

    /// <summary>Calls a function on one of the threads.</summary>
    public Task<T> RunAsync<T>(Func<T> start) => Task.Factory.StartNew(
        start, CancellationToken.None, TaskCreationOptions.HideScheduler | TaskCreationOptions.RunContinuationsAsynchronously, this);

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
