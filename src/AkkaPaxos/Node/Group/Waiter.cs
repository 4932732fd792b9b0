using System.Diagnostics;
using System.Threading.Channels;
using Akka.Actor;

namespace AkkaPaxos.Node;

/// <summary>All waiting of the node's asynchronous operations, so that the simulator can run them in virtual time.</summary>
internal class Waiter
{
    private static readonly TimeSpan LocalTimeout = TimeSpan.FromSeconds(1);
    private static readonly ActorPath AskerPath = new RootActorPath(new Address("akka", "local")) / "temp" / "status";

    public static Waiter RealTime { get; } = new();

    /// <summary>A monotonic clock.</summary>
    public virtual TimeSpan Now => Stopwatch.GetElapsedTime(0);

    public virtual Task Delay(TimeSpan time, CancellationToken cancellation) => Task.Delay(time, cancellation);

    public virtual CancellationTokenSource CancelAfter(TimeSpan time) => new(time);

    /// <summary>Starts background work. It does not inherit the caller's trace or logging scope.</summary>
    public virtual Task Run(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow()) return Task.Run(work);
    }

    /// <inheritdoc cref="ChannelReader{T}.WaitToReadAsync"/>
    public virtual ValueTask<bool> WaitToRead<T>(ChannelReader<T> reader, CancellationToken cancellation) =>
        reader.WaitToReadAsync(cancellation);

    /// <exception cref="AskTimeoutException">The actor did not answer in time.</exception>
    public virtual Task<T> Ask<T>(IActorRef actor, object question, TimeSpan timeout, CancellationToken cancellation) =>
        actor.Ask<T>(question, timeout, cancellation);

    /// <summary>Asks an actor of this node; null if there is none, or it does not answer within a second.</summary>
    public async Task<T?> Ask<T>(IActorRef actor, object question, CancellationToken cancellation) where T : class
    {
        try
        {
            return actor is Nobody ? null : await Ask<T>(actor, question, LocalTimeout, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>The same for a local actor that only replies to its sender. That needs no registered path, and costs a fraction.</summary>
    public virtual async Task<T?> AskStatus<T>(IActorRef actor, object question, CancellationToken cancellation) where T : class
    {
        if (actor is Nobody) return null;
        var asker = new Asker<T>();
        actor.Tell(question, asker);
        try
        {
            return await asker.Answer.Task.WaitAsync(LocalTimeout, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Whether a linearizable read succeeds in time.</summary>
    public virtual async Task<bool> TryRead(PaxosSession session, byte[] query, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            await session.Query(query, serializable: false, deadline.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is PaxosException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return false;
        }
    }

    private sealed class Asker<T> : ActorRefBase
    {
        public TaskCompletionSource<T> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ActorPath Path => AskerPath;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is T answer) Answer.TrySetResult(answer);
        }
    }
}
