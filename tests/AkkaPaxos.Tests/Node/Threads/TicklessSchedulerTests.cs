using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Threads;

namespace AkkaPaxos.Tests;

public sealed class TicklessSchedulerTests : IDisposable
{
    private readonly TicklessScheduler _scheduler = new(Config.Empty, NoLogger.Instance);
    private readonly BlockingCollection<string> _fired = [];

    private IAdvancedScheduler Timers => _scheduler;

    public void Dispose() => _scheduler.Dispose();

    private string Next() => _fired.TryTake(out var name, TimeSpan.FromSeconds(30)) ? name : "nothing";

    [Theory]
    [InlineData(1, 59_000, 59_001)]
    [InlineData(1, 120_000, 120_100)]
    [InlineData(100, 120_000, 120_100)]
    public void Only_long_delays_are_rounded_up(long nowMs, long delayMs, long dueMs) => Assert.Equal(
        TimeSpan.FromMilliseconds(dueMs), TicklessScheduler.FirstDue(TimeSpan.FromMilliseconds(nowMs), TimeSpan.FromMilliseconds(delayMs)));

    private sealed class Receiver(Action told) : ICanTell
    {
        public void Tell(object message, IActorRef sender) => told();
    }

    [Fact]
    public void A_message_is_sent_again_after_a_failed_allocation_but_an_action_runs_once()
    {
        var tries = 0;
        void FailTwice(string name)
        {
            _fired.Add(name);
            if (name == "action" || ++tries <= 2) throw new InsufficientMemoryException();
        }

        Timers.ScheduleOnce(TimeSpan.Zero, () => FailTwice("action"));
        ((ITellScheduler)_scheduler).ScheduleTellOnce(TimeSpan.Zero, new Receiver(() => FailTwice("tick")), "tick", ActorRefs.NoSender);
        Timers.ScheduleOnce(TimeSpan.Zero, () => _fired.Add("next"));

        Assert.Equal(["action", "tick", "tick", "tick", "next"], Enumerable.Range(0, 5).Select(_ => Next()));
    }

    [Fact]
    public void A_new_timer_interrupts_a_long_sleep_and_is_never_early()
    {
        Timers.ScheduleOnce(TimeSpan.MaxValue, () => _fired.Add("never"));
        Timers.ScheduleOnce(TimeSpan.Zero, () => _fired.Add("first"));
        Assert.Equal("first", Next());
        var due = _scheduler.MonotonicClock + TimeSpan.FromMilliseconds(20);
        Timers.ScheduleOnce(TimeSpan.FromMilliseconds(20), () => _fired.Add(_scheduler.MonotonicClock >= due ? "due" : "early"));
        Assert.Equal("due", Next());
    }

    [Fact]
    public void Cancelled_and_throwing_timers_do_not_affect_the_others()
    {
        // On the scheduler's thread, so that nothing fires before it is cancelled.
        Timers.ScheduleOnce(TimeSpan.Zero, () =>
        {
            Timers.ScheduleOnce(TimeSpan.Zero, () => _fired.Add("before"));
            for (var i = 0; i < 3000; i++) Timers.ScheduleOnceCancelable(TimeSpan.Zero, () => _fired.Add("cancelled")).Cancel();
            Timers.ScheduleOnce(TimeSpan.Zero, () => _fired.Add("after"));
            throw new InvalidOperationException();
        });
        Assert.Equal(["before", "after"], [Next(), Next()]);
    }

    [Fact]
    public void A_repeating_timer_overtakes_a_backlog()
    {
        Timers.ScheduleOnce(TimeSpan.Zero, () =>
        {
            Timers.ScheduleOnce(TimeSpan.Zero, () => _fired.Add("backlog"));
            Timers.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromHours(1), () => _fired.Add("heartbeat"));
        });
        Assert.Equal(["heartbeat", "backlog"], [Next(), Next()]);
    }

    [Fact]
    public void A_timer_repeats_until_it_is_cancelled()
    {
        var (cancelable, count) = (new Cancelable(Timers), 0);
        Timers.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(1), () =>
        {
            _fired.Add($"{++count}");
            if (count < 3) return;
            cancelable.Cancel();
            Timers.ScheduleOnce(TimeSpan.FromMilliseconds(10), () => _fired.Add("end"));
        }, cancelable);
        Assert.Equal(["1", "2", "3", "end"], [Next(), Next(), Next(), Next()]);
    }

    [Fact]
    public void Stopping_fires_each_pending_timer_once()
    {
        var hour = TimeSpan.FromHours(1);
        Timers.ScheduleOnce(hour, () => Timers.ScheduleOnce(hour, () => _fired.Add("successor")));
        Timers.ScheduleOnce(hour, () => throw new InvalidOperationException());
        Timers.ScheduleOnceCancelable(hour, () => _fired.Add("cancelled")).Cancel();
        Timers.ScheduleOnce(3 * hour, () => _fired.Add("timeout"));
        Timers.ScheduleRepeatedly(2 * hour, hour, () => _fired.Add("tick"));
        _scheduler.Dispose();
        _scheduler.Dispose();
        Assert.Equal(["tick", "timeout"], _fired);
    }

    [Fact]
    public void A_stopped_scheduler_refuses_timers_as_Akka_expects()
    {
        _scheduler.Dispose();
        Assert.Throws<SchedulerException>(() => Timers.ScheduleOnce(TimeSpan.Zero, () => { }));
    }
}
