using Akka.Configuration;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;
using Microsoft.IdentityModel.Tokens;

namespace AkkaPaxos.Gateway;

/// <summary>The section <c>akkapaxos.gateway</c>; reference.conf documents each key.</summary>
public sealed record GatewaySettings
{
    /// <summary>The defaults of reference.conf.</summary>
    public static Config DefaultConfig { get; } =
        ConfigurationFactory.FromResource("AkkaPaxos.Gateway.reference.conf", typeof(GatewaySettings).Assembly);

    /// <summary>Reads the settings of a whole configuration, such as that of an actor system.</summary>
    /// <exception cref="ConfigurationException">A value has the wrong type or is out of range; the message names the key.</exception>
    public GatewaySettings(Config config)
    {
        var gateway = Section.Of(config.WithFallback(DefaultConfig), "akkapaxos.gateway");
        Host = gateway.Text("host");
        Port = gateway.Whole("port", min: 0, max: 65535);
        MetricsHost = gateway.Text("metrics-host");
        MetricsPort = HoconText.Boolean(gateway.Text("metrics-port")) is false ? null : gateway.Whole("metrics-port", min: 0, max: 65535);
        ClientUrl = gateway.Text("client-url");
        EtcdVersion = gateway.Text("etcd-version");
        RequestTimeout = gateway.Duration("request-timeout");
        WatchProgressInterval = gateway.Duration("watch-progress-interval");
        MaxBytesUnderWay = gateway.Size("max-bytes-under-way");
        MaxRequestBytes = new ProtocolSettings(config.WithFallback(PaxosSettings.DefaultConfig()).GetConfig("akkapaxos")).MaxRequestBytes;
        MaxConnections = gateway.Text("max-connections") == "auto"
            ? (int)(Heap.Limit / HeapPerConnection) : gateway.Whole("max-connections");
        MaxTxnOps = gateway.Whole("max-txn-ops");
        TokenTtl = gateway.DurationWithUnit("token-ttl");
        TokenKey = KeyIn(gateway);
        Cors = [.. gateway.Texts("cors").Select(origin => OriginIn(gateway, origin))];
        HostWhitelist = gateway.Texts("host-whitelist");
        var tls = gateway.Inner("tls");
        Certificates = CertificateFiles.Read(tls, _ => null);
        RequiresClientCertificate = tls.Switch("require-client-certificate");
        if (Host.Length == 0) throw gateway.Wrong("host", "an IP address or host name");
        if (MetricsPort == Port && Port != 0) throw gateway.Wrong("metrics-port", "another port than the client port, such as 2381");
        if (ClientUrl.Length > 0 && !Uri.TryCreate(ClientUrl, UriKind.Absolute, out _))
            throw gateway.Wrong("client-url", "a URL such as http://10.0.0.1:2379");
        if (!Version.TryParse(EtcdVersion, out var version) || version is not { Major: 3, Build: >= 0, Revision: < 0 }
            || $"{version}" != EtcdVersion) throw gateway.Wrong("etcd-version", "an etcd 3 version such as \"3.4.31\"");
        if (HostWhitelist.Any(name => name != BrowserAccess.Any && Uri.CheckHostName(name) == UriHostNameType.Unknown))
            throw gateway.Wrong("host-whitelist", "a list of host names without ports, such as [\"store.example.com\"]");
        if (RequestTimeout > TimeSpan.FromDays(1)) throw gateway.Wrong("request-timeout", "a duration of at most one day");
    }

    // Browsers omit a default port, which etcd's flag requires.
    private static string OriginIn(Section gateway, string origin)
    {
        if (origin == BrowserAccess.Any) return origin;
        return Uri.TryCreate(origin, UriKind.Absolute, out var url) && url is { Host: not "", PathAndQuery: "/" }
            ? url.GetLeftPart(UriPartial.Authority)
            : throw gateway.Wrong("cors", "a list of origins such as [\"https://app.example.com\"]");
    }

