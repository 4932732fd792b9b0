using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace My_Idea;

/// <summary>The replica of figure 1: proposes its clients' commands for slots, and performs the decisions in slot order.</summary>
/// <remarks>
/// Every slot below slot_out is decided (R2), and proposals stay within WINDOW slots of it (R4). A reconfiguration governs WINDOW slots
/// after its own, so the leaders of each such slot are known.
/// </remarks>
public sealed class Replica : ReceivePersistentActor, ILogReplica, IWithTimers
{
    private const int CatchUpSlots = 100;
    private const int CatchUpBytes = 2 << 20;

    private readonly RoleContext _node;
    private readonly ReplicaFrontend _state; // the paper's state and perform(): executes each command once, and replies to its client
    private readonly Dictionary<NodeId, long> _slotOuts = []; // that the other replicas have last reported
    private readonly Dictionary<NodeId, long> _sentBelow = []; // for each replica that is catching up
    private readonly Dictionary<long, long> _sequenceNrs = []; // of each slot's decision in the journal

    public Replica(RoleContext node)
    {
        _node = node;
        _state = new ReplicaFrontend(this, Context, node);
        Recover<Decision>(OnDecision);
        Recover<RecoveryCompleted>(_ => ScheduleResend());
        Command<Decision>(JournalIfNew);
        Command<Tick>(_ => Resend());
        Command<ReplicaProgress>(OnProgress);
        Command<DeleteMessagesSuccess>(_ => { });
        Command<object>(_state.Handle);
    }

    public override string PersistenceId => _node.PersistenceId("replica");

    public ITimerScheduler Timers { get; set; } = null!;

    public long SlotIn { get; private set; } = 1;

    public long SlotOut => _state.SlotOut;

    public Queue<Value> Requests { get; } = [];

    public SortedDictionary<long, Value> Proposals { get; } = [];

    public SortedDictionary<long, Value> Decisions { get; } = [];

    public void OnRequest(Value value)
    {
        if (!Requests.Contains(value) && !Proposals.ContainsValue(value)) Requests.Enqueue(value);
        Propose();
    }

    private void OnDecision(Decision m)
    {
        Decisions[m.Slot] = m.Command;
        _sequenceNrs[m.Slot] = LastSequenceNr;
        Perform();
        if (!IsRecovering) _node.Peers.Leader(_node.Self).Tell(new ReplicaProgress(_node.Self, SlotOut));
    }

    // Call _state.Execute for the decided slots in order. Request a proposal that lost its slot again, and Propose.
    private void Perform() => throw new NotImplementedException("stage 5");

    // From SlotOut at least, and while SlotIn is within _node.Window of it, move requests to undecided slots and call SendProposal.
    private void Propose() => throw new NotImplementedException("stage 5");

    private void SendProposal(long slot)
    {
        _node.Report.Proposed(slot, SlotOut);
        foreach (var leader in _node.Membership.Leaders(slot)) _node.Peers.Leader(leader).Tell(new Propose(slot, Proposals[slot]));
    }

    private void JournalIfNew(Decision m)
    {
        _node.Report.Decided(m.Slot, m.Command);
        if (m.Slot >= SlotOut && !Decisions.ContainsKey(m.Slot)) PersistAsync(m, OnDecision);
    }

    private void Resend()
    {
        foreach (var slot in Proposals.Keys) SendProposal(slot);
        var progress = new ReplicaProgress(_node.Self, SlotOut);
        foreach (var other in _node.Membership.Replicas(SlotOut).Except([_node.Self])) _node.Peers.Replica(other).Tell(progress);
        _node.Peers.Leader(_node.Self).Tell(progress);
        ScheduleResend();
    }

    // Large values may take longer to send than the interval, so the ticks of a periodic timer would pile up.
    private void ScheduleResend() => Timers.StartSingleTimer("Resend", new Tick(), _node.Settings.ResendInterval);

    // A replica that advances by itself has lost nothing, and duplicates would only slow it down.
    private void OnProgress(ReplicaProgress other)
    {
        var hasAdvanced = other.SlotOut > _slotOuts.GetValueOrDefault(other.Replica, other.SlotOut);
        _slotOuts[other.Replica] = other.SlotOut;
        if (!hasAdvanced || _sentBelow.GetValueOrDefault(other.Replica) > 0) SendMissingDecisions(other);
    }

    // A slow replica would drown in duplicates, so it gets all that it lacks once before anything is repeated.
    private void SendMissingDecisions(ReplicaProgress other)
    {
        var slot = Math.Max(other.SlotOut, _sentBelow.GetValueOrDefault(other.Replica));
        var end = Math.Min(slot + CatchUpSlots, SlotOut);
        for (var bytes = 0; slot < end && bytes < CatchUpBytes && Decisions.TryGetValue(slot, out var decided); slot++)
        {
            _node.Peers.Replica(other.Replica).Tell(new Decision(slot, decided));
            bytes += decided.Encoded.Length;
        }
        _sentBelow[other.Replica] = slot < SlotOut && Decisions.ContainsKey(slot) ? slot : 0;
    }

    // Stage 7: make this class an ICompactingReplica. Send Truncate to the local acceptor, forget the lower decisions, and DeleteMessages.
    public void OnTruncate(long belowSlot) => throw new NotImplementedException("stage 7");

    // A snapshot has moved SlotOut. Request the proposals for the skipped slots again, and Perform.
    public void OnRestored() => throw new NotImplementedException("stage 7");
}
