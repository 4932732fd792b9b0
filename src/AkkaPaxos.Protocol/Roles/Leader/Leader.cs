using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The leader of PMMC 2.3 (figure 7). Its <see cref="Scout"/> gets a ballot adopted; then one <see cref="Commander"/> per slot gets the
/// replicas' proposals chosen. Every node runs a leader; normally one is active and the others monitor it.
/// </summary>
/// <remarks>
/// Invariants: a ballot and slot have at most one commander (C1), whose value is the one already chosen there, if any (C2). A round is
/// journaled before it is used (S2). Nothing is proposed for a slot before its configuration is known (M1). Departures from the figure:
/// <list type="bullet">
/// <item>A leader does not scout at startup or on preemption, but when no other leader is reachable (<see cref="Election"/>).</item>
/// <item>It also starts and ends ballots for priorities, faults and reconfigurations (listed at <see cref="LeadershipPolicy"/>).</item>
/// <item>Proposals are limited to a window, stamped, and dropped once executed; gaps get no-ops (<see cref="LeaderSlots"/>).</item>
/// <item>It orders linearizable reads without using a slot (<see cref="LeaderReads"/>, <see cref="QuorumProbe"/>).</item>
/// <item>Messages and memory can be lost: it journals its round, paces its children's retries, and helps a stalled local replica.</item>
/// </list>
/// </remarks>
public class Leader : JournaledRole, IWithTimers, IOwnBallot
{
    private readonly RoleContext _context;
    private readonly IScheduler _clock = Context.System.Scheduler;
    private readonly LeaderSlots _slots; // var proposals := ∅
    private readonly Election _election;
    private readonly LeadershipPolicy _leadership;
    private readonly QuorumProbe _probes;
    private readonly LeaderReads _reads;
    private readonly long _resendTicks;
    private readonly IdleChildren? _idleCommanders, _idleConfirmers; // null if every slot and probe gets a new actor

    private Ballot _ballot; // var ballot_num := (0, self()); here ⊥ until the first scout
    private bool _active; // var active := false
    private bool _isScouting; // from the choice of a round until Adopted or the ballot's end
    private long _round; // the highest round in this leader's journal
    private LeaderChild? _scout;

    /// <summary>Creates the leader of the node that <paramref name="context"/> describes.</summary>
    public Leader(RoleContext context) : base(context, "leader")
    {
        _context = context;
        // A derived leader may choose its children's classes, and expects a call of NewCommander for each slot.
        if (context.ReusesChildren && GetType() == typeof(Leader)) (_idleCommanders, _idleConfirmers) = (new(), new());
        _slots = new LeaderSlots(context.Window, context.Settings.WindowBytes)
        {
            MayBeIncomplete = GetType().IsDefined(typeof(ProtocolVariantAttribute), inherit: true),
            MaxPassiveBytes = context.Host.Memory.MaxWaitingBytes,
        };
        _election = new Election(context, this);
        _leadership = new LeadershipPolicy(context, this, _election, _slots, () => Log, _clock);
        // Highest advances only while this node leads, but a follower must probe the current voters too.
        _probes = new QuorumProbe(context, _clock, () => Math.Max(_slots.Answerable, HearsFirst ? 0 : _slots.Highest), SpawnConfirmer,
            confirmer => _idleConfirmers?.Add(confirmer));
        _reads = new LeaderReads(context, Link, _clock, _slots, _probes);
        _resendTicks = 1 + (long)Math.Ceiling(context.Settings.ResendInterval / context.Settings.HeartbeatInterval);
    }

