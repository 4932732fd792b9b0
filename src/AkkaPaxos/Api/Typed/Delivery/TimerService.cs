using System.Buffers.Binary;
using Akka.Event;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Submits a group's <see cref="Timers"/> when they are due. It runs on every node, and acts only on the leader.</summary>
/// <remarks>The replica pushes the earliest due time, so a group with distant timers can stay idle.</remarks>
internal sealed class TimerService(Paxos group, BackgroundLoops loops)
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);
    // Limits the delay if the wall clock jumps or the machine is suspended.
    private static readonly TimeSpan MaxSleep = TimeSpan.FromSeconds(1);

    private readonly WakeUp _wakeUp = new();
    private long _nextDue = Timers.Never;

    private long Now => group.Runtime.Now.ToUnixTimeMilliseconds();

    public void Start()
    {
        loops.Repeat(WatchAsync);
        loops.Repeat(FireWhenDueAsync);
    }

    // The subscription ends whenever the replica replaces its state.
    private async Task WatchAsync()
    {
        await foreach (var answer in group.Subscribe(default, loops.Stopping).ConfigureAwait(false))
        {
            var due = BinaryPrimitives.ReadInt64LittleEndian(answer.Span);
            Volatile.Write(ref _nextDue, due);
            _wakeUp.Signal();
            // Under load the earliest timer changes with every slot. The replica sends nothing while this loop waits.
            if (due > Now + MaxSleep.TotalMilliseconds) await Task.Delay(WatchInterval, loops.Stopping).ConfigureAwait(false);
        }
        Volatile.Write(ref _nextDue, Timers.Never); // the group may have moved away
    }

    private async Task FireWhenDueAsync()
    {
        var due = Volatile.Read(ref _nextDue);
        if (due > Now)
            await SleepAsync(due == Timers.Never ? Timeout.InfiniteTimeSpan
                : TimeSpan.FromMilliseconds(Math.Clamp(due - Now, 1, MaxSleep.TotalMilliseconds))).ConfigureAwait(false);
        // A follower is not woken by changes: under load it would ask for the leader after every slot.
        else if (!await loops.IsLeaderAsync().ConfigureAwait(false))
            await Task.Delay(RetryInterval, loops.Stopping).ConfigureAwait(false);
        else if (!await FireDueAsync().ConfigureAwait(false)) await SleepAsync(RetryInterval).ConfigureAwait(false);
    }

    private Task SleepAsync(TimeSpan time) => _wakeUp.SleepAsync(time, loops.Stopping);

    // Returns whether any timer fired.
    private async Task<bool> FireDueAsync()
    {
        var due = await group.Query(DueTimers.Query(group.Runtime.Now), serializable: true, loops.Stopping).ConfigureAwait(false);
        return (await Task.WhenAll(DueTimers.Parse(due).Select(FireAsync)).ConfigureAwait(false)).Contains(true);
    }

    private async Task<bool> FireAsync(Proto.Call timer)
    {
        var answer = await group.Runtime.Session.SubmitInBackground(timer.ToByteArray(), loops.Stopping).ConfigureAwait(false);
        var reply = Proto.Reply.Parser.ParseFrom(answer.Span);
        if (reply.Status == Proto.Status.Threw)
            group.Runtime.Logger.Error(Replies.ExceptionOf(reply),
                "in group {0}, command {1} of timer \"{2}\"{3} threw and was rolled back: {4}",
                group.Settings.Group, timer.Name, timer.Timer, timer.Entity.Length > 0 ? $" of entity \"{timer.Entity}\"" : "",
                reply.Message);
        return reply is { Status: not Proto.Status.Refused, Groups: 0 };
    }
}
