using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Akka.Configuration;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Kv.Services.KV;
using static AkkaPaxos.Kv.Services.Lease;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's Lease service.</summary>
public sealed class LeaseTests : IAsyncLifetime
{
    private readonly FakeNode _node = new();
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private LeaseClient _leases = null!;

    public async Task InitializeAsync()
    {
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 10s }")));
        _channel = GrpcChannel.ForAddress(_gateway.Address);
        _leases = new LeaseClient(_channel);
    }

    public async Task DisposeAsync()
    {
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    [Fact]
    public async Task A_lease_is_granted_shown_and_revoked_with_its_keys()
    {
        var kv = new KVClient(_channel);
        var granted = await _leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 });
        Assert.Equal((60, 1), (granted.TTL, granted.Header.Revision));
        Assert.NotEqual(0, granted.ID);
        await kv.PutAsync(new PutRequest { Key = Bytes("b"), Lease = granted.ID });
        await kv.PutAsync(new PutRequest { Key = Bytes("a"), Lease = granted.ID });
        var shown = await _leases.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = granted.ID, Keys = true });
        Assert.Equal((60, 60, "a b", 0),
            (shown.TTL, shown.GrantedTTL, string.Join(' ', shown.Keys.Select(k => k.ToStringUtf8())), shown.Change));
        _node.Left[granted.ID] = 7;
        Assert.Equal(7, (await _leases.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = granted.ID })).TTL);
        Assert.Equal([granted.ID], (await _leases.LeaseLeasesAsync(new LeaseLeasesRequest())).Leases.Select(l => l.ID));
        await _leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = granted.ID });
        Assert.Empty((await kv.RangeAsync(new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("c") })).Kvs);
        Assert.Equal(-1, (await _leases.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = granted.ID })).TTL);
        var refused =
            await Assert.ThrowsAsync<RpcException>(async () => await _leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = granted.ID }));
        Assert.Equal((StatusCode.NotFound, "etcdserver: requested lease not found"), (refused.StatusCode, refused.Status.Detail));
    }

    [Fact]
    public async Task Many_leases_are_renewed_on_one_stream()
    {
        for (var id = 1; id <= 1000; id++) _node.Apply(KvOperations.Encode(new Operation { LeaseGrant = new() { ID = id, TTL = 60 } }));
        using var stream = _leases.LeaseKeepAlive();
        var asking = Task.Run(async () =>
        {
            for (var id = 1; id <= 1001; id++) await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
            await stream.RequestStream.CompleteAsync();
        });
        for (var id = 1; id <= 1001; id++)
        {
            Assert.True(await stream.ResponseStream.MoveNext(default));
            Assert.Equal((id, id <= 1000 ? 60 : 0), (stream.ResponseStream.Current.ID, stream.ResponseStream.Current.TTL));
        }
        Assert.False(await stream.ResponseStream.MoveNext(default));
        await asking;
    }

    [Fact]
    public async Task A_renewal_that_fails_has_the_code_after_which_clients_try_another_node()
    {
        using var stream = _leases.LeaseKeepAlive();
        await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        Assert.True(await stream.ResponseStream.MoveNext(default));
        _node.Failure = new Node.OverloadedException("much waits");
        await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        Assert.Equal(StatusCode.Unavailable,
            (await Assert.ThrowsAsync<RpcException>(() => stream.ResponseStream.MoveNext(default))).StatusCode);

        _node.Failure = null;
        using var other = _leases.LeaseKeepAlive();
        await other.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        Assert.True(await other.ResponseStream.MoveNext(default));
        var next = other.ResponseStream.MoveNext(default);
        await _gateway.Drain(TimeSpan.FromSeconds(60), TimeSpan.FromSeconds(60)).WaitAsync(TimeSpan.FromSeconds(30));
        var ended = await Assert.ThrowsAsync<RpcException>(() => next);
        Assert.True(ended.StatusCode == StatusCode.Unavailable, $"{ended.Status}");
    }

    [Fact]
    public async Task As_JSON_renewals_are_one_after_the_other_and_so_are_the_answers()
    {
        _node.Apply(KvOperations.Encode(new Operation { LeaseGrant = new() { ID = 5, TTL = 60 } }));
        using var http = new HttpClient();
        using var body = new StringContent("""{"ID":"5"}{"ID":6}""")
        {
            Headers = { ContentType = new MediaTypeHeaderValue("application/json") }
        };
        using var answer = await http.PostAsync($"{_gateway.Address}/v3/lease/keepalive", body);
        var lines = (await answer.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["result"]!);
        Assert.Equal([("5", "60", "1"), ("6", null, "1")],
            lines.Select(l => ((string?)l["ID"], (string?)l["TTL"], (string?)l["header"]!["revision"])));
    }
}
