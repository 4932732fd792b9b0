using Akka.Actor;
using Akka.Dispatch.SysMsg;
using AkkaPaxos.Links;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// A link is a reference to an actor of another node. It serializes messages, and the simulated network carries them. Where a node's own
/// messages are held, links lead also to actors of the same node, and serialize nothing.
/// </summary>
/// <param name="path">The actor's path.</param>
/// <param name="provider">The sending node's provider.</param>
/// <param name="watched">The watched actor as its watcher knows it, with or without uid, where the link stands for a watcher.</param>
internal sealed class SimulatedLink(ActorPath path, SimulatedActorRefProvider provider, ActorPath? watched = null) : WatchableRef
{
    public override ActorPath Path => path;

    public override IActorRefProvider Provider => provider;

    public override bool IsLocal => false;

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is null) throw new InvalidMessageException("Message is null");
        // What a replica and the acceptor beside it say about their disk is no step of the protocol, and no scenario holds it back.
        if (message is MultiPaxos.Decided or MultiPaxos.Recall or MultiPaxos.RecordExecuted or MultiPaxos.CheckJournal)
            provider.ResolveActorRef(path).Tell(message, sender);
        else Send(message, sender);
    }

    /// <summary>Carries death watch over the network, where links stand for the watcher and the watched actor.</summary>
    public override void SendSystemMessage(ISystemMessage message)
    {
        switch (message)
        {
            case Watch watch: Send(new RemoteWatch(), watch.Watcher); break;
            case Unwatch unwatch: Send(new RemoteUnwatch(), unwatch.Watcher); break;
            case DeathWatchNotification ended:
                Send(new RemoteTerminated(watched ?? ended.Actor.Path, ended.ExistenceConfirmed), ended.Actor); break;
        }
    }

    private void Send(object message, IActorRef? sender)
    {
        if (provider.System.Life is not { IsAlive: true } life) return;
        life.Driver.CheckThread();
        var target = path;
        if (message is ActorSelectionMessage selection)
        {
            target = Selections.TargetOf(path, selection);
            message = selection.Message;
            Selections.RequireSimulatedPath(life, target);
        }
        life.Node.World.Send(Frame.Of(life, target, message, sender));
    }
}

/// <summary>Tells a node that an actor of another node watches one of its own.</summary>
internal sealed record RemoteWatch;

/// <summary>Tells a node that an actor of another node no longer watches one of its own.</summary>
internal sealed record RemoteUnwatch;

/// <summary>Tells the watcher's node that the watched actor has ended.</summary>
internal sealed record RemoteTerminated(ActorPath Watched, bool ExistenceConfirmed);
