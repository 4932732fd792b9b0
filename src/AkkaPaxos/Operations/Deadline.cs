namespace AkkaPaxos.Node;

/// <summary>Limits the time of a call, and distinguishes a timeout from the caller's cancellation.</summary>
internal static class Deadline
{
    /// <returns>False if the timeout has canceled the call.</returns>
    public static Task<bool> TryAsync(Func<CancellationToken, Task> call, TimeSpan timeout, CancellationToken cancellationToken) =>
        RunAsync(async deadline =>
        {
            await call(deadline).ConfigureAwait(false);
            return true;
        }, timeout, () => false, cancellationToken);

    /// <returns>The call's result; after the timeout that of <paramref name="onTimeout"/>, which may throw instead.</returns>
    public static async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> call, TimeSpan timeout, Func<T> onTimeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            return await call(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return onTimeout();
        }
    }
}
