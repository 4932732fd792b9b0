using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Has the node ping the leader's node when a follower makes no progress, because heartbeats are too rare for a caller.</summary>
/// <remarks>If that node answers and calls still wait, the local leader asks whether the group's leader there is still active.</remarks>
internal sealed class LeaderWatch(IWithTimers replica, RoleContext context, Leadership leadership)
{
    private bool _isRunning;
    private long _progress; // when the timer was started
    private long _lateAt; // the progress at which the last interval was late
    private long _lateIntervals;

    /// <summary>Starts or stops the timer. Progress grows with each slot and each read that the leader has answered.</summary>
    public void RunIf(bool isWaiting, long progress)
    {
        var mustRun = isWaiting && leadership is { IsLed: true, IsHere: false } && !context.Host.IsPeriodic;
        if (mustRun == _isRunning) return;
        _isRunning = mustRun;
        _progress = progress;
        if (mustRun) replica.Timers.StartSingleTimer(Elapsed.Instance, Elapsed.Instance, context.Settings.HeartbeatInterval);
        else replica.Timers.Cancel(Elapsed.Instance);
    }

    public void OnElapsed(long progress)
    {
        _isRunning = false;
        if (progress != _progress) return;
        _lateIntervals = progress == _lateAt ? _lateIntervals + 1 : 1;
        _lateAt = progress;
        context.Host.CheckPeer(leadership.NextHop);
        if (_lateIntervals % context.Settings.LeaderTimeoutTicks == 0) context.Peers.Leader(context.Self).Tell(Review.Full);
    }

    internal sealed class Elapsed : INodeMessage
    {
        public static readonly Elapsed Instance = new();
    }
}
