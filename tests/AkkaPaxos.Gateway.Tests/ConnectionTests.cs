using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Configuration;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Clients that half-close their connections, and clients behind proxies that terminate or add TLS.</summary>
public sealed class ConnectionTests : IAsyncLifetime
{
    private const byte Data = 0, Headers = 1, Settings = 4; // HTTP/2 frame types
    private const byte EndStream = 1, EndHeaders = 4; // their flags
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("watched");

    private readonly FakeNode _node = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkapaxos-");
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);
    private HttpGateway _gateway = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _socket.Dispose();
        await _gateway.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_half_closed_HTTP2_connection_is_closed_in_order_and_its_watch_ends(bool isTls)
    {
        await using var connection = await Connect(isTls, SslApplicationProtocol.Http2);
        await connection.WriteAsync(
            Call(isTls ? "https" : "http", "Watch/Watch", new WatchRequest { CreateRequest = new() { Key = Key } }));
        await Eventually.Holds(() => _gateway.Watchers == 1);
        _socket.Shutdown(SocketShutdown.Send);
        await ReadToEnd(connection); // a reset throws
        await Eventually.Holds(() => _gateway.Watchers == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_request_over_HTTP1_is_answered_after_a_half_close(bool isTls)
    {
        await using var connection = await Connect(isTls, SslApplicationProtocol.Http11);
        await connection.WriteAsync(Post("/v3/kv/put", """{"key":"aw=="}"""));
        _socket.Shutdown(SocketShutdown.Send);
        var answer = await ReadToEnd(connection);
        Assert.StartsWith("HTTP/1.1 200", answer);
        Assert.Contains("\"revision\":\"2\"", answer);
    }

    [Fact]
    public async Task A_request_that_a_half_close_truncates_is_not_executed()
    {
        await using var connection = await Connect(isTls: false, SslApplicationProtocol.Http11);
        await connection.WriteAsync(Post("/v3/kv/put", """{"key":"aw=="} """).AsMemory(..^1));
        _socket.Shutdown(SocketShutdown.Send);
        Assert.DoesNotContain("HTTP/1.1 200", await ReadToEnd(connection));
        Assert.Equal(0, _node.Submitted);
    }

    [Theory]
    [Trait("Cost", "full")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_watch_over_HTTP1_ends_after_a_half_close(bool isTls)
    {
        await using var connection = await Connect(isTls, SslApplicationProtocol.Http11);
        await connection.WriteAsync(Post("/v3/watch", """{"create_request":{"key":"aw=="}}"""));
        await Eventually.Holds(() => _gateway.Watchers == 1);
        _socket.Shutdown(SocketShutdown.Send);
        Assert.Contains("\"created\":true", await ReadToEnd(connection));
        await Eventually.Holds(() => _gateway.Watchers == 0);
    }

    [Theory]
    [InlineData(false, "https")]
    [InlineData(true, "http")]
    public async Task The_scheme_of_a_call_need_not_match_its_connection(bool isTls, string scheme)
    {
        await using var connection = await Connect(isTls, SslApplicationProtocol.Http2);
        await connection.WriteAsync(Call(scheme, "KV/Put", new PutRequest { Key = Key }, EndStream));
        await Eventually.Holds(() => _node.Submitted == 1);
    }

    private async Task<Stream> Connect(bool isTls, SslApplicationProtocol protocol)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=gateway", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var file = Path.Combine(_folder.FullName, "gateway.pem");
        await File.WriteAllTextAsync(file, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        _gateway = await HttpGateway.StartAsync(_node, new GatewaySettings(
            ConfigurationFactory.ParseString($$"""akkapaxos.gateway { port = 0, tls.certificate = "{{(isTls ? file : "")}}" }""")));
        var address = new Uri(_gateway.Address);
        await _socket.ConnectAsync(address.Host, address.Port);
        if (!isTls) return new NetworkStream(_socket);
        var tls = new SslStream(new NetworkStream(_socket));
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "gateway",
            ApplicationProtocols = [protocol],
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { certificate },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        });
        return tls;
    }

    private static async Task<string> ReadToEnd(Stream connection)
    {
        using var reader = new StreamReader(connection, Encoding.Latin1, leaveOpen: true);
        return await reader.ReadToEndAsync().WaitAsync(Long);
    }

    private static byte[] Post(string path, string body) =>
        Encoding.ASCII.GetBytes($"POST {path} HTTP/1.1\r\nHost: gateway\r\nContent-Length: {body.Length}\r\n\r\n{body}");

    /// <summary>The start of an HTTP/2 connection with one gRPC call, whose frames are all shorter than 256 bytes.</summary>
    private static byte[] Call(string scheme, string method, IMessage request, byte flags = 0)
    {
        return
        [
            .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8,
            .. Frame(Settings, 0, stream: 0, []),
            .. Frame(Headers, EndHeaders, stream: 1,
            [
                .. Header(":method", "POST"), .. Header(":scheme", scheme), .. Header(":path", $"/etcdserverpb.{method}"),
                .. Header(":authority", "gateway"), .. Header("content-type", "application/grpc"),
            ]),
            .. Frame(Data, flags, stream: 1, [0, 0, 0, 0, (byte)request.CalculateSize(), .. request.ToByteArray()]),
        ];

        static byte[] Frame(byte type, byte flags, byte stream, byte[] body) =>
            [0, 0, (byte)body.Length, type, flags, 0, 0, 0, stream, .. body];

        static byte[] Header(string name, string value) =>
            [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];
    }
}
