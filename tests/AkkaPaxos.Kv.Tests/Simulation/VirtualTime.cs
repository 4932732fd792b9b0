using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Kv.Tests.Simulation;

/// <summary>The monotonic clock and the timers of a simulated process.</summary>
/// <param name="process">The process.</param>
/// <param name="speed">A factor beyond its drift; 1 for a correct clock.</param>
internal sealed class VirtualTime(SimulatedProcess process, int speed) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => speed * process.Life.Node.MonotonicClock.Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private CancellationTokenSource CancelAfter(TimeSpan time) => process.Waiter.CancelAfter(time * process.Life.Node.TimerRate / speed);

    private sealed class VirtualTimer(VirtualTime time, Action fire) : ITimer
    {
        private CancellationTokenSource? _due;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _due?.Dispose();
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            _due = time.CancelAfter(dueTime);
            _due.Token.Register(() =>
            {
                if (period > TimeSpan.Zero) Change(period, period);
                fire();
            });
            return true;
        }

        public void Dispose() => _due?.Dispose();

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
