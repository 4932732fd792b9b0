using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A validated copy of the options, with the certificates loaded.</summary>
internal sealed class ClientSettings
{
    private readonly X509ChainPolicy? _trust;
    private readonly SslStreamCertificateContext? _certificate;

    /// <exception cref="ArgumentException">An option is invalid; the message names it.</exception>
    public ClientSettings(PaxosGrpcClientOptions options)
    {
        if (options.AuthorityFile is { Length: > 0 } authority) _trust = Load(nameof(options.AuthorityFile), () => Trust(authority));
        var key = string.IsNullOrEmpty(options.KeyFile) ? null : options.KeyFile;
        if (options.CertificateFile is { Length: > 0 } file)
            _certificate = Load(nameof(options.CertificateFile), () => Certificate(file, key));
        else if (key is not null) throw Invalid(nameof(options.KeyFile), "it requires CertificateFile");

        if (options.Endpoints is not { Count: > 0 })
            throw Invalid(nameof(options.Endpoints), "expected a list with at least one URL, such as http://10.0.0.1:2379");
        Endpoints = [.. options.Endpoints.Select(Endpoint)];

        RequestTimeout = options.RequestTimeout;
        if (RequestTimeout <= TimeSpan.Zero || RequestTimeout > TimeSpan.FromDays(1))
            throw Invalid(nameof(options.RequestTimeout), $"expected a positive time below a day, like 00:00:15, found {RequestTimeout}");
        LockTimeToLive = options.LockTimeToLive;
        if (LockTimeToLive < TimeSpan.FromSeconds(2) || LockTimeToLive > TimeSpan.FromDays(1))
            throw Invalid(nameof(options.LockTimeToLive), $"expected two seconds to a day, like 00:00:15, found {LockTimeToLive}");

        if (options.User is { Length: > 0 }) Login = new() { Name = options.User, Password = options.Password ?? "" };
        else if (options.Password is { Length: > 0 }) throw Invalid(nameof(options.Password), "it requires User");
    }

    public IReadOnlyList<Uri> Endpoints { get; }

    public TimeSpan RequestTimeout { get; }

    public TimeSpan LockTimeToLive { get; }

    public AuthenticateRequest? Login { get; }

    public SslClientAuthenticationOptions CreateTlsOptions() =>
        new() { CertificateChainPolicy = _trust?.Clone(), ClientCertificateContext = _certificate };

    private Uri Endpoint(string? text)
    {
        const string option = nameof(PaxosGrpcClientOptions.Endpoints);
        var usesTls = _trust is not null || _certificate is not null;
        var url = text?.Contains("://", StringComparison.Ordinal) == true ? text : $"{(usesTls ? "https" : "http")}://{text}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri is not { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" })
            throw Invalid(option, $"expected a URL such as http://10.0.0.1:2379, found \"{text}\"");
        return usesTls && uri.Scheme == "http" ? throw Invalid(option, $"{text} would not use the certificates; use https") : uri;
    }

    private static X509ChainPolicy Trust(string file)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(file);
        return policy.CustomTrustStore.Count > 0 ? policy : throw new CryptographicException($"{file} contains no PEM certificate");
    }

    private static SslStreamCertificateContext Certificate(string file, string? keyFile)
    {
        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(file);
        var leaf = X509Certificate2.CreateFromPemFile(file, keyFile);
        // Windows cannot use a key that exists only in memory for TLS.
        if (OperatingSystem.IsWindows()) leaf = X509CertificateLoader.LoadPkcs12(leaf.Export(X509ContentType.Pkcs12), null);
        return SslStreamCertificateContext.Create(leaf, chain, offline: true);
    }

    private static T Load<T>(string option, Func<T> load)
    {
        try
        {
            return load();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw Invalid(option, e.Message);
        }
    }

    private static ArgumentException Invalid(string option, string problem) => new($"{nameof(PaxosGrpcClientOptions)}.{option}: {problem}");
}
