namespace AkkaPaxos.Gateway;

/// <summary>Sends the store's snapshot. A node sends one at a time, so a client that stops reading must not keep its turn.</summary>
internal static class SnapshotDownload
{
    /// <summary>How long a client may take for one piece.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(1);

    /// <exception cref="OperationCanceledException">The client has gone, or has stalled.</exception>
    public static async Task Send(IEnumerable<ReadOnlyMemory<byte>> pieces, Func<ReadOnlyMemory<byte>, CancellationToken, Task> write,
        TimeSpan stallTimeout, CancellationToken cancel)
    {
        foreach (var piece in pieces)
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            deadline.CancelAfter(stallTimeout);
            await write(piece, deadline.Token);
        }
    }
}
