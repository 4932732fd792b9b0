using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Tls;

/// <summary>
/// TLS between nodes (<c>akkapaxos.tls</c>), for Akka's remoting and direct links alike. Each side shows a certificate of the authority
/// that is for servers and clients and names its host. So a certificate that the authority gave to a user does not make him a node.
/// </summary>
internal sealed class NodeTls : IExtension
{
    private const string Key = "akkapaxos.tls";
    private const string TransportKey = "akka.remote.dot-netty.tcp.transport-class";
    private const string TransportClass = "AkkaPaxos.Links.TlsTransport, AkkaPaxos";

    private sealed class OfSystem : ExtensionIdProvider<NodeTls>
    {
        public override NodeTls CreateExtension(ExtendedActorSystem system) => new(system);
    }

    // In TLS 1.3 the client's handshake ends before the server has checked the client's certificate. The server sends this once it has.
    private static readonly byte[] Welcome = [1];

    private static readonly Oid[] NodeUses = [Certificates.ServerUse, Certificates.ClientUse];

    private readonly CertificateFiles? _files;

    /// <summary>Creates an instance that does not watch its files.</summary>
    internal NodeTls(CertificateFiles? files, PeerNames names) => (_files, Names) = (files, names);

    private NodeTls(ExtendedActorSystem system) : this(Read(system.Settings.Config), new PeerNames(Dns.GetHostEntryAsync))
    {
        if (_files is null) return;
        var watch = _files.Watch(() => Logging.GetLogger(system, typeof(NodeTls)));
        system.WhenTerminated.ContinueWith(_ => watch.Dispose(), TaskContinuationOptions.ExecuteSynchronously);
    }

    /// <summary>The certificate files.</summary>
    public CertificateFiles Files => _files!;

    /// <summary>Matches certificates against the hosts and addresses of peers.</summary>
    public PeerNames Names { get; }

    /// <summary>The TLS of an actor system; null where its settings name no certificate.</summary>
    /// <exception cref="SettingException">A certificate cannot be used; one line that names file and key.</exception>
    public static NodeTls? Of(ActorSystem system) => system.WithExtension<NodeTls, OfSystem>() is { _files: not null } tls ? tls : null;

    /// <summary>Whether a configuration names a certificate for TLS between nodes.</summary>
    public static bool IsWanted(Config config) => config.GetString($"{Key}.certificate") is { Length: > 0 };

    /// <summary>The configuration that Akka's remoting needs for TLS.</summary>
    public static Config Remoting { get; } = ConfigurationFactory.ParseString($"{TransportKey} = \"{TransportClass}\"");

    /// <summary>Adds <see cref="Remoting"/> to a configuration, unless the user has chosen a transport.</summary>
    public static Config WithRemoting(Config config) =>
        config.GetString(TransportKey) == Links.AkkaTcpTransport.ClassName ? Remoting.WithFallback(config) : config.WithFallback(Remoting);

    /// <summary>Checks that Akka's remoting uses TLS where the configuration names a certificate.</summary>
    /// <exception cref="SettingException">Akka's remoting would be without TLS.</exception>
    public static void RequireRemoting(Config config)
    {
        if (IsWanted(config) && config.GetString(TransportKey) != TransportClass)
            throw new SettingException(TransportKey, $"{TransportKey} must be \"{TransportClass}\" when {Key}.certificate is set");
    }

    /// <summary>Reads the certificates that a configuration names.</summary>
    /// <returns>The certificates; null where the configuration names none.</returns>
    /// <exception cref="SettingException">A certificate cannot be used; one line that names file and key.</exception>
    public static CertificateFiles? Read(Config config) => CertificateFiles.Read(Section.Of(config, Key), own =>
        !own.HasAuthorities ? $"{Key}.authority must be set to the CA certificate file that nodes use to authenticate each other"
        : own.Authorities.Verify(own.Own.TargetCertificate, own.Own.IntermediateCertificates, NodeUses).Problem is { } why
        ? $"other nodes would reject this certificate: {why} (checked against {Key}.authority)" : null);

    /// <summary>Secures a connection on the side that listens.</summary>
    /// <param name="stream">The connection.</param>
    /// <param name="from">The address of the other side.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="AuthenticationException">The other side is not to be trusted.</exception>
    public async Task<SslStream> Serve(Stream stream, IPAddress from, CancellationToken cancel)
    {
        var certificates = Files.Current;
        var ssl = await Secured(stream, certificates, host: null, (ssl, check) => ssl.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificates.Own,
                ClientCertificateRequired = true,
                CertificateChainPolicy = Authorities.OfflinePolicy(),
                RemoteCertificateValidationCallback = check,
                AllowTlsResume = false, // a resumed session lacks the peer's intermediate certificates
            }, cancel)).ConfigureAwait(false);
        // The authority is checked first, so that a stranger cannot make this node look up names.
        var shown = (X509Certificate2)ssl.RemoteCertificate!;
        if (!await Names.CoversAsync(shown, from, cancel).ConfigureAwait(false))
            throw new AuthenticationException(Refusal(shown, $"it is not valid for {from}"));
        await ssl.WriteAsync(Welcome, cancel).ConfigureAwait(false);
        return ssl;
    }

    /// <summary>Secures a connection on the side that connects.</summary>
    /// <param name="stream">The connection.</param>
    /// <param name="host">The host that it was made to.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="AuthenticationException">The other side is not to be trusted.</exception>
    public async Task<SslStream> Connect(Stream stream, string host, CancellationToken cancel)
    {
        Names.Remember(host);
        var certificates = Files.Current;
        var ssl = await Secured(stream, certificates, host, (ssl, check) => ssl.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = host.Trim('[', ']'),
                ClientCertificateContext = certificates.Own,
                CertificateChainPolicy = Authorities.OfflinePolicy(),
                RemoteCertificateValidationCallback = check,
                AllowTlsResume = false,
            }, cancel)).ConfigureAwait(false);
        return await IsWelcome(ssl, cancel).ConfigureAwait(false)
            ? ssl
            : throw new AuthenticationException(
                "the peer closed the connection; if it rejected this node's certificate, its log has the reason");
    }

    private static async Task<bool> IsWelcome(SslStream ssl, CancellationToken cancel)
    {
        try
        {
            return await ssl.ReadAsync(new byte[Welcome.Length], cancel).ConfigureAwait(false) > 0;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static string Refusal(X509Certificate2 certificate, string why) =>
        $"its certificate, {Certificates.SubjectOf(certificate)}, was rejected: {why}";

    private static async Task<SslStream> Secured(
        Stream stream, Certificates trusting, string? host, Func<SslStream, RemoteCertificateValidationCallback, Task> authenticate)
    {
        string? refusal = null;
        var ssl = new SslStream(stream);
        try
        {
            await authenticate(ssl, (_, certificate, chain, _) =>
            {
                refusal = certificate is not X509Certificate2 shown ? "it presented no certificate"
                    : trusting.Authorities.Distrust(shown, chain, NodeUses) is { } why ? Refusal(shown, why)
                    : host is null || PeerNames.Covers(shown, host) ? null : Refusal(shown, $"it is not valid for {host}");
                return refusal is null;
            }).ConfigureAwait(false);
            return ssl;
        }
        catch (AuthenticationException e)
        {
            throw new AuthenticationException(refusal ?? $"the TLS handshake failed: {e.GetBaseException().Message}", e);
        }
    }
}
