using Medallion.Threading;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A lock that this process has acquired. Dispose it to release it.</summary>
public sealed class HeldLock : IDistributedSynchronizationHandle
{
    private readonly Ticket _ticket;

    internal HeldLock(Ticket ticket) => _ticket = ticket;

    /// <summary>The key that exists while the lock is held.</summary>
    public string Key => _ticket.Key;

    /// <summary>
    /// A number that is higher for each later holder. The protected resource should reject tokens below the highest that it has seen,
    /// because a paused process cannot react to <see cref="LostToken"/>.
    /// </summary>
    public long FencingToken => _ticket.Revision;

    /// <summary>
    /// Cancelled by this process's own clock before the lock can expire, and when its key or lease is deleted. Releasing the lock does not
    /// cancel it.
    /// </summary>
    public CancellationToken LostToken => _ticket.Lease.LostToken;

    /// <summary>Why the lock was lost; null if it was not.</summary>
    public string? LostReason => _ticket.Lease.LostReason;

    /// <summary>A condition for transactions that must take effect only while this lock is held.</summary>
    public StoreCondition IsHeld => _ticket.Exists;

    CancellationToken IDistributedSynchronizationHandle.HandleLostToken => LostToken;

    /// <summary>Releases the lock. It waits at most five seconds and never throws: a lock that cannot be released expires.</summary>
    public ValueTask DisposeAsync() => _ticket.Lease.DisposeAsync();

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
}
