using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The leader of PMMC 2.3 (figure 7). Its <see cref="Scout"/> gets a ballot adopted; then one <see cref="Commander"/> a slot gets decided
/// what replicas propose. Every node has a leader; while all is well one of them is active, and the others watch it.
/// </summary>
/// <remarks>
/// Invariants: for one ballot and slot there is at most one commander (C1), and its value is the one that was chosen there before, if any
/// was (C2). A round is in the journal before anybody hears of it, so no restart uses it again (S2). A slot's quorums are those of the
/// configuration that governs it, so nothing is proposed before that is known (M1).
/// <para>
/// Three things differ from the figure. A preempted leader does not try again at once, but when the one that preempted it falls silent
/// (PMMC 3); <see cref="Election"/> says when. Commanders are spawned as far as the window has room. And a leader forgets proposals that
/// the replica beside it has executed.
/// </para>
/// </remarks>
public class Leader : JournaledRole, IWithTimers
{
    // An active leader that no quorum has answered for one time-out asks for an answer. It gives up only after so many, as answers stand in
    // line where values come in bulk.
    private const int TimeoutsWithoutQuorum = 3;

    private readonly RoleContext _context;
    private readonly Election _election; // knows whether the figure's "active" is true
    private readonly LeaderSlots _slots; // the figure's proposals
    private readonly LeaderReads _reads;
    private readonly HandOver _handOver;
    private readonly Takeover _takeover;
    private readonly Mastership _master;
    private readonly IScheduler _clock = Context.System.Scheduler;
    private readonly long _resendTicks; // the resend-interval in ticks

    private long _round; // the highest that this leader has used, as its journal says
    private Ballot _ballot; // the figure's ballot_num, while the leader scouts or is active
    private LeaderChild? _scout;
    private readonly ScoutedConfigurations _scouted;
    private bool _acceptorsAnswered; // whether a quorum has answered a confirmer since the leader was started

    // While the leader is active:
    private long _quorumAnsweredAt; // the last tick at which a quorum answered
    private bool _succeeded; // whether a slot was chosen or executed since the last tick
    private long? _succeededAt; // the last tick at which that was so

