using System.Threading.Channels;
using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Waits in virtual time. Its tasks continue on the simulation's thread between two turns, and never after a crash.</summary>
internal sealed class VirtualWaiter(Incarnation life) : Waiter
{
    private static readonly TimeSpan ChannelInterval = TimeSpan.FromMilliseconds(40);

    public override TimeSpan Now => life.Driver.Now;

    public override Task Delay(TimeSpan time, CancellationToken cancellation)
    {
        var done = Begin<bool>(cancellation);
        After(time, () => done.TrySetResult(true));
        return done.Task;
    }

    public override CancellationTokenSource CancelAfter(TimeSpan time)
    {
        var source = new Deadline();
        life.Driver.Schedule(life, time, null, null, null, () => RunInline(source.Cancel), () => source.IsDisposed);
        return source;
    }

    public override async Task Run(Func<Task> work)
    {
        await Delay(TimeSpan.Zero, CancellationToken.None).ConfigureAwait(false);
        await work().ConfigureAwait(false);
    }

    // A channel would continue its reader on the thread pool.
    public override async ValueTask<bool> WaitToRead<T>(ChannelReader<T> reader, CancellationToken cancellation)
    {
        var ready = reader.WaitToReadAsync(CancellationToken.None);
        while (!ready.IsCompleted) await Delay(ChannelInterval, CancellationToken.None).ConfigureAwait(false);
        return await ready.ConfigureAwait(false);
    }

    public override Task<T> Ask<T>(IActorRef actor, object question, TimeSpan timeout, CancellationToken cancellation)
    {
        var done = Begin<T>(cancellation);
        if (timeout > TimeSpan.Zero) After(timeout, () => done.TrySetException(new AskTimeoutException($"no answer to {question}")));
        actor.Tell(question, life.NewAsker(answer => After(TimeSpan.Zero, () => done.TrySetResult((T)answer))));
        return done.Task;
    }

    public override Task<T?> AskStatus<T>(IActorRef actor, object question, CancellationToken cancellation) where T : class =>
        Ask<T>(actor, question, cancellation);

    public override async Task<bool> TryRead(PaxosSession session, byte[] query, TimeSpan timeout, CancellationToken cancellation) =>
        await Send(session, query, CallKind.Read, timeout).ConfigureAwait(false) is not null;

    /// <summary>Makes a call through a session of this node. The result is null if it fails or times out.</summary>
    public Task<ReadOnlyMemory<byte>?> Send(PaxosSession session, byte[] operation, CallKind kind, TimeSpan timeout)
    {
        var done = new TaskCompletionSource<ReadOnlyMemory<byte>?>();
        After(timeout, () => done.TrySetResult(null));
        session.Send(operation, kind, answer =>
        {
            if (life.IsAlive) After(TimeSpan.Zero, () => done.TrySetResult(answer));
        });
        return done.Task;
    }

    /// <summary>
    /// Calls back after a task has completed on the simulation's thread. Awaiting a session's task would leave that thread.
    /// </summary>
    public void WhenCompleted(Task task, Action completed) =>
        task.ContinueWith(_ => After(TimeSpan.Zero, completed), CancellationToken.None, TaskContinuationOptions.None, Inline);

    private TaskScheduler Inline => field ??= new InlineScheduler(life);

    private TaskCompletionSource<T> Begin<T>(CancellationToken cancellation)
    {
        var done = new TaskCompletionSource<T>();
        cancellation.Register(() => After(TimeSpan.Zero, () => done.TrySetCanceled(cancellation)));
        return done;
    }

    private void After(TimeSpan time, Action complete) =>
        life.Driver.Schedule(life, time, null, null, null, () => RunInline(complete), null);

    // Under a test's own task scheduler, continuations would move to the thread pool.
    private static void RunInline(Action complete) => new Task(complete).RunSynchronously(TaskScheduler.Default);

    private sealed class InlineScheduler(Incarnation life) : TaskScheduler
    {
        protected override void QueueTask(Task task)
        {
            if (life.IsAlive) TryExecuteTask(task);
        }

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }

    private sealed class Deadline : CancellationTokenSource
    {
        public bool IsDisposed { get; private set; }

        protected override void Dispose(bool disposing)
        {
            IsDisposed = true;
            base.Dispose(disposing);
        }
    }
}
