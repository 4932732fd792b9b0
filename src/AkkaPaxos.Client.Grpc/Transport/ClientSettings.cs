using AkkaPaxos.Kv;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A validated copy of the options, with the certificates loaded.</summary>
internal sealed class ClientSettings
{
    /// <exception cref="ArgumentException">An option is invalid; the message names it.</exception>
    public ClientSettings(PaxosGrpcClientOptions options)
    {
        Tls = TlsFiles.Of(options);
        if (options.Endpoints is not { Count: > 0 })
            throw Invalid(nameof(options.Endpoints), "expected a list with at least one URL, such as http://10.0.0.1:2379");
        Endpoints = [.. options.Endpoints.Select(Endpoint)];

        // In a configuration file, a bare number means days.
        RequestTimeout = options.RequestTimeout;
        if (RequestTimeout <= TimeSpan.Zero || RequestTimeout >= TimeSpan.FromDays(1))
            throw Invalid(nameof(options.RequestTimeout), $"expected a positive time below a day, like 00:00:15, found {RequestTimeout}");
        LockTimeToLive = options.LockTimeToLive;
        if (LockTimeToLive < TimeSpan.FromSeconds(2) || LockTimeToLive >= TimeSpan.FromDays(1))
            throw Invalid(nameof(options.LockTimeToLive), $"expected 2 s to less than a day, like 00:00:15, found {LockTimeToLive}");

        if (options.User is { Length: > 0 }) Login = new() { Name = options.User, Password = options.Password ?? "" };
        else if (options.Password is { Length: > 0 }) throw Invalid(nameof(options.Password), "it requires User");
    }

    public IReadOnlyList<Uri> Endpoints { get; }

    public TimeSpan RequestTimeout { get; }

    public TimeSpan LockTimeToLive { get; }

    public AuthenticateRequest? Login { get; }

    /// <summary>The certificate files; null if there are none, so that <c>https</c> uses the system's authorities.</summary>
    public TlsFiles? Tls { get; }

    private Uri Endpoint(string? text)
    {
        const string option = nameof(PaxosGrpcClientOptions.Endpoints);
        var usesTls = Tls is not null;
        var url = text?.Contains("://", StringComparison.Ordinal) == true ? text : $"{(usesTls ? "https" : "http")}://{text}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri is not { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" })
            throw Invalid(option, $"expected a URL such as http://10.0.0.1:2379, found \"{text}\"");
        return usesTls && uri.Scheme == "http" ? throw Invalid(option, $"{text} would not use the certificates; use https") : uri;
    }

    public static ArgumentException Invalid(string option, string problem) => new($"{nameof(PaxosGrpcClientOptions)}.{option}: {problem}");
}
