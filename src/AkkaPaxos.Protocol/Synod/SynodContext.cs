using Akka.Actor;
using AkkaPaxos.Consensus;
using MessageSent = AkkaPaxos.MultiPaxos.MessageSent;

namespace AkkaPaxos.Synod;

/// <summary>The roles of single-decree Paxos.</summary>
public enum SynodRole
{
    /// <summary>Asks for a value.</summary>
    Client,

    /// <summary>Proposes values under numbers.</summary>
    Proposer,

    /// <summary>Promises and accepts.</summary>
    Acceptor,

    /// <summary>Finds out which value is chosen.</summary>
    Learner,
}

/// <summary>
/// Lists the participants in each role and resolves their references. Roles never look up addresses: they are given references that survive
/// a peer's restart, test probes, or simulated links.
/// </summary>
/// <param name="clients">The clients, which are notified of the chosen value.</param>
/// <param name="proposers">The proposers: the server ids in proposal numbers.</param>
/// <param name="acceptors">The acceptors, whose majorities choose.</param>
/// <param name="learners">The learners.</param>
/// <param name="find">Resolves a participant for each message; <see cref="ActorRefs.Nobody"/> if there is none.</param>
public sealed class SynodPeers(
    IEnumerable<NodeId> clients, IEnumerable<NodeId> proposers, IEnumerable<NodeId> acceptors, IEnumerable<NodeId> learners,
    Func<SynodRole, NodeId, IActorRef> find)
{
    /// <summary>The clients, by id.</summary>
    public IReadOnlyList<NodeId> Clients { get; } = [.. clients.Order()];

    /// <summary>The proposers, by id.</summary>
    public IReadOnlyList<NodeId> Proposers { get; } = [.. proposers.Order()];

    /// <summary>The acceptors, by id.</summary>
    public IReadOnlyList<NodeId> Acceptors { get; } = [.. acceptors.Order()];

    /// <summary>The learners, by id.</summary>
    public IReadOnlyList<NodeId> Learners { get; } = [.. learners.Order()];

    /// <summary>The participants in a role, by id.</summary>
    public IReadOnlyList<NodeId> In(SynodRole role) => role switch
    {
        SynodRole.Client => Clients,
        SynodRole.Proposer => Proposers,
        SynodRole.Acceptor => Acceptors,
        SynodRole.Learner => Learners,
        _ => throw new ArgumentOutOfRangeException(nameof(role), role, "not a role of single-decree Paxos"),
    };

    /// <summary>The reference of one participant.</summary>
    public IActorRef Find(SynodRole role, NodeId id) => find(role, id);
}

/// <summary>The dependencies of a role.</summary>
/// <param name="Self">Its number, unique within its role.</param>
/// <param name="Instance">The decree's name: part of every persistence id.</param>
/// <param name="Peers">The participants.</param>
/// <param name="Settings">The settings.</param>
/// <param name="Seed">The random seed. It must differ between proposers, or their backoffs would be equal.</param>
public sealed record SynodContext(NodeId Self, string Instance, SynodPeers Peers, SynodSettings Settings, int Seed)
{
    /// <summary>The quorum for both phases; a majority by default.</summary>
    public Quorum Quorum { get; init; } = Quorum.Majority(Peers.Acceptors);

    /// <summary>The persistence id of this participant's role: <c>synod-decree-1-acceptor</c>.</summary>
    public string PersistenceId(string role) => $"synod-{Instance}-{Self}-{role}";
}

/// <summary>Sends a role's messages and, if tracing is on, publishes each as an event for sequence diagrams.</summary>
/// <param name="actor">The sending actor's own context.</param>
/// <param name="context">The role's dependencies.</param>
/// <param name="role">The sender's role.</param>
public sealed class SynodLink(IActorContext actor, SynodContext context, SynodRole role)
{
    /// <summary>Sends <paramref name="message"/> from this actor to one participant.</summary>
    public void Tell(SynodRole toRole, NodeId to, object message)
    {
        if (context.Settings.Trace)
            actor.System.EventStream.Publish(
                new MessageSent(actor.System.Scheduler.Now, context.Self, Name(role), to, Name(toRole), 0, message));
        context.Peers.Find(toRole, to).Tell(message, actor.Self);
    }

    /// <summary>Sends <paramref name="message"/> to every participant in a role, by id.</summary>
    public void TellAll(SynodRole toRole, object message)
    {
        foreach (var to in context.Peers.In(toRole)) Tell(toRole, to, message);
    }

    /// <summary>Sends a vote to the distinguished learner, or to all learners if there is none.</summary>
    internal void TellLearners(Accepted accepted)
    {
        if (context.Settings.DistinguishedLearner == NodeId.None) TellAll(SynodRole.Learner, accepted);
        else Tell(SynodRole.Learner, context.Settings.DistinguishedLearner, accepted);
    }

    /// <summary>The role as <see cref="MessageSent.FromRole"/> names it: in lower case.</summary>
    public static string Name(SynodRole role) => role switch
    {
        SynodRole.Client => "client",
        SynodRole.Proposer => "proposer",
        SynodRole.Acceptor => "acceptor",
        SynodRole.Learner => "learner",
        _ => throw new ArgumentOutOfRangeException(nameof(role), role, "not a role of single-decree Paxos"),
    };
}
