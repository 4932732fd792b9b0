using Akka.Actor;
using AkkaPaxos.Timing;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Paces a replica: accounts for its turns, runs timers for what it has in flight, and reports its progress.</summary>
/// <remarks>
/// A call that is answered in time causes no tick. What it leaves to do, such as the journal write for D1, is background work, which all
/// groups do at the same moment so that they share a sync.
/// </remarks>
internal sealed class ReplicaWork(
    ReplicaCore core, IWithTimers replica, ReplicaRouting routing, ReplicaRecovery recovery, Func<ReplicaStatus> status)
{
    // Per tick. At such a rate, snapshots and failover must not wait for the background pace. A heavy load ends at a quarter of it.
    private const long HeavySlots = 32;

    private static readonly TimeSpan BackgroundPace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SlowestPace = TimeSpan.FromSeconds(3);

    private readonly IActorContext _actor = core.Actor;
    private readonly RoleContext _context = core.Context;
    private readonly DecisionLog _log = core.Log;
    private readonly RoleTimer _timer = new(replica, core.Context.Host, core.Actor.System.Scheduler, core.Context.Settings.ResendInterval);
    private readonly LeaderWatch _watch = new(replica, core.Context, core.Leadership);
    private TimeSpan _turnStartedAt = core.Actor.System.Scheduler.MonotonicClock;
    private TimeSpan _backgroundPace = TimeSpan.MaxValue; // of the pending timer
    private (long SlotOut, long Bytes) _atLastTick;
    private (long SlotOut, long Decided, long SnapshotSlot) _reported;
    private (long SlotOut, TimeSpan At) _lastExecution;
    private bool _wasLoadHeavy; // at the last tick
    private bool _wasRecovering;
    private long _emptyBelow;

    private sealed class Background : INodeMessage
    {
        public static readonly Background Instance = new();
    }

    /// <summary>The handling of one message. The node sees how long it takes.</summary>
    public readonly struct Turn(ReplicaWork work) : IDisposable
    {
        public void Dispose() => work.EndTurn();
    }

    /// <inheritdoc cref="ExecutionTicket"/>
    public ExecutionTicket Ticket { get; } = NewTicket(core.Context.Host.Memory, core.Actor.Self);

    private bool HasExecutedMuch =>
        _log.SlotOut - _atLastTick.SlotOut >= HeavySlots || _log.Uncaptured - _atLastTick.Bytes >= Snapshotter.BulkBytes;

    private bool IsLoadHeavy => _wasLoadHeavy || HasExecutedMuch;

    private bool IsRecovering => recovery.IsInProgress || _log.IsReplaying || _log.Doubt is not null;

    private bool IsBehind => _log.Highest >= _log.SlotOut || _context.Health.PeerSlotOut > _log.SlotOut;

    private (long, long, long) Position => (_log.SlotOut, _log.Highest, _log.SnapshotSlot);

    private long Answers => _log.SlotOut + routing.Reads.Confirmed;

    private static ExecutionTicket NewTicket(RoleMemory memory, IActorRef self) =>
        memory.NewTicket(() => self.Tell(ExecutionTicket.Admitted.Instance, self));

    /// <exception cref="StateMachine.StateFilesException">The state machine's files have failed in the background.</exception>
    public Turn BeginTurn(object message)
    {
        _log.State.Files?.ThrowIfFailed();
        _turnStartedAt = _actor.System.Scheduler.MonotonicClock;
        _context.Host.Memory.Review(_turnStartedAt);
        _context.Health.BusySince = _turnStartedAt;
        // These must count even if a derived replica drops the message.
        if (message is Tick) OnTick();
        if (message is ExecutionTicket.Admitted) Ticket.OnAdmitted();
        return new Turn(this);
    }

    private void EndTurn()
    {
        Ticket.EndTurn();
        _context.Host.Memory.IsWaitingToExecute = Ticket.IsWaiting;
        _context.Health.BusySince = null;
    }

    /// <summary>Returns to the node what a stopping replica holds.</summary>
    public void Stop()
    {
        _context.Host.Publish(_log.SlotOut, isIdle: false);
        Ticket.Cancel();
        _context.Host.Memory.ReleaseReplica();
    }

    /// <summary>Handles a review, or a timer other than the tick; returns false for any other message.</summary>
    public bool TryHandle(object message)
    {
        switch (message)
        {
            case Review: _timer.Start(); break;
            case Background: OnBackground(); break;
            case LeaderWatch.Elapsed: _watch.OnElapsed(Answers); break;
            default: return false;
        }
        return true;
    }

    /// <summary>Starts and stops the timers. Call it at the end of each turn.</summary>
    public void Schedule()
    {
        if (_lastExecution.SlotOut != _log.SlotOut) _lastExecution = (_log.SlotOut, _turnStartedAt);
        var isRecovering = IsRecovering;
        // Peers must learn that this node runs its release now, and it has ignored their checksums so far.
        if (_wasRecovering && !isRecovering) _context.Host.Request(Review.Full);
        _wasRecovering = isRecovering;
        _watch.RunIf(routing.HasCalls || IsLoadHeavy, Answers);
        _timer.RunIf(isRecovering || routing.HasWork || recovery.IsHolding || IsBehind || IsLoadHeavy);
        if (!_timer.IsRunning) ScheduleBackground();
        _context.Host.Publish(_log.SlotOut, isIdle: !_timer.IsRunning);
    }

    /// <summary>Lets the node know once the state has data. Call it only while the state is loaded.</summary>
    public void ReportData()
    {
        if (_context.Health.HasData || _emptyBelow == _log.SlotOut) return;
        _context.Health.HasData = _log.State.HasData;
        _emptyBelow = _log.SlotOut;
    }

    /// <summary>Sends the replica's status to the fetcher and the snapshotter if it has advanced. In a periodic group they poll.</summary>
    public void Report()
    {
        if (_reported == Position || _context.Host.IsPeriodic) return;
        _reported = Position;
        var report = new ReplicaAdvanced(status());
        _context.Peers.Fetcher(_context.Self).Tell(report, _actor.Self);
        _context.Peers.Snapshotter(_context.Self).Tell(report, _actor.Self);
    }

    private void OnTick()
    {
        _timer.OnTick();
        _wasLoadHeavy = HasExecutedMuch || (_wasLoadHeavy && _log.SlotOut - _atLastTick.SlotOut >= HeavySlots / 4);
        _atLastTick = (_log.SlotOut, _log.Uncaptured);
    }

    private void ScheduleBackground()
    {
        var pace = recovery.IsJournalBehind || _reported != Position ? BackgroundPace
            : routing.HasLogReaders ? SlowestPace
            : _log.State.HasFiles ? new TimeSpan(Math.Max(recovery.ScrubInterval.Ticks, SlowestPace.Ticks))
            : TimeSpan.MaxValue;
        if (pace >= _backgroundPace) return;
        _backgroundPace = pace;
        replica.Timers.StartSingleTimer(Background.Instance, Background.Instance, _actor.System.Scheduler.UntilMultipleOf(pace));
    }

    private void OnBackground()
    {
        _backgroundPace = TimeSpan.MaxValue;
        if (!recovery.Loading.IsOver) return;
        if (!IsLoadHeavy) _atLastTick = (_log.SlotOut, _log.Uncaptured);
        recovery.Tick(isQuiet: _turnStartedAt - _lastExecution.At >= _context.Settings.ResendInterval / 2);
        routing.AnswerLogReaders();
        Report();
    }
}
