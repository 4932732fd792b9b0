using System.Text;
using System.Text.Json.Nodes;
using Akka.Configuration;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Kv.Event.Types;
using static AkkaPaxos.Kv.WatchCreateRequest.Types;
using WatchClient = AkkaPaxos.Kv.Services.Watch.WatchClient;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's Watch service, over gRPC and as JSON.</summary>
public sealed class WatchTests : IAsyncLifetime
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private readonly PushingNode _node = new();
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private AsyncDuplexStreamingCall<WatchRequest, WatchResponse> _watch = null!;

    public async Task InitializeAsync()
    {
        _gateway = await HttpGateway.StartAsync(
            _node,
            new GatewaySettings(ConfigurationFactory.ParseString(
                "akkapaxos { max-request-bytes = 64 KiB, gateway { port = 0, watch-progress-interval = 100ms } }")));
        _channel = GrpcChannel.ForAddress(_gateway.Address, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        _watch = new WatchClient(_channel).Watch();
    }

    public async Task DisposeAsync()
    {
        _watch.Dispose();
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    [Fact]
    public async Task Each_watch_of_a_stream_hears_of_its_keys_and_what_it_asked_for()
    {
        Put("a", "0");
        var all = await Create(new() { Key = Bytes("a"), RangeEnd = Bytes("b"), PrevKv = true });
        var puts = await Create(new() { Key = Bytes("a"), Filters = { FilterType.Nodelete } });
        var other = await Create(new() { Key = Bytes("b"), WatchId = 77 });
        Assert.Equal((0, 1, 77, 2), (all.WatchId, puts.WatchId, other.WatchId, all.Header.Revision));
        Put("a", "1");
        Assert.Equal(["0 3 put a=1 was 0", "1 3 put a=1"], (await Next(2)).Order());
        Delete("a");
        Assert.Equal(["0 4 delete a was 1"], await Next(1));
        Put("b", "2");
        Assert.Equal(["77 5 put b=2"], await Next(1));
        await _watch.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = 5 } }); // there is no such watch
        await _watch.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = 0 } });
        var cancelled = await Next();
        Assert.Equal((0, true, 5), (cancelled.WatchId, cancelled.Canceled, cancelled.Header.Revision));
        Put("a", "3");
        Assert.Equal(["1 6 put a=3"], await Next(1));
    }

    [Fact]
    public async Task The_node_is_asked_once_for_all_changes_and_anew_only_for_the_first_watch_that_wants_previous_values()
    {
        await Create(new() { Key = Bytes("a") });
        for (var revision = 2; revision <= 4; revision++)
        {
            Put("a", "1");
            Assert.Equal([$"0 {revision} put a=1"], await Next(1));
        }
        Assert.Equal(1, _node.Subscribed);

        await Create(new() { Key = Bytes("a"), PrevKv = true });
        for (var revision = 5; revision <= 7; revision++)
        {
            Put("a", "1");
            Assert.Equal([$"0 {revision} put a=1", $"1 {revision} put a=1 was 1"], (await Next(2)).Order());
        }
        Assert.Equal(2, _node.Subscribed);
    }

    [Fact]
    public async Task A_backend_that_pushes_nothing_is_asked_for_each_change()
    {
        var node = new FakeNode();
        await using var gateway = await HttpGateway.StartAsync(node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0")));
        using var channel = GrpcChannel.ForAddress(gateway.Address);
        _watch.Dispose();
        _watch = new WatchClient(channel).Watch();
        await Create(new() { Key = Bytes("a") });
        for (var revision = 2; revision <= 4; revision++)
        {
            node.Apply(KvOperations.Encode(new PutRequest { Key = Bytes("a"), Value = Bytes("1") }));
            Assert.Equal([$"0 {revision} put a=1"], await Next(1));
        }
    }

    [Fact]
    public async Task What_was_comes_first_and_a_transaction_is_one_response()
    {
        Put("a", "1");
        Put("b", "2");
        Apply(KvOperations.Encode(new TxnRequest { Success = { Op("a", "3"), Op("c", "4") } }));
        await Create(new() { Key = Bytes("a"), RangeEnd = KvOperations.FromKey, StartRevision = 2 });
        Assert.Equal(["0 2 put a=1", "0 3 put b=2", "0 4 put a=3", "0 4 put c=4"], await Next(4));
        Apply(KvOperations.Encode(new TxnRequest { Success = { Op("a", "5"), Op("d", "6") } }));
        var live = await Next();
        Assert.Equal((5, 2), (live.Header.Revision, live.Events.Count));
    }

    [Fact]
    public async Task From_a_revision_that_is_gone_a_watch_is_cancelled_and_from_one_to_come_it_waits()
    {
        for (var i = 0; i < 5; i++) Put("a", $"{i}");
        Apply(KvOperations.Encode(new Operation { Compaction = new() { Revision = 4 } }));
        Assert.True((await Create(new() { Key = Bytes("a"), StartRevision = 3 })).Created);
        var cancelled = await Next();
        Assert.Equal((0, true, 4), (cancelled.WatchId, cancelled.Canceled, cancelled.CompactRevision));
        await Create(new() { Key = Bytes("a"), StartRevision = 4 });
        Assert.Equal(["1 4 put a=2", "1 5 put a=3", "1 6 put a=4"], await Next(3));
        await Create(new() { Key = Bytes("a"), StartRevision = 9 });
        for (var i = 7; i < 10; i++) Put("a", $"{i}");
        Assert.Equal(["1 7 put a=7", "1 8 put a=8", "1 9 put a=9", "2 9 put a=9"], (await Next(4)).Order());
    }

    [Fact]
    public async Task A_watch_that_cannot_be_says_why_and_one_too_many_leaves_the_others()
    {
        await Create(new() { Key = Bytes("a"), WatchId = 7 });
        var twice = await Create(new() { Key = Bytes("a"), WatchId = 7 });
        Assert.Equal((-1, true, "mvcc: duplicate watch ID provided on the WatchStream"),
            (twice.WatchId, twice.Canceled, twice.CancelReason));
        var empty = await Create(new() { Key = Bytes("b"), RangeEnd = Bytes("a") });
        Assert.Equal((true, "mvcc: watcher range is empty"), (empty.Canceled, empty.CancelReason));

        var key = ByteString.CopyFrom(new byte[500_000]);
        for (var i = 0; i < 4; i++) Assert.False((await Create(new() { Key = key })).Canceled);
        Assert.Contains("open another stream", (await Create(new() { Key = key })).CancelReason);
        Assert.False((await Create(new() { Key = Bytes("c") })).Canceled);
    }

    [Fact]
    public async Task Who_does_not_read_misses_nothing_and_what_waits_for_him_is_bounded()
    {
        const int Puts = 1200;
        await Create(new() { Key = Bytes("a"), PrevKv = true });
        var other = new WatchClient(_channel).Watch();
        await other.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes("a") } });
        Assert.True(await other.ResponseStream.MoveNext(default));
        var value = new string('x', 30_000);
        for (var i = 0; i < Puts; i++) Put("a", $"{i} {value}");
        await Eventually.Holds(() => _gateway.Watchers < 2); // the slow watcher has left the hub
        var (seen, last) = (0, 1L);
        while (seen < Puts)
            foreach (var change in (await Next()).Events)
            {
                Assert.Equal($"{seen++} {value}", change.Kv.Value.ToStringUtf8());
                Assert.Equal(++last, change.Kv.ModRevision);
                if (seen > 1) Assert.Equal(last - 1, change.PrevKv.ModRevision);
            }
        Put("a", "end");
        Assert.Equal("end", (await Next()).Events.Single().Kv.Value.ToStringUtf8());
        other.Dispose();
        await Eventually.Holds(() => _gateway.Watchers == 1);
    }

    [Fact]
    public async Task A_large_transaction_comes_in_fragments_to_those_who_take_them()
    {
        await Create(new() { Key = Bytes("a"), RangeEnd = KvOperations.FromKey, Fragment = true });
        await Create(new() { Key = Bytes("a"), RangeEnd = KvOperations.FromKey });
        Apply(KvOperations.Encode(new TxnRequest
        {
            Success = { Enumerable.Range(0, 10).Select(i => Op($"a{i}", new string('x', 20_000))) }
        }));
        var responses = new List<WatchResponse>();
        while (responses.Sum(r => r.Events.Count) < 20) responses.Add(await Next());
        var parts = responses.Where(r => r.WatchId == 0).ToList();
        Assert.Equal([true, true, true, false], parts.Select(p => p.Fragment));
        Assert.Equal(Enumerable.Range(0, 10).Select(i => $"a{i}"), parts.SelectMany(p => p.Events).Select(e => e.Kv.Key.ToStringUtf8()));
        Assert.Equal(10, responses.Single(r => r.WatchId == 1).Events.Count);
    }

    [Fact]
    public async Task Progress_is_told_when_asked_for_and_to_those_who_hear_nothing()
    {
        await Create(new() { Key = Bytes("a"), StartRevision = 1 });
        for (var i = 0; i < 10; i++) Put("a", $"{i}");
        await _watch.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new() });
        var seen = 0L;
        WatchResponse progress;
        while ((progress = await Next()).WatchId != -1) seen = progress.Events[^1].Kv.ModRevision;
        Assert.True(progress.Header.Revision >= seen && progress.Events.Count == 0);

        var quiet = new WatchClient(_channel).Watch();
        await quiet.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes("q"), ProgressNotify = true } });
        Assert.True(await quiet.ResponseStream.MoveNext(default));
        Assert.True(await quiet.ResponseStream.MoveNext(default));
        Assert.Equal((0, 11, 0), (quiet.ResponseStream.Current.WatchId, quiet.ResponseStream.Current.Header.Revision,
            quiet.ResponseStream.Current.Events.Count));
        quiet.Dispose();
    }

    [Fact]
    public async Task As_JSON_each_response_is_a_line_and_who_leaves_is_forgotten_at_once()
    {
        Put("a", "1");
        using var http = new HttpClient();
        var request = new HttpRequestMessage(HttpMethod.Post, $"{_gateway.Address}/v3/watch")
        {
            Content = new StringContent("""{"create_request":{"key":"YQ==","start_revision":"2"}} {"create_request":{"key":"Yg=="}}""",
                Encoding.UTF8, "application/json"),
        };
        using (var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead))
        {
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
            var line = await lines.ReadLineAsync();
            Assert.StartsWith("{\"result\":", line);
            var first = JsonNode.Parse(line!)!["result"]!;
            Assert.Equal(("true", "2"), ($"{first["created"]}", (string?)first["header"]!["revision"]));
            var others = new[] { await lines.ReadLineAsync(), await lines.ReadLineAsync() };
            Assert.Contains(others, l =>
                l!.Contains(""""events":[{"kv":{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"MQ=="}}]""""));
            await Eventually.Holds(() => _gateway.Watchers == 2);
            Put("b", "2");
            Assert.Contains("\"watch_id\":\"1\",\"events\":[{\"kv\":{\"key\":\"Yg==\"", await lines.ReadLineAsync());
        }
        await Eventually.Holds(() => _gateway.Watchers == 0);
    }

    [Theory]
    [InlineData("")]
    [InlineData("b")]
    [InlineData("c")]
    public async Task Watches_of_the_same_keys_can_be_cancelled_in_any_order(string end)
    {
        for (var i = 0; i < 6; i++) await Create(new() { Key = Bytes("a"), RangeEnd = Bytes(end) });
        foreach (var id in (int[])[0, 5, 3, 2])
        {
            await _watch.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = id } });
            Assert.True((await Next()).Canceled);
        }
        Put("a", "1");
        Assert.Equal(["1 2 put a=1", "4 2 put a=1"], (await Next(2)).Order());
    }

    [Fact]
    public async Task When_the_node_stops_streams_end_so_that_their_clients_go_on_elsewhere()
    {
        await Create(new() { Key = Bytes("a") });
        var next = Next();
        await _gateway.Drain(TimeSpan.FromSeconds(60), Long).WaitAsync(Long);
        var ended = await Assert.ThrowsAsync<RpcException>(() => next);
        Assert.True(ended.StatusCode == StatusCode.Unavailable, $"{ended.Status}");
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static RequestOp Op(string key, string value) => new() { RequestPut = new() { Key = Bytes(key), Value = Bytes(value) } };

    private void Put(string key, string value) => Apply(KvOperations.Encode(new PutRequest { Key = Bytes(key), Value = Bytes(value) }));

    private void Delete(string key) => Apply(KvOperations.Encode(new DeleteRangeRequest { Key = Bytes(key) }));

    private void Apply(ReadOnlyMemory<byte> operation) => Assert.Null(KvOperations.Decode(_node.Apply(operation)).Error);

    private async Task<WatchResponse> Create(WatchCreateRequest request)
    {
        await _watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request });
        return await Next();
    }

    private async Task<WatchResponse> Next()
    {
        using var patience = new CancellationTokenSource(Long);
        Assert.True(await _watch.ResponseStream.MoveNext(patience.Token));
        return _watch.ResponseStream.Current;
    }

    /// <summary>The next events, each with its watch and revision.</summary>
    private async Task<List<string>> Next(int events)
    {
        List<string> seen = [];
        while (seen.Count < events)
        {
            var response = await Next();
            seen.AddRange(response.Events.Select(e =>
                $"{response.WatchId} {e.Kv.ModRevision} "
                + (e.Type == EventType.Put
                    ? $"put {e.Kv.Key.ToStringUtf8()}={e.Kv.Value.ToStringUtf8()}" : $"delete {e.Kv.Key.ToStringUtf8()}")
                + (e.PrevKv is null ? "" : $" was {e.PrevKv.Value.ToStringUtf8()}")));
        }
        return seen;
    }
}
