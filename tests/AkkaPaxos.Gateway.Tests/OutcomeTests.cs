using System.Net;
using Akka.Configuration;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Kv.Services.KV;
using static AkkaPaxos.Kv.Services.Lock;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>An error says that nothing was done only if nothing was done.</summary>
public sealed class OutcomeTests : IAsyncLifetime
{
    private static readonly ByteString Job = ByteString.CopyFromUtf8("job");
    private static readonly ByteString Large = ByteString.CopyFrom(new byte[1 << 20]);

    private readonly BusyNode _node = new();
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private KVClient _kv = null!;

    private sealed class BusyNode : FakeNode, IKvBackend
    {
        public bool RefusesReads { get; set; }

        public TaskCompletionSource IsWaiting { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Never answers a write with an epoch.</summary>
        public override async Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, long epoch, CancellationToken cancel)
        {
            IsWaiting.SetResult();
            await Task.Delay(Timeout.Infinite, cancel);
            return default;
        }

        public new Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel) =>
            RefusesReads ? throw new OverloadedException("too many reads wait") : base.Query(query, serializable, cancel);
    }

    public async Task InitializeAsync()
    {
        _gateway = await HttpGateway.StartAsync(_node, new GatewaySettings(
            ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s, max-bytes-under-way = 512 KiB }")));
        _channel = GrpcChannel.ForAddress(_gateway.Address);
        _kv = new KVClient(_channel);
    }

    public async Task DisposeAsync()
    {
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    [Theory]
    [InlineData("gRPC")]
    [InlineData("JSON")]
    public async Task An_executed_write_gets_its_answer_when_a_read_of_that_size_is_refused(string protocol)
    {
        Put(Job, Large);
        // A request that waits holds some of the budget, so an answer above the limit finds no room.
        using var waiting = _kv.PutAsync(new PutRequest { Key = Job, Epoch = 1 });
        await _node.IsWaiting.Task;
        var read = await Assert.ThrowsAsync<RpcException>(async () => await _kv.RangeAsync(new() { Key = Job, Serializable = true }));
        Assert.Contains("nothing was done", Refusal.InFull(read));

        var delete = new DeleteRangeRequest { Key = Job, PrevKv = true };
        var deleted = protocol == "gRPC" ? await _kv.DeleteRangeAsync(delete) : await PostAsJson(delete);
        Assert.Equal(Large, deleted.PrevKvs.Single().Value);
    }

    [Fact]
    public void When_the_reserve_is_used_up_small_answers_are_sent_and_large_ones_are_reported_as_executed()
    {
        var (budget, write) = (new CallBudget(10_000), new PutRequest());
        using var reader = budget.Begin();
        reader.TakeForResponse(new RangeRequest(), 10_000);
        budget.Begin().TakeForRequest(1250); // the reserve for small requests
        Assert.Throws<OverloadedException>(() => budget.Begin().TakeForRequest(1));
        budget.Begin().TakeForResponse(new TxnRequest(), 100);
        Assert.Throws<OverloadedException>(() => budget.Begin().TakeForResponse(new TxnRequest(), 5000));
        using (var writer = budget.Begin())
        {
            writer.TakeForResponse(write, 10_000);
            budget.Begin().TakeForResponse(write, 100);
            AssertExecuted(Assert.Throws<RpcException>(() => budget.Begin().TakeForResponse(write, 5000)));
        }
        budget.Begin().TakeForResponse(write, 5000);
    }

    [Fact]
    public async Task A_transaction_whose_answer_outgrows_its_estimate_is_reported_as_executed()
    {
        var (small, large, end) = (ByteString.CopyFromUtf8("a"), ByteString.CopyFromUtf8("b"), ByteString.CopyFromUtf8("c"));
        Put(small, ByteString.Empty);
        Put(large, Large);
        var first = new RequestOp { RequestRange = new() { Key = small, RangeEnd = end, Limit = 1 } };
        var delete = new RequestOp { RequestDeleteRange = new() { Key = small } };
        var txn = new TxnRequest { Success = { delete, Enumerable.Repeat(first, 70) } };
        AssertExecuted(await Assert.ThrowsAsync<RpcException>(async () => await _kv.TxnAsync(txn)));
        Assert.Equal(1, _node.Machine.Count);

        var read = new TxnRequest { Success = { Enumerable.Repeat(first, 70) } };
        Assert.Equal(StatusCode.OutOfRange, (await Assert.ThrowsAsync<RpcException>(async () => await _kv.TxnAsync(read))).StatusCode);
    }

    [Fact]
    public async Task A_lock_that_meets_an_overload_after_its_key_was_written_claims_no_outcome()
    {
        _node.RefusesReads = true;
        var failure = await Assert.ThrowsAsync<RpcException>(async () => await new LockClient(_channel).LockAsync(new() { Name = Job }));
        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        Assert.Contains("may still exist", failure.Status.Detail);
    }

    private static void AssertExecuted(RpcException failure)
    {
        Assert.Equal(StatusCode.Unknown, failure.StatusCode);
        Assert.StartsWith("akkapaxos: the request was executed, but its answer was dropped", failure.Status.Detail);
    }

    private void Put(ByteString key, ByteString value) => _node.Apply(KvOperations.Encode(new PutRequest { Key = key, Value = value }));

    private async Task<DeleteRangeResponse> PostAsJson(DeleteRangeRequest delete)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsync($"{_gateway.Address}/v3/kv/deleterange", new StringContent(KvJson.Format(delete)));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return KvJson.Parse<DeleteRangeResponse>(await response.Content.ReadAsStringAsync());
    }
}
