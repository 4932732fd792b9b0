using Akka.Pattern;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Mutants;

/// <summary>Changes the events that a <see cref="GroupLifecycle"/> gets, or the steps that it returns.</summary>
internal delegate List<GroupStep>? LifecycleFlaw(object message, Func<object, List<GroupStep>?> handle);

internal static class LifecycleMutants
{
    public static readonly LifecycleFlaw TrustsItsDisk = (message, handle) =>
        handle(message is Admissibility { IsOver: true } ? new Admissibility(true, null) : message);

    public static readonly LifecycleFlaw StaysOnOldDisk = (message, handle) =>
        handle(message)?.FindAll(step => step is not GroupStep.ToNode { Message: DiskUnusable });

    public static readonly LifecycleFlaw RebuildsInPlace = (message, handle) =>
        handle(message)?.SelectMany(step => step is GroupStep.MoveStateAside ? handle(new GroupEvent.StateMoved(null))! : [step]).ToList();

    public static readonly LifecycleFlaw BlamesDiskForBug = (message, handle) => handle(
        message is GroupEvent.Failed { Cause: StateMachineException } bug
            ? bug with { Cause = new IllegalStateException("bug") } : message);
}
