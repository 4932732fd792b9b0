using System.Buffers.Binary;
using System.Threading.Channels;
using Akka.Event;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Submits a group's <see cref="Timers"/> when they are due. It runs on every node, and acts only on the leader.</summary>
/// <remarks>The replica pushes the earliest due time, so a group with distant timers can stay idle.</remarks>
internal sealed class TimerService : IAsyncDisposable
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RetryAfterFailure = TimeSpan.FromSeconds(1);
    // Limits the delay if the wall clock jumps or the machine is suspended.
    private static readonly TimeSpan MaxSleep = TimeSpan.FromSeconds(1);

    private readonly Paxos _group;
    private readonly Action<Exception> _failed;
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(1);
    private readonly Task _running;
    private long _nextDue = Timers.Never;

    public TimerService(Paxos group, Action<Exception> failed)
    {
        (_group, _failed) = (group, failed);
        _running = Task.WhenAll(Task.Run(() => RepeatAsync(WatchAsync)), Task.Run(() => RepeatAsync(FireWhenDueAsync)));
    }

    private long Now => _group.Runtime.Now.ToUnixTimeMilliseconds();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    private async Task RepeatAsync(Func<Task> step)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // The node reports its own failures.
                if (e is not (OperationCanceledException or NodeFailedException or OutcomeUnknownException or OverloadedException))
                    _failed(e);
                await Task.Delay(RetryAfterFailure, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    // The subscription ends whenever the replica replaces its state.
    private async Task WatchAsync()
    {
        await foreach (var answer in _group.Subscribe(default, _stop.Token).ConfigureAwait(false))
        {
            var due = BinaryPrimitives.ReadInt64LittleEndian(answer.Span);
            Volatile.Write(ref _nextDue, due);
            _wakeUps.Writer.TryWrite(true);
            // Under load the earliest timer changes with every slot. The replica sends nothing while this loop waits.
            if (due > Now + MaxSleep.TotalMilliseconds) await Task.Delay(WatchInterval, _stop.Token).ConfigureAwait(false);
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
        else if (!await IsLeaderAsync().ConfigureAwait(false)) await Task.Delay(RetryInterval, _stop.Token).ConfigureAwait(false);
        else if (!await FireDueAsync().ConfigureAwait(false)) await SleepAsync(RetryInterval).ConfigureAwait(false);
    }

    private async Task SleepAsync(TimeSpan time)
    {
        using var alarm = new Timer(_ => _wakeUps.Writer.TryWrite(true), null, time, Timeout.InfiniteTimeSpan);
        await _wakeUps.Reader.ReadAsync(_stop.Token).ConfigureAwait(false);
    }

    private async Task<bool> IsLeaderAsync()
    {
        var replica = await _group.Runtime.AskReplica(_stop.Token).ConfigureAwait(false);
        return replica is { IsLed: true } && replica.Ballot.Leader == _group.Settings.NodeId;
    }

    // Returns whether any timer fired.
    private async Task<bool> FireDueAsync()
    {
        var due = await _group.Query(DueTimers.Query(_group.Runtime.Now), serializable: true, _stop.Token).ConfigureAwait(false);
        return (await Task.WhenAll(DueTimers.Parse(due).Select(FireAsync)).ConfigureAwait(false)).Contains(true);
    }

    private async Task<bool> FireAsync(Proto.Call timer)
    {
        var reply = Proto.Reply.Parser.ParseFrom((await _group.Submit(timer.ToByteArray(), _stop.Token).ConfigureAwait(false)).Span);
        if (reply.Status == Proto.Status.Threw)
            _group.Runtime.Logger.Error(Replies.ExceptionOf(reply),
                "in group {0}, command {1} of timer \"{2}\"{3} threw and was rolled back: {4}",
                _group.Settings.Group, timer.Name, timer.Timer, timer.Entity.Length > 0 ? $" of entity \"{timer.Entity}\"" : "",
                reply.Message);
        return reply is { Status: not Proto.Status.Refused, Groups: 0 };
    }
}
