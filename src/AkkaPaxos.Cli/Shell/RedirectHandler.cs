namespace AkkaPaxos.Cli;

/// <summary>
/// Follows a redirect only to the same route, such as from HTTP to HTTPS. Any other target is taken for a login page, whose content must
/// not pass for an answer.
/// </summary>
internal sealed class RedirectHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int MaxRedirects = 5;

    /// <summary>Whether to follow any. A redirect would take credentials to another server.</summary>
    public bool IsEnabled { get; set; } = true;

    /// <summary>The URL that a response redirects to; null if it is no redirect.</summary>
    public static Uri? TargetOf(HttpResponseMessage response) =>
        (int)response.StatusCode is >= 300 and < 400 && response.Headers.Location is { } location
            ? new Uri(response.RequestMessage!.RequestUri!, location) : null;

    /// <summary>Whether a response redirects to another route.</summary>
    public static bool IsLogin(HttpResponseMessage response) =>
        TargetOf(response) is { } target && target.Segments[^1] != response.RequestMessage!.RequestUri!.Segments[^1];

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        for (var redirects = 0; ; redirects++)
        {
            var response = await base.SendAsync(request, cancellationToken);
            if (!IsEnabled || redirects == MaxRedirects || IsLogin(response) || TargetOf(response) is not { } target
                || (target.Scheme != Uri.UriSchemeHttps && target.Scheme != request.RequestUri!.Scheme)) return response;
            response.Dispose();
            request.RequestUri = target;
            request.Headers.Remove("Authorization");
        }
    }
}
