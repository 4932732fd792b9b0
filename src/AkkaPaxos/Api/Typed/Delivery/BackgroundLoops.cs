using System.Threading.Channels;
using AkkaPaxos.Node;

namespace AkkaPaxos.Typed;

/// <summary>The background loops of a group on one node. They survive exceptions, and end when this is disposed.</summary>
internal sealed class BackgroundLoops(Paxos group, Action<Exception> failed) : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfterFailure = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    public CancellationToken Stopping => _stop.Token;

    /// <summary>Starts a loop. It does not inherit the trace or logging scope of the caller that happens to start the node.</summary>
    public void Repeat(Func<Task> step)
    {
        using (ExecutionContext.SuppressFlow()) _running.Add(Task.Run(() => RepeatAsync(step)));
    }

    public async Task<bool> IsLeaderAsync()
    {
        var replica = await group.Runtime.AskReplica(Stopping).ConfigureAwait(false);
        return replica is { IsLed: true } && replica.Ballot.Leader == group.Settings.NodeId;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_running).ConfigureAwait(false);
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
                if (e is not (OperationCanceledException or NodeFailedException or OutcomeUnknownException or OverloadedException
                    or DeadlineExceededException))
                    failed(e);
                await Task.Delay(RetryAfterFailure, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}

/// <summary>A sleep that any thread can end. A wake-up before the sleep is not lost.</summary>
internal sealed class WakeUp
{
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(1);

    public void Signal() => _signals.Writer.TryWrite(true);

    public async Task SleepAsync(TimeSpan time, CancellationToken cancellationToken)
    {
        if (_signals.Reader.TryRead(out _)) return;
        using var alarm = new Timer(_ => Signal(), null, time, Timeout.InfiniteTimeSpan);
        await _signals.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
    }
}
