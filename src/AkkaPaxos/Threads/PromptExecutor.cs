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
/// </remarks>
internal sealed class PromptExecutor(string id, TurnKind kind) : ExecutorService(id)
{
    private const int MaxTurnsPerRun = 256; // bounds the delay of deferred output; the remaining turns go to the pool

    // With more turns than this in the pool's queue, several groups are busy. One group has at most its session or replica there.
    private const int MaxQueuedOfOneGroup = 1;

    [ThreadStatic]
    private static Worker? _worker;

    private static int _queued; // turns that wait for a thread of the pool

    private static Worker Current => _worker ??= new Worker();

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        var worker = Current;
        if (worker.IsInRun) (kind == TurnKind.Short ? worker.ShortTurns : worker.LongTurns).Enqueue(run);
        else if (worker.IsInLongTurn && kind == TurnKind.Short) Run(static turn => turn.Run(), run);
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
        var worker = Current;
        if (worker.IsInRun) worker.Output.Enqueue(output);
        else worker.Emit(output);
    }

    /// <summary>Does nothing, as the threads are the process's.</summary>
    public override void Shutdown()
    {
    }

    private static void Queue(IRunnable? turn, TurnKind kind)
    {
        if (turn is null) return;
        Interlocked.Increment(ref _queued);
        ThreadPool.UnsafeQueueUserWorkItem(new QueuedTurn(turn, kind), preferLocal: false);
    }

    private static void RunLongTurn(IRunnable? turn)
    {
        if (turn is null) return;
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
            turn.Run();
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

    private sealed class QueuedTurn(IRunnable turn, TurnKind kind) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            Interlocked.Decrement(ref _queued);
            RunLongTurn(kind == TurnKind.Long ? turn : RunShortTurns(static first => first.Run(), turn));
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

        // Each replica has its own runs. If others are queued, the output queues behind them, and takes theirs along.
        public void Emit(IThreadPoolWorkItem output)
        {
            if (IsInLongTurn && Volatile.Read(ref _queued) > MaxQueuedOfOneGroup)
                ThreadPool.UnsafeQueueUserWorkItem(output, preferLocal: false);
            else output.Execute();
        }
    }
}
