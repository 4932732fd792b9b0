using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Access;

/// <summary>
/// Decides which web pages may use the client port. A browser reaches ports that the page's author cannot, so only the gateway's own pages
/// and the origins in <c>cors</c> get to the data. Clients other than browsers always pass.
/// </summary>
/// <param name="settings">The allowed origins and host names.</param>
/// <param name="clientUrl">The URL that the member list shows for this node.</param>
internal sealed class BrowserAccess(GatewaySettings settings, Func<string> clientUrl)
{
    public const string Any = "*";

    /// <summary>Admits a request for etcd's API, and lets an allowed origin read the response.</summary>
    /// <exception cref="RpcException">It is for a page of another site.</exception>
    public void AdmitToStore(HttpContext context)
    {
        if ((string?)context.Request.Headers.Origin is not { } origin || !Allows(settings.Cors, origin))
        {
            RequireOwnPage(context.Request, "the store refuses requests from other sites: add the page's origin to akkapaxos.gateway.cors");
            return;
        }
        var headers = context.Response.Headers;
        headers.AccessControlAllowOrigin = settings.Cors.Contains(Any) ? Any : origin;
        headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
        headers.AccessControlAllowHeaders = "accept, content-type, authorization";
    }

    /// <summary>Refuses a request for a page of another site, whatever <c>cors</c> allows.</summary>
    /// <param name="request">The request.</param>
    /// <param name="refusal">The error for a cross-site request.</param>
    /// <exception cref="RpcException">It is for a page of another site.</exception>
    public void RequireOwnPage(HttpRequest request, string refusal)
    {
        if (CrossSite.Includes(request)) throw Denied(refusal);
        if (IsFromBrowserWithoutTls(request) && !IsOwnName(request.Host.Host))
            throw Denied($"browsers may not use the name {request.Host.Host} without TLS, because another site could point it at this "
                + "node: use the IP address, or add the name to akkapaxos.gateway.host-whitelist");
    }

    private static RpcException Denied(string why) => Refusal.Of(StatusCode.PermissionDenied, $"access denied: {why}");

    // After DNS rebinding a page is same-origin, so its GET has no Origin. It cannot remove Accept-Language, though. A browser sends
    // Sec-Fetch-Mode only to localhost and over TLS, which a proxy may have terminated; Node.js sends it always.
    private static bool IsFromBrowserWithoutTls(HttpRequest request) =>
        !request.IsHttps && !request.Headers.ContainsKey("Sec-Fetch-Mode")
        && (request.Headers.ContainsKey("Accept-Language") || (request.Headers.ContainsKey("Origin") && !IsWebSocketLibrary(request)));

    // Many of them send an Origin. A page cannot change the User-Agent of its WebSocket.
    private static bool IsWebSocketLibrary(HttpRequest request) => request.Headers.ContainsKey("Sec-WebSocket-Key")
        && !request.Headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.Ordinal);

    private bool IsOwnName(string host)
    {
        if (IPAddress.TryParse(host, out _) || $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)) return true;
        return Allows([.. settings.HostWhitelist, settings.Host, new Uri(clientUrl()).Host, Dns.GetHostName()], host);
    }

    private static bool Allows(IReadOnlyList<string> list, string name) =>
        list.Contains(Any) || list.Contains(name, StringComparer.OrdinalIgnoreCase);
}
