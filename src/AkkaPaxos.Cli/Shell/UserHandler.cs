using System.Net;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Cli;

/// <summary>Adds a user's token to requests. It authenticates before the first request, and again when the token is refused.</summary>
/// <param name="user">The user's name and password; null: requests carry no user.</param>
/// <param name="endpoints">The endpoints' URLs, each ending in a slash.</param>
/// <param name="inner">Sends the requests.</param>
internal sealed class UserHandler(AuthenticateRequest? user, IReadOnlyList<Uri> endpoints, HttpMessageHandler inner)
    : DelegatingHandler(inner)
{
    /// <summary>How often one request is sent with a new token. Users may change again between authentication and use.</summary>
    public const int MaxNewTokens = 5;

    // The token expired, users or roles changed, or access control was enabled. The server has not executed such a request.
    private static readonly string[] StaleToken =
        [KvErrors.InvalidToken().Message, KvErrors.OldAuthority().Message, KvErrors.NoUserName().Message];

    private volatile string? _token; // empty if access control is off

    /// <summary>Whether a new token may cure an error.</summary>
    public static bool NeedsNewToken(string error) => StaleToken.Any(text => error.Contains(text, StringComparison.Ordinal));

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (user is null) return await base.SendAsync(request, cancellationToken);
        var endpoint = endpoints.Where(e => e.IsBaseOf(request.RequestUri!)).MaxBy(e => e.AbsolutePath.Length)!;
        var path = request.RequestUri!.AbsolutePath[(endpoint.AbsolutePath.Length - 1)..];
        // These pages are public, and must work on a node that cannot check a user because it has no quorum.
        if (path is "/version" or "/status" or "/placement" or "/health" or "/trace" or "/trace/election")
            return await base.SendAsync(request, cancellationToken);
        // A watch refuses a stale token inside its stream, which is too late to retry here.
        for (var newTokens = _token is null || path == "/v3/watch" ? 1 : 0; ; newTokens++)
        {
            if (newTokens > 0 && await Authenticate(endpoint, cancellationToken) is { } refusal) return refusal;
            request.Headers.Remove("Authorization");
            if (_token is { Length: > 0 } token) request.Headers.TryAddWithoutValidation("Authorization", token);
            var answer = await base.SendAsync(request, cancellationToken);
            if (newTokens == MaxNewTokens || answer.StatusCode is not (HttpStatusCode.Unauthorized or HttpStatusCode.BadRequest)
                || !NeedsNewToken(await answer.Content.ReadAsStringAsync(cancellationToken))) return answer;
            answer.Dispose();
        }
    }

    /// <summary>Gets a token for the user; returns a refusal, which is also the answer to the request itself.</summary>
    private async Task<HttpResponseMessage?> Authenticate(Uri endpoint, CancellationToken cancel)
    {
        using var question = new HttpRequestMessage(HttpMethod.Post, new Uri(endpoint, "v3/auth/authenticate"))
        {
            Content = new StringContent(KvJson.Format(user!))
        };
        var answer = await base.SendAsync(question, cancel);
        var text = await answer.Content.ReadAsStringAsync(cancel);
        if (answer.IsSuccessStatusCode) _token = KvJson.Parse<AuthenticateResponse>(text).Token;
        else if (text.Contains(KvErrors.AccessControlIsOff().Message, StringComparison.Ordinal)) _token = "";
        else return answer;
        return null;
    }
}