    /// <summary>The leader of the node that <paramref name="context"/> describes.</summary>
    public Leader(RoleContext context) : base(context, "leader")
    {
        _context = context;
        _election = new Election(context);
        _slots = new LeaderSlots(context.Window, context.Settings.WindowBytes);
        _scouted = new ScoutedConfigurations(context.Membership);
        _takeover = new Takeover(context);
        _master = new Mastership(context);
        _handOver = new HandOver(context, Link, Log, _election.TimeoutTicks);
        _reads = new LeaderReads(context, Link, _clock, _slots, () => HearsFirst ? _slots.Answerable
            : _slots.Highest, (ballot, id, slot) => Spawn($"confirmer-{ballot.Round}-{id}", NewConfirmer(ballot, id, slot)));
        _resendTicks = 1 + (long)Math.Ceiling(context.Settings.ResendInterval / context.Settings.HeartbeatInterval);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!; // Akka sets it before the actor starts

    /// <summary>Whether this leader's ballot is adopted, and not given up yet.</summary>
    protected bool IsActive => _election.Phase == LeaderPhase.Active;

    /// <summary>The highest slot for which this leader has something to propose under that ballot.</summary>
    protected long HighestSlot => _slots.Highest;

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case LeaderRound e: _round = e.Round; break;
            case RecoveryCompleted:
                Journal.Recovered();
                Do(_election.Watch()); // not a poll at once: a leader that lives is about to be heard
                break;
        }
    }

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Propose m: OnPropose(m); break;
            case Adopted m: OnAdopted(m); break;
            case Preempted m: OnPreempted(m); break;
            case SlotChosen m: OnSlotChosen(m); break;
            case Executed m: OnExecuted(m); break;
            case ReadIndex m: OnReadIndex(m); break;
            case ReadIndexResult m: _reads.Answered(m); break;
            case BallotConfirmed m: OnBallotConfirmed(m); break;
            case Tick: OnTick(); break;
            case StoreStalls m: OnStoreStalls(m); break;
            case TryJournal: RewriteRound(); break;
            case GetVariables: Sender.Tell(new LeaderVariables(_ballot, IsActive, [.. _slots.Proposals]), Self); break;
            default:
                if (_election.Handle(message, _slots.Floor) is { } steps) Do(steps);
                else Unhandled(message);
                if (message is Heartbeat heartbeat) ConsiderTakeover(heartbeat);
                if (_election.IsResting && !_context.Rest.Join(Self)) Do(_election.Wake());
                break;
        }
    }

    // ---- phase 1, for all slots at once: figure 7's spawn(Scout) ----

    /// <summary>
    /// Whether this leader tries to lead where nobody else does. Every node that votes does, unless a role of one's own says otherwise.
    /// </summary>
    protected virtual bool MayLead => true;

    private bool TryToLead(bool insists)
    {
        if (!Journal.MayWrite || !MayLead || _context.Health.IsFailing || _context.Settings.LeaderPriority == 0
            || !_context.Membership.Latest.Counts(_context.Self, _context.Disk)) return false;
        if (_context.Health.IsBehindSnapshot && !insists) return false;
        if (IsDiskNew && !_acceptorsAnswered)
        {
            _reads.Ask(null, 0, _election.Known);
            return false;
        }
        StartRound(insists);
        return true;
    }

    // The node had another disk before, so this journal may lack rounds that it has used. If a ballot of such a round was adopted, a quorum
    // knows it, and any quorum that answers tells of it.
    private bool IsDiskNew => _round == 0 && _context.Membership.Founding.Latest.Find(_context.Self)?.Disk != _context.Disk;

    // Persist keeps all messages waiting until the round is in the journal (S2).
    private void StartRound(bool insists = false)
    {
        Do(_election.Begin(insists));
        _reads.End();
        Journal.Writes();
        Persist(new LeaderRound(Math.Max(_round, _election.HighestRound) + 1), e =>
        {
            Journal.Wrote();
            _round = e.Round;
            _ballot = new Ballot(e.Round, _context.Self);
            DeleteBefore(LastSequenceNr);
            var fromSlot = _slots.Scout();
            Log.Debug("leader of node {0} tries ballot {1} from slot {2} on", _context.Self, _ballot, fromSlot);
            Do(_election.Tries(_ballot));
            _scouted.Begin(fromSlot);
            _scout = Spawn($"scout-{_ballot.Round}", NewScout(_ballot, fromSlot));
        });
    }

    // The journal was refused before. Whether it can be written now is tried with a round that it holds already.
    private void RewriteRound()
    {
        Journal.Writes();
        PersistAsync(new LeaderRound(_round), _ => Journal.Wrote());
    }

    /// <summary>Gives this leader's ballot up for a new one.</summary>
    protected void StartOver()
    {
        EndBallot();
        StartRound();
    }

    // ---- phase 2, slot by slot: figure 7's three messages ----

    private void OnPropose(Propose propose)
    {
        if (_slots.Propose(propose.Slot, propose.Value, IsActive)) Command();
    }

    private void OnAdopted(Adopted adopted)
    {
        if (_election.Phase != LeaderPhase.Scouting || adopted.Ballot != _ballot) return;
        _scout = null;
        _quorumAnsweredAt = _election.Ticks;
        _succeededAt = null;
        _slots.Adopt(adopted);
        if (_context.Membership.UsesStamps) _slots.BeginEpoch(NewStamp);
        _master.Await(_slots.Answerable);
        Log.Info("leader of node {0} is active with ballot {1}; slots up to {2} are in use", _context.Self, _ballot, _slots.Highest);
        Do(_election.Leads());
        Command();
    }

    private void OnPreempted(Preempted preempted)
    {
        // A leader that does not run has only asked acceptors whether they know a higher ballot. They do, and the next time it asks under
        // that one.
        if (!_election.IsRunning) _reads.End();
        Do(_election.Handle(preempted, _slots.Floor)!);
    }

    // Proposals are kept, as in the figure; those that were in flight, too.
    private void EndBallot()
    {
        Log.Debug("leader of node {0} gives up ballot {1}", _context.Self, _ballot);
        _master.End();
        _scout?.Stop();
        _scout = null;
        foreach (var commander in _slots.StepDown()) commander.Stop();
        _reads.End();
    }

    // Figure 7's spawn(Commander), as far as the window has room.
    private void Command()
    {
        while (IsActive && _slots.TryNext(out var slot, out var value) && KnowsWhoGoverns(slot))
        {
            if (_context.Membership.UsesStamps) value = _slots.Stamp(slot, NewStamp);
            if (value.IsReconfiguration) _master.Await(slot);
            var pvalue = new PValue(_ballot, slot, value);
            _slots.Started(slot, Spawn($"commander-{_ballot.Round}-{slot}", NewCommander(pvalue)));
        }
    }

    /// <summary>
    /// Whether it can be known which configuration governs a slot: it is for slots within the window of what the replica beside this leader
    /// has executed (M1).
    /// </summary>
    protected virtual bool KnowsWhoGoverns(long slot) => slot < _slots.Executed + _context.Window;

    private Stamp NewStamp => new(_ballot.Epoch, _clock.Now);

    private void OnSlotChosen(SlotChosen chosen)
    {
        if (!IsActive || chosen.Ballot != _ballot) return;
        _succeeded = true;
        _quorumAnsweredAt = _election.Ticks;
        _slots.Chosen(chosen.Slot);
        Command();
    }

    // ---- what the replica beside it has executed ----

    private void OnExecuted(Executed executed)
    {
        var before = _slots.Executed;
        // Another leader or a peer's snapshot may have decided what these commanders are still busy with.
        foreach (var commander in _slots.Execute(executed.SlotOut)) commander.Stop();
        _master.Replica = executed;
        // Acceptors that came with a change of the members may know nothing of a higher ballot. Its epoch would go on under this one.
        if (IsActive && executed.Epoch > _ballot.Epoch) OnPreempted(new Preempted(Ballot.OfEpoch(executed.Epoch)));
        if (_election.IsRunning && !_scouted.AreSettled && IsOver()) return;
        if (_election.Phase == LeaderPhase.Scouting && _scouted.AreLeftBehind(executed.SlotOut))
        {
            StartOver();
            return;
        }
        if (executed.SlotOut > before)
        {
            _succeeded = true;
            Command();
            if (IsActive) _reads.AskHeld(_ballot);
            return;
        }

        // The replica stands still or was started again, and then it knows no leader. It may have lost slots that only acceptors remember,
        // as a cluster of one node has no peer to ask: a leader learns them anew with a new round.
        Do(_election.AnnounceAgain());
        if (executed.SlotOut < before && _election.IsRunning) StartOver();
        else if (IsActive)
            foreach (var (slot, value) in _slots.ToTellAgain(_election.Ticks, _resendTicks))
                TellReplica(new Decision(slot, _ballot, value), slot);
    }

    /// <summary>
    /// Gives this leader's ballot up where other acceptors vote on later slots than those that have promised it. A new ballot gets their
    /// promises before anything is proposed there (M1). A leader whose node is to vote no more makes way for another one.
    /// </summary>
    /// <returns>Whether the ballot was given up.</returns>
    protected virtual bool IsOver()
    {
        var latest = _context.Membership.Latest;
        if (!latest.Counts(_context.Self, _context.Disk))
        {
            if (IsActive) _handOver.TellNext(_ballot, latest.Voters);
            EndBallot();
            Do(_election.Watch());
            return true;
        }
        if (_scouted.Suffice(_slots.Floor, _slots.Executed)) return false;
        StartOver();
        return true;
    }

    // ---- linearizable reads, and whether a quorum answers ----

    /// <summary>
    /// Whether commanders tell this leader that a slot is chosen before they tell any replica. Then a linearizable read waits for the slots
    /// that the leader knows to be chosen; otherwise for every slot in use.
    /// </summary>
    protected virtual bool HearsFirst => true;

    private void OnReadIndex(ReadIndex read)
    {
        if (IsActive) _reads.Ask(Sender, read.Id, _ballot);
        else _reads.PassOn(Sender, read, _election.NextHop);
    }

    private void OnBallotConfirmed(BallotConfirmed confirmed)
    {
        _quorumAnsweredAt = _election.Ticks;
        _acceptorsAnswered = true;
        _reads.Confirmed(confirmed);
        if (IsActive) _master.Renew(_ballot, _reads.Lease);
        Do(_election.AcceptorsAnswer());
        if (_election.Phase == LeaderPhase.Watching && _takeover.Begin()) TryToLead(insists: true);
    }

    private void ConsiderTakeover(Heartbeat heartbeat)
    {
        if (_election.Phase != LeaderPhase.Watching || heartbeat.IsScouting || heartbeat.Ballot != _election.Known
            || !_takeover.IsDue(heartbeat, _slots.Executed)) return;
        _reads.End(); // an answer to the last question may be lost
        _reads.Ask(null, 0, _election.Known);
    }

    private void StayMaster()
    {
        // The last member may have been upgraded since the ballot was adopted, and a master needs its epoch.
        if (!_slots.HasBegunEpoch && _context.Membership.UsesStamps)
        {
            _slots.BeginEpoch(NewStamp);
            Command();
        }
        _reads.Ask(null, 0, _ballot);
    }

    private void LookForQuorum()
    {
        var silence = _election.Ticks - _quorumAnsweredAt;
        if (silence >= _election.TimeoutTicks) _reads.Ask(null, 0, _ballot);
        if (silence <= TimeoutsWithoutQuorum * _election.TimeoutTicks) return;
        Log.Info("leader of node {0} leads no more with ballot {1}: no {2} answers it", _context.Self, _ballot,
            _context.Membership.Latest.Quorums.One);
        EndBallot();
        Do(_election.StartPolling(_slots.Floor));
    }

    // ---- the election, and what happens at each of its ticks ----

    private void Do(IReadOnlyList<ElectionStep> steps)
    {
        foreach (var step in steps)
            switch (step)
            {
                case ElectionStep.TellLeader s: TellLeader(s.Node, s.Message); break;
                case ElectionStep.TellOthers s:
                    var message = s.Message is Heartbeat heartbeat ? _takeover.Say(heartbeat, _slots.Executed) : s.Message;
                    foreach (var node in _context.Membership.Replicas(_slots.Floor))
                        if (node != _context.Self) TellLeader(node, message);
                    break;
                case ElectionStep.TellReplica s: TellReplica(s.Change); break;
                case ElectionStep.StartTimer s: Timers.StartSingleTimer(s.Key, s.Message, s.After); break;
                case ElectionStep.StopTimer s: Timers.Cancel(s.Key); break;
                case ElectionStep.EndBallot: EndBallot(); break;
                case ElectionStep.TryToLead s:
                    if (!TryToLead(s.Insists)) Do(_election.StayBack());
                    break;
            }
    }

    private void OnTick()
    {
        if (_election.Phase == LeaderPhase.Watching)
        {
            Do(_election.Wake()); // a leader that watches has no ticks but the one that ends a rest
            return;
        }
        if (_election.IsRunning && _context.Health.IsFailing) StepDown();
        if (IsActive && _succeeded)
        {
            _succeededAt = _election.Ticks;
            _election.Succeeds();
        }
        _succeeded = false;
        Do(_election.OnTick(_slots.Floor, MayRest()));
        if (IsActive)
        {
            _takeover.Leads();
            if (_master.IsWanted) StayMaster();
            LookForQuorum();
        }
        else if (_election.NeedsAcceptors)
        {
            _reads.End();
            _reads.Ask(null, 0, _election.Known);
        }
        _scout?.AskAgain(_election.Ticks, _resendTicks);
        foreach (var commander in _slots.Commanders) commander.AskAgain(_election.Ticks, _resendTicks);
        foreach (var confirmer in _reads.Confirmers) confirmer.AskAgain(_election.Ticks, _resendTicks);
    }

    // A leader proposes at most a window beyond what the local replica has executed, so it would stall the whole group.
    private void StepDown()
    {
        Log.Warning("leader of node {0} steps down, because the local replica cannot execute", _context.Self);
        _handOver.TellNext(_ballot, _context.Membership.Leaders(_slots.Floor));
        EndBallot();
        Do(_election.StartPolling(_slots.Floor));
    }

    // A master has to renew its lease, and a node that is to take over counts heartbeats.
    private bool MayRest() => IsActive && _context.Rest.Join(Self) && !_master.IsWanted && !_takeover.IsAwaited && !_slots.Commanders.Any();

    private void OnStoreStalls(StoreStalls stalls)
    {
        if (IsActive) _handOver.Consider(stalls, _ballot, _context.Membership.Leaders(_slots.Floor), _election.Ticks, _succeededAt);
    }

    private void TellLeader(NodeId node, object message) => Link.Tell(node, "leader", _context.Peers.Leader(node), message);

    private void TellReplica(object message, long slot = 0) =>
        Link.Tell(_context.Self, "replica", _context.Peers.Replica(_context.Self), message, slot);

    // ---- its children ----

    /// <summary>
    /// A child that fails is a bug, and its slot must not hang: the leader fails with it, and starts over in a new round.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    // Akka would give a child the default dispatcher, and not its parent's.
    private LeaderChild Spawn(string name, Props role) =>
        new(Context, Context.ActorOf(role.WithDispatcher(Context.Props.Dispatcher), name), _election.Ticks + _resendTicks);

    /// <summary>What the scout for a ballot is made of; it tells this leader <see cref="Adopted"/> or <see cref="Preempted"/>.</summary>
    protected virtual Props NewScout(Ballot ballot, long fromSlot) => Props.Create(typeof(Scout), _context, Self, ballot, fromSlot);

    /// <summary>
    /// What the commander of a pvalue is made of; it tells this leader <see cref="SlotChosen"/> or <see cref="Preempted"/>.
    /// </summary>
    protected virtual Props NewCommander(PValue pvalue) => Props.Create(typeof(Commander), _context, Self, pvalue);

    /// <summary>
    /// What a confirmer of a ballot is made of; it tells this leader <see cref="BallotConfirmed"/> or <see cref="Preempted"/>.
    /// </summary>
    protected virtual Props NewConfirmer(Ballot ballot, long id, long slot) =>
        Props.Create(typeof(Confirmer), _context, Self, ballot, id, slot);
}

