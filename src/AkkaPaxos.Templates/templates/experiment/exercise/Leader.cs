using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace My_Idea;

/// <summary>The leader of figure 7: has a scout get its ballot adopted, and then a commander get each proposal chosen.</summary>
/// <remarks>A ballot has one command per slot (C1), which is the one that a lower ballot may have chosen (C2).</remarks>
public sealed class Leader : ReceivePersistentActor, IWithTimers
{
    private readonly RoleContext _node;
    private Ballot _highest; // of all leaders, as far as this one knows
    private long _slotOut = 1; // of this node's replica; lower slots are decided, and need no leader
    private TimeSpan _timeout; // section 3: grows by a factor with each campaign, and shrinks by a step while slots get decided

    public Leader(RoleContext node)
    {
        _node = node;
        _timeout = node.Settings.LeaderTimeout;
        Recover<LeaderRound>(UseRound);
        Recover<RecoveryCompleted>(_ => AwaitHeartbeat());
        Command<Propose>(OnPropose);
        Command<Adopted>(OnAdopted);
        Command<Preempted>(m => OnPreempted(m.Ballot));
        Command<Lead>(_ => Campaign());
        Command<Tick>(_ => SendHeartbeat());
        Command<LeaderHeartbeat>(OnHeartbeat);
        Command<ReplicaProgress>(OnProgress);
    }

    public override string PersistenceId => _node.PersistenceId("leader");

    public ITimerScheduler Timers { get; set; } = null!;

    public Ballot BallotNum { get; private set; }

    public bool Active { get; private set; }

    public SortedDictionary<long, Value> Proposals { get; } = [];

    // Keep a slot's first command. If active, call SpawnCommander, also for a repeated proposal.
    private void OnPropose(Propose m) => throw new NotImplementedException("stage 4");

    // Unless a higher ballot is known, update the proposals with pmax of the pvalues, spawn their commanders, and become active.
    private void OnAdopted(Adopted m) => throw new NotImplementedException("stage 4");

    // Ignore a ballot that is not above BallotNum, or is below _highest. Otherwise become passive, remember it, and AwaitHeartbeat.
    private void OnPreempted(Ballot ballot) => throw new NotImplementedException("stage 4");

    // A replica repeats its proposal if the decision was lost. A new commander then repeats the same pvalue.
    private void SpawnCommander(long slot)
    {
        var name = $"commander-{BallotNum.Round}-{slot}";
        if (slot >= _slotOut && Context.Child(name).IsNobody())
            Context.ActorOf(Props.Create<Commander>(_node, new PValue(BallotNum, slot, Proposals[slot])), name);
    }

    // A restart loses the proposals, so the round is journaled and never used again (S2).
    private void Campaign() => Persist(new LeaderRound(_highest.Round + 1), e =>
    {
        UseRound(e);
        Active = false;
        Context.ActorOf(Props.Create<Scout>(_node, BallotNum, _slotOut), $"scout-{e.Round}");
        if (_timeout < _node.Settings.LeaderTimeoutMax) _timeout *= _node.Settings.LeaderTimeoutFactor;
        Timers.Cancel("Timeout");
        Timers.StartPeriodicTimer("Heartbeat", new Tick(), _node.Settings.HeartbeatInterval);
    });

    private void UseRound(LeaderRound e) => _highest = BallotNum = new Ballot(e.Round, _node.Self);

    private void AwaitHeartbeat()
    {
        Timers.Cancel("Heartbeat");
        Timers.StartSingleTimer("Timeout", new Lead(_highest), _timeout);
    }

    private void SendHeartbeat()
    {
        foreach (var leader in _node.Membership.Latest.Voters) _node.Peers.Leader(leader).Tell(new LeaderHeartbeat(BallotNum, Active));
    }

    private void OnHeartbeat(LeaderHeartbeat m)
    {
        OnPreempted(m.Ballot);
        if (m.Ballot == _highest) _node.Peers.Replica(_node.Self).Tell(new LeaderChanged(m.Ballot, m.Active)); // for the node's status
    }

    private void OnProgress(ReplicaProgress m)
    {
        if (m.SlotOut <= _slotOut) return;
        _slotOut = m.SlotOut;
        foreach (var slot in Proposals.Keys.Where(slot => slot < _slotOut).ToList()) Proposals.Remove(slot);
        if (_timeout >= _node.Settings.LeaderTimeout + _node.Settings.LeaderTimeoutStep) _timeout -= _node.Settings.LeaderTimeoutStep;
    }
}
