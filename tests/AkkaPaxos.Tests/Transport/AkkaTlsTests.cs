using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using AkkaPaxos.Links;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Actor systems with Akka.Remote's own TLS that call an address at which something else answers.</summary>
public sealed class AkkaTlsTests() : RoleTestBase, IAsyncLifetime
{
    private const string AkkasTransport = "transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"";

    private readonly X509Certificate2 _trusted = NewCertificate();
    private readonly List<ActorSystem> _systems = [];
    private readonly int _port = Ports.Free();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(system => system.Terminate()));

    [Trait("Cost", "slow")]
    [Theory, InlineData("closes"), InlineData("answers in plain text"), InlineData("has another certificate")]
    public async Task Another_program_at_a_nodes_address_stops_nothing_and_the_node_is_found_when_it_returns(string behavior)
    {
        var caller = StartSystem(port: 0, _trusted);
        var errors = CreateTestProbe();
        caller.EventStream.Subscribe(errors, typeof(Error));
        await FailHandshakesAsync(caller, behavior, count: 3);

        StartSystem(_port, _trusted);
        await Eventually.Holds(() => IsAnsweredAsync(caller));
        Assert.Null(CoordinatedShutdown.Get(caller).ShutdownReason);
        var logged = errors.ReceiveWhile(message => $"{((Error)message).Message}", InTime, AMoment);
        Assert.Single(logged, line => line.StartsWith("TLS handshake failed on channel", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_system_that_selects_Akkas_transport_is_shut_down()
    {
        var caller = StartSystem(port: 0, _trusted, AkkasTransport);
        await FailHandshakesAsync(caller, "closes", count: 1);

        await caller.WhenTerminated.WaitAsync(InTime);
        Assert.Contains("TLS handshake failed", $"{CoordinatedShutdown.Get(caller).ShutdownReason}");
    }

    [Fact]
    public async Task A_caller_with_an_untrusted_certificate_is_rejected()
    {
        var warnings = CreateTestProbe();
        StartSystem(_port, _trusted).EventStream.Subscribe(warnings, typeof(Warning));
        var stranger = StartSystem(port: 0, NewCertificate());

        Assert.False(await IsAnsweredAsync(stranger));
        warnings.FishForMessage<Warning>(warning => $"{warning.Message}".StartsWith("Rejected incoming", StringComparison.Ordinal), InTime);
        var peer = StartSystem(port: 0, _trusted, AkkasTransport);
        await Eventually.Holds(() => IsAnsweredAsync(peer));
    }

    [Fact]
    public void Our_own_TLS_replaces_the_default_transport_but_not_the_users()
    {
        const string Key = "akka.remote.dot-netty.tcp.transport-class";
        Assert.Equal(AkkaTcpTransport.ClassName, PaxosSettings.DefaultConfig().GetString(Key));
        Assert.Contains(nameof(TlsTransport), Tls.NodeTls.WithRemoting(PaxosSettings.DefaultConfig()).GetString(Key));
        Assert.Equal("Mine", Tls.NodeTls.WithRemoting($"{Key} = Mine").GetString(Key));
    }

    private static X509Certificate2 NewCertificate()
    {
        var leaf = TestCertificate.NodeLeaf(issuer: null);
        using var loaded = X509Certificate2.CreateFromPem(leaf.Pem, leaf.KeyPem);
        return X509CertificateLoader.LoadPkcs12(loaded.Export(X509ContentType.Pfx), null);
    }

    private ActorSystem StartSystem(int port, X509Certificate2 certificate, string tcp = "")
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { actor.provider = remote, loggers = [], stdout-loglevel = off, remote.retry-gate-closed-for = 50ms }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, enable-ssl = on, {{tcp}} }
            """).WithFallback(PaxosSettings.DefaultConfig());
        var tls = new DotNettySslSetup(certificate, suppressValidation: false, requireMutualAuthentication: true,
            (peer, _, _, _, _) => peer?.Thumbprint == _trusted.Thumbprint);
        _systems.Add(ActorSystem.Create("shop", BootstrapSetup.Create().WithConfig(config).And(tls)));
        return _systems[^1];
    }

    private async Task<bool> IsAnsweredAsync(ActorSystem caller)
    {
        var guardian = caller.ActorSelection($"akka.ssl.tcp://shop@127.0.0.1:{_port}/user");
        return await Record.ExceptionAsync(() => guardian.ResolveOne(TimeSpan.FromMilliseconds(500))) is null;
    }

    private async Task FailHandshakesAsync(ActorSystem caller, string behavior, int count)
    {
        using var program = new TcpListener(IPAddress.Loopback, _port);
        program.Start();
        for (var i = 0; i < count; i++)
        {
            await Eventually.Holds(() =>
            {
                if (program.Pending()) return true;
                caller.ActorSelection($"akka.ssl.tcp://shop@127.0.0.1:{_port}/user").Tell(new Identify(null), ActorRefs.NoSender);
                return false;
            });
            using var connection = await program.AcceptTcpClientAsync();
            if (behavior == "answers in plain text") await connection.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n"u8.ToArray());
            if (behavior == "has another certificate") await ServeTlsAsync(connection);
        }
    }

    private static async Task ServeTlsAsync(TcpClient connection)
    {
        using var certificate = NewCertificate();
        await using var stream = new SslStream(connection.GetStream());
        var received = 0;
        await Record.ExceptionAsync(async () =>
        {
            await stream.AuthenticateAsServerAsync(certificate);
            received = await stream.ReadAsync(new byte[1]);
        }).WaitAsync(InTime);
        Assert.Equal(0, received);
    }
}
