using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The replica of PMMC 2.1 (figure 1): proposes commands for slots, executes decisions in slot order, and replies.</summary>
/// <remarks>
/// Invariants: a slot has one decision (R1), every slot below slot_out is decided (R2), and proposals stay within the window (R4,
/// which is R5 in the paper). Departures from the figure, by the part that handles them:
/// <list type="bullet">
/// <item>A slot holds a batch of commands, and a decision may omit a value that the local acceptor has (<see cref="DecisionLog"/>).</item>
/// <item>Sessions detect repeated commands, so old decisions need not be kept. Replies are batched (<see cref="Clients"/>).</item>
/// <item>Followers forward their commands, and propose only if that times out. Reads take no slot (<see cref="ReplicaRouting"/>).</item>
/// <item>A replica starts from a snapshot, replays its node's log, and catches up from peers (<see cref="ReplicaRecovery"/>).</item>
/// <item>Messages can be lost, so it has a timer while anything is in flight (<see cref="ReplicaWork"/>).</item>
/// </list>
/// </remarks>
public partial class Replica : UntypedActor, IWithTimers, IWithUnboundedStash
{
    private readonly RoleContext _context;
    private readonly ITimeProvider _clock = Context.System.Scheduler;
    private readonly DecisionLog _log; // var state := initial_state, slot_out := 1, decisions := ∅
    private long _slotIn = 1; // var slot_in := 1
    private readonly Requests _requests; // var requests := ∅
    private readonly Proposals _proposals; // var proposals := ∅
    private readonly Leadership _leadership; // which of the figure's leaders is active
    private readonly Clients _clients;
    private readonly ReplicaRouting _routing;
    private readonly ReplicaRecovery _recovery;
    private readonly ReplicaWork _work;
    private bool _isFlushQueued;

    /// <summary>Creates the replica of the node that <paramref name="context"/> describes.</summary>
    public Replica(RoleContext context)
    {
        _context = context;
        context.Health.HasStandardReplica = true;
        var link = new RoleLink(Context, context, "replica");
        _log = new DecisionLog(context, application => NewState(application, context.Settings.Sessions, context.Membership.Founding));
        _requests = new Requests(context.Settings, context.Host.Memory, _log);
        _leadership = new Leadership(context.Self);
        _proposals = new Proposals(context, link, LeadersOf);
        _clients = new Clients(context, link, _leadership, _requests, _log);
        var core = new ReplicaCore(Context, context, link, _log, _requests, _proposals, _leadership, _clients);
        _routing = new ReplicaRouting(core, NewReconfigurations(context, _log));
        _recovery = new ReplicaRecovery(core);
        _work = new ReplicaWork(core, this, _routing, _recovery, Status);
    }

    /// <summary>The lowest slot that it has not executed.</summary>
    protected long SlotOut => _log.SlotOut;

    /// <summary>Handles a message once the replica has loaded its state.</summary>
    protected virtual void OnCommand(object message)
    {
        switch (message) // for ever: switch receive()
        {
            case Request m: // case ⟨request, c⟩
                _clients.Submit(m.Commands, Sender); // requests := requests ∪ {c}, unless c's answer is known
                ProposeSoon();
                break;
            case Decision m: // case ⟨decision, s, c⟩
                Decide(WithinBudget(m));
                PerformDecided();
                break;
            case Learned m: // the c of a decision that names only its slot and ballot; the pvalue may never be chosen
                if (_log.AddAccepted(m.PValue)) SettleProposal(m.PValue.Slot);
                PerformDecided();
                break;
            case Flush: Propose(); break;
            default: OnOtherMessage(message); break;
        }
    }

    // ---- function propose() ----

    // The figure calls propose() after each message; here it follows new requests, executed slots and ticks. Flush queues behind the
    // mailbox, so commands that arrive together share a batch.
    private void ProposeSoon()
    {
        if (_isFlushQueued || (_requests.Queued == 0 && !_routing.HasUnsent && !MustFillWindow)) return;
        _isFlushQueued = true;
        Self.Tell(Flush.Instance, Self);
    }

    private void Propose()
    {
        _isFlushQueued = false;
        _context.Host.Memory.NextValue = 0;
        if (_leadership.IsHere)
        {
            if (AdvanceToFreeSlot() && _routing.Reconfigurations.TakeNext() is { } next)
                _proposals.Propose(_slotIn++, Value.Reconfiguration(next), []);
            ProposeBatches(_requests.ForLeader);
        }
        else if (_requests.Queued > 0) _routing.ForwardRequests();
        ProposeBatches(_requests.ForAllLeaders);
        if (_leadership.IsHere) FillWindow();
        _routing.ConfirmReads();
    }

    private void ProposeBatches(CommandQueue queue)
    {
        while (queue.Peek() is not null) // while ∃c : c ∈ requests
        {
            if (_proposals.Count > 0 && !queue.IsFull) return; // the batch grows until a slot is decided
            if (!AdvanceToFreeSlot()) return; // ∧ slot_in < slot_out + WINDOW
            if (_proposals.Count > 0 && _proposals.Bytes + queue.NextBytes > _context.Settings.WindowBytes) return;
            if (!_context.Host.TakesWrites(_slotIn) || !_log.TryAdmit(queue.NextBytes)) return; // the next tick retries
            var batch = _requests.TakeToPropose(queue, _slotIn); // requests := requests \ {c}
            if (batch.Count == 0) continue;
            // proposals := proposals ∪ {⟨slot_in, c⟩}; ∀λ ∈ leaders : send(λ, ⟨propose, slot_in, c⟩)
            _proposals.ProposeBatch(_slotIn, batch, _log);
            _slotIn++; // slot_in := slot_in + 1
        }
    }

