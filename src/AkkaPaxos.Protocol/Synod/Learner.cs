using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Synod;

/// <summary>
/// The learner determines the chosen value and notifies the clients ("Paxos Made Simple", 2.3). A value is chosen once a majority of the
/// acceptors has accepted it under the same number; acceptances under different numbers do not add up.
/// </summary>
/// <remarks>
/// Acceptors notify every learner of what they accept, or only the distinguished learner, which notifies the others. If it is silent, the
/// others query the acceptors themselves. A learner has no journal, because it can query them again after a crash.
/// </remarks>
public class Learner : UntypedActor, IWithTimers
{
    private readonly SynodContext _context;
    private readonly SynodLink _link;

    private readonly SortedDictionary<Ballot, string> _values = []; // the value under each number that it has heard of
    private readonly SortedDictionary<Ballot, HashSet<NodeId>> _accepted = []; // the acceptors of each
    private Proposal? _chosen;

    /// <summary>Creates the learner.</summary>
    public Learner(SynodContext context)
    {
        _context = context;
        _link = new SynodLink(Context, context, SynodRole.Learner);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!; // Akka sets it before the actor starts

    /// <inheritdoc/>
    protected override void PreStart() => AskLater();

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Accepted m: OnAccepted(m); break;
            case Chosen m: Learn(new Proposal(m.Ballot, m.Value)); break;
            case Ask: OnAsk(); break;
            case AskState: OnAskState(); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>The acceptors that count for a proposal: those that accepted it under exactly its number.</summary>
    /// <param name="ballot">The proposal's number.</param>
    /// <param name="accepted">The acceptors that are known to have accepted, by number.</param>
    protected virtual IReadOnlySet<NodeId> Count(Ballot ballot, IReadOnlyDictionary<Ballot, HashSet<NodeId>> accepted) => accepted[ballot];

    /// <summary>Whether these acceptors form a quorum.</summary>
    protected virtual bool IsQuorum(IReadOnlySet<NodeId> acceptors) => _context.Quorum.IsMetBy(acceptors);

    private void OnAccepted(Accepted accepted)
    {
        if (!_values.TryAdd(accepted.Ballot, accepted.Value) && _values[accepted.Ballot] != accepted.Value)
            throw new InvariantViolationException("A4", $"learner {_context.Self} heard of two values under number {accepted.Ballot}: "
                + $"{_values[accepted.Ballot]} and {accepted.Value}");

        if (!_accepted.TryGetValue(accepted.Ballot, out var acceptors)) _accepted.Add(accepted.Ballot, acceptors = []);
        var known = IsQuorum(Count(accepted.Ballot, _accepted));
        var again = !acceptors.Add(accepted.From);

        // An acceptor says it again when somebody asked again, who may not know the chosen value: so the learner tells it again.
        if (IsQuorum(Count(accepted.Ballot, _accepted)) && (!known || again)) Learn(new Proposal(accepted.Ballot, accepted.Value));
    }

    private void Learn(Proposal proposal)
    {
        if (_chosen is not null && _chosen.Value != proposal.Value)
            throw new InvariantViolationException("A5", $"learner {_context.Self} finds two values chosen: {_chosen} and {proposal}");
        _chosen ??= proposal;
        Timers.Cancel(Ask.Instance);
        if (_context.Settings.DistinguishedLearner == _context.Self)
            foreach (var learner in _context.Peers.Learners)
                if (learner != _context.Self)
                    _link.Tell(SynodRole.Learner, learner, new Chosen(_chosen.Ballot, _chosen.Value));
        _link.TellAll(SynodRole.Client, new Response(_context.Self, _chosen.Value));
    }

    private void AskLater() => Timers.StartSingleTimer(Ask.Instance, Ask.Instance, _context.Settings.InquireInterval);

    private void OnAsk()
    {
        AskLater();
        if (_chosen is null) _link.TellAll(SynodRole.Acceptor, new Inquire(_context.Self));
    }

    private void OnAskState() => Sender.Tell(
        new LearnerState(_context.Self, _chosen,
            [.. _accepted.Select(a => new Tally(a.Key, _values[a.Key], [.. a.Value.Order()]))]), Self);

    private sealed record Ask
    {
        public static readonly Ask Instance = new();
    }
}
