using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Serialization;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>A frame carries a message between nodes, as bytes, with the paths of its sender and receiver.</summary>
internal sealed class Frame
{
    private readonly int _serializer;
    private readonly string _manifest = "";

    private Frame(Incarnation from, ActorPath target, object message, ActorPath? sender)
    {
        (From, Target, Message, Sender) = (from.Node, target, message, sender);
        To = target.Address.System;
        FromRole = from.Speaker(sender);
        if (IsLoop || message is RemoteWatch or RemoteUnwatch or RemoteTerminated) return;
        var system = from.System;
        (_serializer, _manifest, Bytes) = Serialization.WithTransport<(int, string, byte[])>(system, () =>
        {
            var serializer = system.Serialization.FindSerializerFor(message, null);
            return (serializer.Identifier, Serialization.ManifestFor(serializer, message), serializer.ToBinary(message));
        });
    }

    public SimulatedNode From { get; }

    public string To { get; }

    public ActorPath Target { get; }

    /// <summary>The actor to answer, which is not <see cref="FromRole"/> where that passed the message on; null for none.</summary>
    public ActorPath? Sender { get; }

    /// <summary>The message as it was sent. The receiver gets a copy made from the bytes.</summary>
    public object Message { get; }

    /// <summary>The serialized message; null where it stays within its node or belongs to death watch.</summary>
    public byte[]? Bytes { get; }

    /// <summary>The role that sent it, with its child where a child did; "" where there is none.</summary>
    public string FromRole { get; }

    /// <summary>The receiver's role, with its child where a child is meant.</summary>
    public string ToRole => field ??= SimulatedNode.RoleOf(Target.ToStringWithoutAddress());

    /// <summary>Whether the message goes from a node to itself.</summary>
    public bool IsLoop => From.Name == To;

    public static Frame Of(Incarnation from, ActorPath target, object message, IActorRef? sender) =>
        new(from, target, message, sender is null || sender.IsNobody() ? null : sender.Path);

    /// <summary>The message as events and diagrams show it.</summary>
    public MessageInFlight InFlight(long id, TimeSpan sentAt) => new(
        id, From.Name, FromRole, To, ToRole, Message, sentAt, sentAt)
    {
        Sender = Sender is null ? "" : SimulatedNode.RoleOf(Sender.ToStringWithoutAddress()),
    };

    /// <summary>Hands the message to its actor.</summary>
    public void Arrive(Incarnation at)
    {
        var provider = (SimulatedActorRefProvider)at.System.Provider;
        var target = provider.ResolveActorRef(Target);
        IActorRef? sender = Sender is null ? null : IsLoop ? new SimulatedLink(Sender, provider) : provider.ResolveActorRef(Sender);
        switch (Message)
        {
            case RemoteWatch:
                var watcher = new SimulatedLink(Sender!, provider, Target);
                if (!at.TrySend(Target, new Watch((IInternalActorRef)target, watcher)))
                    watcher.SendSystemMessage(new DeathWatchNotification(target, false, false));
                break;
            case RemoteUnwatch:
                at.TrySend(Target, new Unwatch((IInternalActorRef)target, (IInternalActorRef)sender!));
                break;
            case RemoteTerminated m:
                at.TrySend(Target, new DeathWatchNotification(provider.ResolveActorRef(m.Watched), m.ExistenceConfirmed, false));
                break;
            default:
                if (IsForEarlierChild(target)) target = provider.DeadLetters;
                target.Tell(Bytes is null ? Message : at.System.Serialization.Deserialize(Bytes, _serializer, _manifest), sender);
                break;
        }
    }

    // A restarted role gives its unnamed children the same names again. Real transports tell them apart by their uids.
    private bool IsForEarlierChild(IActorRef found) =>
        Target.Uid != 0 && found.Path.Uid != 0 && found.Path.Uid != Target.Uid && ToRole.Contains('/');
}
