using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using AkkaPaxos.Gateway.Tests;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Which requests go through the proxy that the environment names.</summary>
public sealed class ProxyTests : NodeTestBase
{
    private static readonly string[] Cli = ["dotnet", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Cli.dll")];

    [Theory]
    [InlineData("http://127.0.0.1:2379", "", false)]
    [InlineData("https://127.8.9.10:2379", "", false)]
    [InlineData("http://[::1]:2379", "", false)]
    [InlineData("http://[::ffff:127.0.0.1]:2379", "", false)]
    [InlineData("http://0.0.0.0:2379", "", false)]
    [InlineData("http://[::]:2379", "", false)]
    [InlineData("http://LocalHost.:2379", "", false)]
    [InlineData("http://node.localhost:2379", "", false)]
    [InlineData("http://notlocalhost:2379", "", true)]
    [InlineData("http://db.example:2379", "", true)]
    [InlineData("http://db.example:2379", "*", false)]
    [InlineData("http://db.example:2379", "other, example", false)]
    [InlineData("http://db.example:2379", "*.example", false)]
    [InlineData("http://db.example:2379", "ample,.,:,192.0.2.0/24", true)]
    [InlineData("http://db.example:2379", "db.example:2379", false)]
    [InlineData("http://db.example:2379", "db.example:80", true)]
    [InlineData("http://192.0.2.7:2379", "192.0.2.0/24", false)]
    [InlineData("http://192.0.2.7:2379", "192.0.2.7:2379", false)]
    [InlineData("http://192.0.2.7:2379", "192.0.2.8,198.51.100.0/24,2001:db8::/32", true)]
    [InlineData("http://[2001:db8::7]:2379", "2001:db8::/32", false)]
    [InlineData("http://[2001:db8::7]:2379", "2001:db8::7", false)]
    public void Local_and_excluded_hosts_bypass_the_proxy(string url, string noProxy, bool isProxied) =>
        Assert.Equal(isProxied, new ProxyRules(new WebProxy("http://proxy.example"), noProxy, false).GetProxy(new Uri(url)) is not null);

    [Fact]
    public void Grpc_is_proxied_only_with_TLS()
    {
        var rules = new ProxyRules(new WebProxy("http://proxy.example"), "", isGrpc: true);
        Assert.True(rules.IsBypassed(new Uri("http://db.example:2379")));
        Assert.False(rules.IsBypassed(new Uri("https://db.example:2379")));
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd)), Trait("Cost", "full")]
    public async Task Commands_reach_this_machine_directly_and_others_through_the_proxy(string program)
    {
        using var proxy = new MockServer();
        using var etcd = await RealEtcd.Start(program);
        Task<(int Code, string Output)> Command(params string[] line) => Programs.Run(Folder, [.. Cli, .. line], proxy.AsProxy);
        await WhileNodeRuns(async () =>
        {
            foreach (var line in (string[][])
                [
                    ["endpoint", "health", "--endpoints", Endpoint.Replace("127.0.0.1", "0.0.0.0")],
                    ["import", "--from", etcd.Address, "--until-equal", "--endpoints", Endpoint, "--dial-timeout", "30s"],
                ])
            {
                var (code, output) = await Command(line);
                Assert.True(code == 0, output);
            }
        });
        Assert.Empty(proxy.Requests);
        // Only the proxy would resolve this name.
        await Command("get", "a", "--endpoints", "db.invalid:2379");
        Assert.Contains("POST http://db.invalid:2379/v3/kv/range HTTP/1.1", proxy.Requests);
    }

    [Theory, InlineData("grpc", "PRI * HTTP/2.0"), InlineData("http/protobuf", "POST /v1/traces HTTP/1.1"), Trait("Cost", "full")]
    public async Task Spans_reach_a_local_collector_directly(string protocol, string request)
    {
        using var proxy = new MockServer();
        using var collector = new MockServer();
        using (Programs.Start(Folder, [.. Cli, "node", "--config", Config("akkapaxos.log.level = OFF")],
            [("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Url), ("OTEL_EXPORTER_OTLP_PROTOCOL", protocol), .. proxy.AsProxy]))
        {
            await Eventually.Holds(async () => (await Run("put", "a", "1", "--endpoints", Endpoint)).Code == 0);
            await Eventually.Holds(() => !collector.Requests.IsEmpty || !proxy.Requests.IsEmpty);
        }
        Assert.Empty(proxy.Requests);
        Assert.Contains(request, collector.Requests);
    }

    /// <summary>Records the first line of each connection, and closes it. It forwards nothing.</summary>
    private sealed class MockServer : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

        public MockServer()
        {
            _listener.Start();
            _ = Record();
        }

        public ConcurrentQueue<string> Requests { get; } = [];

        public string Url => $"http://{_listener.LocalEndpoint}";

        public (string, string)[] AsProxy => [("http_proxy", Url), ("https_proxy", Url), ("all_proxy", Url), ("no_proxy", "other.invalid")];

        public void Dispose() => _listener.Dispose();

        private async Task Record()
        {
            while (true)
            {
                using var client = await _listener.AcceptTcpClientAsync();
                using var reader = new StreamReader(client.GetStream());
                Requests.Enqueue(await reader.ReadLineAsync() ?? "");
            }
        }
    }
}
