using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Timing;

namespace AkkaPaxos.MultiPaxos;

/// <summary>What a replica's routing and recovery have in flight.</summary>
[Flags]
internal enum ReplicaTasks
{
    None = 0,
    Recovery = 1,
    LinearizableReads = 2,
    LongPolls = 4,

    /// <summary>The acceptor has yet to be asked to journal what was executed.</summary>
    JournalWrite = 8,

    /// <summary>The acceptor has yet to confirm that its journal has every executed slot.</summary>
    JournalCheck = 16,
}

/// <summary>Decides which of a replica's work wakes its group (<see cref="TickSource"/>), and paces the replica while it is idle.</summary>
/// <remarks>
/// A quiescent group serves a light load without waking, so that a command costs only its own messages. The replica ticks while it has
/// something in flight, and then has its progress reported until the other replicas have the same. If a call is late, the node checks
/// whether the leader's node still answers. A stall, a heavy load and everything unusual wake the group.
/// </remarks>
internal sealed class ReplicaActivity(RoleContext context, IActorRef replica, ITimeProvider clock, DecisionLog log, Leadership leadership,
    Requests requests, Proposals proposals, VersionUpgrade upgrade)
{
    // Per tick. At such a rate heartbeats add little, and snapshots must not wait for the next report.
    private const long HeavySlots = 32, HeavyBytes = 256 << 10;

    private readonly Dictionary<NodeId, long> _peerSlotsOut = [];
    private bool _canCheckPeers; // as of the last tick
    private Pace _pace;
    private long _awaitedSlot; // the highest slot that another node has reported as decided
    private TimeSpan? _writesWaitSince, _readsWaitSince; // without progress
    private (long SlotOut, long Bytes) _atLastTick;
    private long _reportedSlotOut;
    private TimeSpan _reportAt;

    private enum Pace
    {
        Idle,
        Reporting,
        Normal,
    }

    /// <summary>The time until the next tick, if the group is idle and the replica needs one earlier than its other roles.</summary>
    public TimeSpan? TickDelay => _pace switch
    {
        // The ticks of all groups share a wake-up, and the journal writes that follow share a sync.
        Pace.Normal => clock.UntilMultipleOf(context.Settings.ResendInterval),
        Pace.Reporting => clock.UntilMultipleOf(context.Settings.ResendInterval, after: _reportAt - clock.MonotonicClock),
        _ => null,
    };

    private bool ServesWhileIdle => _canCheckPeers && context.Ticks.MayQuiesce;

    private bool IsServingIdle => ServesWhileIdle && context.Ticks.IsIdle;

    // Each of these states has a timeout that is counted in the ticks of other roles.
    private bool HasProblem => !leadership.IsLed || leadership.IsRelayed || upgrade.IsAwaited || log.State.FinalBelow < log.SlotOut
        || !context.Membership.Version.HasIdleMode;

    private bool HasPendingWrites => requests.HasPending || proposals.Count > 0 || log.Highest >= log.SlotOut;

    // A peer that has missed the last decision learns of it only from a report.
    private bool MustReport => _reportedSlotOut != log.SlotOut || _peerSlotsOut.Any(peer => peer.Value < log.SlotOut
        && context.LivePeers?.Contains(peer.Key) == true && context.Membership.Latest.Find(peer.Key) is not null);

    /// <summary>Call it after the replica has handled a message.</summary>
    /// <returns>Whether the next tick must be scheduled again, because <see cref="TickDelay"/> has changed.</returns>
    public bool Update(object message, IActorRef sender, ReplicaTasks tasks)
    {
        var now = clock.MonotonicClock;
        Track(message, sender, tasks, now);
        if (tasks.HasFlag(ReplicaTasks.Recovery) || HasProblem || (ServesWhileIdle ? IsUnusual(message, now) : IsWork(message)))
            context.Ticks.Wake();
        else if (message is Tick) context.Ticks.EnterIdleIfQuiet(now);
        if (message is Tick) OnTick(now);
        return UpdatePace(tasks, now);
    }

    /// <summary>The tick has arrived, so the next one has the group's pace unless <see cref="Update"/> asks for another.</summary>
    public void ResetPace() => _pace = Pace.Idle;

    private void Track(object message, IActorRef sender, ReplicaTasks tasks, TimeSpan now)
    {
        switch (message)
        {
            case Tick: _canCheckPeers = context.CheckPeer is not null && context.Membership.Version.HasPeerChecks; break;
            case Progress m: _awaitedSlot = Math.Max(_awaitedSlot, (_peerSlotsOut[m.From] = m.SlotOut) - 1); break;
            case ReadIndexResult { Slot: >= 0 } m: (_awaitedSlot, _readsWaitSince) = (Math.Max(_awaitedSlot, m.Slot), null); break;
            case GetReplicaStatus when sender.Equals(context.Peers.Fetcher(context.Self)): OnReported(now); break;
        }
        if (context.Ticks.SlotOut != log.SlotOut) (context.Ticks.SlotOut, _writesWaitSince) = (log.SlotOut, null);
        _writesWaitSince = HasPendingWrites || _awaitedSlot >= log.SlotOut ? _writesWaitSince ?? now : null;
        _readsWaitSince = tasks.HasFlag(ReplicaTasks.LinearizableReads) ? _readsWaitSince ?? now : null;
    }

    private static bool IsRoutine(object message) =>
        message is Tick or GetReplicaStatus or LeaderChanged or ReadLog or JournalChecked { HasGap: false };

    private bool IsWork(object message) => HasPendingWrites || !(IsRoutine(message) || (message as Progress)?.SlotOut == log.SlotOut);

    private bool IsUnusual(object message, TimeSpan now) => log.Doubt is not null || message switch
    {
        Tick => HasWaited(context.Settings.LeaderTimeout, now)
            || log.SlotOut - _atLastTick.SlotOut >= HeavySlots || log.Uncaptured - _atLastTick.Bytes >= HeavyBytes,
        Request or Forward or Replica.Flush or Learned or Decision => log.State.Configurations.LatestFrom > log.SlotOut,
        QueryRequest or ReadIndexResult or ContinueReads or LongAnswer or Withdraw or Subscriptions.HasRoom => false,
        Progress or JournalChecked => false,
        GetSnapshot => false, // a backup would wake all groups at once
        _ => !IsRoutine(message),
    };

    private bool HasWaited(TimeSpan time, TimeSpan now) => now - _writesWaitSince >= time || now - _readsWaitSince >= time;

    private void OnTick(TimeSpan now)
    {
        _atLastTick = (log.SlotOut, log.Uncaptured);
        if (HasWaited(context.Settings.LeaderTimeout, now)) _awaitedSlot = 0; // the group is awake, and its fetcher takes over
        if (!IsServingIdle) return;
        if (!leadership.IsHere && HasWaited(context.Settings.HeartbeatInterval, now)) context.CheckPeer!(leadership.Leader);
        if (now < _reportAt || !MustReport) return;
        ScheduleReport(now, isRepeat: true);
        context.Peers.Fetcher(context.Self).Tell(Tick.Instance, ActorRefs.NoSender);
    }

    // The fetcher also reports by itself, when a peer does.
    private void OnReported(TimeSpan now)
    {
        if (_reportedSlotOut != log.SlotOut && IsServingIdle)
            context.Peers.Snapshotter(context.Self).Tell(Tick.Instance, ActorRefs.NoSender);
        _reportedSlotOut = log.SlotOut;
        ScheduleReport(now, isRepeat: true);
    }

    // The reports of all groups are due together, so that they share a write per peer, and a wake-up there.
    private void ScheduleReport(TimeSpan now, bool isRepeat)
    {
        var interval = TickSource.ReportInterval(context.Settings);
        _reportAt = TimerAlignment.RoundUp(isRepeat ? now + (interval * 0.75) : now, interval / 2);
    }

    private bool UpdatePace(ReplicaTasks tasks, TimeSpan now)
    {
        if (_pace == Pace.Normal || !IsServingIdle) return false;
        var pace = _writesWaitSince is not null || (tasks & ~ReplicaTasks.JournalCheck) != ReplicaTasks.None ? Pace.Normal
            : tasks != ReplicaTasks.None || MustReport ? Pace.Reporting
            : Pace.Idle;
        context.Ticks.IsInUse = pace != Pace.Idle;
        if (pace == _pace || !context.Ticks.TryJoinIdle(replica)) return false;
        if (_pace == Pace.Idle && _reportAt < now) ScheduleReport(now, isRepeat: false);
        _pace = pace;
        return true;
    }
}
