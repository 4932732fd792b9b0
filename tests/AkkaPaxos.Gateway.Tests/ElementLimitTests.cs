using System.Buffers;
using System.Text;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;
using static AkkaPaxos.Kv.Services.KV;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Requests that would take far more memory as objects than on the wire.</summary>
public sealed class ElementLimitTests : GatewayTestBase
{
    private const string TooManyOps = "etcdserver: too many operations in txn request";

    private readonly ElementLimit _limit = new(KvRules.MaxTxnOps);
    private readonly CallBudget _budget = new(1 << 20);

    private static TxnRequest Compares(int count) => new() { Compare = { Enumerable.Repeat(new Compare(), count) } };

    // No list exceeds max-txn-ops.
    private static TxnRequest Nested(int width, int depth) => depth == 0 ? new()
        : new() { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = Nested(width, depth - 1) }, width) } };

    private static byte[] Json(int compares) =>
        Encoding.UTF8.GetBytes($$"""{"compare":[{{string.Join(',', Enumerable.Repeat("{}", compares))}}]}""");

    private void Admit(byte[] request, CallBudget.Share room)
    {
        if (request[0] == '{') _limit.AdmitJson(new(request), TxnRequest.Descriptor, room);
        else _limit.AdmitProtobuf(new(request), TxnRequest.Descriptor, room);
    }

    [Fact]
    public void Too_many_elements_are_refused_without_decoding_them()
    {
        var nested = new TxnRequest { Failure = { new RequestOp { RequestTxn = Compares(ElementLimit.MinLimit + 1) } } }.ToByteArray();
        var (json, multiplied) = (Json(ElementLimit.MinLimit + 1), Nested(18, 4).ToByteArray());
        foreach (var request in (byte[][])[json, json[..^2], nested, nested[..^1], multiplied])
        {
            using var room = _budget.Begin();
            var before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Equal(TooManyOps, Assert.Throws<RpcException>(() => Admit(request, room)).Status.Detail);
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        }
    }

    [Fact]
    public void Elements_up_to_the_limit_are_admitted_and_counted_in_the_budget()
    {
        foreach (var request in (byte[][])[Json(ElementLimit.MinLimit), Compares(ElementLimit.MinLimit).ToByteArray()])
        {
            using CallBudget.Share first = _budget.Begin(), second = _budget.Begin(), small = _budget.Begin();
            Admit(request, first);
            Assert.Throws<OverloadedException>(() => Admit(Json(1000), second));
            Admit(Json(3), small);
        }
    }

    [Fact]
    public void A_raised_max_txn_ops_raises_the_limit_and_values_are_not_elements()
    {
        using var room = _budget.Begin();
        var many = Compares(ElementLimit.MinLimit + 1).ToByteString();
        new ElementLimit(ElementLimit.MinLimit + 1).AdmitProtobuf(new(many.Memory), TxnRequest.Descriptor, room);
        Admit(new TxnRequest { Success = { new RequestOp { RequestPut = new() { Value = many } } } }.ToByteArray(), room);
    }

    [Fact]
    public async Task Both_protocols_apply_the_limit()
    {
        var client = new KVClient(Channel);
        var refusal = await Assert.ThrowsAsync<RpcException>(() => client.TxnAsync(Nested(18, 4)).ResponseAsync);
        Assert.Equal(TooManyOps, refusal.Status.Detail);
        Assert.Equal(64, (await client.TxnAsync(Nested(64, 2))).Responses.Count);
        var urls = string.Join(',', Enumerable.Repeat("\"\"", ElementLimit.MinLimit + 1));
        Assert.Contains("may have 100000 elements", await PostJson("/v3/cluster/member/add", $$"""{"peerURLs":[{{urls}}]}"""));
    }

    [Fact]
    public async Task Only_streams_with_keys_take_large_requests()
    {
        var key = ByteString.CopyFrom(new byte[100_000]);
        using var watch = new Kv.Services.Watch.WatchClient(Channel).Watch();
        await watch.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = key } });
        Assert.True(await watch.ResponseStream.MoveNext());
        await new KVClient(Channel).PutAsync(new() { Key = ByteString.CopyFrom([.. key, (byte)'/', 1]) });
        using var observe = new Kv.Services.Election.ElectionClient(Channel).Observe(new() { Name = key });
        Assert.True(await observe.ResponseStream.MoveNext());
        using var health = new Grpc.Health.V1.Health.HealthClient(Channel).Watch(new() { Service = new('x', 5000) });
        var refusal = await Assert.ThrowsAsync<RpcException>(() => health.ResponseStream.MoveNext());
        Assert.Equal(StatusCode.ResourceExhausted, refusal.StatusCode);
    }

    [Fact]
    public void Requests_of_streams_keep_no_unknown_fields()
    {
        byte[] unknown = [0xa0, 0x06, 1]; // field 100
        foreach (var parser in (MessageParser[])[WatchRequest.Parser, LeaseKeepAliveRequest.Parser, Kv.Services.LeaderRequest.Parser])
            Assert.Equal(0, parser.ParseFrom(new ReadOnlySequence<byte>(unknown)).CalculateSize());
    }
}
