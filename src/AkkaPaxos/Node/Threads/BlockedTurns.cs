namespace AkkaPaxos.Threads;

/// <summary>
/// Raises the thread pool's minimum while replicas occupy its threads with slow commands or queries. The pool also serves the sockets and
/// ticks of all groups, and by itself adds threads too slowly to prevent elections.
/// </summary>
/// <remarks>
/// It watches from its own thread, because a starved pool runs no timers. That thread sleeps until two long turns overlap: a single one
/// leaves the pool a thread, unless there is only one processor.
/// </remarks>
internal static class BlockedTurns
{
    // More than one, because the new threads may pick up slow turns too.
    private const int ThreadsPerBlockedTurn = 2;
    // An overloaded process stalls briefly now and then, so beyond this many blocked turns a stall must last for several samples.
    private const int FewTurns = 8, LongStall = 5;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(30);
    private static readonly int TurnsThatMayStall = Math.Min(2, Environment.ProcessorCount);

    private static readonly List<Counter> Counters = [];
    private static readonly AutoResetEvent Wake = new(false);
    private static int _isAsleep = 1;
    private static int _running;
    private static int _ownMinimum; // what this class last set
    private static int _added;
    private static PoolSample _pool;

    static BlockedTurns() => new Thread(Watch) { IsBackground = true, Name = "AkkaPaxos blocked turns" }.UnsafeStart();

    private static void Watch()
    {
        while (Wake.WaitOne())
        {
            do Thread.Sleep(Interval);
            while (Sample());
            Interlocked.Exchange(ref _isAsleep, 1);
            if (Sample()) Rouse(); // a turn may have started before it could see the flag
        }
    }

    private static void Rouse()
    {
        if (Volatile.Read(ref _isAsleep) == 1 && Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake.Set();
    }

    // Returns whether any long turn is running.
    private static bool Sample()
    {
        TurnSample turns = default;
        lock (Counters)
        {
            Counters.RemoveAll(counter => !counter.Thread.IsAlive);
            foreach (var counter in Counters) turns += counter.Sample();
        }
        _pool = _pool.Next(ThreadPool.CompletedWorkItemCount, ThreadPool.PendingWorkItemCount, GC.GetTotalPauseDuration());
        SetAdded(ThreadsToAdd(_added, turns, _pool));
        return turns.Running > 0;
    }

    /// <summary>The number of threads to request on top of the application's minimum.</summary>
    /// <remarks>
    /// A thread that sleeps in a turn is replaced, so the pool grows only while fewer threads are awake than that minimum. If the
    /// processors are busy, with this process or another or up to a container's limit, threads that wait for one are awake.
    /// <para>
    /// Other blocked turns get more threads only if the pool is stalled, because ordinary turns look blocked too on busy processors, or
    /// after a collection. More threads would make them slower still, and each thread's buffers take memory (B1).
    /// </para>
    /// </remarks>
    internal static int ThreadsToAdd(int added, TurnSample turns, PoolSample pool)
    {
        var isStalled = pool.Stalls >= (turns.Blocked > FewTurns ? LongStall : 1);
        var forBlocked = ThreadsPerBlockedTurn * turns.Blocked;
        return Math.Max(turns.Sleeping, isStalled ? forBlocked : Math.Min(forBlocked, added));
    }

    private static void SetAdded(int added)
    {
        if (added == _added) return;
        ThreadPool.GetMinThreads(out var minimum, out var completionThreads);
        var hostsMinimum = minimum == _ownMinimum ? minimum - _added : minimum; // the application may have changed it meanwhile
        // This fails if the application has fixed the minimum in its runtime configuration.
        _ownMinimum = ThreadPool.SetMinThreads(hostsMinimum + added, completionThreads) ? hostsMinimum + added : 0;
        _added = added;
    }

    /// <summary>The long turns at one moment.</summary>
    /// <param name="Running">All of them.</param>
    /// <param name="Blocked">Those that already ran at the previous sample.</param>
    /// <param name="Sleeping">Those whose thread sleeps, or waits for a lock, an event or a task. Native calls do not count.</param>
    internal readonly record struct TurnSample(int Running, int Blocked, int Sleeping)
    {
        public static TurnSample operator +(TurnSample a, TurnSample b) =>
            new(a.Running + b.Running, a.Blocked + b.Blocked, a.Sleeping + b.Sleeping);
    }

    /// <summary>The progress of the thread pool.</summary>
    /// <param name="Completed">The work items that it has completed.</param>
    /// <param name="GcPause">The total time for which collections have paused the process.</param>
    /// <param name="Stalls">The number of samples in a row before which work was pending, but none was completed.</param>
    internal readonly record struct PoolSample(long Completed, TimeSpan GcPause, int Stalls)
    {
        public PoolSample Next(long completed, long pending, TimeSpan gcPause) =>
            new(completed, gcPause, completed == Completed && pending > 0 && gcPause - GcPause < Interval / 2 ? Stalls + 1 : 0);
    }

    /// <summary>Counts the long turns of the thread that creates it.</summary>
    internal sealed class Counter
    {
        private int _edges; // odd during a turn
        private int _sampled;

        public Counter()
        {
            lock (Counters) Counters.Add(this);
        }

        public Thread Thread { get; } = Thread.CurrentThread;

        public void BeginTurn()
        {
            Volatile.Write(ref _edges, _edges + 1);
            if (Interlocked.Increment(ref _running) >= TurnsThatMayStall) Rouse();
        }

        public void EndTurn()
        {
            Volatile.Write(ref _edges, _edges + 1);
            Interlocked.Decrement(ref _running);
        }

        /// <summary>Samples the thread's turn, if it is in one.</summary>
        public TurnSample Sample()
        {
            var before = _sampled;
            _sampled = Volatile.Read(ref _edges);
            if (_sampled % 2 == 0) return default;
            var isSleeping = (Thread.ThreadState & ThreadState.WaitSleepJoin) != 0;
            return new(Running: 1, Blocked: _sampled == before ? 1 : 0, Sleeping: isSleeping ? 1 : 0);
        }
    }
}
