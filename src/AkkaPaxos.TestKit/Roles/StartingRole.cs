using Akka.Actor;

namespace AkkaPaxos.TestKit;

/// <summary>Holds the messages to a role until its actor exists, so that the order in which roles start does not matter.</summary>
internal sealed class StartingRole(ActorPath path) : ActorRefBase
{
    private readonly Queue<Envelope> _held = [];
    private IActorRef? _actor;

    public override ActorPath Path => path;

    public void ForwardTo(IActorRef actor)
    {
        lock (_held)
        {
            while (_held.TryDequeue(out var held)) actor.Tell(held.Message, held.Sender);
            _actor = actor;
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        lock (_held)
        {
            if (_actor is null) _held.Enqueue(new Envelope(message, sender));
            else _actor.Tell(message, sender);
        }
    }
}
