using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Sets the pace of the ticks of one group's roles on one node. If the replica has had no work for a while, the group is idle and its ticks
/// are rare, so that a node can host many groups. The next work ends that, and each role gets a tick at once.
/// </summary>
/// <remarks>
/// Ticks pace retries and cleanup. A role with a deadline either reads the scheduler's monotonic clock or reports that it is busy, which
/// keeps its ticks regular. Besides this class only the <see cref="Election"/> knows about idle mode, because heartbeats announce it.
/// <para>
/// An idle group is quiescent if its node monitors the other members for it (<see cref="MayQuiesce"/>). Then its handshake and its
/// supervisor slow down too, and all ticks are so rare that they only make up for a wake-up that was missed. A light load does not wake a
/// quiescent group (<see cref="ReplicaActivity"/>).
/// </para>
/// </remarks>
internal sealed class TickSource
{
    /// <summary>The factor by which intervals are longer in an idle group.</summary>
    public const int IdleSlowdown = 20;

    /// <summary>How long a group must be without work before it is idle.</summary>
    public static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(2);

    /// <summary>The interval of ticks in a quiescent group.</summary>
    public static readonly TimeSpan QuiescentInterval = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private volatile List<IActorRef>? _idleRoles; // null unless the group is idle
    private volatile bool _hasWorked = true; // since the last EnterIdleIfQuiet; if so, the group is not idle
    private volatile bool _mayQuiesce;
    private volatile bool _isInUse;
    private TimeSpan _workedAt;
    private TaskCompletionSource? _woken;
    private long _slotOut;

    /// <summary>
    /// Whether no member has a problem, and the node will wake the group when one falls silent, comes back or restarts. Clearing it wakes
    /// the group.
    /// </summary>
    public bool MayQuiesce
    {
        get => _mayQuiesce;
        set
        {
            if (_mayQuiesce == value) return;
            _mayQuiesce = value;
            if (!value) Wake();
        }
    }

    /// <summary>Whether the group is idle and <see cref="MayQuiesce"/>.</summary>
    public bool IsQuiescent => _mayQuiesce && _idleRoles is not null;

    /// <summary>Whether the group is idle, so that its leader may send no heartbeats.</summary>
    public bool IsIdle => _idleRoles is not null;

    /// <summary>Whether a quiescent group has just served a call.</summary>
    public bool IsInUse { get => _isInUse; set => _isInUse = value; }

    /// <summary>Completes when the group wakes or executes a slot; it is complete if it is awake. For work outside of actors.</summary>
    public Task Woken
    {
        get
        {
            lock (_lock)
                return _idleRoles is null ? Task.CompletedTask : (_woken ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>The replica's slotOut, or 0 if it reports none. Unlike a query, reading it does not wake the group.</summary>
    public long SlotOut
    {
        get => Volatile.Read(ref _slotOut);
        set
        {
            Interlocked.Exchange(ref _slotOut, value); // a fence: a caller who gets a pending Woken afterwards reads this value
            if (Volatile.Read(ref _woken) is null) return;
            lock (_lock)
            {
                _woken?.SetResult();
                _woken = null;
            }
        }
    }

    /// <summary>The longest time between two ticks of a role that asks for <paramref name="interval"/>, unless it is quiescent.</summary>
    public static TimeSpan MaxInterval(ProtocolSettings settings, TimeSpan interval) => (settings.MayIdle ? IdleSlowdown : 1) * interval;

    /// <summary>The time between the progress reports of a quiescent group that serves calls, or has a peer that is awake.</summary>
    public static TimeSpan ReportInterval(ProtocolSettings settings) => IdleSlowdown * settings.ProgressInterval / 2;

    /// <summary>Schedules a role's next <see cref="Tick"/>.</summary>
    /// <param name="timers">The role's timers.</param>
    /// <param name="role">The role.</param>
    /// <param name="interval">The interval at the normal pace.</param>
    /// <param name="isBusy">Whether the role has work of its own, and so needs the normal pace.</param>
    public void ScheduleNext(ITimerScheduler timers, IActorRef role, TimeSpan interval, bool isBusy = false) =>
        timers.TickAfter(!isBusy && TryJoinIdle(role) ? IdleInterval(interval) : interval);

    /// <summary>What <paramref name="interval"/> becomes while the group is idle.</summary>
    public TimeSpan IdleInterval(TimeSpan interval) =>
        _mayQuiesce && QuiescentInterval > IdleSlowdown * interval ? QuiescentInterval : IdleSlowdown * interval;

    /// <summary>Schedules the next <see cref="Tick"/> of an actor that keeps its pace unless the group is quiescent.</summary>
    /// <inheritdoc cref="ScheduleNext"/>
    /// <returns>Whether the actor is quiescent now.</returns>
    public bool ScheduleNextOrQuiesce(ITimerScheduler timers, IActorRef role, TimeSpan interval, bool isBusy = false)
    {
        var isQuiescent = !isBusy && _mayQuiesce && TryJoinIdle(role);
        timers.TickAfter(isQuiescent ? QuiescentInterval : interval);
        return isQuiescent;
    }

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

    /// <summary>Makes the group quiescent at once, because its roles have stopped.</summary>
    public void Suspend()
    {
        lock (_lock) (_hasWorked, _mayQuiesce, _idleRoles) = (false, true, _idleRoles ?? []);
    }

    /// <summary>Keeps or restores the normal pace for at least <see cref="IdleAfter"/>. Any thread may call this.</summary>
    public void Wake()
    {
        if (_hasWorked) return; // all that a busy group pays per message
        List<IActorRef>? roles;
        TaskCompletionSource? woken;
        lock (_lock) (roles, woken, _idleRoles, _woken, _hasWorked) = (_idleRoles, _woken, null, null, true);
        woken?.SetResult();
        foreach (var role in roles ?? []) role.Tell(Tick.Instance, ActorRefs.NoSender);
    }
}
