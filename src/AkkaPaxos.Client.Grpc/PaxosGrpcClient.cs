using System.Runtime.CompilerServices;
using System.Text;
using AkkaPaxos.Kv;
using Medallion.Threading;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// A client for the key-value store of an AkkaPaxos cluster, over etcd's gRPC API. It is thread-safe; share one per process.
/// </summary>
/// <remarks>
/// Reads are linearizable. Calls fail over between the endpoints, and throw <see cref="StoreException"/> if they are rejected or exceed
/// <see cref="PaxosGrpcClientOptions.RequestTimeout"/>. A write is never repeated if it may have been applied; see
/// <see cref="StoreException.IsOutcomeUnknown"/>. A cancelled write may still be applied.
/// </remarks>
public sealed class PaxosGrpcClient : IDistributedLockProvider, IDisposable
{
    private readonly Failover _nodes;
    private readonly TimeSpan _lockTimeToLive;

    /// <summary>Creates a client with default options. It connects at the first call.</summary>
    /// <param name="endpoints">The client ports of the nodes, such as <c>http://10.0.0.1:2379</c>.</param>
    /// <exception cref="ArgumentException">There is no endpoint, or one is not a URL.</exception>
    public PaxosGrpcClient(params IEnumerable<string> endpoints) : this(new PaxosGrpcClientOptions { Endpoints = [.. endpoints] })
    {
    }

    /// <summary>Creates a client. It connects at the first call.</summary>
    /// <exception cref="ArgumentException">An option is invalid; the message names it.</exception>
    public PaxosGrpcClient(PaxosGrpcClientOptions options)
    {
        var settings = new ClientSettings(options);
        (_nodes, _lockTimeToLive) = (new Failover(settings), settings.LockTimeToLive);
    }

    /// <summary>Reads a key; null if it does not exist.</summary>
    public async Task<StoreEntry?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        (await _nodes.ReadAllAsync(KeySpan.Single(key), cancellationToken).ConfigureAwait(false)).Entries.SingleOrDefault();

    /// <summary>Reads all keys with a prefix, at one revision. The empty prefix reads the whole store.</summary>
    public Task<StoreRange> GetPrefixAsync(string prefix, CancellationToken cancellationToken = default) =>
        _nodes.ReadAllAsync(KeySpan.Prefix(prefix), cancellationToken);

    /// <summary>Writes a key, attached to a lease unless <paramref name="leaseId"/> is 0. Returns the write's revision.</summary>
    public async Task<long> PutAsync(string key, ReadOnlyMemory<byte> value, long leaseId, CancellationToken cancellationToken = default) =>
        (await _nodes.WriteAsync("Put", StoreOperation.Put(key, value, leaseId).Request.RequestPut, PutResponse.Parser, cancellationToken)
            .ConfigureAwait(false)).Header.Revision;

