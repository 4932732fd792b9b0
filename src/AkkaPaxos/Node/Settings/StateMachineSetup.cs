using Akka.Actor.Setup;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Creates a node's state machines, for classes whose constructors have parameters. Add it to the actor system's setup.</summary>
/// <param name="create">Returns a new, empty instance of a configured class. It is called several times per group, on any thread.</param>
public sealed class StateMachineSetup(Func<Type, IStateMachine> create) : Setup
{
    internal IStateMachine Create(Type type) => create(type);
}
