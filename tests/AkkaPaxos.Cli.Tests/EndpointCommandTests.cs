using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Cluster.Tests;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos endpoint</c> prints what etcdctl prints of the same gateway.</summary>
public sealed partial class EndpointCommandTests : IAsyncLifetime
{
    private HttpGateway _gateway = null!;

    private string Endpoint => _gateway.Address["http://".Length..];

    public async Task InitializeAsync() =>
        _gateway = await HttpGateway.StartAsync(new FakeNode(),
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0")));

    public async Task DisposeAsync() => await _gateway.DisposeAsync();

    [GeneratedRegex("[0-9.]+[mµ]?s")]
    private static partial Regex Duration();

    [FactWithEtcdctl]
    [Trait("Cost", "process")]
    public async Task It_is_what_etcdctl_prints()
    {
        Assert.Equal("OK\n", (await Run("put", "/h", "/?", "--endpoints", Endpoint)).Output); // neither asks for help
        var etcdctl = new Etcdctl(Endpoint);
        foreach (var form in (string[])["simple", "table"])
        {
            foreach (var command in (string[])["status", "hashkv"])
                Assert.Equal(await etcdctl.Run("endpoint", command, "-w", form),
                    (await Run("endpoint", command, "-w", form, "--endpoints", Endpoint)).Output);
        }
        foreach (var (command, name) in ((string, string)[])[("status", "Status"), ("hashkv", "HashKV")])
        {
            var (theirs, ours) = (JsonNode.Parse(await etcdctl.Run("endpoint", command, "-w", "json"))![0]!,
                JsonNode.Parse((await Run("endpoint", command, "-w", "json", "--endpoints", Endpoint)).Output)![0]!);
            Assert.Equal($"{theirs["Endpoint"]}", $"{ours["Endpoint"]}");
            // Later releases of etcd say more than this etcdctl knows.
            foreach (var (key, value) in theirs[name]!.AsObject())
                Assert.Equal((key, value!.ToJsonString()), (key, ours[name]![key]?.ToJsonString()));
        }
        Assert.Equal(
            Duration().Replace(await etcdctl.Run("endpoint", "health", "-w", "json"), "..."),
            Duration().Replace((await Run("endpoint", "health", "-w", "json", "--endpoints", Endpoint)).Output, "..."));
    }

    [Fact]
    public async Task Who_does_not_answer_is_named()
    {
        var endpoints = $"{Endpoint},127.0.0.1:1";
        var health = await Run("endpoint", "health", "--endpoints", endpoints);
        Assert.Equal((1, $"{Endpoint} is healthy: successfully committed proposal: took = ...\n"),
            (health.Code, Duration().Replace(health.Output, "...")));
        Assert.StartsWith("akkapaxos: 127.0.0.1:1 is unhealthy: ", Assert.Single(health.ErrorLines));
        var table = await Run("endpoint", "health", "-w", "table", "--endpoints", endpoints);
        Assert.Matches(@"\|\s+127\.0\.0\.1:1 \|  false \|", table.Output);
        var status = await Run("endpoint", "status", "--endpoints", endpoints);
        Assert.Equal(1, status.Code);
        Assert.StartsWith($"{Endpoint}, 2, ", status.Output);
        Assert.StartsWith("akkapaxos: 127.0.0.1:1: ", Assert.Single(status.ErrorLines));
        Assert.Equal(2, (await Run("endpoint", "status", "-w", "xml", "--endpoints", endpoints)).Code);
    }
}
