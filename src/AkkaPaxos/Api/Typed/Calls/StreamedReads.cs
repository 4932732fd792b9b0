using System.Runtime.CompilerServices;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The caller's side of scans and watches.</summary>
/// <remarks>
/// Invariant: every result comes from a linearizable read that carries the stream's position. So a stream never goes back in time,
/// whichever replica answers, and nothing is buffered for a slow reader.
/// </remarks>
internal static class StreamedReads
{
    private static readonly TimeSpan MinWatchInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Reads the entities with a prefix, group by group. If the query has no name, the entries have no replies.</summary>
    public static async IAsyncEnumerable<Proto.ScanEntry> ScanAsync(
        PaxosEntities entities, Proto.Call query, string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (call, timeout) = (query.Clone(), entities.Groups[0].Settings.CallTimeout);
        var method = call.Name.Length == 0 ? "ListAsync" : "QueryAllAsync";
        call.Groups = await WithDeadlineAsync(method, timeout, deadline => entities.CountAsync(deadline).AsTask(), cancellationToken)
            .ConfigureAwait(false);
        foreach (var group in entities.Groups.Take(call.Groups))
        {
            call.Scan = new() { Prefix = prefix };
            for (var hasMore = true; hasMore;)
            {
                var reply = await ReadAsync(method, group, call, cancellationToken).ConfigureAwait(false);
                var page = reply.Page ?? throw OlderRelease(method, group);
                if (reply.Groups != 0) throw new EntitiesSpreadOtherwiseException(entities.Differs(reply.Groups));
                foreach (var entry in page.Entries)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    call.Scan.After = entry.Entity;
                    yield return entry;
                }
                hasMore = page.HasMore;
            }
        }
    }

    /// <summary>Returns the reply to a query, and then each one with a different result.</summary>
    public static async IAsyncEnumerable<Proto.Reply> WatchAsync(Proto.Call query, TimeSpan timeout,
        Func<Proto.Call, CancellationToken, ValueTask<Paxos>> route, Action<Proto.Reply> verifyRoute,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var call = query.Clone();
        var group = await WithDeadlineAsync(nameof(WatchAsync), timeout, deadline => route(call, deadline).AsTask(), cancellationToken)
            .ConfigureAwait(false);
        using var watcher = GroupWatchers.Add(group, call.Entity);
        ByteString? latest = null;
        call.Watch = new();
        while (true)
        {
            var reply = await ReadAsync(nameof(WatchAsync), group, call, cancellationToken).ConfigureAwait(false);
            verifyRoute(reply);
            call.Watch = CallCodec.Succeeded(reply).Watch ?? throw OlderRelease(nameof(WatchAsync), group);
            if (!reply.IsUnchanged && (latest is null || !latest.Equals(reply.Result)))
            {
                latest = reply.Result;
                yield return reply;
            }
            await Task.Delay(MinWatchInterval, cancellationToken).ConfigureAwait(false);
            await watcher.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Like LINQ's Select, which the native compiler fails to compile in a generic interface method.</summary>
    public static async IAsyncEnumerable<TResult> Decode<T, TResult>(
        this IAsyncEnumerable<T> source, Func<T, TResult> decode, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var item in source.WithCancellation(cancellationToken).ConfigureAwait(false)) yield return decode(item);
    }

    private static async Task<Proto.Reply> ReadAsync(string method, Paxos group, Proto.Call call, CancellationToken cancellationToken)
    {
        var answer = await WithDeadlineAsync($"{method} in group {group.Settings.Group}", group.Settings.CallTimeout,
            deadline => group.Query(call.ToByteArray(), serializable: false, deadline), cancellationToken).ConfigureAwait(false);
        return Proto.Reply.Parser.ParseFrom(answer.Span);
    }

    private static async Task<T> WithDeadlineAsync<T>(
        string subject, TimeSpan timeout, Func<CancellationToken, Task<T>> read, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var reason = "check that a majority of the nodes is running and reachable";
        try
        {
            return await Deadline.RunAsync<T>(ReadUntilAdmittedAsync, timeout, () => throw new DeadlineExceededException(
                $"{subject} got no answer within {timeout.TotalSeconds:0.###} s; {reason}", isOutcomeUnknown: false), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new NodeFailedException($"{subject} failed because the node has stopped: {e.Message}");
        }

        async Task<T> ReadUntilAdmittedAsync(CancellationToken deadline)
        {
            for (; ; await Task.Delay(RetryInterval, deadline).ConfigureAwait(false))
            {
                try
                {
                    return await read(deadline).ConfigureAwait(false);
                }
                catch (OverloadedException e) // also while the replica replays its log; the caller could not resume the stream
                {
                    reason = e.Message;
                }
            }
        }
    }

    private static Exception OlderRelease(string method, Paxos group) => Replies.ExceptionOf(Replies.OtherRelease(
        $"a replica of group {group.Settings.Group} runs a release of AkkaPaxos without {method}; upgrade every node first"));
}