    /// <inheritdoc cref="PutAsync(string, ReadOnlyMemory{byte}, long, CancellationToken)"/>
    public Task<long> PutAsync(string key, string value, long leaseId, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), leaseId, cancellationToken);

    /// <summary>Writes a key. Returns the write's revision.</summary>
    public Task<long> PutAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, 0, cancellationToken);

    /// <inheritdoc cref="PutAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<long> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, 0, cancellationToken);

    /// <summary>Deletes a key. Returns whether it existed.</summary>
    public async Task<bool> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        await DeleteAsync(StoreOperation.Delete(key), cancellationToken).ConfigureAwait(false) > 0;

    /// <summary>Deletes all keys with a prefix, which must not be empty. Returns their number.</summary>
    public Task<long> DeletePrefixAsync(string prefix, CancellationToken cancellationToken = default) =>
        DeleteAsync(StoreOperation.DeletePrefix(prefix), cancellationToken);

    /// <summary>Writes a key only if it has not changed, and detaches it from any lease. Returns whether it was written.</summary>
    /// <param name="key">The key.</param>
    /// <param name="modRevision">The <see cref="StoreEntry.ModRevision"/> that was read; 0 requires that the key does not exist.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still be applied.</param>
    public async Task<bool> CompareAndSwapAsync(
        string key, long modRevision, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        (await CommitAsync(new() { If = [StoreCondition.ModRevision(key, modRevision)], Then = [StoreOperation.Put(key, value)] },
            cancellationToken).ConfigureAwait(false)).Succeeded;

    /// <inheritdoc cref="CompareAndSwapAsync(string, long, ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<bool> CompareAndSwapAsync(string key, long modRevision, string value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, modRevision, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>Executes a transaction.</summary>
    public async Task<StoreTransactionResult> CommitAsync(StoreTransaction transaction, CancellationToken cancellationToken = default) =>
        StoreTransactionResult.From(await (transaction.IsReadOnly
            ? _nodes.IdempotentTxnAsync(transaction.ToRequest(), cancellationToken)
            : _nodes.WriteAsync("Txn", transaction.ToRequest(), TxnResponse.Parser, cancellationToken)).ConfigureAwait(false));

    /// <summary>
    /// Returns each change of a key once and in order. Once it has started, a watch resumes after any outage, until it is cancelled.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="fromRevision">The first revision to return; 0 starts at the node's next revision once the enumeration begins.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="RevisionCompactedException">Revisions that the watch has not seen were compacted.</exception>
    public IAsyncEnumerable<StoreChange> WatchAsync(string key, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        WatchAsync(KeySpan.Single(key), fromRevision, cancellationToken);

    /// <summary>Like <see cref="WatchAsync(string, long, CancellationToken)"/>, for all keys with a prefix.</summary>
    /// <exception cref="RevisionCompactedException">Revisions that the watch has not seen were compacted.</exception>
    public IAsyncEnumerable<StoreChange> WatchPrefixAsync(
        string prefix, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        WatchAsync(KeySpan.Prefix(prefix), fromRevision, cancellationToken);

    /// <summary>Grants a lease that is not renewed, for keys that expire. Returns its ID. The TTL is rounded up to seconds.</summary>
    public async Task<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        (await _nodes.GrantAsync(timeToLive, cancellationToken).ConfigureAwait(false)).Id;

    /// <summary>Grants a lease, and renews it three times per TTL until it is disposed or lost.</summary>
    public async Task<StoreLease> HoldLeaseAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        new(_nodes, await _nodes.GrantAsync(timeToLive, cancellationToken).ConfigureAwait(false));

    /// <summary>Ends a lease, if it exists, and deletes its keys. It is safe to repeat after any failure.</summary>
    public Task RevokeLeaseAsync(long leaseId, CancellationToken cancellationToken = default) =>
        _nodes.RevokeAsync(leaseId, cancellationToken);

    /// <summary>Waits for a lock. Waiters are served in order, and the lock is not reentrant.</summary>
    /// <param name="name">The lock's name, as for <c>etcdctl lock</c>.</param>
    /// <param name="timeout">How long to wait for other holders; null waits until cancellation.</param>
    /// <param name="cancellationToken">Cancels the wait, and leaves the queue.</param>
    /// <exception cref="TimeoutException">The lock was still held by another client after the timeout.</exception>
    /// <exception cref="StoreException">No node answered within the timeout, or within three seconds if it is shorter.</exception>
    public async Task<HeldLock> AcquireLockAsync(string name, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await TryAcquireLockAsync(name, timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"the lock \"{name}\" was not acquired within {timeout?.TotalSeconds:0.###} s");

    /// <summary>Acquires a lock; null if another client still holds it after the timeout.</summary>
    /// <param name="name">The lock's name, as for <c>etcdctl lock</c>.</param>
    /// <param name="timeout">How long to wait for other holders; by default, not at all.</param>
    /// <param name="cancellationToken">Cancels the wait, and leaves the queue.</param>
    /// <exception cref="StoreException">No node answered within the timeout, or within three seconds if it is shorter.</exception>
    public async Task<HeldLock?> TryAcquireLockAsync(
        string name, TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await new WaitQueue(_nodes, name).AcquireAsync(default, _lockTimeToLive, timeout, cancellationToken).ConfigureAwait(false)
            is { } ticket ? new HeldLock(ticket) : null;

    /// <summary>Returns the lock with a name, for code that uses the DistributedLock library.</summary>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new NamedLock(this, name);
    }

    /// <summary>Waits until this process is elected. Candidates are elected in order.</summary>
    /// <param name="name">The election's name, as for <c>etcdctl elect</c>.</param>
    /// <param name="value">What observers see, such as this process's address.</param>
    /// <param name="cancellationToken">Cancels the wait, and withdraws the candidate.</param>
    public async Task<Leadership> CampaignAsync(string name, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        new(_nodes, (await new WaitQueue(_nodes, name).AcquireAsync(value, _lockTimeToLive, Timeout.InfiniteTimeSpan, cancellationToken)
            .ConfigureAwait(false))!);

    /// <inheritdoc cref="CampaignAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<Leadership> CampaignAsync(string name, string value, CancellationToken cancellationToken = default) =>
        CampaignAsync(name, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>Returns the key and value of an election's leader; null if there is none.</summary>
    public Task<StoreEntry?> GetLeaderAsync(string name, CancellationToken cancellationToken = default) =>
        new WaitQueue(_nodes, name).GetFirstAsync(cancellationToken);

    /// <summary>Returns an election's leader now, and whenever the leader or its value changes; null while there is none.</summary>
    public IAsyncEnumerable<StoreEntry?> ObserveLeaderAsync(string name, CancellationToken cancellationToken = default) =>
        new WaitQueue(_nodes, name).ObserveAsync(cancellationToken);

    /// <summary>Ends all calls and watches. Locks, leaderships and leases still held are lost, and expire after their TTL.</summary>
    public void Dispose() => _nodes.Dispose();

    private async Task<long> DeleteAsync(StoreOperation delete, CancellationToken cancellationToken) =>
        (await _nodes.WriteAsync("DeleteRange", delete.Request.RequestDeleteRange, DeleteRangeResponse.Parser, cancellationToken)
            .ConfigureAwait(false)).Deleted;

    private async IAsyncEnumerable<StoreChange> WatchAsync(
        KeySpan keys, long fromRevision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(fromRevision);
        await foreach (var changes in _nodes.WatchAsync(keys, fromRevision, cancellationToken).ConfigureAwait(false))
            foreach (var change in changes) yield return change;
    }
}