    // if ∃op : ⟨slot_in − WINDOW, ⟨·, ·, op⟩⟩ ∈ decisions ∧ isreconfig(op) then leaders := op.leaders
    // The membership has recorded that for each slot. A node that leads needs no other leader than its own.
    private IReadOnlyList<NodeId> LeadersOf(long slot) => _leadership.IsHere ? [_context.Self] : _context.Membership.Leaders(slot);

    // Skips slots until ∄c' : ⟨slot_in, c'⟩ ∈ decisions, and returns whether that one is within the window.
    private bool AdvanceToFreeSlot()
    {
        while (_log.IsDecided(_slotIn) || _proposals.Contains(_slotIn) || (MayPropose(_slotIn) && !IsOwn(_slotIn))) _slotIn++;
        return MayPropose(_slotIn);
    }

    /// <summary>Whether a slot is within the window (R4).</summary>
    protected virtual bool MayPropose(long slot) => slot < SlotOut + _context.Window;

    /// <summary>Whether this replica proposes for a slot of the window. Always true unless slots are partitioned among the nodes.</summary>
    protected virtual bool IsOwn(long slot) => true;

    /// <summary>Proposes no-ops until a decided configuration governs, so that it takes effect without clients (PMMC 4.4).</summary>
    private protected virtual void FillWindow()
    {
        while (MustFillWindow && AdvanceToFreeSlot()) _proposals.Propose(_slotIn++, Value.NoOp, []);
    }

    private bool MustFillWindow => _leadership.IsHere && _log.State.Configurations.LatestFrom > Math.Max(_slotIn, SlotOut);

    // ---- case ⟨decision, s, c⟩ ----

    private void Decide(Decision decision)
    {
        if (_log.Decide(decision)) SettleProposal(decision.Slot); // decisions := decisions ∪ {⟨s, c⟩}
    }

    // Without room for a value the replica falls behind, and fetches it later. Its own proposals are in memory already.
    private Decision WithinBudget(Decision decision) =>
        _log.HasRoomFor(decision) || _proposals.Contains(decision.Slot) ? decision : decision with { Value = null };

    // This runs as soon as a slot is decided. The figure waits until that slot is slot_out.
    private void SettleProposal(long slot)
    {
        // if ∃c'' : ⟨slot_out, c''⟩ ∈ proposals then proposals := proposals \ {⟨slot_out, c''⟩}
        if (_proposals.Remove(slot) is not { } own) return;
        if (!_log.IsDecidedAs(slot, own.Value)) _routing.Requeue(own); // if c'' ≠ c' then requests := requests ∪ {c''}
    }

    // ---- function perform(⟨κ, cid, op⟩), for each decided slot in order ----

    private void PerformDecided()
    {
        if (ExecuteDecided()) AfterExecuting();
    }

    private bool ExecuteDecided()
    {
        var (before, startedAt) = (SlotOut, _clock.HighResMonotonicClock);
        // while ∃c' : ⟨slot_out, c'⟩ ∈ decisions
        while (_log.NextValue is { } next && !_recovery.IsStopping && _work.Ticket.TryEnter(next))
        {
            // perform(c'), which is ReplicatedState.Execute, because backups and custom replicas execute slots too:
            //   if (∃s : s < slot_out ∧ ⟨s, ⟨κ, cid, op⟩⟩ ∈ decisions) ∨ isreconfig(op) then slot_out := slot_out + 1
            //   else ⟨next, result⟩ := op(state); atomic state := next; slot_out := slot_out + 1
            var ballot = _log.ExecuteNext(_clients.OnExecuted);
            _leadership.ObserveRound(ballot.Round);
            _recovery.RecordExecuted(SlotOut - 1, ballot);
            foreach (var premature in _log.State.Premature) _requests.RequeuePremature(premature, SlotOut - 1);
        }
        _clients.Cost.Add(_clock.HighResMonotonicClock - startedAt);
        return SlotOut > before;
    }

    private void AfterExecuting()
    {
        _slotIn = Math.Max(_slotIn, SlotOut);
        _recovery.OfferDigest();
        _clients.SendReplies(SlotOut - 1); // send(κ, ⟨response, cid, result⟩)
        _routing.AnnounceExecuted();
        ProposeSoon();
    }

    internal sealed class Flush : INodeMessage
    {
        public static readonly Flush Instance = new();
    }
}

/// <summary>What a <see cref="Replica"/> shares with its parts: its surroundings, and the variables of figure 1 except slot_in.</summary>
internal sealed record ReplicaCore(
    IActorContext Actor, RoleContext Context, RoleLink Link,
    DecisionLog Log, Requests Requests, Proposals Proposals, Leadership Leadership, Clients Clients);
