using System.Net;
using AkkaPaxos.Gateway.Access;

namespace AkkaPaxos.Cli;

/// <summary>
/// Repeats a request with the admin token that a web service on this machine offers (<see cref="AdminTokenOffer"/>). A service makes an
/// offer only if it has refused the request or has merely read its status, so nothing is executed twice.
/// </summary>
internal sealed class AdminTokenHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var (url, response) = (request.RequestUri!, await base.SendAsync(request, cancellationToken));
        if (!response.Headers.TryGetValues(AdminTokenOffer.OfferHeader, out var offers) || LoopbackAddressesOf(url) is not [_, ..] addresses
            || AdminTokenOffer.Accept(offers.First(), addresses.Select(address => new IPEndPoint(address, url.Port)))
                is not var (token, server)) return response;
        response.Dispose();
        // Another process may listen on the same port of localhost's other address.
        var host = request.Headers.Host;
        request.RequestUri = new Uri($"{url.Scheme}://{server}{url.PathAndQuery}");
        request.Headers.Host = host ?? url.Authority;
        request.Headers.Add(AdminTokenOffer.TokenHeader, token);
        try
        {
            return await base.SendAsync(request, cancellationToken);
        }
        finally
        {
            request.Headers.Remove(AdminTokenOffer.TokenHeader);
            (request.RequestUri, request.Headers.Host) = (url, host);
        }
    }

    private static IPAddress[] LoopbackAddressesOf(Uri url) =>
        IPAddress.TryParse(url.IdnHost, out var address) ? IPAddress.IsLoopback(address) ? [address] : []
        : $".{url.IdnHost}".EndsWith(".localhost", StringComparison.Ordinal) ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : [];
}
