using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Event;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using static AkkaPaxos.Kv.Services.KV;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>One client cannot take what the others need.</summary>
public sealed class ClientLimitTests() : GatewayTestBase("gateway { max-txn-ops = 200, max-connections = 10, max-bytes-under-way = 1 MiB }")
{
    private Task<TxnResponse> Send(TxnRequest txn) => new KVClient(Channel).TxnAsync(txn).ResponseAsync;

    private static RequestOp Put(int key) => new() { RequestPut = new() { Key = ByteString.CopyFromUtf8($"{key}"), PrevKv = true } };

    private TcpClient Connect() => new("127.0.0.1", Http.BaseAddress!.Port);

    [Fact]
    public async Task Transactions_have_the_configured_size_and_a_fixed_depth()
    {
        Assert.Equal(200, (await Send(new() { Success = { Enumerable.Range(0, 200).Select(Put) } })).Responses.Count);
        Assert.True((await Send(Nested(49))).Succeeded);
        foreach (var txn in (TxnRequest[])[Nested(50), Nested(60), new() { Success = { Enumerable.Range(0, 201).Select(Put) } }])
            Assert.Equal(StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(() => Send(txn))).StatusCode);

        static TxnRequest Nested(int depth) => new() { Success = { depth == 1 ? Put(1) : new() { RequestTxn = Nested(depth - 1) } } };
    }

    [Fact]
    public async Task Base64_may_be_unpadded_and_url_safe()
    {
        await PostJson("/v3/kv/put", """{"key":"-_8","value":"YQ"}""");
        foreach (var key in (string[])["+/8=", "+/8", "-_8="])
            Assert.Contains("\"value\":\"YQ==\"", await PostJson("/v3/kv/range", $$"""{"key":"{{key}}"}"""));
    }

    [Fact]
    public async Task Slow_client_loses_the_budget_that_others_need()
    {
        using var slow = Connect();
        var head = "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1048576\r\n\r\n";
        slow.Client.Send(Encoding.ASCII.GetBytes(head));
        await slow.Client.ReceiveAsync(new byte[100]);
        slow.Client.Send(new byte[500_000]); // enough for half an hour at Kestrel's minimum rate
        var large = $$"""{"key":"YQ==","value":"{{new string('A', 8000)}}"}""";
        Assert.Contains("too many requests", await PostJson("/v3/kv/put", large));
        Assert.Contains("header", await PostJson("/v3/kv/put", """{"key":"YQ=="}""")); // small requests have a reserve
        await Eventually.Holds(async () => (await PostJson("/v3/kv/put", large)).Contains("header"));
    }

    [Fact]
    public async Task Connections_beyond_the_limit_are_closed_and_open_ones_are_served()
    {
        await Http.GetStringAsync("/version");
        var leaked = Enumerable.Range(0, 8).Select(_ => Connect()).ToList();
        await Assert.ThrowsAsync<SocketException>(async () => await Connect().Client.ReceiveAsync(new byte[1]));
        Assert.Matches(@"akkapaxos_connections_refused_total\S* [1-9]", await Http.GetStringAsync("/metrics"));
        leaked.ForEach(connection => connection.Dispose());
    }

    [Fact]
    public void Leaking_address_leaves_descriptors_for_other_clients_and_for_the_node()
    {
        var limit = new ConnectionLimit(maxConnections: 5000, descriptors: new(1256), NoLogger.Instance);
        var descriptor = 300;
        while (limit.TryAdd(IPAddress.Loopback, descriptor)) descriptor++;
        Assert.Equal(900, descriptor);
        while (limit.TryAdd(IPAddress.IPv6Loopback, descriptor)) descriptor++;
        Assert.Equal(1000, descriptor);
    }

    [Fact]
    public async Task Passwords_are_hashed_on_a_quarter_of_the_cores_and_outside_the_pool()
    {
        var running = 0;
        var seen = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => PasswordHasher.RunAsync(() =>
        {
            Interlocked.Increment(ref running);
            Thread.Sleep(1);
            return (Others: Interlocked.Decrement(ref running), Thread.CurrentThread.IsThreadPoolThread);
        }, default)));
        Assert.All(seen, hash => Assert.True(hash.Others < Math.Max(1, Environment.ProcessorCount / 4) && !hash.IsThreadPoolThread));
    }
}
