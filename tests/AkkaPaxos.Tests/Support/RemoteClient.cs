using Akka.Actor;

namespace AkkaPaxos.Tests;

/// <summary>A sender whose address is that of another process. It passes its messages to a local actor, without a network.</summary>
internal sealed class RemoteClient(IActorRef inbox) : MinimalActorRef
{
    public override ActorPath Path { get; } = new RootActorPath(new Address("akka.tcp", "client", "client.invalid", 1)) / inbox.Path.Name;

    public override IActorRefProvider Provider => ((IInternalActorRef)inbox).Provider;

    protected override void TellInternal(object message, IActorRef sender) => inbox.Tell(message, sender);
}
