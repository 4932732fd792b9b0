using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>An actor's reminder to itself to look at what is late; it comes at the interval that the actor chose.</summary>
internal sealed record Tick : INodeMessage
{
    /// <summary>The one there is.</summary>
    public static readonly Tick Instance = new();
}

/// <summary>Sends an actor its ticks.</summary>
internal static class Ticker
{
    /// <summary>
    /// Sends one <see cref="Tick"/> after the interval. The actor asks for the next one as it handles this one, so ticks never pile up
    /// while it is busy.
    /// </summary>
    public static void TickAfter(this ITimerScheduler timers, TimeSpan interval) =>
        timers.StartSingleTimer(Tick.Instance, Tick.Instance, interval);
}
