using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Sets the pace of the ticks of one group's roles on one node. If the replica has had no work for a while, the group is idle and its ticks
/// are rare, so that a node can host many groups. The next work ends that, and each role gets a tick at once.
/// </summary>
/// <remarks>
/// Ticks pace retries and cleanup. A role with a deadline either reads the scheduler's monotonic clock or reports that it is busy, which
/// keeps its ticks regular. Besides this class only the <see cref="Election"/> knows about idle mode, because heartbeats announce it.
/// </remarks>
internal sealed class TickSource
{
    /// <summary>The factor by which intervals are longer in an idle group.</summary>
    public const int IdleSlowdown = 20;

    /// <summary>How long a group must be without work before it is idle.</summary>
    public static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private volatile List<IActorRef>? _idleRoles; // null unless the group is idle
    private volatile bool _hasWorked = true; // since the last EnterIdleIfQuiet; if so, the group is not idle
    private TimeSpan _workedAt;

    /// <summary>The longest time between two ticks of a role that asks for <paramref name="interval"/>, on any member.</summary>
    public static TimeSpan MaxInterval(ProtocolSettings settings, TimeSpan interval) => (settings.MayIdle ? IdleSlowdown : 1) * interval;

    /// <summary>Schedules a role's next <see cref="Tick"/>.</summary>
    /// <param name="timers">The role's timers.</param>
    /// <param name="role">The role.</param>
    /// <param name="interval">The interval at the normal pace.</param>
    /// <param name="isBusy">Whether the role has work of its own, and so needs the normal pace.</param>
    public void ScheduleNext(ITimerScheduler timers, IActorRef role, TimeSpan interval, bool isBusy = false) =>
        timers.TickAfter(!isBusy && TryJoinIdle(role) ? IdleSlowdown * interval : interval);

    /// <summary>Returns whether the group is idle and, if so, registers the role for a <see cref="Tick"/> when that ends.</summary>
    public bool TryJoinIdle(IActorRef role)
    {
        if (_idleRoles is null) return false;
        lock (_lock)
        {
            if (_idleRoles is not { } roles) return false;
            if (!roles.Contains(role)) roles.Add(role);
            return true;
        }
    }

    /// <summary>Makes the group idle if nothing has woken it for <see cref="IdleAfter"/>. The replica calls this at its ticks.</summary>
    /// <param name="now">The scheduler's monotonic clock.</param>
    public void EnterIdleIfQuiet(TimeSpan now)
    {
        lock (_lock)
        {
            if (_hasWorked) (_hasWorked, _workedAt) = (false, now);
            else if (now - _workedAt >= IdleAfter) _idleRoles ??= [];
        }
    }

    /// <summary>Keeps or restores the normal pace for at least <see cref="IdleAfter"/>. Any thread may call this.</summary>
    public void Wake()
    {
        if (_hasWorked) return; // all that a busy group pays per message
        List<IActorRef>? roles;
        lock (_lock) (roles, _idleRoles, _hasWorked) = (_idleRoles, null, true);
        foreach (var role in roles ?? []) role.Tell(Tick.Instance, ActorRefs.NoSender);
    }
}
