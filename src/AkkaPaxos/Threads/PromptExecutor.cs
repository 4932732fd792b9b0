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
    public override ExecutorService Produce(string id) => new PromptExecutor(id);
}

/// <summary>
/// Runs the short turns of actors on the process's thread pool. The first actor that a turn wakes runs right behind it, on the same thread.
/// The pool would wake another thread for that actor: on a busy machine it takes the processor from this one, and on an idle machine it
/// begins only after this turn has ended.
/// </summary>
/// <remarks>
/// A thread on which a message comes can do the same by <see cref="Run{T}"/>. An actor that waits for another one would wait for ever here,
/// and one with long turns delays those that it wakes, so such actors belong on other dispatchers.
/// </remarks>
internal sealed class PromptExecutor(string id) : ExecutorService(id)
{
    private const int MostInARow = 32; // then the thread goes back to the pool, where others wait for it

    [ThreadStatic]
    private static bool _isTurn;

    [ThreadStatic]
    private static IRunnable? _next;

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        if (_isTurn && _next is null) _next = run;
        else ThreadPool.UnsafeQueueUserWorkItem(new Turns(run), preferLocal: false);
    }

    /// <summary>Does some short work, and then runs the first actor that it wakes, on this thread, and so on.</summary>
    /// <param name="work">The work.</param>
    /// <param name="on">The argument of the work.</param>
    public static void Run<T>(Action<T> work, T on)
    {
        if (_isTurn)
        {
            work(on);
            return;
        }
        _isTurn = true;
        try
        {
            work(on);
            for (var turns = 1; turns < MostInARow && _next is { } run; turns++)
            {
                _next = null;
                run.Run();
            }
        }
        finally
        {
            _isTurn = false;
            if (_next is { } left) ThreadPool.UnsafeQueueUserWorkItem(new Turns(left), preferLocal: false);
            _next = null;
        }
    }

    /// <summary>Does nothing, as the threads are the process's.</summary>
    public override void Shutdown()
    {
    }

    private sealed class Turns(IRunnable first) : IThreadPoolWorkItem
    {
        public void Execute() => Run(static run => run.Run(), first);
    }
}
