using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Thrifty;
using AkkaPaxos.MultiPaxos;

// Compartmentalized Multi-Paxos: what a leader does for each command is spread over the other nodes, until all that is left to it is the
// order (Whittaker et al., Scaling Replicated State Machines with Compartmentalization, 2021). Six acceptors stand in a grid of two rows;
// node 1 leads, and the client asks node 3.
//
//   Client   Batcher  Replica  Leader   Proxy leader      Acceptor          Replica
//     c        r3       r1       l1         l2       a1 a2 a3 a4 a5 a6   r1 r2 r3 ...
//     X------->|        |        |          |        |  |  |  |  |  |    |  |  |        Request(V)
//     |        X------->|        |          |        |  |  |  |  |  |    |  |  |        Forward(V), and what else has gathered
//     |        |        X------->|          |        |  |  |  |  |  |    |  |  |        Propose(1, V)
//     |        |        |        X--------->|        |  |  |  |  |  |    |  |  |        Accept(1.1, 1, V): the next slot goes to l3
//     |        |        |        |          X--------|->|--|--|->|  |    |  |  |        Accept(1.1, 1, V) to the column of l2
//     |        |        |        |          |<-------|--X--|--|--X  |    |  |  |        Accepted(1.1, 1)
//     |        |        |        |          X--------|--|--|--|--|--|--->|->|->|        Decision(1, 1.1, V)
//     |<-------|--------|--------|----------|--------|--|--|--|--|--|----|--|--X        Response: each replica answers its own clients
//
// Batcher.cs has the paper's section 4.1, this file the leader of 3.1, and ProxyLeader.cs the proxies of 3.1 and the grid of 3.2.
// A linearizable read asks a row of acceptors how far they are, and not the leader (3.4): QuorumReads/QuorumReadReplica.cs, from which the
// batcher is derived.

namespace AkkaPaxos.Experiments.Compartmentalized;

/// <summary>Proxy leader to the leader's <see cref="Delegation"/>: an acceptor has promised a higher ballot.</summary>
/// <param name="Round">The ballot's round.</param>
/// <param name="Leader">The ballot's leader.</param>
public sealed record Overtaken(long Round, int Leader) : IDeadLetterSuppression;

/// <summary>
/// A leader that puts commands in order and has proxy leaders see to the rest; while another node leads it is one of that one's proxy
/// leaders.
/// </summary>
public class SequencingLeader(RoleContext context) : ThriftyLeader(context)
{
    private readonly RoleContext _context = context;
    private IActorRef? _proxy;

    private IActorRef Proxy => _proxy ??= Context.ActorOf(NewProxy(_context), "proxy");

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        if (message is Accept) Proxy.Forward(message);
        else base.OnCommand(message);
        if (message is Executed) Proxy.Tell(message);
    }

    /// <summary>Replicas hear of a decision from a proxy leader, maybe before this one does.</summary>
    protected override bool HearsFirst => false;

    /// <inheritdoc/>
    protected override Props NewCommander(RoleContext context, PValue pvalue, IReadOnlyList<NodeId> avoid) =>
        Props.Create(typeof(Delegation), context, Self, pvalue, avoid);

    /// <summary>What the proxy leader beside it is made of.</summary>
    protected virtual Props NewProxy(RoleContext context) => Props.Create(typeof(ProxyLeader), context);
}

/// <summary>
/// Stands where the leader has a commander, and has another node's proxy leader be it. It ends when the replica beside the leader has
/// executed the slot, which costs no message; until then, at each <see cref="Resend"/>, it asks the next proxy leader.
/// </summary>
public class Delegation(RoleContext context, IActorRef leader, PValue pvalue, IReadOnlyList<NodeId> avoid) : UntypedActor
{
    private int _asked;
    private NodeId _proxy;

    /// <inheritdoc/>
    protected override void PreStart() => AskNext();

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Resend:
                leader.Tell(new Silent([_proxy]), Self);
                AskNext();
                break;
            case Overtaken by:
                leader.Tell(new Preempted(new Ballot(by.Round, new NodeId(by.Leader))), Self);
                Context.Stop(Self);
                break;
            default: Unhandled(message); break;
        }
    }

    // Slot by slot another one, so that each has as much to do; the leader's own node only where there is no other.
    private void AskNext()
    {
        var others = context.Membership.At(pvalue.Slot).Voters.Where(n => n != context.Self).DefaultIfEmpty(context.Self).ToList();
        if (_asked == 0 && others.Except(avoid).ToList() is { Count: > 0 } good) others = good;
        _proxy = others[(int)((pvalue.Slot + _asked++) % others.Count)];
        context.Peers.Leader(_proxy).Tell(new Accept(pvalue), Self);
    }
}
