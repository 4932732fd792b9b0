using Akka.Actor;
using AkkaPaxos.Timing;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The timer of a role's <see cref="Tick"/>. It runs only while the role has work in flight, or its group is periodic.</summary>
/// <remarks>Ticks fall on multiples of their interval, so that all groups share a wake-up.</remarks>
internal sealed class RoleTimer(IWithTimers actor, IRoleHost host, ITimeProvider clock, TimeSpan interval)
{
    private static readonly TimeSpan LastingWork = TimeSpan.FromSeconds(1);

    private bool _isRequested;
    private TimeSpan _workedFor;

    public bool IsRunning { get; private set; }

    /// <summary>Call it first when the tick arrives.</summary>
    public void OnTick()
    {
        IsRunning = _isRequested = false;
        if (host.IsPeriodic) Run();
        else if ((_workedFor += interval) >= LastingWork)
        {
            _workedFor = TimeSpan.Zero;
            host.RequestCheck();
        }
    }

    /// <summary>Starts or stops the timer. Call it after each message.</summary>
    public void RunIf(bool hasWork)
    {
        if (hasWork || _isRequested || host.IsPeriodic)
        {
            Run();
            return;
        }
        if (IsRunning) actor.Timers.Cancel(Tick.Instance);
        IsRunning = false;
        _workedFor = TimeSpan.Zero;
    }

    /// <summary>Requests one tick, even if the role has no work by then.</summary>
    public void Start()
    {
        _isRequested = true;
        Run();
    }

    private void Run()
    {
        if (!IsRunning) actor.Timers.TickAfter(host.IsPeriodic ? interval : clock.UntilMultipleOf(interval));
        IsRunning = true;
    }
}