    private static SigningCredentials? KeyIn(Section gateway)
    {
        if (gateway.Text("token-key") is not { Length: > 0 } file) return null;
        try
        {
            return Tokens.ReadKey(File.ReadAllBytes(file));
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            throw gateway.Wrong("token-key", $"a valid key file: {e.Message}");
        }
    }

    /// <summary>The address to listen on, or a host name.</summary>
    public string Host { get; init; }

    /// <summary>The port to listen on; 0 takes a free one.</summary>
    public int Port { get; init; }

    /// <summary>The address of <see cref="MetricsPort"/>; empty: <see cref="Host"/>.</summary>
    public string MetricsHost { get; init; }

    /// <summary>A port that serves only probes and metrics, without TLS; 0 takes a free one, and null opens none.</summary>
    public int? MetricsPort { get; init; }

    /// <summary>Further addresses of the client port, for etcd's list of URLs.</summary>
    internal IReadOnlyList<(string Host, int Port)> MoreClientAddresses { get; init; } = [];

    /// <summary>Further addresses of the metrics port.</summary>
    internal IReadOnlyList<(string Host, int Port)> MoreMetricsAddresses { get; init; } = [];

    /// <summary>The URL advertised in the member list; empty: the listen address.</summary>
    public string ClientUrl { get; init; }

    /// <summary>The version of etcd that the gateway reports; it does not change what is served.</summary>
    public string EtcdVersion { get; init; }

    /// <summary>The version that etcd of that version reports for its data.</summary>
    internal string StorageVersion => $"{Version.Parse(EtcdVersion).ToString(2)}.0";

    /// <summary>The request timeout.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>The idle time after which a watch with <c>progress_notify</c> gets a progress notification.</summary>
    public TimeSpan WatchProgressInterval { get; init; }

    /// <summary>How long a user's token is valid.</summary>
    public TimeSpan TokenTtl { get; init; }

    /// <summary>The key that signs tokens; null: the cluster's own.</summary>
    internal SigningCredentials? TokenKey { get; init; }

    /// <summary>The origins of other sites whose pages may call etcd's API.</summary>
    internal IReadOnlyList<string> Cors { get; }

    /// <summary>Further host names that browsers may use without TLS.</summary>
    internal IReadOnlyList<string> HostWhitelist { get; }

    /// <summary>The gateway's certificate, and the authorities of clients' certificates; null: there is no TLS.</summary>
    internal CertificateFiles? Certificates { get; init; }

    /// <summary>Whether clients without a certificate are rejected, if a client CA is configured.</summary>
    public bool RequiresClientCertificate { get; init; }

    /// <summary>The memory budget in bytes for requests and responses in flight.</summary>
    public long MaxBytesUnderWay { get; init; }

    /// <summary>The maximum number of connections of the client port.</summary>
    internal int MaxConnections { get; init; }

    private const int HeapPerConnection = 64 << 10;

    /// <summary>The maximum number of compares, and of operations in a branch, of a transaction.</summary>
    internal int MaxTxnOps { get; init; }

    /// <summary>The maximum operation size in bytes: <c>akkapaxos.max-request-bytes</c>.</summary>
    public int MaxRequestBytes { get; init; }

    /// <summary>The maximum value size in bytes, for any key. Setting it sets <see cref="MaxRequestBytes"/>.</summary>
    public int MaxValueSize
    {
        get => MaxRequestBytes - AroundOperation;
        init => MaxRequestBytes = value + AroundOperation;
    }

    private const int AroundOperation = 512 << 10;

    /// <summary>The maximum client message size: as in etcd, the largest operation plus 512 KiB.</summary>
    public int MaxMessageBytes => MaxRequestBytes + AroundOperation;

    /// <summary>The maximum JSON body size, which fits the largest operation in base64.</summary>
    public long MaxBodySize => (2L * MaxRequestBytes) + (64 << 10);
}
