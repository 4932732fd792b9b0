using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Grpc.Core;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<AkkaPaxos.Kv.WatchRequest, AkkaPaxos.Kv.WatchResponse>;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// A watch that outlives its streams. A response holds whole revisions, so a new stream that starts after the last revision received has
/// neither gaps nor duplicates.
/// </summary>
internal static partial class ResumingWatch
{
    // Progress reports keep the position of an idle watch recent, so that it can resume after a compaction.
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    /// <summary>Returns batches of changes from a revision on; 0 starts after the current revision.</summary>
    public static async IAsyncEnumerable<IReadOnlyList<StoreChange>> WatchAsync(
        this Failover nodes, KeySpan keys, long next, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var hasStarted = false; ; await Task.Delay(Failover.Pause, cancellationToken).ConfigureAwait(false))
        {
            var request = new WatchRequest { CreateRequest = new() { Key = keys.Key, RangeEnd = keys.End, StartRevision = next } };
            WatchCall opened;
            try
            {
                opened = await nodes.RetryAsync("Watch", attempt => OpenAsync(attempt, request), cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException e) when (hasStarted && e.StatusCode == StatusCode.Unavailable)
            {
                continue;
            }
            using var stream = opened;
            using var progress = new PeriodicTimer(ProgressInterval);
            _ = RequestProgressAsync(stream, progress);
            hasStarted = true;
            if (next == 0) next = stream.ResponseStream.Current.Header.Revision + 1;
            while (await ReadAsync(stream, cancellationToken).ConfigureAwait(false) is { } response)
            {
                if (response.CompactRevision > 0) throw new RevisionCompactedException(next, response.CompactRevision);
                if (response.Canceled) break;
                // While a watch catches up, the header of a response with events is ahead of them.
                next = Math.Max(next, 1 + (response.Events is [.., var last] ? last.Kv.ModRevision : response.Header.Revision));
                if (response.Events.Count > 0) yield return [.. response.Events.Select(StoreChange.From)];
            }
        }
    }

    private static async Task<WatchCall> OpenAsync(Attempt attempt, WatchRequest request)
    {
        var stream = new Watch.WatchClient(attempt.Invoker).Watch(attempt.Headers);
        try
        {
            var created = await attempt.ExchangeAsync(stream, request).ConfigureAwait(false);
            return created.Canceled ? throw new RpcException(StatusIn(created.CancelReason)) : stream;
        }
        catch
        {
            stream.Dispose();
            throw;
        }
    }

    /// <summary>The next response; null if the stream has ended.</summary>
    private static async Task<WatchResponse?> ReadAsync(WatchCall stream, CancellationToken cancellationToken)
    {
        try
        {
            return await stream.ResponseStream.MoveNext(cancellationToken).ConfigureAwait(false) ? stream.ResponseStream.Current : null;
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            return null; // opening the next stream reports a lasting error
        }
    }

    private static async Task RequestProgressAsync(WatchCall stream, PeriodicTimer timer)
    {
        try
        {
            while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
                await stream.RequestStream.WriteAsync(new() { ProgressRequest = new() }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The reader sees the end of the stream too.
        }
    }

    private static Status StatusIn(string reason) =>
        PrintedStatus().Match(reason) is { Success: true } match && Enum.TryParse<StatusCode>(match.Groups[1].Value, out var code)
            ? new(code, match.Groups[2].Value) : new(StatusCode.InvalidArgument, reason);

    [GeneratedRegex(@"^rpc error: code = (\w+) desc = (.*)$")]
    private static partial Regex PrintedStatus();
}