    // ---- figure 7 ----

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message) // for ever: switch receive()
        {
            case Propose m: OnPropose(m); break; // case ⟨propose, s, c⟩
            case Adopted m: OnAdopted(m); break; // case ⟨adopted, ballot_num, pvals⟩
            case Preempted m: OnPreempted(m.Ballot); break; // case ⟨preempted, ⟨r', λ'⟩⟩
            default: OnOtherMessage(message); break;
        }
        Do(_leadership.UpdateTimer(_probes.IsInFlight));
    }

    private void OnPropose(Propose propose)
    {
        // if ∄c' : ⟨s, c'⟩ ∈ proposals then proposals := proposals ∪ {⟨s, c⟩}
        if (!_slots.TryPropose(propose.Slot, propose.Value, _active)) return;
        if (_active) SpawnCommanders(); // if active then spawn(Commander(…, ⟨ballot_num, s, c⟩))
    }

    private void OnAdopted(Adopted adopted)
    {
        if (!_isScouting || adopted.Ballot != _ballot) return;
        _scout = null;
        _isScouting = false;
        _slots.Adopt(adopted); // proposals := proposals ◁ pmax(pvals)
        if (_context.Membership.UsesStamps) _slots.BeginEpoch(NewStamp);
        _active = true; // active := true; the figure does this last, which makes no difference
        Do(_leadership.OnAdopted());
        SpawnCommanders(); // ∀⟨s, c⟩ ∈ proposals : spawn(Commander(…, ⟨ballot_num, s, c⟩))
    }

    private void OnPreempted(Ballot higher)
    {
        if (!_active && !_isScouting) OnProbePreempted(higher);
        else if (higher > _ballot) // if (r', λ') > ballot_num then
        {
            EndBallot(); // active := false
            Do(_election.Monitor(higher)); // SpawnScout follows only if that leader fails (PMMC 3)
        }
    }

    // The figure does this at the start and after each preemption; here the election decides when. Persist stashes all messages until the
    // round is in the journal (S2).
    private void SpawnScout(bool insists)
    {
        if (_active || _isScouting) throw new InvariantViolationException("C1", $"a ballot was started before {_ballot} had ended");
        _isScouting = true;
        Do(_leadership.OnRoundStarting(insists));
        Journal.Writes();
        Persist(new LeaderRound(Math.Max(_round, _election.HighestRound) + 1), e =>
        {
            Journal.Wrote();
            if (e.Round <= _round) throw new InvariantViolationException("S2", $"round {e.Round} was started after round {_round}");
            _round = e.Round;
            _ballot = new Ballot(e.Round, _context.Self); // ballot_num := (r' + 1, self()), where r' is the highest known round
            DeleteBefore(LastSequenceNr);
            var fromSlot = _slots.BeginScouting();
            Do(_leadership.OnScouting(fromSlot));
            _scout = Spawn($"scout-{_ballot.Round}", NewScout(_ballot, fromSlot)); // spawn(Scout(self(), acceptors, ballot_num))
        });
    }

    // Each proposal that has no commander gets one, as far as the window allows.
    private void SpawnCommanders()
    {
        while (_active && _slots.TryPeekNext(out var slot, out var value) && KnowsWhoGoverns(slot))
        {
            if (_context.Membership.UsesStamps) value = _slots.Stamp(slot, NewStamp);
            if (value.IsReconfiguration) _leadership.OnReconfiguring(slot);
            _slots.AddCommander(slot, SpawnCommander(new PValue(_ballot, slot, value)));
        }
    }

    // Proposals are kept for the next ballot, as in the figure.
    private void EndBallot()
    {
        _active = false;
        _isScouting = false;
        _leadership.OnBallotEnded();
        _scout?.Stop();
        _scout = null;
        foreach (var commander in _slots.EndBallot()) commander.Stop();
        _idleCommanders?.StopAll();
        _reads.CancelReadsAndProbes();
    }

    // ---- beyond the figure ----

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        if (message is LeaderRound e) _round = e.Round;
        if (message is not RecoveryCompleted) return;
        Journal.Recovered();
        Do(_leadership.Start());
    }

    private void OnOtherMessage(object message)
    {
        switch (message)
        {
            case SlotChosen m: OnSlotChosen(m); break;
            case Executed m: OnExecuted(m); break;
            case ReadIndex m when _active: _reads.Serve(new LeaderRead(Sender, m.Id), _ballot); break;
            case ReadIndex m: _reads.Forward(new LeaderRead(Sender, m.Id), m.Hops, _election.NextHop); break;
            case ReadIndexResult m: _reads.OnForwardedResult(m); break;
            case BallotConfirmed m:
                if (_probes.Complete(m) is { Reason: ProbeReason.Read } result) _reads.OnConfirmed(result);
                Do(_leadership.OnQuorumAnswered(_probes.Lease));
                break;
            case Tick: OnTick(); break;
            case TryJournal: // after a failed write, test the journal with a round that it already holds
                Journal.Writes();
                PersistAsync(new LeaderRound(_round), _ => Journal.Wrote());
                break;
            case GetVariables: Sender.Tell(new LeaderVariables(_ballot, _active, [.. _slots.Proposals]), Self); break;
            default:
                if (_leadership.Handle(message) is { } steps) Do(steps);
                else Unhandled(message);
                break;
        }
    }

    // A leader without a ballot of its own was only probing. Its next probe uses the higher ballot.
    private void OnProbePreempted(Ballot higher)
    {
        _reads.CancelReadsAndProbes();
        Do(_election.Observe(higher));
    }

    private void OnTick()
    {
        Do(_leadership.CheckReplica());
        Do(_leadership.OnTick());
        Do(_leadership.AfterTick());
        _scout?.ResendIfDue(_election.Ticks, _resendTicks);
        foreach (var commander in _slots.Commanders) commander.ResendIfDue(_election.Ticks, ValueResendTicks);
        foreach (var confirmer in _probes.Confirmers) confirmer.ResendIfDue(_election.Ticks, _resendTicks);
    }

    /// <summary>Followers rely on the heartbeats of this node, which go on. A poll shows them that it no longer leads.</summary>
    protected override void PostStop()
    {
        if (_active && !_context.Host.IsPeriodic) Do(_leadership.Broadcast(new Poll(_context.Self, 0)));
        base.PostStop();
    }

    private void OnSlotChosen(SlotChosen chosen)
    {
        if (!_active || chosen.Ballot != _ballot) return;
        _leadership.OnSlotChosen();
        if (_slots.MarkChosen(chosen.Slot) is { } commander) _idleCommanders?.Add(commander);
        SpawnCommanders();
    }

    private void OnExecuted(Executed executed)
    {
        var before = _slots.Executed;
        foreach (var commander in _slots.SetExecuted(executed.SlotOut)) commander.Stop();
        Do(_leadership.OnExecuted(executed));
        // Acceptors added by a reconfiguration may not know of a higher ballot. Its epoch would otherwise continue under this one.
        if (_active && executed.Epoch > _ballot.Epoch) OnPreempted(Ballot.OfEpoch(executed.Epoch));
        if (_leadership.NeedsMembershipCheck && EndBallotIfReconfigured()) return;
        if (_leadership.IsScoutObsolete) StartOver();
        else if (executed.SlotOut <= before) Do(_leadership.OnReplicaStalled(hasLostSlots: executed.SlotOut < before, _resendTicks));
        else
        {
            _leadership.OnReplicaAdvanced();
            SpawnCommanders();
            if (_active) _reads.ServeHeld(_ballot);
        }
    }

    private void Do(IEnumerable<LeaderStep> steps)
    {
        foreach (var step in steps)
            switch (step)
            {
                case LeaderStep.TellLeader s: Link.Tell(s.Node, "leader", _context.Peers.Leader(s.Node), s.Message); break;
                case LeaderStep.TellOthers s: Do(_leadership.Broadcast(s.Message)); break;
                case LeaderStep.TellReplica s:
                    Link.Tell(_context.Self, "replica", _context.Peers.Replica(_context.Self), s.Message, s.Slot);
                    break;
                case LeaderStep.StartTimer s: Timers.StartSingleTimer(s.Key, s.Message, s.After); break;
                case LeaderStep.StopTimer s: Timers.Cancel(s.Key); break;
                case LeaderStep.TryToLead when _active || _isScouting: break; // one event can have two reasons to try
                case LeaderStep.TryToLead s: Do(_leadership.TryToLead(s.Insists, Journal.MayWrite && MayLead, _round)); break;
                case LeaderStep.SpawnScout s: SpawnScout(s.Insists); break;
                case LeaderStep.EndBallot: EndBallot(); break;
                case LeaderStep.Probe s:
                    if (s.Reason == ProbeReason.NewDisk && _probes.IsStalled) _reads.CancelReadsAndProbes();
                    _probes.Start(s.Reason, s.Ballot);
                    break;
                case LeaderStep.CancelProbes: _reads.CancelReadsAndProbes(); break;
            }
    }

    private Stamp NewStamp =>
        new(_ballot.Epoch, _context.CorrectedTime(_clock));

    private long ValueResendTicks => _resendTicks * _context.Host.Memory.Congestion;

    private long FirstResendAt => _election.Ticks + ValueResendTicks;

    private LeaderChild SpawnCommander(PValue pvalue) => _idleCommanders?.Take()?.Reuse(new NextSlot(pvalue), FirstResendAt)
        ?? Spawn($"commander-{_ballot.Round}-{pvalue.Slot}", NewCommander(pvalue));

    private LeaderChild SpawnConfirmer(Ballot ballot, long id, long slot) =>
        _idleConfirmers?.Take()?.Reuse(new NextProbe(ballot, id, slot), FirstResendAt)
        ?? Spawn($"confirmer-{ballot.Round}-{id}", NewConfirmer(ballot, id, slot));

    // Akka would give a child the default dispatcher, not its parent's.
    private LeaderChild Spawn(string name, Props role) =>
        new(Context, Context.LocalActorOf(role.WithDispatcher(Context.Props.Dispatcher), name), FirstResendAt);

    /// <summary>A failing child is a bug, and its slot must not hang: the leader fails with it and restarts in a new round.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    Ballot IOwnBallot.Ballot => _ballot;

    bool IOwnBallot.IsScouting => _isScouting;

    bool IOwnBallot.IsActive => _active;

    // ---- for custom leaders ----

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!; // Akka sets it before the actor starts

    /// <summary>Whether this leader's ballot is adopted and has not ended.</summary>
    protected bool IsActive => _active;

    /// <summary>The highest slot for which this leader has a proposal under its adopted ballot.</summary>
    protected long HighestSlot => _slots.Highest;

    /// <summary>Whether this leader may start a ballot. By default every voting node may.</summary>
    protected virtual bool MayLead => true;

    /// <summary>
    /// Whether commanders report a chosen slot to this leader before any replica. If so, a linearizable read waits only for the slots that
    /// the leader knows to be chosen; otherwise it waits for every slot in use.
    /// </summary>
    protected virtual bool HearsFirst => true;

    /// <summary>Whether a slot's configuration is known: it is within a window of what the local replica has executed (M1).</summary>
    private protected virtual bool KnowsWhoGoverns(long slot) => slot < _slots.Executed + _context.Window;

    /// <summary>Ends the ballot if a reconfiguration has changed the quorums or removed this node (M1).</summary>
    /// <returns>Whether the ballot was ended.</returns>
    protected virtual bool EndBallotIfReconfigured()
    {
        var steps = _leadership.OnMembershipCheck();
        Do(steps);
        return steps.Count > 0;
    }

    /// <summary>Ends this leader's ballot and starts a new one.</summary>
    protected void StartOver() => Do(LeadershipPolicy.NewBallot);

    /// <summary>The props of a ballot's scout, which replies <see cref="Adopted"/> or <see cref="Preempted"/>.</summary>
    protected virtual Props NewScout(Ballot ballot, long fromSlot) => Props.Create(typeof(Scout), _context, Self, ballot, fromSlot);

    /// <summary>The props of a pvalue's commander, which replies <see cref="SlotChosen"/> or <see cref="Preempted"/>.</summary>
    protected virtual Props NewCommander(PValue pvalue) => _idleCommanders is null
        ? Props.Create(typeof(Commander), _context, Self, pvalue)
        : Props.Create(typeof(ReusableCommander), _context, Self, new StrongBox<PValue?>(pvalue));

    /// <summary>The props of a ballot's confirmer, which replies <see cref="BallotConfirmed"/> or <see cref="Preempted"/>.</summary>
    protected virtual Props NewConfirmer(Ballot ballot, long id, long slot) =>
        Props.Create(_idleConfirmers is null ? typeof(Confirmer) : typeof(ReusableConfirmer), _context, Self, ballot, id, slot);
}
