using System.Diagnostics;
using System.Reflection;
using Akka.Actor;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The reply address of an <c>Ask</c> that times out in virtual time, and continues on the simulation's thread.</summary>
/// <remarks>
/// Akka.NET times an Ask by the wall clock, completes it on the thread pool, and has no extension point for either. So this class reads
/// the timeout from the variables that <c>Futures.Ask</c> has captured, and replaces the task that it returns. If an Akka.NET version has
/// other variables, Ask is refused.
/// </remarks>
internal sealed class VirtualAsk<T>(
    Incarnation life, TaskCompletionSource<T> original, TaskCompletionSource<T> result, ActorPath path, IActorRefProvider provider)
    : FutureActorRef<T>(result, path, provider)
{
    private const string Alternative = "send with Tell, and handle the reply and a timer as messages";

    private readonly TaskCompletionSource<T> _result = result;
    private Timer? _deadlockCheck;

    public override void DeliverAsk(object message, ICanTell destination)
    {
        var timeout = TakeOver();
        if (timeout > TimeSpan.Zero)
            life.Driver.Schedule(life, timeout * life.Node.TimerRate, null, null, null, TimeOut, () => _result.Task.IsCompleted);
        var turn = life.Driver.Steps;
        _deadlockCheck = new Timer(_ => FailIfStillIn(turn), null, TurnWatchdog.DefaultMaxTurn, Timeout.InfiniteTimeSpan);
        _result.Task.ContinueWith(
            _ => Release(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        base.DeliverAsk(message, destination);

        void TimeOut() => RunInline(
            () => _result.TrySetException(new AskTimeoutException($"Timeout after {timeout.TotalSeconds:F2} seconds")));
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (life.IsAlive) RunInline(() => base.TellInternal(message, sender));
    }

    // Under an actor's or a test's task scheduler, continuations would move to the thread pool.
    private static void RunInline(Action complete) => new Task(complete).RunSynchronously(TaskScheduler.Default);

    /// <summary>Stops Akka.NET's timer, and returns its timeout.</summary>
    private TimeSpan TakeOver()
    {
        var continuations = typeof(Task).GetMethod("GetDelegateContinuationsForDebugger", BindingFlags.Instance | BindingFlags.NonPublic);
        var variables = (continuations?.Invoke(original.Task, null) as Delegate[])?.FirstOrDefault()?.Target;
        if (variables is null && original.Task.IsCompleted)
            throw new NotSupportedException($"an Ask expired or was canceled before it could be moved to virtual time; {Alternative}");
        (Variable("ctr1").GetValue(variables) as IDisposable)?.Dispose();
        (Variable("timeoutCancellation").GetValue(variables) as IDisposable)?.Dispose();
        Variable("result").SetValue(variables, _result);
        return (TimeSpan)Variable("timeout").GetValue(variables)!;

        FieldInfo Variable(string name) => variables?.GetType().GetField(name)
            ?? throw new NotSupportedException($"Ask cannot run in virtual time with this version of Akka.NET; {Alternative}");
    }

    // Virtual time cannot pass while an actor waits, so the timeout would never end such a turn.
    private void FailIfStillIn(long turn)
    {
        if (life.Driver.Running is not null && life.Driver.Steps == turn && !Debugger.IsAttached)
            _result.TrySetException(new NotSupportedException("Ask(...).Result and Wait deadlock in virtual time; use await or PipeTo"));
    }

    private void Release()
    {
        _deadlockCheck?.Dispose();
        life.System.Provider.UnregisterTempActor(Path);
    }
}
