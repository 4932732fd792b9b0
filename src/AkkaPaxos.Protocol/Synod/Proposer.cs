using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Synod;

/// <summary>
/// The proposer drives the two phases of Paxos ("Paxos Made Simple", 2.2). It picks an unused number and collects promises from a majority
/// of acceptors. It then proposes the value of the highest-numbered proposal that they have accepted, or the client's value if there is
/// none. A value that may have been chosen is therefore never replaced.
/// </summary>
/// <remarks>
/// A proposer is Idle, then Preparing (phase 1), Accepting (phase 2) and Done. After a rejection it backs off (Resting), then retries with
/// a higher number. A round is persisted before it is used; otherwise a restarted proposer could propose two values under one number
/// (invariant S2).
/// <para>The requested value is not persisted, because the client retries if its proposer crashes.</para>
/// </remarks>
public class Proposer : UntypedPersistentActor, IWithTimers
{
    private readonly SynodContext _context;
    private readonly SynodLink _link;
    private readonly RetryDelay _delay;

    private ProposerPhase _phase = ProposerPhase.Idle;
    private long _maxRound; // the highest round seen; those that were used here are on disk
    private Ballot _ballot = Ballot.Bottom; // the number of this attempt
    private readonly HashSet<NodeId> _answered = []; // the acceptors that did as they were asked in this phase of this attempt
    private Proposal? _highest; // the one with the highest number among the promises of this attempt
    private string? _proposed; // the value under _ballot
    private bool _told; // whether a Lead message came

    /// <summary>The current phase.</summary>
    protected ProposerPhase Phase => _phase;

    /// <summary>The number of the latest attempt.</summary>
    protected Ballot Ballot => _ballot;

    /// <summary>The value that a client requested, or null.</summary>
    protected string? Requested { get; set; }

