using Akka.Actor;

namespace AkkaPaxos.Timing;

/// <summary>Lets the periodic timers of a node fire together, so that an idle process wakes less often.</summary>
internal static class TimerAlignment
{
    /// <summary>The delay until the clock reaches a multiple of the interval; at least half an interval.</summary>
    public static TimeSpan UntilMultipleOf(this ITimeProvider clock, TimeSpan interval)
    {
        var delay = interval - new TimeSpan(clock.MonotonicClock.Ticks % interval.Ticks);
        return delay < interval / 2 ? delay + interval : delay;
    }

    /// <summary>The first multiple of a unit that is not before a time; at most <see cref="TimeSpan.MaxValue"/>.</summary>
    public static TimeSpan RoundUp(TimeSpan time, TimeSpan unit) =>
        new(time.Ticks + Math.Min((unit.Ticks - (time.Ticks % unit.Ticks)) % unit.Ticks, long.MaxValue - time.Ticks));
}
