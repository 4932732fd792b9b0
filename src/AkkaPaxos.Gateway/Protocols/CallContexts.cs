using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway;

/// <summary>gRPC's context of a call, for a call that did not come through gRPC's library.</summary>
/// <param name="method">The method's full name.</param>
/// <param name="token">The caller's token; empty where he has none.</param>
/// <param name="ended">Cancelled when nobody waits for the response any more.</param>
internal class PlainCallContext(string method, string token, CancellationToken ended) : ServerCallContext
{
    private Metadata? _headers;
    private Metadata? _trailers;
    private AuthContext? _auth;

    /// <summary>The caller's token; null or empty where he has none.</summary>
    public virtual string? Token => token;

    /// <summary>The request; null where the call did not come by HTTP.</summary>
    public virtual HttpContext? Http => null;

    protected override string MethodCore => method;

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore =>
        _headers ??= token.Length > 0 ? new Metadata { { "authorization", token } } : Metadata.Empty;

    protected override CancellationToken CancellationTokenCore => ended;

    protected override Metadata ResponseTrailersCore => _trailers ??= [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => _auth ??= new(null, []);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}

/// <summary>
/// The context of a call that came as JSON. gRPC's metadata come as headers that begin with <c>Grpc-Metadata-</c>, as with etcd; a token
/// may also come as plain <c>Authorization</c>.
/// </summary>
internal sealed class JsonCallContext(HttpContext http) : PlainCallContext(http.Request.Path, "", http.RequestAborted)
{
    private static readonly string[] Known = ["token", "authorization", "hasleader"];

    private Metadata? _headers;

    public override string? Token => RequestHeaders.GetValue("token") ?? RequestHeaders.GetValue("authorization");

    public override HttpContext Http => http;

    protected override Metadata RequestHeadersCore => _headers ??= Read(http.Request.Headers);

    private static Metadata Read(IHeaderDictionary headers)
    {
        Metadata metadata = [];
        if (headers.Authorization is [{ } token, ..]) metadata.Add("authorization", token);
        foreach (var name in Known)
            if (headers[$"Grpc-Metadata-{name}"] is [{ } value, ..]) metadata.Add(name, value);
        return metadata;
    }
}

/// <summary>The context of a call of <see cref="UnaryCalls"/>, whose headers nobody asks for but the one with the token.</summary>
/// <param name="http">The request.</param>
/// <param name="method">The method's full name.</param>
/// <param name="ended">Cancelled when nobody waits for the response any more.</param>
internal sealed class GrpcCallContext(HttpContext http, string method, CancellationToken ended) : PlainCallContext(method, "", ended)
{
    public override string? Token => TokenIn(http.Request.Headers);

    public override HttpContext Http => http;

    /// <summary>The token that a client of gRPC sends.</summary>
    public static string? TokenIn(IHeaderDictionary headers) =>
        headers["token"] is [{ } token, ..] ? token : headers.Authorization is [var authorization, ..] ? authorization : null;
}
