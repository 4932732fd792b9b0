using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using static AkkaPaxos.Kv.Services.KV;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Large responses to reads are sent in pieces, and do not keep other calls out.</summary>
public sealed class LargeResponseTests() : GatewayTestBase("gateway.max-bytes-under-way = 2 MiB")
{
    private static readonly RangeRequest All = new() { Key = KvOperations.FromKey, RangeEnd = KvOperations.FromKey };

    private void Fill(int keys, int bytes)
    {
        var value = new byte[bytes];
        new Random(1).NextBytes(value);
        for (var i = 0; i < keys; i++)
            Node.Apply(KvOperations.Encode(new PutRequest { Key = ByteString.CopyFromUtf8($"k{i}"), Value = ByteString.CopyFrom(value) }));
    }

    [Fact]
    public async Task Ranges_and_nested_transactions_are_encoded_as_small_ones_are()
    {
        Fill(50, 50_000);
        var kv = new KVClient(Channel);
        var limited = All.Clone();
        limited.Limit = 49;
        var range = await kv.RangeAsync(limited);
        Assert.Equal(KvOperations.DecodeRange(Node.Machine.Query(KvOperations.Encode(limited))).Kvs, range.Kvs);
        Assert.Equal((true, 50, 2UL), (range.More, range.Count, range.Header.MemberId));
        Assert.Equal(KvJson.Format(range), await PostJson("/v3/kv/range", KvJson.Format(limited)));

        RequestOp none = new() { RequestRange = new() { Key = ByteString.CopyFromUtf8("none") } }, empty = new() { RequestTxn = new() };
        var request = new TxnRequest { Success = { none, empty, new RequestOp { RequestTxn = new() { Success = { Op(All) } } } } };
        var txn = await kv.TxnAsync(request);
        Assert.Equal(KvOperations.DecodeTxn(Node.Machine.Query(KvOperations.Encode(request))).Responses, txn.Responses);
        Assert.Equal(KvJson.Format(txn), await PostJson("/v3/kv/txn", KvJson.Format(request)));

        static RequestOp Op(RangeRequest range) => new() { RequestRange = range };
    }

    [Fact]
    public async Task A_large_revision_reaches_a_watcher_whole_while_other_watchers_do_not_read()
    {
        Fill(100, 50_000);
        var kv = new KVClient(Channel);
        var before = await kv.RangeAsync(All);
        var deleted = await kv.DeleteRangeAsync(new DeleteRangeRequest { Key = All.Key, RangeEnd = All.RangeEnd });
        var create = new WatchCreateRequest { Key = All.Key, RangeEnd = All.RangeEnd, PrevKv = true, WatchId = 7 };
        create.StartRevision = deleted.Header.Revision;
        var frame = Frame(0, new WatchRequest { CreateRequest = create }.ToByteArray());
        using var request = GrpcRequest("/etcdserverpb.Watch/Watch", frame);
        using var unread = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        using var watch = new Kv.Services.Watch.WatchClient(Channel).Watch();
        await watch.RequestStream.WriteAsync(new() { CreateRequest = create });
        Assert.True((await Next()).Created);
        var large = await Next();
        Assert.Equal((7, deleted.Header.Revision), (large.WatchId, large.Header.Revision));
        Assert.Equal(before.Kvs, large.Events.Select(change => change.PrevKv));
        await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("small") });
        Assert.Single((await Next()).Events);

        async Task<WatchResponse> Next()
        {
            Assert.True(await watch.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60)));
            return watch.ResponseStream.Current;
        }
    }

    [Fact]
    public void Large_responses_have_a_budget_of_their_own_of_which_none_takes_more_than_half()
    {
        var (budget, response) = (new CallBudget(1000), new RangeResponse());
        using var first = budget.Begin();
        first.TakeForLargeResponse(response, 1_000_000);
        using (var second = budget.Begin())
        {
            second.TakeForLargeResponse(response, 1_000_000);
            Assert.Throws<OverloadedException>(() => budget.Begin().TakeForLargeResponse(response, 100));
            budget.Begin().TakeForRequest(500);
        }
        budget.Begin().TakeForLargeResponse(response, 100);
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_range_of_200_MiB_is_served_whole_while_another_client_does_not_read_its_own()
    {
        Fill(200, 1 << 20);
        var kv = new KVClient(Channel);
        using var request = GrpcRequest("/etcdserverpb.KV/Range", Frame(0, All.ToByteArray()));
        using var unread = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("other") });
        var all = await kv.RangeAsync(All);
        Assert.Equal((201, false), (all.Kvs.Count, all.More));
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_client_that_stops_reading_loses_its_response_and_its_room()
    {
        Fill(20, 1_000_000);
        using var first = await Http.SendAsync(Request(), HttpCompletionOption.ResponseHeadersRead);
        using var second = await Http.SendAsync(Request(), HttpCompletionOption.ResponseHeadersRead);
        Assert.False(await IsServed());
        for (var attempts = 0; !await IsServed(); await Task.Delay(500)) Assert.InRange(++attempts, 0, 240);

        static HttpRequestMessage Request() => GrpcRequest("/etcdserverpb.KV/Range", Frame(0, All.ToByteArray()));

        async Task<bool> IsServed() => !(await PostJson("/v3/kv/range", KvJson.Format(All))).Contains("too many requests");
    }
}
