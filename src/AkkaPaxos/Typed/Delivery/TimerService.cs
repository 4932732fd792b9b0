using System.Buffers.Binary;

namespace AkkaPaxos.Typed;

/// <summary>Submits a group's <see cref="Timers"/> when they are due. It runs on every node, and acts only on the leader.</summary>
/// <remarks>The replica pushes the earliest due time, so a group with distant timers can stay idle.</remarks>
internal sealed class TimerService(IOutboxHost host, BackgroundLoops loops)
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);
    // Limits the delay if the wall clock jumps or the machine is suspended.
    private static readonly TimeSpan MaxSleep = TimeSpan.FromSeconds(1);

    private readonly WakeUp _wakeUp = new(loops);
    private readonly FailureLog _failures = new(host);
    private long _nextDue = Timers.Never;

    private long Now => host.Now.ToUnixTimeMilliseconds();

    public void Start()
    {
        loops.ReportDueWork(() => Volatile.Read(ref _nextDue) is var due && due != Timers.Never && due <= Now);
        loops.Repeat("watching timers", WatchAsync);
        loops.Repeat("firing timers", FireWhenDueAsync);
    }

    private async Task WatchAsync()
    {
        await foreach (var answer in loops.Subscribe(default).ConfigureAwait(false))
        {
            var due = BinaryPrimitives.ReadInt64LittleEndian(answer.Span);
            Volatile.Write(ref _nextDue, due);
            _wakeUp.Signal();
            // Under load the earliest timer changes with every slot. The replica sends nothing while this loop waits.
            if (due > Now + MaxSleep.TotalMilliseconds) await loops.Waiter.Delay(WatchInterval, loops.Stopping).ConfigureAwait(false);
        }
        Volatile.Write(ref _nextDue, Timers.Never); // the group may have moved away
    }

    private async Task FireWhenDueAsync()
    {
        var due = Volatile.Read(ref _nextDue);
        if (due > Now)
            await _wakeUp.SleepAsync(due == Timers.Never ? Timeout.InfiniteTimeSpan
                : TimeSpan.FromMilliseconds(Math.Clamp(due - Now, 1, MaxSleep.TotalMilliseconds))).ConfigureAwait(false);
        // A follower is not woken by changes: under load it would ask for the leader after every slot.
        else if (!await loops.IsLeaderAsync().ConfigureAwait(false))
            await loops.Waiter.Delay(RetryInterval, loops.Stopping).ConfigureAwait(false);
        else if (!await FireDueAsync().ConfigureAwait(false)) await _wakeUp.SleepAsync(RetryInterval).ConfigureAwait(false);
    }

    // Returns whether any timer fired.
    private async Task<bool> FireDueAsync()
    {
        var due = await host.QueryAsync(DueTimers.By(host.Now), isLocal: true).ConfigureAwait(false);
        return (await Task.WhenAll(due.Timers.Select(Proto.Call.Parser.ParseFrom).Select(FireAsync)).ConfigureAwait(false)).Contains(true);
    }

    private async Task<bool> FireAsync(Proto.Call timer)
    {
        var reply = await host.SubmitAndReportAsync(timer).ConfigureAwait(false);
        if (reply.Status == Proto.Status.Threw)
            _failures.Error($"command {timer.Name} of timer \"{timer.Timer}\"", timer.Entity, reply, reply.IsParked);
        return reply is { Status: not Proto.Status.Refused, Groups: 0 } or { IsPaused: true };
    }
}