    /// <summary>Creates the proposer.</summary>
    public Proposer(SynodContext context)
    {
        _context = context;
        _link = new SynodLink(Context, context, SynodRole.Proposer);
        _delay = new RetryDelay(context.Settings, new Random(context.Seed));
        PersistenceId = context.PersistenceId("proposer");
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <summary>A proposer has no snapshots. Backoff keeps its rounds few, so its journal is never truncated.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!; // Akka sets it before the actor starts

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        if (message is ProposerRound e) _maxRound = e.Round;
    }

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Request m: OnRequest(m); break;
            case Lead: OnLead(); break;
            case Promise m: OnPromise(m); break;
            case Accepted m: OnAccepted(m); break;
            case Nack m: OnNack(m); break;
            case Retry: OnRetry(); break;
            case Resend: AskAll(); break;
            case AskState: OnAskState(); break;
            default: Unhandled(message); break;
        }
    }

    // ---- requests ----

    private bool Leads => _told
        || _context.Settings.DistinguishedProposer == NodeId.None || _context.Settings.DistinguishedProposer == _context.Self;

    private void OnRequest(Request request)
    {
        if (!Leads)
        {
            _link.Tell(SynodRole.Proposer, _context.Settings.DistinguishedProposer, request);
            return;
        }

        Requested ??= request.Value; // one value can be chosen, so the first request is as good as any
        switch (_phase)
        {
            case ProposerPhase.Idle: Prepare(); break;
            case ProposerPhase.Prepared: Propose(Requested); break;
            case ProposerPhase.Done: Propose(_proposed!); break; // a client has not heard: the acceptors will tell the learners again
        }
    }

    private void OnLead()
    {
        _told = true;
        if (_phase is ProposerPhase.Idle or ProposerPhase.Resting) Prepare();
    }

    // ---- phase 1 ----

    /// <summary>Starts a new attempt and abandons the current one. Messages are stashed until the round is on disk.</summary>
    protected void Prepare() => Persist(new ProposerRound(NextRound(_maxRound)), e =>
    {
        _maxRound = e.Round;
        _ballot = new Ballot(e.Round, _context.Self);
        (_phase, _highest, _proposed) = (ProposerPhase.Preparing, null, null);
        _answered.Clear();
        Timers.Cancel(Retry.Instance);
        AskAll();
    });

    /// <summary>The round of the next attempt.</summary>
    /// <param name="highest">The highest round seen or used; the result must be greater.</param>
    protected virtual long NextRound(long highest) => highest + 1;

    private void OnPromise(Promise promise)
    {
        // Promises to an earlier attempt, and those beyond the majority, do not matter.
        if (_phase != ProposerPhase.Preparing || promise.Ballot != _ballot) return;
        _answered.Add(promise.From);
        if (promise.Accepted is { } accepted && (_highest is null || accepted.Ballot > _highest.Ballot)) _highest = accepted;
        if (!IsQuorum(_answered)) return;

        if (ChooseValue(_highest, Requested) is { } value)
        {
            Propose(value);
        }
        else
        {
            _phase = ProposerPhase.Prepared;
            Timers.Cancel(Resend.Instance);
        }
    }

    /// <summary>Chooses the value to propose once a quorum has promised: the heart of Paxos.</summary>
    /// <param name="highest">The proposal with the highest number among the promises, which may be chosen already.</param>
    /// <param name="requested">The value that a client asked for.</param>
    /// <returns>The value; null if there is none to propose.</returns>
    protected virtual string? ChooseValue(Proposal? highest, string? requested) => highest?.Value ?? requested;

    /// <summary>Whether these acceptors form a quorum, in either phase.</summary>
    protected virtual bool IsQuorum(IReadOnlySet<NodeId> acceptors) => _context.Quorum.IsMetBy(acceptors);

    // ---- phase 2 ----

    // The proposal goes to all acceptors, as one that has not promised may accept all the same.
    private void Propose(string value)
    {
        (_phase, _proposed) = (ProposerPhase.Accepting, value);
        _answered.Clear();
        AskAll();
    }

    private void OnAccepted(Accepted accepted)
    {
        if (_phase != ProposerPhase.Accepting || accepted.Ballot != _ballot) return;
        _answered.Add(accepted.From);
        if (!IsQuorum(_answered)) return;
        _phase = ProposerPhase.Done;
        Timers.Cancel(Resend.Instance);
        _delay.Reset();
        OnChosen(_proposed!);
    }

    /// <summary>Called when a quorum has accepted the proposal. Does nothing by default.</summary>
    /// <param name="value">The proposal's value.</param>
    protected virtual void OnChosen(string value)
    {
    }

    // ---- refused, in either phase ----

    private void OnNack(Nack nack)
    {
        _maxRound = Math.Max(_maxRound, nack.Promised.Round);
        if (nack.Ballot != _ballot || _phase is not (ProposerPhase.Preparing or ProposerPhase.Prepared or ProposerPhase.Accepting)) return;
        _phase = ProposerPhase.Resting;
        Timers.Cancel(Resend.Instance);
        Timers.StartSingleTimer(Retry.Instance, Retry.Instance, _delay.Next());
    }

    private void OnRetry()
    {
        if (_phase == ProposerPhase.Resting) Prepare();
    }

    // ---- lost messages ----

    private void AskAll()
    {
        object? question = _phase switch
        {
            ProposerPhase.Preparing => new Prepare(_ballot),
            ProposerPhase.Accepting => new Accept(_ballot, _proposed!),
            _ => null, // the cancelled timer's last message was on its way already
        };
        if (question is null) return;
        Timers.StartSingleTimer(Resend.Instance, Resend.Instance, _context.Settings.ResendInterval);
        foreach (var acceptor in _context.Peers.Acceptors)
            if (!_answered.Contains(acceptor))
                _link.Tell(SynodRole.Acceptor, acceptor, question);
    }

    private void OnAskState()
    {
        IReadOnlyList<NodeId> answered = [.. _answered.Order()];
        Sender.Tell(
            new ProposerState(_context.Self, _phase, _maxRound, _ballot, Requested, _proposed, answered, _highest, _delay.Refusals, Leads),
            Self);
    }

    /// <inheritdoc/>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => // Akka.Persistence then stops the actor
        Log.Error("proposer {0}: the journal cannot be written: {1}; it does not propose until it restarts successfully",
            _context.Self, cause.Message);

    /// <inheritdoc/>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        OnPersistFailure(cause, @event, sequenceNr);
        Context.Stop(Self);
    }

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        Log.Error("proposer {0}: the journal cannot be read: {1}; it does not propose until it restarts successfully",
            _context.Self, reason.Message);

    private sealed record Retry
    {
        public static readonly Retry Instance = new();
    }

    private sealed record Resend
    {
        public static readonly Resend Instance = new();
    }
}

/// <summary>
/// Says how long a refused proposer rests before it begins again: for a random time below a bound that grows. Two proposers have each other
/// refused for as long as each begins within the other's two phases; as the bound grows, one of them soon rests long enough.
/// </summary>
/// <param name="settings">The bounds and the factor.</param>
/// <param name="random">A seeded generator, so that a run can be repeated.</param>
internal sealed class RetryDelay(SynodSettings settings, Random random)
{
    /// <summary>How often the proposer was refused in turn.</summary>
    public int Refusals { get; private set; }

    /// <summary>The bound of the latest rest.</summary>
    public TimeSpan Bound { get; private set; } = settings.RetryMin;

    /// <summary>The rest after one more refusal.</summary>
    public TimeSpan Next()
    {
        Refusals++;
        var grown = Bound * settings.RetryFactor;
        Bound = grown < settings.RetryMax ? grown : settings.RetryMax;
        return settings.RetryMin + (Bound - settings.RetryMin) * random.NextDouble();
    }

    /// <summary>Begins with the shortest rest again, as a proposal was chosen.</summary>
    public void Reset() => (Refusals, Bound) = (0, settings.RetryMin);
}
