using System.Net;
using System.Net.WebSockets;
using Akka.Configuration;
using AkkaPaxos.Gateway.Access;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Sends the headers that browsers and other clients send.</summary>
public sealed class BrowserAccessTests
{
    private const string App = """cors = ["http://app.example:80"]""";
    private const string Rebound = "Host: store.example|Origin: http://store.example";

    private readonly FakeNode _node = new();

    private static GatewaySettings Settings(string settings) =>
        new(ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0, request-timeout = 60s\n{settings} }}"));

    private static async Task<HttpResponseMessage> Send(HttpGateway gateway, string method, string path, string headers)
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(new(method), gateway.Address + path);
        request.Content = new StringContent("""{"key":"YQ=="}""");
        foreach (var header in headers.Split('|').Select(header => header.Split(": ")))
            Assert.True(request.Headers.TryAddWithoutValidation(header[0], header[1]));
        return await http.SendAsync(request);
    }

    [Theory, InlineData("", false), InlineData("host-whitelist = [store.example]", true)]
    public void A_published_port_refuses_unknown_names_too(string settings, bool isAdmitted)
    {
        var context = new DefaultHttpContext { Connection = { LocalIpAddress = IPAddress.Parse("10.0.0.1") } };
        context.Request.Host = new("store.example");
        context.Request.Headers.Origin = "http://store.example";
        var browsers = new BrowserAccess(Settings(settings), () => "http://10.0.0.1:2379");

        Assert.Equal(isAdmitted, Record.Exception(() => browsers.RequireOwnPage(context.Request, "refused")) is null);
    }

    [Theory]
    [InlineData("", "Origin: http://app.example", false)]
    [InlineData("", "Origin: null", false)]
    [InlineData("", "Sec-Fetch-Site: same-site|Sec-Fetch-Mode: no-cors", false)]
    [InlineData("", Rebound, false)]
    [InlineData("", "Host: store.example|Accept-Language: ", false)]
    [InlineData("", Rebound + "|Sec-WebSocket-Key: a|User-Agent: Mozilla/5.0", false)]
    [InlineData("", Rebound + "|Sec-WebSocket-Key: a", true)] // a WebSocket library
    [InlineData(App, "Origin: http://app.example:81", false)]
    [InlineData(App, Rebound, false)]
    [InlineData("host-whitelist = [store.example]", "Host: store.example|Origin: http://app.example", false)]
    [InlineData("", "Host: store.example", true)] // curl
    [InlineData("", "Host: store.example|Accept-Language: *|Sec-Fetch-Mode: cors", true)] // Node.js
    [InlineData("", "Host: localhost:1|Origin: http://localhost:1", true)]
    [InlineData("", "Host: [fd00::1]:1|Origin: http://[fd00::1]:1", true)]
    [InlineData("", "Host: store.example|Origin: https://store.example|Sec-Fetch-Site: same-origin|Sec-Fetch-Mode: cors", true)] // a proxy
    [InlineData("client-url = \"http://store.example:1\"", Rebound, true)]
    [InlineData("host-whitelist = [Store.example]", Rebound, true)]
    [InlineData("host-whitelist = [\"*\"]", Rebound, true)]
    [InlineData(App, "Host: store.example|Origin: http://app.example", true)]
    [InlineData("cors = [\"*\"]", "Origin: http://app.example|Sec-Fetch-Site: cross-site", true)]
    public async Task Only_own_and_allowed_pages_reach_the_store(string settings, string headers, bool isAdmitted)
    {
        await using var gateway = await HttpGateway.StartAsync(_node, Settings(settings));
        using var response = await Send(gateway, "POST", "/v3beta/kv/put", headers);
        Assert.Equal(isAdmitted ? (HttpStatusCode.OK, 1) : (HttpStatusCode.Forbidden, 0), (response.StatusCode, _node.Submitted));
        Assert.Equal(isAdmitted && settings.StartsWith("cors"), response.Headers.Contains("Access-Control-Allow-Origin"));
    }

    [Fact]
    public async Task An_allowed_origin_passes_the_preflight_but_is_no_operator()
    {
        await using var gateway = await HttpGateway.StartAsync(_node, Settings(App));
        using var preflight = await Send(gateway, "OPTIONS", "/v3/kv/put", "Origin: http://app.example");
        Assert.Equal(["http://app.example"], preflight.EnsureSuccessStatusCode().Headers.GetValues("Access-Control-Allow-Origin"));
        using var backup = await Send(gateway, "GET", "/backup", "Origin: http://app.example");
        Assert.Equal(HttpStatusCode.Forbidden, backup.StatusCode);
    }

    [Theory]
    [InlineData("http://app.example", HttpStatusCode.SwitchingProtocols)]
    [InlineData("http://other.example", HttpStatusCode.Forbidden)]
    public async Task WebSockets_follow_the_same_rule(string origin, HttpStatusCode expected)
    {
        await using var gateway = await HttpGateway.StartAsync(_node, Settings(App));
        using var socket = new ClientWebSocket { Options = { CollectHttpResponseDetails = true } };
        socket.Options.SetRequestHeader("Origin", origin);
        await Record.ExceptionAsync(() => socket.ConnectAsync(new Uri($"ws{gateway.Address["http".Length..]}/v3/watch"), default));
        Assert.Equal(expected, socket.HttpStatusCode);
    }

    // Without TLS a browser has only HTTP/1.1, and another site can send no other content type without a preflight.
    [Theory]
    [InlineData(1, "application/grpc")]
    [InlineData(2, "text/plain")]
    public async Task What_a_page_can_send_is_no_gRPC_call(int version, string contentType)
    {
        await using var gateway = await HttpGateway.StartAsync(_node, Settings(""));
        using var http = new HttpClient
        {
            DefaultRequestVersion = version == 1 ? HttpVersion.Version11 : HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var put = new ByteArrayContent([0, 0, 0, 0, 3, 0x0a, 1, (byte)'a']) { Headers = { ContentType = new(contentType) } };
        using var response = await http.PostAsync($"{gateway.Address}/etcdserverpb.KV/Put", put);
        Assert.Equal((false, 0), (response.IsSuccessStatusCode, _node.Submitted));
    }

    [Theory]
    [InlineData("cors", "app.example")]
    [InlineData("cors", "http://app.example/page")]
    [InlineData("host-whitelist", "store.example:2379")]
    public void An_entry_that_could_never_match_is_refused(string key, string entry) =>
        Assert.Contains(key, Assert.ThrowsAny<ConfigurationException>(() => Settings($"{key} = [\"{entry}\"]")).Message);
}
