using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Dispatch;

namespace AkkaPaxos.Threads;

/// <summary>
/// Gives a dispatcher a <see cref="PromptExecutor"/>: <c>executor = "AkkaPaxos.Threads.PromptExecutorConfigurator, AkkaPaxos"</c>.
/// </summary>
/// <param name="config">The dispatcher's section.</param>
/// <param name="prerequisites">Akka's dispatcher prerequisites.</param>
public sealed class PromptExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new PromptExecutor(id, TurnKind.Short);
}

/// <summary>Gives the replicas' dispatcher a <see cref="PromptExecutor"/> for turns that may block.</summary>
internal sealed class ReplicaExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new PromptExecutor(id, TurnKind.Long);
}

/// <summary>What an actor may do in a turn, which is one run of its mailbox.</summary>
internal enum TurnKind
{
    /// <summary>It does little work and never waits. Waiting for another actor would deadlock.</summary>
    Short,

    /// <summary>It runs user code, which may take long or block.</summary>
    Long,
}

/// <summary>
/// Runs actors on the thread that wakes them where that is safe, and otherwise on the thread pool. Waking another thread costs more than
/// most turns, and so does a system call.
/// </summary>
/// <remarks>
/// A <em>run</em> starts with an event, such as received bytes or a journal commit. It executes all short turns that follow from the event,
/// then the output that they have deferred, so that all groups share one write per socket and one journal commit. Only then do the long
/// turns start: one on this thread, the others on the pool. If a long turn wakes a short one, that starts a run inside the call to
/// <c>Tell</c>. So no message and no other actor ever waits for a long turn.
/// <para>Every allocation on the way can fail. The turn or output then goes to the <see cref="TurnRescue"/>.</para>
/// </remarks>
internal sealed class PromptExecutor(string id, TurnKind kind) : ExecutorService(id)
{
    private const int MaxTurnsPerRun = 256; // bounds the delay of deferred output; the remaining turns go to the pool

    // With more turns than this in the pool's queue, several groups are busy. One group has at most its session or replica there.
    private const int MaxQueuedOfOneGroup = 1;

    [ThreadStatic]
    private static Worker? _worker;

    private static int _queued; // turns that wait for a thread of the pool

    private static readonly Action<IThreadPoolWorkItem> RunTurn = static turn => turn.Execute();
    private static readonly TurnRescue Rescue;

    // An explicit constructor runs with the first executor, and so before any allocation fails.
    static PromptExecutor() => Rescue = new(static work => QueueOrThrow(work, TurnKind.Long));

    /// <summary>For tests: runs before each allocation for a turn or output, and may throw.</summary>
    internal static Action<IThreadPoolWorkItem>? BeforeAllocating { get; set; }

