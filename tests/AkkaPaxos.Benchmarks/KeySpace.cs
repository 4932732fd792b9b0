using AkkaPaxos.Kv;
using Google.Protobuf;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;

namespace AkkaPaxos.Benchmarks;

/// <summary>Prepares and cleans up a store through etcd's API.</summary>
internal static class KeySpace
{
    public const string Prefix = "keys/";

    private const int PutsPerTransaction = 125; // etcd allows 128
    private const int Writers = 16;
    private const string End = "keys0";

    /// <summary>The key with this number among those that <see cref="Fill"/> writes.</summary>
    public static ByteString Key(int number) => ByteString.CopyFromUtf8($"{Prefix}{number:00000000}");

    /// <summary>The request for the first keys that <see cref="Fill"/> wrote.</summary>
    public static RangeRequest Page(int keys) =>
        new() { Key = ByteString.CopyFromUtf8(Prefix), RangeEnd = ByteString.CopyFromUtf8(End), Limit = keys };

    /// <summary>Writes distinct keys in transactions.</summary>
    /// <exception cref="InvalidOperationException">The store does not have them afterwards.</exception>
    public static async Task Fill(KVClient kv, int keys, int valueSize, CancellationToken cancel)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = cancel };
        await Parallel.ForEachAsync(Enumerable.Range(0, keys).Chunk(PutsPerTransaction), options, async (numbers, stop) =>
        {
            var (transaction, value) = (new TxnRequest(), new byte[valueSize]);
            foreach (var number in numbers)
            {
                Random.Shared.NextBytes(value);
                transaction.Success.Add(new RequestOp { RequestPut = new() { Key = Key(number), Value = ByteString.CopyFrom(value) } });
            }
            await kv.TxnAsync(transaction, cancellationToken: stop);
        });
        var count = (await kv.RangeAsync(Page(1), cancellationToken: cancel)).Count;
        if (count != keys) throw new InvalidOperationException($"the store has {count} of the {keys} keys that were written");
    }

    /// <summary>Discards all earlier versions of keys, and waits until their space is free.</summary>
    public static async Task Compact(KVClient kv, CancellationToken cancel)
    {
        // Compacting at a new revision cannot collide with an automatic compaction.
        var put = await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("compacted") }, cancellationToken: cancel);
        await kv.CompactAsync(new CompactionRequest { Revision = put.Header.Revision, Physical = true }, cancellationToken: cancel);
    }
}