/// <summary>Leader to its scout, commanders and confirmers: messages may be lost, so ask those again that have not answered.</summary>
public sealed record Resend : INodeMessage
{
    /// <summary>The only one.</summary>
    public static readonly Resend Instance = new();

    private Resend()
    {
    }
}

/// <summary>
/// A leader's scout, commander or confirmer, and the tick at which it is to ask again those that have not answered: one timer paces them
/// all.
/// </summary>
/// <param name="leader">The leader's own context.</param>
/// <param name="child">The child.</param>
/// <param name="askAgainAt">The tick.</param>
internal sealed class LeaderChild(IActorContext leader, IActorRef child, long askAgainAt)
{
    private long _askAgainAt = askAgainAt;

    /// <summary>Has the child ask again, where it is time.</summary>
    /// <param name="tick">The present one.</param>
    /// <param name="interval">Ticks until it is time once more.</param>
    public void AskAgain(long tick, long interval)
    {
        if (tick < _askAgainAt) return;
        _askAgainAt = tick + interval;
        child.Tell(Resend.Instance, leader.Self);
    }

    /// <summary>Ends the child.</summary>
    public void Stop() => leader.Stop(child);
}

/// <summary>
/// The configurations whose acceptors a leader's scout has asked. Their promises count for the slots that they govern, and for no others
/// (M1).
/// </summary>
/// <param name="membership">Who governs which slot, as far as the node knows.</param>
internal sealed class ScoutedConfigurations(Membership membership)
{
    private ConfigurationHistory _scouted = membership.History;
    private long _from = 1;
    private long _settled = -1; // the version of the one that governs all slots that are left, once the scout has asked it

    /// <summary>A scout asks all that are known to govern a slot or a later one.</summary>
    public void Begin(long from) => (_scouted, _from) = (membership.History, from);

    /// <summary>Whether some of them govern no slot that is left: their nodes may be gone for ever, and the scout waits for them.</summary>
    /// <param name="executed">All slots below are executed.</param>
    public bool AreLeftBehind(long executed) => _scouted.From(_from).Count() > _scouted.From(Math.Max(_from, executed)).Count();

    /// <summary>Whether nothing has changed since they sufficed for all slots that are left.</summary>
    public bool AreSettled => _settled == membership.Latest.Version;

    /// <summary>Whether those that govern a slot and later ones are among them, or have the same quorums.</summary>
    /// <param name="from">The slot.</param>
    /// <param name="executed">All slots below are executed.</param>
    public bool Suffice(long from, long executed)
    {
        var now = membership.History;
        if (now.From(from).Any(c => !_scouted.From(from).Any(c.HasQuorumsOf))) return false;
        if (now.LatestFrom <= executed) _settled = now.Latest.Version;
        return true;
    }
}
