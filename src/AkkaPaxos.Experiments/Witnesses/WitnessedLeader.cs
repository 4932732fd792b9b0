using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Thrifty;
using AkkaPaxos.MultiPaxos;

// Witnesses: of 2f + 1 nodes f have no state, and only their acceptors' votes are ever needed, when another node is silent (Lamport and
// Massa, Cheap Paxos, 2004: the auxiliary processors). Of three nodes the third is the witness.
//
//   Client   Replica  Leader  Commander   Acceptor   Replica
//     c        r1       l1       k1       a1 a2 a3   r1 r2
//     X------->|        |        |        |  |  |    |  |     Request(V)
//     |        X------->|        |        |  |  |    |  |     Propose(1, V)
//     |        |        |        X------->|->|  |    |  |     Accept(1.1, 1, V): a3 is not asked
//     |        |        |        |<-------X--X  |    |  |     Accepted(1.1, 1)
//     |        |        |        X----------------->|->|     Decision(1, 1.1): nor is it told
//     |        |        |        |        |  !  |    |  !     node 2 is gone
//     |        |        |        X------->|->x  |    |        Accept(1.1, 2, W)
//     |        |        |        X------------->|    |        Accept(1.1, 2, W), a resend-interval later: a3 is woken
//     |        |        |        |<-------X-----X    |        Accepted(1.1, 2)
//
// The next slots go to a1 and a3, and after a hundred a2 is tried again. In the paper the cluster takes the silent node out of its
// configuration, so that the witnesses sleep again. Here an operator does so.

namespace AkkaPaxos.Experiments.Witnesses;

/// <summary>
/// A leader that wakes witnesses only where other nodes are silent; on a witness it tells others whom it hears, and never leads.
/// </summary>
public class WitnessedLeader(RoleContext context) : ThriftyLeader(context)
{
    private readonly RoleContext _context = context;

    /// <inheritdoc/>
    protected override bool MayLead => !Witness.Of(_context).Contains(_context.Self);

    /// <inheritdoc/>
    protected override Props NewCommander(RoleContext context, PValue pvalue, IReadOnlyList<NodeId> avoid) =>
        Props.Create(typeof(WitnessedCommander), context, Self, pvalue, avoid);

    /// <inheritdoc/>
    protected override Props NewConfirmer(Ballot ballot, long id, long slot) =>
        Props.Create(typeof(WitnessedConfirmer), _context, Self, ballot, id, slot);
}

/// <summary>
/// A commander that asks witnesses before those that were silent, and after all others; it tells them of no decision but who takes part.
/// </summary>
public class WitnessedCommander(RoleContext context, IActorRef leader, PValue pvalue, IReadOnlyList<NodeId> avoid)
    : ThriftyCommander(context, leader, pvalue, [.. Witness.Of(context).Except(avoid), .. avoid])
{
    private readonly IReadOnlyList<NodeId> _untold = pvalue.Value.IsReconfiguration ? [] : Witness.Of(context);

    /// <inheritdoc/>
    protected override IReadOnlyList<NodeId> ToTell(IReadOnlyList<NodeId> replicas) => [.. replicas.Except(_untold)];
}

/// <summary>A confirmer that asks witnesses only where others have not answered.</summary>
public class WitnessedConfirmer(RoleContext context, IActorRef leader, Ballot ballot, long id, long slot)
    : Confirmer(context, leader, ballot, id, slot)
{
    private readonly IReadOnlyList<NodeId> _witnesses = Witness.Of(context);
    private bool _isLate;

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        _isLate |= message is Resend;
        base.OnReceive(message);
    }

    /// <inheritdoc/>
    protected override IReadOnlyList<NodeId> ToAsk(Configuration governing) =>
        _isLate ? governing.Voters : [.. governing.Voters.Except(_witnesses)];
}
