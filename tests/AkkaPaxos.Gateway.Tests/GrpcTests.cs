using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Grpc.Reflection.V1Alpha;
using static AkkaPaxos.Kv.Services.Cluster;
using static AkkaPaxos.Kv.Services.KV;
using static AkkaPaxos.Kv.Services.Maintenance;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's services over gRPC, on the port that has the JSON gateway, too.</summary>
public sealed class GrpcTests : IAsyncLifetime
{
    private static readonly ByteString Foo = ByteString.CopyFromUtf8("foo");
    private static readonly ByteString Bar = ByteString.CopyFromUtf8("bar");

    private readonly FakeNode _node = new();
    private readonly List<string> _logged = [];
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private KVClient _kv = null!;

    public async Task InitializeAsync()
    {
        var settings = new GatewaySettings(ConfigurationFactory.ParseString(
            "akkapaxos { max-request-bytes = 64 KiB, gateway { port = 0, request-timeout = 300ms, max-bytes-under-way = 300 KiB } }"));
        _gateway = await HttpGateway.StartAsync(_node, settings, (e, path) => { lock (_logged) _logged.Add($"{path}: {e.Message}"); });
        _channel = GrpcChannel.ForAddress(_gateway.Address);
        _kv = new KVClient(_channel);
    }

    public async Task DisposeAsync()
    {
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    [Fact]
    public async Task Both_doors_are_on_one_port_and_lead_to_one_store()
    {
        var put = await _kv.PutAsync(new PutRequest { Key = Foo, Value = Bar });
        Assert.Equal(new ResponseHeader { ClusterId = _node.ClusterId, MemberId = 2, RaftTerm = 7, Revision = 2 }, put.Header);
        using var http = new HttpClient();
        using var answer = await http.PostAsync($"{_gateway.Address}/v3/kv/range", new StringContent("""{"key":"Zm9v"}"""));
        var range = await _kv.RangeAsync(new RangeRequest { Key = Foo });
        Assert.Equal(Bar, range.Kvs.Single().Value);
        Assert.Equal(range, KvJson.Parse<RangeResponse>(await answer.Content.ReadAsStringAsync()));
        var txn = await _kv.TxnAsync(new TxnRequest
        {
            Success = { new RequestOp { RequestDeleteRange = new() { Key = Foo, PrevKv = true } } }
        });
        Assert.Equal(Bar, txn.Responses.Single().ResponseDeleteRange.PrevKvs.Single().Value);
        Assert.Equal(0, (await _kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Foo })).Deleted);
    }

    [Fact]
    public async Task Members_status_and_leader_are_served()
    {
        var cluster = new ClusterClient(_channel);
        Assert.Equal([1UL, 2], (await cluster.MemberListAsync(new MemberListRequest { Linearizable = true })).Members.Select(m => m.ID));
        var maintenance = new MaintenanceClient(_channel);
        var status = await maintenance.StatusAsync(new StatusRequest());
        Assert.Equal((3UL, 17UL, 16UL), (status.Leader, status.RaftIndex, status.RaftAppliedIndex));
        await maintenance.MoveLeaderAsync(new MoveLeaderRequest { TargetID = 1 });
        Assert.Equal(1, _node.Leader);
        Assert.Equal((StatusCode.FailedPrecondition, "etcdserver: bad leader transferee"),
            await Refused(() => maintenance.MoveLeaderAsync(new MoveLeaderRequest { TargetID = 9 })));
    }

    [Fact]
    public async Task Refusals_have_etcds_code_and_text_and_say_more_beside()
    {
        Assert.Equal((StatusCode.InvalidArgument, "etcdserver: key is not provided"), await Refused(() => _kv.PutAsync(new PutRequest())));
        _node.Stalled = true;
        var late = await Assert.ThrowsAsync<RpcException>(async () => await _kv.PutAsync(new PutRequest { Key = Foo }));
        Assert.Equal((StatusCode.Unavailable, "etcdserver: request timed out"), (late.StatusCode, late.Status.Detail));
        Assert.Equal("the write may still be applied", late.Trailers.GetValue("akkapaxos-detail"));
        Assert.Equal(StatusCode.DeadlineExceeded,
            (await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo }, deadline: DateTime.UtcNow.AddMilliseconds(50)))).Code);
        _node.Stalled = false;
        _node.Failure = new OverloadedException("much waits");
        Assert.Equal((StatusCode.ResourceExhausted, "etcdserver: too many requests"),
            await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo })));
        lock (_logged) Assert.Empty(_logged);
        _node.Failure = new InvalidOperationException("out of paper");
        Assert.Equal((StatusCode.Internal, "akkapaxos: out of paper"), await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo })));
        lock (_logged) Assert.Equal("/etcdserverpb.KV/Put: out of paper", Assert.Single(_logged));
    }

    [Fact]
    public async Task Only_a_call_that_runs_out_of_memory_resets_its_connection()
    {
        using var watch = new Kv.Services.Watch.WatchClient(_channel).Watch();
        Assert.True(await CreateWatch());
        _node.Failure = new InvalidOperationException("out of paper");
        Assert.Equal(StatusCode.Internal, (await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo }))).Code);
        _node.Failure = null;
        Assert.True(await CreateWatch());

        _node.Failure = new InsufficientMemoryException();
        await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo }));
        await Assert.ThrowsAsync<RpcException>(() => watch.ResponseStream.MoveNext(default).WaitAsync(TimeSpan.FromSeconds(30)));
        _node.Failure = null;
        Assert.Equal(2, (await _kv.PutAsync(new PutRequest { Key = Foo })).Header.Revision);

        async Task<bool> CreateWatch()
        {
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bar } });
            return await watch.ResponseStream.MoveNext(default) && watch.ResponseStream.Current.Created;
        }
    }

    [Fact]
    public async Task Calls_that_time_out_release_their_budget()
    {
        _node.Stalled = true;
        var large = new PutRequest { Key = Foo, Value = ByteString.CopyFrom(new byte[80 << 10]) }; // three fit
        for (var i = 0; i < 4; i++) Assert.Equal(StatusCode.Unavailable, (await Refused(() => _kv.PutAsync(large))).Code);
    }

    [Fact]
    public async Task Message_over_the_limit_is_refused()
    {
        Assert.Equal(StatusCode.ResourceExhausted,
            (await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo, Value = ByteString.CopyFrom(new byte[600 << 10]) }))).Code);
        await _kv.PutAsync(new PutRequest { Key = Foo, Value = ByteString.CopyFrom(new byte[80 << 10]) });
    }

    [Fact]
    public async Task Who_compresses_is_answered_compressed()
    {
        var value = ByteString.CopyFrom(new byte[50 << 10]);
        await _kv.PutAsync(new PutRequest { Key = Foo, Value = value }, new Metadata { { "grpc-internal-encoding-request", "gzip" } });
        Assert.Equal(value,
            (await _kv.RangeAsync(new RangeRequest
            {
                Key = Foo
            }, new Metadata { { "grpc-internal-encoding-request", "gzip" } })).Kvs.Single().Value);
        Assert.Equal(value, (await _kv.RangeAsync(new RangeRequest { Key = Foo })).Kvs.Single().Value);
    }

    [Fact]
    public async Task Health_and_reflection_are_gRPCs_own()
    {
        var health = new Health.HealthClient(_channel);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving,
            (await health.CheckAsync(new HealthCheckRequest { Service = "etcdserverpb.KV" })).Status);
        Assert.Equal(StatusCode.NotFound,
            (await Refused(() => health.CheckAsync(new HealthCheckRequest { Service = "etcdserverpb.Nothing" }))).Code);
        using var watch = health.Watch(new HealthCheckRequest());
        Assert.True(await watch.ResponseStream.MoveNext(default));
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, watch.ResponseStream.Current.Status);
        _node.Leader = 0;
        Assert.True(await watch.ResponseStream.MoveNext(default));
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.NotServing, watch.ResponseStream.Current.Status);

        using var reflection = new ServerReflection.ServerReflectionClient(_channel).ServerReflectionInfo();
        await reflection.RequestStream.WriteAsync(new ServerReflectionRequest { ListServices = "" });
        Assert.True(await reflection.ResponseStream.MoveNext(default));
        Assert.Superset(
            new HashSet<string> { "etcdserverpb.KV", "etcdserverpb.Cluster", "etcdserverpb.Maintenance" },
            reflection.ResponseStream.Current.ListServicesResponse.Service.Select(s => s.Name).ToHashSet());
        await reflection.RequestStream.CompleteAsync();
    }

    /// <summary>What is no whole request of one message ends its own call, with gRPC's code, and the connection goes on.</summary>
    [Theory]
    [InlineData(StatusCode.Internal, null, new byte[] { 0, 0, 0, 0, 3, 0xff, 0xff, 0xff })] // does not parse
    [InlineData(StatusCode.Internal, null, new byte[] { })]
    [InlineData(StatusCode.Internal, null, new byte[] { 0, 0, 0 })]
    [InlineData(StatusCode.Internal, null, new byte[] { 0, 0, 0, 0, 9, 10, 1, 97 })] // breaks off
    [InlineData(StatusCode.Internal, null, new byte[] { 0, 0, 0, 0, 3, 10, 1, 97, 0, 0, 0, 0, 3, 10, 1, 97 })] // two messages
    [InlineData(StatusCode.Internal, "gzip", new byte[] { 1, 0, 0, 0, 3, 10, 1, 97 })] // is not compressed
    [InlineData(StatusCode.ResourceExhausted, null, new byte[] { 0, 0x7f, 0, 0, 0 })]
    [InlineData(StatusCode.Unimplemented, "snappy", new byte[] { 0, 0, 0, 0, 3, 10, 1, 97 })]
    public async Task What_is_no_request_ends_its_own_call_alone(StatusCode code, string? encoding, byte[] frames)
    {
        using var answer = await Post("/etcdserverpb.KV/Put", frames, ("grpc-encoding", encoding));
        Assert.Equal($"{(int)code}", answer.Headers.GetValues("grpc-status").Single());
        Assert.NotEqual("", answer.Headers.GetValues("grpc-message").Single());
        await _kv.PutAsync(new PutRequest { Key = Foo });
        lock (_logged) Assert.Empty(_logged);
    }

    [Theory]
    [InlineData("20m", StatusCode.DeadlineExceeded)]
    [InlineData("20000u", StatusCode.DeadlineExceeded)]
    [InlineData("20000000n", StatusCode.DeadlineExceeded)]
    [InlineData("99999999H", StatusCode.Unavailable)] // the node's own time-out comes first
    [InlineData("5S", StatusCode.Unavailable)]
    public async Task A_client_waits_as_long_as_it_says(string timeout, StatusCode code)
    {
        _node.Stalled = true;
        using var answer = await Post("/etcdserverpb.KV/Put", [0, 0, 0, 0, 3, 10, 1, 97], ("grpc-timeout", timeout));
        Assert.Equal($"{(int)code}", answer.Headers.GetValues("grpc-status").Single());
    }

    private async Task<HttpResponseMessage> Post(string path, byte[] frames, params (string Name, string? Value)[] headers)
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, _gateway.Address + path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(frames) { Headers = { ContentType = new("application/grpc") } },
        };
        foreach (var (name, value) in headers)
            if (value is not null) request.Headers.Add(name, value);
        return await http.SendAsync(request);
    }

    /// <summary>etcd's clients for Go up to 3.5.0 send URLs as the authority, each version in its way.</summary>
    [Theory]
    [InlineData("http://127.0.0.1:2379")]
    [InlineData("https://[::1]:2379")]
    [InlineData("#initially=[127.0.0.1:2379;http://node-2.example:2379]")]
    [InlineData("node-2.example:2379")]
    public async Task Who_names_URLs_where_a_host_belongs_is_served(string authority)
    {
        using var http = new HttpClient();
        for (var i = 0; i < 2; i++) // the second time HTTP/2 sends the header as an index
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{_gateway.Address}/etcdserverpb.Maintenance/Status")
            {
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } },
            };
            request.Headers.TryAddWithoutValidation("Host", authority);
            using var answer = await http.SendAsync(request);
            await answer.Content.ReadAsByteArrayAsync();
            Assert.Equal("0", answer.TrailingHeaders.GetValues("grpc-status").Single());
        }
    }

    [Fact]
    public async Task Before_it_stops_connections_over_HTTP2_end_once_their_requests_are_answered()
    {
        await _kv.PutAsync(new PutRequest { Key = Foo });
        await _gateway.Drain(quiet: TimeSpan.FromSeconds(60), patience: TimeSpan.FromSeconds(60)).WaitAsync(TimeSpan.FromSeconds(30));
        var refused = await Refused(() => _kv.PutAsync(new PutRequest { Key = Foo }));
        // .NET's client reports Internal if it has not yet seen that the connection was closed properly.
        Assert.True(refused.Code is StatusCode.Unavailable or StatusCode.Internal, $"{refused}");
    }

    [Fact]
    public async Task A_connection_that_begins_byte_by_byte_is_told_apart()
    {
        var at = new Uri(_gateway.Address);
        using var slow = new TcpClient(at.Host, at.Port) { NoDelay = true };
        var request = "POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\nConnection: close\r\n\r\n{\"key\":\"Zm9v\"}"u8;
        foreach (var b in request.ToArray())
            await slow.GetStream().WriteAsync(new[] { b });
        Assert.StartsWith("HTTP/1.1 200 OK", await new StreamReader(slow.GetStream()).ReadToEndAsync());
    }

    private static async Task<(StatusCode Code, string Text)> Refused<T>(Func<AsyncUnaryCall<T>> call)
    {
        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await call());
        return (refusal.StatusCode, refusal.Status.Detail);
    }
}