    private static Worker Current => _worker ??= new Worker();

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        if (_worker is { IsInRun: true } worker) Add(kind == TurnKind.Short ? worker.ShortTurns : worker.LongTurns, run);
        else if (_worker is { IsInLongTurn: true } && kind == TurnKind.Short) Run(RunTurn, run);
        else Queue(run, kind);
    }

    /// <summary>Does some short work as the start of a run. Long turns go to the pool.</summary>
    /// <param name="work">The work.</param>
    /// <param name="on">The argument of the work.</param>
    public static void Run<T>(Action<T> work, T on) => Queue(RunShortTurns(work, on), TurnKind.Long);

    /// <summary>Does some short work as the start of a run.</summary>
    /// <returns>A long turn that the caller must pass to <see cref="WhileAwaiting"/>; null if there is none.</returns>
    public static IRunnable? RunShortTurns<T>(Action<T> work, T on)
    {
        var worker = Current;
        if (worker.IsInRun)
        {
            work(on);
            return null;
        }
        worker.IsInRun = true;
        try
        {
            work(on);
            for (var turns = 0; turns < MaxTurnsPerRun && worker.ShortTurns.TryDequeue(out var turn); turns++) turn.Run();
            return worker.LongTurns.TryDequeue(out var first) ? first : null;
        }
        finally
        {
            worker.EndRun();
        }
    }

    /// <summary>Awaits a read, and uses this thread for a long turn meanwhile. The read completes on another thread if need be.</summary>
    public static ReadAwaiter WhileAwaiting(ValueTask<int> read, IRunnable? longTurn)
    {
        if (!read.IsCompleted) return new ReadAwaiter(read, longTurn);
        Queue(longTurn, TurnKind.Long);
        return new ReadAwaiter(read, null);
    }

    /// <summary>Executes output once the turns that may add to it have run. The output must not block or throw.</summary>
    public static void Defer(IThreadPoolWorkItem output)
    {
        if (_worker is { IsInRun: true } worker) Add(worker.Output, output);
        else Emit(output);
    }

    /// <summary>Does nothing, as the threads are the process's.</summary>
    public override void Shutdown()
    {
    }

    private static void Add<T>(Queue<T> queue, T work) where T : IThreadPoolWorkItem
    {
        try
        {
            BeforeAllocating?.Invoke(work);
            queue.Enqueue(work);
        }
        catch (OutOfMemoryException)
        {
            Rescue.Keep(work);
        }
    }

    private static void Queue(IThreadPoolWorkItem? turn, TurnKind kind)
    {
        if (turn is null) return;
        try
        {
            QueueOrThrow(turn, kind);
        }
        catch (OutOfMemoryException)
        {
            Rescue.Keep(turn);
        }
    }

    private static void QueueOrThrow(IThreadPoolWorkItem turn, TurnKind kind)
    {
        BeforeAllocating?.Invoke(turn);
        ThreadPool.UnsafeQueueUserWorkItem(new QueuedTurn(turn, kind), preferLocal: false);
        Interlocked.Increment(ref _queued);
    }

    // Each replica has its own runs. If others are queued, the output queues behind them, and takes theirs along.
    private static void Emit(IThreadPoolWorkItem output)
    {
        try
        {
            if (_worker is { IsInLongTurn: true } && Volatile.Read(ref _queued) > MaxQueuedOfOneGroup)
                ThreadPool.UnsafeQueueUserWorkItem(output, preferLocal: false);
            else output.Execute();
        }
        catch (OutOfMemoryException)
        {
            Rescue.Keep(output);
        }
    }

    // Makes the allocations that a thread needs for its first turn.
    private static bool TryPrepareThread(IThreadPoolWorkItem turn)
    {
        try
        {
            _ = Current.Turns;
            return true;
        }
        catch (OutOfMemoryException)
        {
            Rescue.Keep(turn);
            return false;
        }
    }

    private static void RunLongTurn(IThreadPoolWorkItem? turn)
    {
        if (turn is null || !TryPrepareThread(turn)) return;
        var worker = Current;
        if (worker.IsInRun || worker.IsInLongTurn || !Thread.CurrentThread.IsThreadPoolThread)
        {
            Queue(turn, TurnKind.Long);
            return;
        }
        worker.IsInLongTurn = true;
        worker.Turns.BeginTurn();
        try
        {
            turn.Execute();
        }
        finally
        {
            worker.Turns.EndTurn();
            worker.IsInLongTurn = false;
        }
    }

    /// <summary>The result of <see cref="WhileAwaiting"/>.</summary>
    internal readonly struct ReadAwaiter(ValueTask<int> read, IRunnable? longTurn) : INotifyCompletion
    {
        public bool IsCompleted => longTurn is null && read.IsCompleted;

        public ReadAwaiter GetAwaiter() => this;

        public int GetResult() => read.GetAwaiter().GetResult();

        public void OnCompleted(Action continuation)
        {
            var turn = longTurn; // the continuation may overwrite this awaiter at any moment
            read.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(continuation);
            RunLongTurn(turn);
        }
    }

    private sealed class QueuedTurn(IThreadPoolWorkItem turn, TurnKind kind) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            Interlocked.Decrement(ref _queued);
            if (TryPrepareThread(turn)) RunLongTurn(kind == TurnKind.Long ? turn : RunShortTurns(RunTurn, turn));
        }
    }

    private sealed class Worker
    {
        public bool IsInRun { get; set; }

        public bool IsInLongTurn { get; set; }

        public BlockedTurns.Counter Turns => field ??= new();

        public Queue<IRunnable> ShortTurns { get; } = new();

        public Queue<IRunnable> LongTurns { get; } = new();

        public Queue<IThreadPoolWorkItem> Output { get; } = new();

        public void EndRun()
        {
            while (Output.TryDequeue(out var output)) Emit(output);
            IsInRun = false;
            while (ShortTurns.TryDequeue(out var turn)) Queue(turn, TurnKind.Short);
            while (LongTurns.TryDequeue(out var turn)) Queue(turn, TurnKind.Long);
        }
    }
}
