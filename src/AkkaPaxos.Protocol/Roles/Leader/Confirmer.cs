using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Confirms for a linearizable read that its leader still leads, by asking acceptors whether they have promised a higher ballot. There is
/// one per read; it ends with <see cref="BallotConfirmed"/> or <see cref="Preempted"/>.
/// </summary>
/// <remarks>
/// A phase 2 quorum is enough, because it intersects every phase 1 quorum. Each of its acceptors replies after the read arrived, and has
/// sent no higher promise until then. So no higher ballot was adopted when the read arrived, and nothing can have been chosen under one.
/// </remarks>
public class Confirmer : UntypedActor
{
    private readonly RoleContext _context;
    private readonly RoleLink _link;
    private readonly IActorRef _leader;
    private readonly HashSet<NodeId> _confirmed = [];
    private Ballot _ballot;
    private long _id;
    private Configuration _configuration;
    private TimeSpan _lease; // what each of them has granted at least

    // The lease to ask for. A leader that asks about another one's ballot only wants to know who answers, and binds nobody to that one.
    private TimeSpan _wished;

    /// <summary>A confirmer of <paramref name="ballot"/>.</summary>
    /// <param name="context">The node's.</param>
    /// <param name="leader">Gets the result.</param>
    /// <param name="ballot">The leader's ballot.</param>
    /// <param name="id">Pairs the answer with the read.</param>
    /// <param name="slot">The slot whose acceptors are asked: the first that another leader might have had decided.</param>
    public Confirmer(RoleContext context, IActorRef leader, Ballot ballot, long id, long slot)
    {
        (_context, _leader) = (context, leader);
        _link = new RoleLink(Context, context, "confirmer");
        Assign(ballot, id, slot);
    }

    [MemberNotNull(nameof(_configuration))]
    private protected void Assign(Ballot ballot, long id, long slot)
    {
        (_ballot, _id, _configuration) = (ballot, id, _context.Membership.At(slot));
        _lease = _wished = ballot.Leader == _context.Self ? _context.Lease : TimeSpan.Zero;
        _confirmed.Clear();
    }

    /// <inheritdoc/>
    protected override void PreStart() => AskAll();

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Confirmed m: OnConfirmed(m); break;
            case Resend: AskAll(); break;
            default: Unhandled(message); break;
        }
    }

    private protected void AskAll()
    {
        var confirm = new Confirm(_ballot, _id, _wished);
        foreach (var node in ToAsk(_configuration))
            if (!_confirmed.Contains(node))
                _link.Tell(node, "acceptor", _context.Peers.Acceptor(node), confirm);
    }

    private void OnConfirmed(Confirmed answer)
    {
        if (answer.Id != _id) return;
        if (answer.Promised > _ballot)
        {
            Finish(new Preempted(answer.Promised));
        }
        else if (_configuration.Counts(answer.From, answer.Disk))
        {
            // A lower ballot is as good: that acceptor missed the messages of the scout and the commanders, and has promised nothing
            // higher.
            _confirmed.Add(answer.From);
            if (answer.Lease < _lease) _lease = answer.Lease;
            if (IsQuorum(_confirmed)) Finish(new BallotConfirmed(_id, _lease));
        }
    }

    /// <summary>The acceptors to ask; by default all voters. Called at the start and on each <see cref="Resend"/>.</summary>
    /// <param name="governing">Who votes.</param>
    protected virtual IReadOnlyList<NodeId> ToAsk(Configuration governing) => governing.Voters;

    /// <summary>Whether the answers of these acceptors are enough: they meet every quorum of phase 1.</summary>
    protected virtual bool IsQuorum(IReadOnlySet<NodeId> acceptors) => _configuration.Phase2.IsMetBy(acceptors);

    private void Finish(object outcome)
    {
        _link.Tell(_context.Self, "leader", _leader, outcome);
        if (outcome is BallotConfirmed) OnBallotConfirmed();
        else Context.Stop(Self);
    }

    private protected virtual void OnBallotConfirmed() => Context.Stop(Self);
}

/// <summary>
/// A confirmer that waits for another probe after a successful one. Its leader never repeats an id, so a late reply counts for no later
/// probe.
/// </summary>
internal sealed class ReusableConfirmer(RoleContext context, IActorRef leader, Ballot ballot, long id, long slot)
    : Confirmer(context, leader, ballot, id, slot)
{
    private bool _isIdle;

    protected override void OnReceive(object message)
    {
        if (!_isIdle) base.OnReceive(message);
        else if (message is NextProbe next)
        {
            _isIdle = false;
            Assign(next.Ballot, next.Id, next.Slot);
            AskAll();
        }
    }

    private protected override void OnBallotConfirmed() => _isIdle = true;
}

/// <summary>Leader to an idle <see cref="ReusableConfirmer"/>: confirm this ballot.</summary>
internal sealed record NextProbe(Ballot Ballot, long Id, long Slot) : INodeMessage;
