using Akka.Actor;
using AkkaPaxos.Timing;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Runs a replica's timers for what it has in flight, and reports its progress to the local roles that follow it.</summary>
/// <remarks>
/// A call that is answered in time causes no tick. What it leaves to do, such as the journal write for D1, is background work, which all
/// groups do at the same moment so that they share a sync.
/// </remarks>
internal sealed class ReplicaWork(Replica replica, IActorContext actor, RoleContext context, DecisionLog log, Leadership leadership,
    ReplicaRouting routing, ReplicaRecovery recovery, Func<ReplicaStatus> status)
{
    // Per tick. At such a rate, snapshots and failover must not wait for the background pace. A heavy load ends at a quarter of it.
    private const long HeavySlots = 32;

    private static readonly TimeSpan BackgroundPace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SlowestPace = TimeSpan.FromSeconds(3);

    private readonly RoleTimer _timer = new(replica, context.Host, actor.System.Scheduler, context.Settings.ResendInterval);
    private readonly LeaderWatch _watch = new(replica, context, leadership);
    private TimeSpan _backgroundPace = TimeSpan.MaxValue; // of the pending timer
    private (long SlotOut, long Bytes) _atLastTick;
    private (long SlotOut, long Decided, long SnapshotSlot) _reported;
    private (long SlotOut, TimeSpan At) _lastExecution;
    private bool _wasLoadHeavy; // at the last tick
    private bool _wasRecovering;

    private sealed class Background : INodeMessage
    {
        public static readonly Background Instance = new();
    }

    private bool HasExecutedMuch =>
        log.SlotOut - _atLastTick.SlotOut >= HeavySlots || log.Uncaptured - _atLastTick.Bytes >= Snapshotter.BulkBytes;

    private bool IsLoadHeavy => _wasLoadHeavy || HasExecutedMuch;

    private bool IsRecovering => recovery.IsInProgress || log.IsReplaying || log.Doubt is not null;

    private bool IsBehind => log.Highest >= log.SlotOut || context.Health.PeerSlotOut > log.SlotOut;

    private (long, long, long) Position => (log.SlotOut, log.Highest, log.SnapshotSlot);

    private long Answers => log.SlotOut + routing.Reads.Confirmed;

    /// <summary>Takes a timer or a review; returns whether that is all there is to do for the message.</summary>
    public bool BeforeMessage(object message, TimeSpan now)
    {
        if (message is Tick) OnTick();
        else if (message is Review) _timer.Start();
        else if (message is Background) OnBackground(now);
        else if (message is LeaderWatch.Elapsed) _watch.OnElapsed(Answers);
        return message is Review or Background or LeaderWatch.Elapsed;
    }

    public void AfterMessage(TimeSpan now)
    {
        if (_lastExecution.SlotOut != log.SlotOut) _lastExecution = (log.SlotOut, now);
        var isRecovering = IsRecovering;
        // Peers must learn that this node runs its release now, and it has ignored their checksums so far.
        if (_wasRecovering && !isRecovering) context.Host.Request(Review.Full);
        _wasRecovering = isRecovering;
        _watch.RunIf(routing.HasCalls || IsLoadHeavy, Answers);
        _timer.RunIf(isRecovering || routing.HasWork || recovery.IsHolding || IsBehind || IsLoadHeavy);
        if (!_timer.IsRunning) ScheduleBackground();
        context.Host.Publish(log.SlotOut, isIdle: !_timer.IsRunning);
    }

    /// <summary>Sends the replica's status to the fetcher and the snapshotter if it has advanced. In a periodic group they poll.</summary>
    public void Report()
    {
        if (_reported == Position || context.Host.IsPeriodic) return;
        _reported = Position;
        var report = new ReplicaAdvanced(status());
        context.Peers.Fetcher(context.Self).Tell(report, actor.Self);
        context.Peers.Snapshotter(context.Self).Tell(report, actor.Self);
    }

    private void OnTick()
    {
        _timer.OnTick();
        _wasLoadHeavy = HasExecutedMuch || (_wasLoadHeavy && log.SlotOut - _atLastTick.SlotOut >= HeavySlots / 4);
        _atLastTick = (log.SlotOut, log.Uncaptured);
    }

    private void ScheduleBackground()
    {
        var pace = recovery.IsJournalBehind || _reported != Position ? BackgroundPace
            : routing.HasLogReaders ? SlowestPace
            : log.State.HasFiles ? new TimeSpan(Math.Max(recovery.ScrubInterval.Ticks, SlowestPace.Ticks))
            : TimeSpan.MaxValue;
        if (pace >= _backgroundPace) return;
        _backgroundPace = pace;
        replica.Timers.StartSingleTimer(Background.Instance, Background.Instance, actor.System.Scheduler.UntilMultipleOf(pace));
    }

    private void OnBackground(TimeSpan now)
    {
        _backgroundPace = TimeSpan.MaxValue;
        if (!recovery.IsLoaded) return;
        if (!IsLoadHeavy) _atLastTick = (log.SlotOut, log.Uncaptured);
        recovery.Tick(isQuiet: now - _lastExecution.At >= context.Settings.ResendInterval / 2);
        routing.AnswerLogReaders();
        Report();
    }
}
