using System.Net;
using Akka.Configuration;

namespace AkkaPaxos.Gateway.Tests;

public sealed class MetricsPortTests : IDisposable
{
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    private static GatewaySettings Settings(string more) =>
        new(ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0, request-timeout = 60s, {more} }}"));

    private async Task<int> Status(string url, string method = "GET")
    {
        using var response = await _http.SendAsync(new(new HttpMethod(method), url));
        return (int)response.StatusCode;
    }

    [Fact]
    public async Task It_serves_only_probes_and_metrics()
    {
        await using var gateway = await HttpGateway.StartAsync(new FakeNode(), Settings("metrics-port = 0"));
        string[] served = ["/metrics", "/health", "/livez", "/readyz", "/readyz/vote"];
        foreach (var path in served)
            foreach (var url in (string[])[$"{gateway.MetricsAddress}{path}", $"{gateway.Address}{path}"])
                Assert.Equal((url, 200, 200), (url, await Status(url), await Status(url, "HEAD")));
        foreach (var path in gateway.Paths.Except(served).Append("/etcdserverpb.KV/Range"))
            foreach (var method in (string[])["GET", "POST"])
                Assert.Equal((path, 404), (path, await Status($"{gateway.MetricsAddress}{path}", method)));
    }

    [Fact]
    public async Task A_node_is_live_but_not_ready_while_its_client_port_is_closed()
    {
        var loaded = new TaskCompletionSource();
        await using var gateway = HttpGateway.Bind(new FakeNode { Delay = loaded.Task }, Settings("metrics-port = 0"));
        var listening = gateway.ListenOnceServing(default);
        var livez = $"{gateway.MetricsAddress}/livez";
        await Eventually.Holds(async () => await Record.ExceptionAsync(() => _http.GetStringAsync(livez)) is null);
        Assert.False(listening.IsCompleted);
        loaded.SetResult();
        await Eventually.Holds(async () => await Status($"{gateway.MetricsAddress}/readyz") == 200);
        Assert.Equal(200, await Status($"{gateway.Address}/readyz"));
        await listening;

        await gateway.Drain(TimeSpan.Zero, TimeSpan.Zero);
        foreach (var (path, status) in new[] { ("/livez", 200), ("/readyz", 503), ("/health", 503) })
            Assert.Equal((path, status), (path, await Status($"{gateway.MetricsAddress}{path}")));
    }

    [Fact]
    public void A_port_in_use_is_reported_with_its_setting()
    {
        using var taken = new System.Net.Sockets.TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var settings = Settings($"metrics-port = {((IPEndPoint)taken.LocalEndpoint).Port}");
        Assert.EndsWith("metrics-port): the port is in use", Assert.Throws<IOException>(() => HttpGateway.RequireFree(settings)).Message);
    }
}
