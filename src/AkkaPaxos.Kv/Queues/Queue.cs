using System.Text;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;
using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.RangeRequest.Types;

namespace AkkaPaxos.Kv.Queues;

/// <summary>
/// The clients that wait for a lock or for leadership, in the order in which they came. Each has a key <c>NAME/LEASE</c>, with the lease in
/// hexadecimal, which ends with its lease. The first key holds the lock. etcd's clients and services use the same keys, so all of them
/// exclude each other.
/// </summary>
/// <param name="store">The store.</param>
internal sealed class Queue(IStoreCalls store)
{
    private const int SecondsWithoutLease = 60;
    private static readonly TimeSpan PatienceToLeave = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>A place in the queue.</summary>
    /// <param name="Prefix">The prefix of all keys of the queue.</param>
    /// <param name="Key">The key of this place.</param>
    /// <param name="Since">The revision that created the key.</param>
    /// <param name="Lease">The lease that the key ends with.</param>
    /// <param name="Was">The key as it was, if the lease had a place already; null for a new place.</param>
    /// <param name="Header">The header of the store's response.</param>
    public sealed record Place(ByteString Prefix, ByteString Key, long Since, long Lease, KeyValue? Was, ResponseHeader Header);

    /// <summary>The prefix of the keys of a queue.</summary>
    public static ByteString PrefixOf(ByteString name) => ByteString.CopyFrom([.. name.Span, (byte)'/']);

    /// <summary>Enters a queue at its end; a lease that has a place already keeps it.</summary>
    public async Task<Place> Enter(ByteString name, long lease, ByteString value, CancellationToken cancel)
    {
        if (lease == 0)
            lease = (await store.Ask<LeaseGrantResponse>(new Operation { LeaseGrant = new() { TTL = SecondsWithoutLease } }, cancel)
                .ConfigureAwait(false)).ID;
        var prefix = PrefixOf(name);
        var key = ByteString.CopyFrom([.. prefix.Span, .. Encoding.ASCII.GetBytes($"{lease:x}")]);
        var entered = await Txn(
            new TxnRequest
            {
                Compare = { Created(key, 0) },
                Success = { new RequestOp { RequestPut = new() { Key = key, Value = value, Lease = lease } } },
                Failure = { new RequestOp { RequestRange = new() { Key = key } } },
            },
            cancel).ConfigureAwait(false);
        var was = entered.Succeeded ? null : entered.Responses[0].ResponseRange.Kvs[0];
        return new Place(prefix, key, was?.CreateRevision ?? entered.Header.Revision, lease, was, entered.Header);
    }

    /// <summary>
    /// Waits until a place is the first. If the wait fails or is cancelled, the place is given up. If it ends because the node stops, the
    /// client keeps the place, and waits on at another node.
    /// </summary>
    /// <returns>The header of the last response; null where the place was lost, as its lease has ended.</returns>
    /// <exception cref="OutcomeUnknownException">The store was overloaded during the wait, so the place may still exist.</exception>
    public async Task<ResponseHeader?> WaitFor(Place place, CancellationToken cancel)
    {
        try
        {
            while (await LastBefore(place, cancel).ConfigureAwait(false) is { Kvs: [var last, ..] } before)
                await UntilDeleted(last.Key, before.Header.Revision, cancel).ConfigureAwait(false);
            var own = await Range(new RangeRequest { Key = place.Key }, cancel).ConfigureAwait(false);
            return own.Kvs is [var kept] && kept.CreateRevision == place.Since ? own.Header : null;
        }
        catch (Exception e) when (e is not OperationCanceledException || cancel.IsCancellationRequested)
        {
            await Abandon(place).ConfigureAwait(false);
            // "Overloaded" tells the caller that nothing was done, but the key has been written.
            if (IsOverload(e))
                throw new OutcomeUnknownException($"the node was overloaded after writing the key {place.Key.ToStringUtf8()}, which "
                    + $"may still exist: retry with lease {place.Lease:x}, or revoke that lease");
            throw;
        }
    }

    /// <summary>Gives up a place: deletes its key, unless another place has the key by now.</summary>
    public Task<TxnResponse> Leave(ByteString key, long since, CancellationToken cancel) => Txn(Leaving(key, since), cancel);

    // A client that has left must not hold up those behind it until its lease ends.
    private async Task Abandon(Place place)
    {
        using var patience = new CancellationTokenSource(PatienceToLeave);
        while (!patience.IsCancellationRequested)
        {
            try
            {
                await Leave(place.Key, place.Since, patience.Token).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                // After another failure the key ends with its lease. The caller gets the exception that ended the wait.
                if (!IsOverload(e)) return;
            }
            await Task.Delay(RetryInterval, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static bool IsOverload(Exception e) => e is OverloadedException or RpcException { StatusCode: StatusCode.ResourceExhausted };

    private static TxnRequest Leaving(ByteString key, long since) =>
        new() { Compare = { Created(key, since) }, Success = { new RequestOp { RequestDeleteRange = new() { Key = key } } } };

    /// <summary>The first key of a queue.</summary>
    public Task<RangeResponse> First(ByteString name, CancellationToken cancel)
    {
        var prefix = PrefixOf(name);
        return Range(new RangeRequest
        {
            Key = prefix,
            RangeEnd = KvOperations.PrefixEnd(prefix.Span),
            SortTarget = SortTarget.Create,
            SortOrder = SortOrder.Ascend,
            Limit = 1
        }, cancel);
    }

    /// <summary>A compare that holds if a revision created the key; 0: if the key does not exist.</summary>
    public static Compare Created(ByteString key, long revision) =>
        new() { Key = key, Target = CompareTarget.Create, Result = CompareResult.Equal, CreateRevision = revision };

    /// <summary>Executes a transaction.</summary>
    public Task<TxnResponse> Txn(TxnRequest txn, CancellationToken cancel) => store.Ask<TxnResponse>(new Operation { Txn = txn }, cancel);

    private Task<RangeResponse> Range(RangeRequest range, CancellationToken cancel) =>
        store.Ask<RangeResponse>(new Operation { Range = range }, cancel);

    private Task<RangeResponse> LastBefore(Place place, CancellationToken cancel) => Range(
        new RangeRequest
        {
            Key = place.Prefix,
            RangeEnd = KvOperations.PrefixEnd(place.Prefix.Span),
            MaxCreateRevision = place.Since - 1,
            SortTarget = SortTarget.Create,
            SortOrder = SortOrder.Descend,
            Limit = 1,
        },
        cancel);

    // The watch also ends where its revision is compacted: WaitFor then reads the queue again.
    private async Task UntilDeleted(ByteString key, long revision, CancellationToken cancel)
    {
        await foreach (var response in store.Watch(new WatchCreateRequest
        {
            Key = key,
            StartRevision = revision + 1,
            Filters = { WatchCreateRequest.Types.FilterType.Noput }
        }, cancel).ConfigureAwait(false))
            if (response.Events.Count > 0) return;
    }
}
