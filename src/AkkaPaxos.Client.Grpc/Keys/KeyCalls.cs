using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;

namespace AkkaPaxos.Client.Grpc;

/// <summary>The calls of the KV service that may be repeated.</summary>
internal static class KeyCalls
{
    private const int PageSize = 10_000;

    public static Task<RangeResponse> RangeAsync(this Failover nodes, RangeRequest request, CancellationToken cancellationToken) =>
        nodes.RetryAsync("Range", attempt => new KV.KVClient(attempt.Invoker).RangeAsync(request, attempt.Options).ResponseAsync,
            cancellationToken);

    /// <summary>Executes a transaction that only reads, or that has no effect the second time.</summary>
    public static Task<TxnResponse> IdempotentTxnAsync(this Failover nodes, TxnRequest request, CancellationToken cancellationToken) =>
        nodes.RetryAsync("Txn", attempt => new KV.KVClient(attempt.Invoker).TxnAsync(request, attempt.Options).ResponseAsync,
            cancellationToken);

    /// <summary>Reads all pages of a range at the revision of the first.</summary>
    public static async Task<StoreRange> ReadAllAsync(this Failover nodes, KeySpan keys, CancellationToken cancellationToken)
    {
        List<StoreEntry> entries = [];
        for (var (from, revision) = (keys.Key, 0L); ;)
        {
            var page = await nodes.RangeAsync(new() { Key = from, RangeEnd = keys.End, Limit = PageSize, Revision = revision },
                cancellationToken).ConfigureAwait(false);
            if (revision == 0) revision = page.Header.Revision;
            entries.AddRange(page.Kvs.Select(StoreEntry.From));
            if (!page.More) return new(entries, revision);
            from = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
        }
    }
}
