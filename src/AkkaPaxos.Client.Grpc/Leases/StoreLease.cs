using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A lease that is renewed in the background until it is lost or disposed. Keys attached to it are deleted when it ends.</summary>
public sealed class StoreLease : IAsyncDisposable
{
    private static readonly TimeSpan MaxDisposalTime = TimeSpan.FromSeconds(5);

    private readonly Failover _nodes;
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _ended = new(); // lost or disposed
    private readonly Timer _expiry;
    private readonly CancellationTokenRegistration _clientDisposal;
    private readonly Lazy<Task> _revocation;
    private volatile LeaseTerm _term;
    private volatile string? _lostReason;

    internal StoreLease(Failover nodes, LeaseTerm term)
    {
        (_nodes, _term) = (nodes, term);
        _revocation = new(RevokeAsync);
        _expiry = new Timer(_ => CheckClock());
        _clientDisposal = nodes.Disposed.Register(() => Lose("the client was disposed"));
        CheckClock();
        _ = RenewAsync();
    }

    /// <summary>The ID, for attaching keys.</summary>
    public long Id => _term.Id;

    /// <summary>
    /// Cancelled when 90 % of the TTL has passed on this process's monotonic clock since the last acknowledged renewal was sent, which is
    /// before the cluster can expire the lease. Also cancelled when a renewal finds the lease revoked, but not by disposing the lease.
    /// </summary>
    public CancellationToken LostToken
    {
        get
        {
            CheckClock(); // the timer may be late after a pause
            return _lost.Token;
        }
    }

    /// <summary>Why the lease was lost; null if it was not.</summary>
    public string? LostReason => LostToken.IsCancellationRequested ? _lostReason : null;

    /// <summary>Cancelled when the lease is lost or disposed.</summary>
    internal CancellationToken Ended => _ended.Token;

    /// <summary>Revokes the lease. It waits at most five seconds and never throws: a lease that cannot be revoked expires.</summary>
    public ValueTask DisposeAsync() => RevokeAsync(MaxDisposalTime);

    /// <summary>Revokes the lease, and continues in the background if that takes longer than the caller can wait.</summary>
    internal async ValueTask RevokeAsync(TimeSpan maxWait) =>
        await _revocation.Value.WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // A lost lease is not revoked until it is disposed, so that its holder has the rest of the TTL to stop.
    internal void Lose(string reason)
    {
        lock (_lock)
        {
            if (_ended.IsCancellationRequested) return;
            _lostReason = reason;
            _ = _lost.CancelAsync(); // the holder's callbacks run on another thread, where they cannot block or fail this one
            End();
        }
    }

    private void End()
    {
        lock (_lock)
        {
            _ = _ended.CancelAsync();
            _expiry.Dispose();
            _clientDisposal.Unregister();
        }
    }

    private void CheckClock()
    {
        lock (_lock)
        {
            if (_ended.IsCancellationRequested) return;
            if (_term.UntilLoss is { Ticks: > 0 } left) _expiry.Change(left + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
            else Lose($"no renewal was acknowledged in time, so the lease may expire (its TTL is {_term.Seconds} s)");
        }
    }

    private async Task RenewAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(_term.UntilRenewal, Ended).ConfigureAwait(false);
                try
                {
                    var renewed = await _nodes.RenewAsync(_term, Ended).ConfigureAwait(false);
                    if (renewed.Seconds > 0) _term = renewed;
                    else Lose("the lease expired or was revoked");
                }
                catch (StoreException e) when (e.StatusCode == StatusCode.Unavailable)
                {
                    // A long lease outlasts the request timeout.
                }
            }
        }
        catch (Exception e)
        {
            Lose(e.Message);
        }
    }

    private async Task RevokeAsync()
    {
        End();
        await _nodes.RevokeAsync(Id, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
