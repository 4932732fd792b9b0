using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Protects the admin endpoints beyond ASP.NET authorization, which runs first. Without a policy, a request must come from a program on
/// this machine that acts for itself: not from a proxy, and not from a browser on behalf of another site.
/// </summary>
internal static class AdminAccess
{
    private const string Advice = "call it on the service's machine as http://localhost:PORT, or give MapPaxos an authorizationPolicy";

    // ASP.NET's forwarded headers middleware renames the headers that it has applied to X-Original-*.
    private static readonly string[] ProxyHeaders = ["Forwarded", "X-Forwarded-", "X-Original-", "X-Real-IP", "Via"];

    /// <summary>Why a request is refused, and what to do; null if it is allowed.</summary>
    public static string? WhyForbidden(HttpContext context)
    {
        var (request, hasPolicy) = (context.Request, HasPolicy(context));
        // A browser attaches cookies and Windows credentials to any site's requests, so a policy does not make such a change safe.
        if (IsFromOtherSite(request) && (!HttpMethods.IsGet(request.Method) || !(hasPolicy || IsNavigation(request))))
            return "the Paxos admin endpoints refuse requests from other sites' pages: use the akkapaxos program, or open the dashboard";
        return !hasPolicy && WhyNotLocal(context) is { } why ? $"this Paxos admin endpoint is local only, but {why}: {Advice}" : null;
    }

    // AllowAnonymous, even on an enclosing route group, turns every policy off. ASP.NET itself refuses to run an endpoint with a policy if
    // the authorization middleware is missing.
    private static bool HasPolicy(HttpContext context) => context.GetEndpoint()?.Metadata is { } metadata
        && metadata.GetMetadata<IAuthorizeData>() is not null && metadata.GetMetadata<IAllowAnonymous>() is null;

    private static string? WhyNotLocal(HttpContext context)
    {
        var (connection, request) = (context.Connection, context.Request);
        // A Unix socket has no addresses, and usually a proxy at its other end.
        if (!IsLoopback(connection.RemoteIpAddress) || !IsLoopback(connection.LocalIpAddress))
            return "the request did not come from a loopback address";
        if (request.Headers.Keys.FirstOrDefault(IsProxyHeader) is { } header) return $"the request came through a proxy ({header})";
        // With default settings nginx adds no header, but it uses HTTP/1.0.
        if (HttpProtocol.IsHttp10(request.Protocol)) return "the request may have come through a proxy (HTTP/1.0)";
        // A site can point its own name at 127.0.0.1 (DNS rebinding), which makes its requests same-origin.
        return IsLocalName(request.Host.Host) ? null : "the request's Host header is not localhost or a loopback address";
    }

    private static bool IsProxyHeader(string name) => ProxyHeaders.Any(known => known.EndsWith('-')
        ? name.StartsWith(known, StringComparison.OrdinalIgnoreCase) : name.Equals(known, StringComparison.OrdinalIgnoreCase));

    private static bool IsLoopback(IPAddress? address) =>
        address is not null && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private static bool IsLocalName(string host) => IPAddress.TryParse(host, out var address)
        ? IsLoopback(address) : $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);

    // Browsers send Sec-Fetch-Site only to localhost and over TLS. They send Origin with every POST and every cross-origin fetch.
    private static bool IsFromOtherSite(HttpRequest request) => (string?)request.Headers["Sec-Fetch-Site"] is { } site
        ? site is not ("same-origin" or "none")
        : (string?)request.Headers.Origin is { } origin && !origin.EndsWith($"://{request.Host}", StringComparison.OrdinalIgnoreCase);

    // A link may open the dashboard: the linking page cannot read it.
    private static bool IsNavigation(HttpRequest request) => request.Headers["Sec-Fetch-Dest"] == "document";
}
