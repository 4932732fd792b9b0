using Medallion.Threading;

namespace AkkaPaxos.Client.Grpc;

/// <summary>Adapts a client's lock to the DistributedLock library.</summary>
internal sealed class NamedLock(PaxosGrpcClient client, string name) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        client.AcquireLockAsync(name, timeout, cancellationToken).GetAwaiter().GetResult();

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        client.TryAcquireLockAsync(name, timeout, cancellationToken).GetAwaiter().GetResult();

    public async ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await client.AcquireLockAsync(name, timeout, cancellationToken).ConfigureAwait(false);

    public async ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await client.TryAcquireLockAsync(name, timeout, cancellationToken).ConfigureAwait(false);
}
