using AkkaPaxos.Client;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary>
/// The lease of a <c>lock</c> or <c>elect</c>, which is renewed until it is disposed. <see cref="Loss"/> completes before it can expire.
/// </summary>
internal sealed class QueueLease : IAsyncDisposable
{
    private const string Deleted = "its lease has ended or its key was deleted";
    private const string NotRenewed = "its lease was not renewed in time";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Endpoints _endpoints;
    private readonly CancellationTokenSource _disposal = new();
    private readonly TaskCompletionSource _firstRenewal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _loss = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LeaseTerm _renewal = new(0, 0, 0);

    private QueueLease(Endpoints endpoints, long id)
    {
        _endpoints = endpoints;
        Id = id;
    }

    public long Id { get; }

    /// <summary>Completes with the reason once the lease can no longer be relied on.</summary>
    public Task<string> Loss => _loss.Task;

    /// <summary>Why the lease is lost; null if it is not. After a pause of this process, this is ahead of <see cref="Loss"/>.</summary>
    public string? WhyLost => Loss.IsCompleted ? Loss.Result : TimeToStop == TimeSpan.Zero ? NotRenewed : null;

    /// <inheritdoc cref="LeaseTerm.TimeToStop"/>
    public TimeSpan TimeToStop => _renewal.TimeToStop;

    /// <summary>Grants a lease, and returns after its first renewal, from which on it has a deadline, or after its loss.</summary>
    public static async Task<QueueLease> Grant(Endpoints endpoints, long seconds, CancellationToken cancel)
    {
        var granted = await endpoints.Write<LeaseGrantResponse>("/v3/lease/grant", new LeaseGrantRequest { TTL = seconds }, cancel);
        var lease = new QueueLease(endpoints, granted.ID);
        _ = lease.Renew();
        await Task.WhenAny(lease._firstRenewal.Task.WaitAsync(cancel), lease.Loss);
        return lease;
    }

    /// <summary>Also counts the deletion of a key as the loss, because the next in the queue starts at once.</summary>
    public void Watch(ByteString key) => _ = WatchUntilDeleted(key);

    public async ValueTask DisposeAsync()
    {
        await _disposal.CancelAsync();
        if (Loss.IsCompleted) return;
        try
        {
            await _endpoints.Write<LeaseRevokeResponse>("/v3/lease/revoke", new LeaseRevokeRequest { ID = Id }, CancellationToken.None);
        }
        catch (CliException)
        {
            // A lease that cannot be revoked expires.
        }
    }

    private async Task Renew()
    {
        try
        {
            await StoreCommands.Renew(_endpoints, Id, (_, renewal) =>
            {
                _renewal = renewal;
                _firstRenewal.TrySetResult();
                return Task.FromResult(true);
            }, _disposal.Token);
        }
        catch (Exception e) when (!_disposal.IsCancellationRequested)
        {
            _loss.TrySetResult(e.Message == KvErrors.LeaseNotFound().Message ? Deleted : $"{NotRenewed} ({e.Message})");
        }
    }

    private async Task WatchUntilDeleted(ByteString key)
    {
        while (!await IsSeenDeleted(key)) await Task.Delay(RetryDelay, _disposal.Token);
        _loss.TrySetResult(Deleted);
    }

    // False if the watch fails or its revision is compacted. Only the renewals decide how long the store may be unreachable.
    private async Task<bool> IsSeenDeleted(ByteString key)
    {
        try
        {
            var current = await _endpoints.Read<RangeResponse>("/v3/kv/range", new RangeRequest { Key = key }, _disposal.Token);
            if (current.Kvs.Count == 0) return true;
            var deletions = new WatchCreateRequest
            {
                Key = key,
                StartRevision = current.Header.Revision + 1,
                Filters = { WatchCreateRequest.Types.FilterType.Noput },
            };
            await foreach (var response in new GatewayStore(_endpoints).Watch(deletions, _disposal.Token))
                if (response.Events.Count > 0) return true;
            return false;
        }
        catch (CliException)
        {
            return false;
        }
    }
}
