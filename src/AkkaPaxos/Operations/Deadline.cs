namespace AkkaPaxos.Node;

/// <summary>Limits the time of a call, and tells a timeout from the caller's cancellation.</summary>
internal static class Deadline
{
    /// <returns>False if the timeout has canceled the call.</returns>
    public static async Task<bool> TryAsync(Func<CancellationToken, Task> call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            await call(deadline.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
