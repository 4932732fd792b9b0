using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A watching leader's timer: it has received no heartbeat for a timeout.</summary>
internal sealed record Silence : INodeMessage
{
    /// <summary>The only one.</summary>
    public static readonly Silence Instance = new();
}

/// <summary>
/// The failure detector of PMMC 3 for one group: which leader a node follows. It leaves a monitored node to the peer table, and otherwise
/// returns a timer for the next heartbeat.
/// </summary>
/// <remarks>
/// A silent leader counts as lost shortly before any node's timeout ends, so the first poll finds that the others have lost it too. The
/// detector waits in steps, and each counts for its nominal length, because a pause of this machine says nothing about the leader.
/// </remarks>
internal sealed class FailureDetector(RoleContext context)
{
    // A node that the peer table has as reachable is slow rather than down.
    private const int TimeoutsForReply = 5;

    private readonly TimeSpan _hearsFor = context.Settings.LeaderTimeout
        - (context.Settings.HeartbeatInterval < context.Settings.LeaderTimeout / 4
            ? context.Settings.HeartbeatInterval : context.Settings.LeaderTimeout / 4);

    // Longer than the time between two heartbeats, so that no step ends while they arrive.
    private readonly TimeSpan _step = 2 * context.Settings.HeartbeatInterval;

    /// <summary>The timer of a wait. When its steps are over, the leader counts as lost and the rest of the timeout follows.</summary>
    internal sealed record Waiting(TimeSpan Remaining, TimeSpan? RestOfTimeout) : INodeMessage;

    /// <summary>The adaptive timeout.</summary>
    public LeaderTimeout Timeout { get; } = new(context.Settings, new Random(context.Seed));

    /// <summary>The ballot whose leader the node follows; <see cref="Ballot.Bottom"/> if there is none.</summary>
    public Ballot Heard { get; private set; }

    public bool IsHearing => Heard != Ballot.Bottom;

    /// <summary>Whether that leader is active, and not still scouting.</summary>
    public bool HearsLeader { get; private set; }

    /// <summary>Whether a timer runs. Otherwise only the peer table watches the leader's node.</summary>
    public bool HasTimer { get; private set; }

    /// <summary>A heartbeat has arrived.</summary>
    /// <param name="ballot">The ballot of its sender.</param>
    /// <param name="leads">Whether that ballot is adopted.</param>
    public LeaderStep Hear(Ballot ballot, bool leads)
    {
        (Heard, HearsLeader) = (ballot, leads);
        if (leads) Timeout.Shrink();
        if (!leads || !context.Host.IsMonitored(ballot.Leader)) return ExpectHeartbeat();
        Timeout.Reset(); // no further heartbeats will shrink it
        return StopTimer();
    }

    /// <summary>The leader must send a heartbeat within the timeout.</summary>
    public LeaderStep ExpectHeartbeat() => After(_hearsFor, Timeout.Next() - _hearsFor);

    /// <summary>The leader has been polled, and must answer with a heartbeat.</summary>
    public LeaderStep ExpectReply() =>
        context.Host.IsMonitored(Heard.Leader) ? After(TimeoutsForReply * _hearsFor, Timeout.NextPart()) : ExpectHeartbeat();

    /// <summary>The node follows no leader, and waits for one.</summary>
    public LeaderStep Wait(TimeSpan timeout)
    {
        (Heard, HearsLeader) = (Ballot.Bottom, false);
        return After(timeout, null);
    }

    /// <summary>The node waits for no leader: it polls, scouts or leads.</summary>
    public LeaderStep Stop()
    {
        (Heard, HearsLeader) = (Ballot.Bottom, false);
        return StopTimer();
    }

    public LeaderStep OnTimer(Waiting wait) =>
        wait.Remaining > TimeSpan.Zero ? After(wait.Remaining, wait.RestOfTimeout) : Wait(wait.RestOfTimeout!.Value);

    private LeaderStep.StopTimer StopTimer()
    {
        HasTimer = false;
        return new LeaderStep.StopTimer(Silence.Instance);
    }

    private LeaderStep.StartTimer After(TimeSpan time, TimeSpan? restOfTimeout)
    {
        HasTimer = true;
        var step = time < _step ? time : _step;
        var isLast = time == step && restOfTimeout is null;
        return new(Silence.Instance, isLast ? Silence.Instance : new Waiting(time - step, restOfTimeout), step);
    }
}

/// <summary>
/// The time-out of PMMC 3: a preemption multiplies it, so that two leaders that duel come to rest, and each success takes a step off. Every
/// wait has a random part of its own.
/// </summary>
/// <param name="settings">The bounds, factor, step and random share.</param>
/// <param name="random">Seeded, so that a run can be repeated.</param>
internal sealed class LeaderTimeout(ProtocolSettings settings, Random random)
{
    /// <summary>The time-out without its random part.</summary>
    public TimeSpan Base { get; private set; } = settings.LeaderTimeout;

    /// <summary>The time-out with a fresh random part.</summary>
    public TimeSpan Next() => Base + NextPart();

    /// <summary>A fresh random part alone, for nodes that need not wait but had better not all begin at one moment.</summary>
    public TimeSpan NextPart() => Base * (settings.LeaderJitter * random.NextDouble());

    public void Reset() => Base = settings.LeaderTimeout;

    /// <summary>The leader was preempted.</summary>
    public void Grow()
    {
        var grown = Base * settings.LeaderTimeoutFactor;
        Base = grown < settings.LeaderTimeoutMax ? grown : settings.LeaderTimeoutMax;
    }

    /// <summary>Something succeeded: a ballot was adopted, a slot chosen, an active leader heard.</summary>
    public void Shrink()
    {
        var shrunk = Base - settings.LeaderTimeoutStep;
        Base = shrunk > settings.LeaderTimeout ? shrunk : settings.LeaderTimeout;
    }
}
