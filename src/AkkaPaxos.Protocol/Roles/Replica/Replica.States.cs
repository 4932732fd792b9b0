using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

// What figure 1 lacks: the actor's two states, and the messages of its parts. A replica loads when it starts, and again when a peer's
// snapshot is ahead of it. Otherwise it serves.
public partial class Replica
{
    private long _tick = 1; // one per resend interval
    private Recalled? _waitingPage; // a page of the local journal that waits for the execution ticket

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    public IStash Stash { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _work.Schedule();
        _recovery.Loading.Start();
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _work.Stop();
        _log.State.Files?.Close();
    }

    /// <inheritdoc/>
    // The states do not use Become, because a derived replica may use that for its own.
    protected sealed override void OnReceive(object message)
    {
        using var turn = _work.BeginTurn(message);
        if (_recovery.Loading.IsOver) Serving(message);
        else Loading(message);
        _work.Schedule();
    }

    // ---- loading: other messages wait in the stash ----

    private void Loading(object message)
    {
        switch (message)
        {
            case Tick: _recovery.Loading.Tick(); break;
            case Flush or LongAnswer or ContinueReads: Stash.Stash(); break; // each comes once, and is never resent
            default:
                if (!_work.TryHandle(message) && _recovery.Loading.Handle(message, Stash)) OnLoaded();
                break;
        }
    }

    // The loaded state may skip slots.
    private void OnLoaded()
    {
        _routing.SettleSkippedSlots();
        ExecuteDecided();
        AfterExecuting();
        _recovery.ContinueCatchUp();
        _recovery.ContinueReplay();
        if (_recovery.Loading.Leader is { } changed) OnLeaderChanged(changed);
        Stash.UnstashAll();
    }

    // No node keeps the missing decisions any more, so the snapshotter has fetched a peer's snapshot.
    private void LoadAgain()
    {
        _clients.DropReplies(); // any that are left come from a replay that will never be verified
        _recovery.Loading.Begin();
    }

    // ---- serving ----

    private void Serving(object message)
    {
        if (_recovery.TryHold(message, Stash)) return;
        _context.Host.Skips.ThrowIfContradicted(_log.State.Skips);
        var wasUnverified = _log.IsUnverified;
        OnCommand(message);
        if (wasUnverified && !_log.IsUnverified) _routing.SendWithheldReplies();
        _work.ReportData();
        if (message is not Flush && _recovery.SubmitOwnRecords()) ProposeSoon();
        _recovery.ReleaseHeld(Stash);
    }

    private void OnOtherMessage(object message)
    {
        switch (message)
        {
            case LeaderChanged m: OnLeaderChanged(m); break;
            case Progress m: OnProgress(m); break;
            case Decisions m: OnFetched(m); break;
            case Recalled m: OnReplayed(m); break;
            case SnapshotSaved m when m.SlotOut > SlotOut: LoadAgain(); break;
            case ExecutionTicket.Admitted: OnAdmitted(); break;
            case Tick: OnTick(); break;
            case GetReplicaStatus: Sender.Tell(Status(), Self); break;
            case GetVariables: Sender.Tell(new ReplicaVariables([.. _requests.Waiting], [.. _proposals.Values], _log.Values), Self); break;
            default:
                if (_routing.TryQueue(message)) ProposeSoon();
                else if (!_routing.TryHandle(message) && !_recovery.TryHandle(message) && !_work.TryHandle(message)) Unhandled(message);
                break;
        }
    }

    private void OnTick()
    {
        _tick++;
        _routing.Tick();
        if (_routing.TryShedRequests()) _slotIn = SlotOut;
        if (_requests.Queued == 0) _context.Host.Memory.NextValue = 0;
        _recovery.Tick(isQuiet: false);
        _routing.AnswerLogReaders();
        _routing.NotifyLeader(); // it may have restarted
        // A proposal that was lost with its replica leaves a gap. A leader that has another value for the slot ignores the no-op.
        foreach (var gap in _log.TrackGaps(_tick, ReplicaRouting.RetryTicks))
            if (_leadership.IsHere && !_proposals.Contains(gap)) _proposals.Propose(gap, Value.NoOp, []);
        _work.Report();
        ProposeSoon();
    }

    private void OnLeaderChanged(LeaderChanged changed)
    {
        if (!_routing.TryRedirect(changed)) return;
        if (_leadership.IsRelayed) _slotIn = SlotOut; // its proposals were withdrawn
        Propose();
        _routing.FollowRelay();
    }

    private void OnProgress(Progress peer)
    {
        _work.Report(); // so that the fetcher compares and answers with the current position
        _recovery.OnProgress(peer);
        _routing.Reconfigurations.Heard(peer);
    }

    // A page of small values takes far more memory than its bytes. What does not fit is fetched again after the snapshot (B1).
    private void OnFetched(Decisions page)
    {
        ExecutePage(page.Entries.TakeWhile((_, index) => index == 0 || !_context.Host.Memory.MustWaitForSnapshot));
        _recovery.ContinueCatchUp();
        _routing.ContinueFollowingRelay();
    }

    private void OnReplayed(Recalled page)
    {
        _waitingPage = page.Entries.All(decision => _work.Ticket.TryEnter(decision.Value)) ? null : page;
        if (_waitingPage is not null || !_recovery.TryTakePage(page)) return;
        Replay.Run(() => ExecutePage(page.Entries));
        if (SlotOut > page.FromSlot) _recovery.ContinueReplay(); // a stopping replica would fetch the same page in an endless loop
    }

    private void OnAdmitted()
    {
        if (_waitingPage is { } page) OnReplayed(page);
        PerformDecided();
    }

    // Executes after each decision, because the log ignores decisions that are too far ahead of slot_out.
    private void ExecutePage(IEnumerable<Decision> decisions)
    {
        var before = SlotOut;
        foreach (var decision in decisions.Where(d => d.Value is not null))
        {
            Decide(decision);
            ExecuteDecided();
        }
        if (SlotOut > before) AfterExecuting();
    }

    /// <summary>Reports the replica's progress.</summary>
    protected virtual ReplicaStatus Status() => new(
        _slotIn, SlotOut, _log.Highest, _log.DecidedBy, _leadership.Ballot, _leadership.IsLed, _log.State.Checksum, _log.SnapshotSlot,
        _log.Uncaptured, _requests.Queued, _proposals.Count, _leadership.Via, _log.AtAgreedSlot)
    {
        Epoch = _log.State.Epoch,
        Time = _log.State.Time,
        HasFiles = _log.State.HasFiles,
        EntityGroups = _log.State.EntityGroups,
        IsRecalling = _recovery.IsReplaying,
        AwaitsDigests = _log.AwaitsDigests,
        Digest = _log.Checksum.Digest,
        Doubt = _log.Doubt,
        LastVerified = _log.IsUnverified ? _log.Verified : null,
        NeedsSnapshotCheck = _log.State.NeedsSnapshotCheck,
        Version = _log.State.GroupVersion.Current,
        Warning = _recovery.UpgradeWarning,
        SkippingSlot = _log.State.Skips.Provisional is [.., var last] ? last.Slot : null,
        SnapshotDueAt = _log.State.SnapshotDueAt,
    };

    /// <summary>Creates the state before the first slot, which is also what a snapshot is restored into.</summary>
    /// <param name="application">An empty state machine.</param>
    /// <param name="sessions">The number of client sessions to keep.</param>
    /// <param name="founding">The initial configuration.</param>
    private protected virtual ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new(application, sessions, founding);

    private protected virtual Reconfigurations NewReconfigurations(RoleContext context, DecisionLog log) => new(context, log);
}
