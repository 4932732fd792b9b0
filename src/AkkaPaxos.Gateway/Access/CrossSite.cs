using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Access;

/// <summary>Recognizes the requests that a browser sends for a page of another site, with the user's cookies or certificate.</summary>
internal static class CrossSite
{
    public const string Refused =
        "the Paxos admin endpoints refuse requests from other sites: use the akkapaxos program, or open the dashboard";

    /// <summary>Following a link does not count: it changes nothing, and the linking page cannot read the response.</summary>
    public static bool Includes(HttpRequest request) => IsFromOtherSite(request)
        && !(HttpMethods.IsGet(request.Method) && request.Headers["Sec-Fetch-Dest"] == "document");

    // Browsers send Sec-Fetch-Site only to localhost and over TLS. They send Origin with every POST and every cross-origin fetch.
    private static bool IsFromOtherSite(HttpRequest request) => (string?)request.Headers["Sec-Fetch-Site"] is { } site
        ? site is not ("same-origin" or "none")
        : (string?)request.Headers.Origin is { } origin && !origin.EndsWith($"://{request.Host}", StringComparison.OrdinalIgnoreCase);
}
