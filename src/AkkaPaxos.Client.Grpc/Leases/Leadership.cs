using System.Text;
using AkkaPaxos.Kv;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>An election that this process has won. Dispose it to resign.</summary>
public sealed class Leadership : IAsyncDisposable
{
    private readonly Failover _nodes;
    private readonly Ticket _ticket;

    internal Leadership(Failover nodes, Ticket ticket) => (_nodes, _ticket) = (nodes, ticket);

    /// <summary>The key that holds the leader's value.</summary>
    public string Key => _ticket.Key;

    /// <summary>A number that is higher for each later leader. Observers see it as <see cref="StoreEntry.CreateRevision"/>.</summary>
    public long FencingToken => _ticket.Revision;

    /// <summary>
    /// Cancelled by this process's own clock before the leadership can expire, and when its key or lease is deleted. Resigning does not
    /// cancel it.
    /// </summary>
    public CancellationToken LostToken => _ticket.Lease.LostToken;

    /// <summary>Why the leadership was lost; null if it was not.</summary>
    public string? LostReason => _ticket.Lease.LostReason;

    /// <summary>A condition for transactions that must take effect only during this leadership.</summary>
    public StoreCondition IsHeld => _ticket.Exists;

    /// <summary>Replaces the value that observers see.</summary>
    /// <exception cref="StoreException">
    /// The leadership has ended (<see cref="StatusCode.FailedPrecondition"/>), or the write failed.
    /// </exception>
    public async Task ProclaimAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        var proclaim = new StoreTransaction { If = [IsHeld], Then = [StoreOperation.Put(Key, value, _ticket.Lease.Id)] };
        if ((await _nodes.WriteAsync("Txn", proclaim.ToRequest(), TxnResponse.Parser, cancellationToken).ConfigureAwait(false)).Succeeded)
            return;
        _ticket.Lease.Lose($"the key {Key} was deleted, or its lease was revoked");
        throw new StoreException(StatusCode.FailedPrecondition, $"cannot proclaim, because the leadership {Key} has ended: campaign again");
    }

    /// <inheritdoc cref="ProclaimAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task ProclaimAsync(string value, CancellationToken cancellationToken = default) =>
        ProclaimAsync(Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>Resigns. It waits at most five seconds and never throws: a leadership that cannot be resigned expires.</summary>
    public Task ResignAsync() => DisposeAsync().AsTask();

    /// <inheritdoc cref="ResignAsync"/>
    public ValueTask DisposeAsync() => _ticket.Lease.DisposeAsync();
}
