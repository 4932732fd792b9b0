using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Timer of a leader that watches: it has heard no other one for as long as it bears.</summary>
internal sealed record Silence : INodeMessage
{
    /// <summary>The only one.</summary>
    public static readonly Silence Instance = new();
}

/// <summary>
/// The failure detector of PMMC 3: which leader a node hears, and for how long it bears that leader's silence. It runs no timer itself, but
/// returns the one to start.
/// </summary>
/// <remarks>
/// A silent leader counts as no longer heard shortly before anybody's patience ends. So when the first node polls the others, they do not
/// hear that leader either.
/// <para>
/// The detector waits in steps, and each counts for as long as it was meant to take, however late it ends. A paused machine receives no
/// heartbeats, which is no evidence that the leader has failed. The timeout is longer for a busy node (<see cref="LivePeers"/>).
/// </para>
/// </remarks>
/// <param name="context">The node's.</param>
internal sealed class FailureDetector(RoleContext context)
{
    private const int ExtraTimeoutsIfBusy = 4;

    private readonly TimeSpan _hearsFor = context.Settings.LeaderTimeout
        - (context.Settings.HeartbeatInterval < context.Settings.LeaderTimeout / 4
            ? context.Settings.HeartbeatInterval : context.Settings.LeaderTimeout / 4);

    // A step is longer than the time between two heartbeats: while a leader is heard none comes to its end.
    private readonly TimeSpan _step = 2 * context.Settings.HeartbeatInterval;

    private NodeId _late; // the leader whose heartbeat has been due for a whole step
    private bool _hasExtended; // since the last heartbeat

    // The leader counts as no longer heard; the rest of the patience is still to pass.
    private sealed record Doubt(TimeSpan Remaining) : INodeMessage;

    // A step is over, and the message is due after the rest.
    private sealed record StillWaiting(object Message, TimeSpan Remaining) : INodeMessage;

    /// <summary>How long the node bears silence.</summary>
    public LeaderTimeout Timeout { get; } = new(context.Settings, new Random(context.Seed));

    /// <summary>The ballot whose leader the node hears; <see cref="Ballot.Bottom"/> where it hears nobody.</summary>
    public Ballot Heard { get; private set; }

    /// <summary>Whether the node hears anybody.</summary>
    public bool IsHearing => Heard != Ballot.Bottom;

    /// <summary>Whether the one that it hears is active, and not still scouting.</summary>
    public bool HearsLeader { get; private set; }

    /// <summary>A heartbeat has come.</summary>
    /// <param name="ballot">The ballot of its sender.</param>
    /// <param name="leads">Whether that ballot is adopted.</param>
    public LeaderStep Hear(Ballot ballot, bool leads)
    {
        if (_late == ballot.Leader) context.LivePeers?.CountLateHeartbeat(_late);
        (Heard, HearsLeader, _late, _hasExtended) = (ballot, leads, NodeId.None, false);
        if (leads) Timeout.Shrink();
        return After(_hearsFor, new Doubt(Timeout.Next() - _hearsFor));
    }

    /// <summary>The leader has announced that it is idle, so its next heartbeat will be late.</summary>
    /// <remarks>It may be quiescent. If its node falls silent, this node wakes the group long before this timer ends.</remarks>
    public LeaderStep ExpectIdleHeartbeat() => new LeaderStep.StartTimer(
        Silence.Instance, new Doubt(Timeout.Next()), TickSource.QuiescentInterval + (TickSource.IdleSlowdown * _hearsFor));

    /// <summary>The node hears nobody, and bears that for a while.</summary>
    public LeaderStep Wait(TimeSpan patience)
    {
        (Heard, HearsLeader) = (Ballot.Bottom, false);
        return After(patience, Silence.Instance);
    }

    /// <summary>The node does not wait for anybody: it polls, scouts or leads.</summary>
    public LeaderStep Stop()
    {
        (Heard, HearsLeader) = (Ballot.Bottom, false);
        return new LeaderStep.StopTimer(Silence.Instance);
    }

    /// <summary>One of its own timers has struck; null where the message is something else.</summary>
    public IReadOnlyList<LeaderStep>? Handle(object message) => message switch
    {
        StillWaiting m => [KeepWaiting(m)],
        Doubt m when HearsLeader && !_hasExtended && context.LivePeers?.IsBusy(Heard.Leader) == true => [Extend(m)],
        Doubt m => IsHearing ? [Wait(m.Remaining)] : [],
        _ => null,
    };

    private LeaderStep.StartTimer KeepWaiting(StillWaiting wait)
    {
        if (HearsLeader) _late = Heard.Leader;
        return After(wait.Remaining, wait.Message);
    }

    private LeaderStep.StartTimer Extend(Doubt doubt)
    {
        _hasExtended = true;
        return After(ExtraTimeoutsIfBusy * context.Settings.LeaderTimeout, doubt);
    }

    private LeaderStep.StartTimer After(TimeSpan time, object message) => time <= _step
        ? new LeaderStep.StartTimer(Silence.Instance, message, time)
        : new LeaderStep.StartTimer(Silence.Instance, new StillWaiting(message, time - _step), _step);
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
