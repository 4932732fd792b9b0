using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;

namespace AkkaPaxos.TestKit;

/// <summary>Akka's test scheduler, but its monotonic clocks also follow virtual time instead of real time.</summary>
internal sealed class VirtualClockScheduler(Config config, ILoggingAdapter log) : TestScheduler(config, log), ITimeProvider
{
    TimeSpan ITimeProvider.MonotonicClock => Now - DateTimeOffset.UnixEpoch;

    TimeSpan ITimeProvider.HighResMonotonicClock => Now - DateTimeOffset.UnixEpoch;
}
