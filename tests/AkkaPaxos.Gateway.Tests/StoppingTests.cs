using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Kv.Services.Lease;
using static AkkaPaxos.Kv.Services.Watch;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>
/// How streams and connections of gRPC end when a node stops. etcd's clients go on at another node after <c>Unavailable</c>, and give a
/// watch up after <c>Cancelled</c>.
/// </summary>
public sealed class StoppingTests : IDisposable
{
    private const byte Settings = 4, GoAway = 7; // types of frames (RFC 9113, 6)

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);
    private static readonly (StatusCode, string) Stopped = (StatusCode.Unavailable, "etcdserver: server stopped");

    private readonly FakeNode _node = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkapaxos-stopping-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_watch_that_is_being_sent_to_ends_with_the_code_after_which_clients_try_another_node()
    {
        await using var gateway = await Start();
        using var channel = GrpcChannel.ForAddress(gateway.Address);
        using var watch = new WatchClient(channel).Watch();
        var key = ByteString.CopyFromUtf8("a");
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = key } });
        Assert.True(await watch.ResponseStream.MoveNext(default));
        // These are more bytes than a connection holds for a client that does not read.
        for (var i = 0; i < 30; i++)
            _node.Apply(KvOperations.Encode(new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[1 << 20]) }));
        Assert.True(await watch.ResponseStream.MoveNext(default));
        await gateway.Drain(quiet: TimeSpan.Zero, Long).WaitAsync(Long);
        Assert.Equal(Stopped, await End(watch.ResponseStream));
    }

    [Fact]
    public async Task So_do_renewals_that_are_being_answered()
    {
        await using var gateway = await Start();
        using var channel = GrpcChannel.ForAddress(gateway.Address);
        using var renewals = new LeaseClient(channel).LeaseKeepAlive();
        for (var i = 0; i < 10_000; i++) await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        Assert.True(await renewals.ResponseStream.MoveNext(default));
        await gateway.Drain(quiet: TimeSpan.Zero, Long).WaitAsync(Long);
        Assert.Equal(Stopped, await End(renewals.ResponseStream));
    }

    [Fact]
    public async Task A_pending_request_is_answered_although_the_port_has_been_quiet()
    {
        await using var gateway = await Start();
        using var http = new HttpClient { BaseAddress = new Uri(gateway.Address) };
        var leaderIsElected = new TaskCompletionSource();
        _node.Delay = leaderIsElected.Task;
        var put = http.PostAsync("/v3/kv/put", new StringContent("""{"key":"YQ=="}"""));
        await Eventually.Holds(() => _node.Submitted > 0);
        var drained = gateway.Drain(quiet: TimeSpan.Zero, Long);
        Assert.NotSame(drained, await Task.WhenAny(drained, Task.Delay(100)));
        leaderIsElected.SetResult();
        (await put).EnsureSuccessStatusCode();
        await drained.WaitAsync(Long);
    }

    [Fact]
    public async Task A_client_that_was_idle_before_the_stop_still_gets_the_quiet_period()
    {
        var quiet = TimeSpan.FromMilliseconds(200);
        await using var gateway = await Start();
        using var http = new HttpClient { BaseAddress = new Uri(gateway.Address) };
        await http.GetStringAsync("/version");
        await Task.Delay(2 * quiet);
        var began = Environment.TickCount64;
        await gateway.Drain(quiet, Long).WaitAsync(Long);
        Assert.InRange(Environment.TickCount64 - began, quiet.TotalMilliseconds, double.MaxValue);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_connection_stays_open_behind_its_last_frame_until_the_client_closes_it(bool isTls)
    {
        await using var gateway = await Start(isTls);
        await using var connection = await Connect(gateway);
        await gateway.Drain(quiet: TimeSpan.Zero, Long).WaitAsync(Long);
        await ReadUntil(connection, GoAway);
        // These are more bytes than the sockets hold, so somebody must read them.
        Assert.Null(await Record.ExceptionAsync(() => connection.WriteAsync(new byte[32 << 20]).AsTask().WaitAsync(Long)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_never_closes_its_connection_is_cut_off(bool isTls)
    {
        var gateway = await Start(isTls);
        await using var connection = await Connect(gateway);
        await gateway.Drain(quiet: TimeSpan.Zero, Long).WaitAsync(Long);
        await gateway.DisposeAsync().AsTask().WaitAsync(Long);
        await Assert.ThrowsAnyAsync<IOException>(() => ReadUntil(connection, type: null));
    }

    private Task<HttpGateway> Start(bool isTls = false)
    {
        var file = isTls ? Path.Combine(_folder.FullName, "gateway.pem") : "";
        if (isTls)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            using var certificate = new CertificateRequest("CN=gateway", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
            File.WriteAllText(file, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        }
        return HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString($$"""akkapaxos.gateway { port = 0, tls.certificate = "{{file}}" }"""))
            {
                RequestTimeout = Long,
            });
    }

    /// <summary>A connection on which both sides have begun HTTP/2.</summary>
    private async Task<Stream> Connect(HttpGateway gateway)
    {
        var at = new Uri(gateway.Address);
        Stream connection = new TcpClient(at.Host, at.Port).GetStream();
        if (at.Scheme == Uri.UriSchemeHttps)
        {
            var tls = new SslStream(connection);
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "gateway",
                ApplicationProtocols = [SslApplicationProtocol.Http2],
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Path.Combine(_folder.FullName, "gateway.pem")) },
                },
            });
            connection = tls;
        }
        await connection.WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, Settings, 0, 0, 0, 0, 0]);
        await ReadUntil(connection, Settings);
        return connection;
    }

    private static async Task ReadUntil(Stream connection, byte? type)
    {
        using var patience = new CancellationTokenSource(Long);
        var head = new byte[9];
        do
        {
            await connection.ReadExactlyAsync(head, patience.Token);
            await connection.ReadExactlyAsync(new byte[(head[0] << 16) | (head[1] << 8) | head[2]], patience.Token);
        }
        while (head[3] != type);
    }

    private static async Task<(StatusCode, string)> End<T>(IAsyncStreamReader<T> responses)
    {
        using var patience = new CancellationTokenSource(Long);
        var ended = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            while (await responses.MoveNext(patience.Token)) Assert.NotNull(responses.Current);
        });
        return (ended.StatusCode, ended.Status.Detail);
    }
}
