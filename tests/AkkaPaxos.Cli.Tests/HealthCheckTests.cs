using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos endpoint health</c> as a container's health check: without options, in the node's environment.</summary>
public sealed class HealthCheckTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => TestLogs.KeepAndDelete(_folder);

    private static FakeNode WithAccessControl()
    {
        var node = new FakeNode();
        node.Apply(KvOperations.Encode(new Operation { UserAdd = new() { Name = "root", Options = new() { NoPassword = true } } }));
        node.Apply(KvOperations.Encode(new Operation { UserGrantRole = new() { User = "root", Role = "root" } }));
        Assert.Null(KvOperations.Decode(node.Apply(KvOperations.Encode(new Operation { AuthEnable = new() }))).Error);
        return node;
    }

    private static Task<HttpGateway> Serve(FakeNode node, string settings = "") => HttpGateway.StartAsync(node,
        new GatewaySettings(ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0\n{settings} }}")));

    [Fact]
    public async Task No_user_is_needed_and_failures_still_show()
    {
        var node = WithAccessControl();
        await using var gateway = await Serve(node);
        Task<Outcome> Health() => Run("endpoint", "health", "--endpoints", gateway.Address);
        Assert.Contains(" is healthy: ", (await Health()).Output);
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 2 };
        node.Apply(KvOperations.Encode(new Operation { Alarm = alarm, User = "root" }));
        var full = await Health();
        Assert.Equal(1, full.Code);
        Assert.EndsWith(" is unhealthy: ALARM NOSPACE", Assert.Single(full.ErrorLines));
    }

    // A node that restarts in its process cancels its readiness check and fails its pending reads at the same moment.
    [Fact]
    public async Task Readiness_check_reports_a_node_that_fails_as_the_check_is_cancelled()
    {
        var node = new FakeNode { Failure = new Node.NodeFailedException("the node is replacing its disk", startAgain: true) };
        await using var gateway = await Serve(node);
        Assert.Equal("the node is replacing its disk", await gateway.WhyNotReady(new CancellationToken(canceled: true)));
    }

    [Theory]
    [InlineData("DATA_DIRECTORY", "data", "127.0.0.1:2379")]
    [InlineData("GATEWAY__HOST", "0.0.0.0", "127.0.0.1:2379")]
    [InlineData("GATEWAY__HOST", "::", "[::]:2379")]
    [InlineData("GATEWAY__HOST", "192.0.2.7", "192.0.2.7:2379")]
    [InlineData("GATEWAY__PORT", "12379", "127.0.0.1:12379")]
    [InlineData("GATEWAY__TLS__CERTIFICATE", "node.crt", "https://127.0.0.1:2379")]
    public void The_default_endpoint_follows_the_environment(string name, string value, string endpoint) =>
        Assert.Equal(endpoint, LocalGateway.Of(new Dictionary<string, string> { [$"AKKAPAXOS__{name}"] = value }).Endpoint);

    [Fact]
    public void A_wrong_variable_is_named() => Assert.StartsWith("environment variable AKKAPAXOS__GATEWAY__PORT: ",
        Assert.Throws<CliException>(() => LocalGateway.Of(new Dictionary<string, string> { ["AKKAPAXOS__GATEWAY__PORT"] = "x" })).Message);

    [Fact, Trait("Cost", "full")]
    public async Task Port_and_TLS_come_from_the_environment_and_only_the_own_certificate_is_trusted()
    {
        // Neither certificate names the loopback address.
        Assert.Equal(0, (await Run("certificates", _folder, "--node", "db1=db1.example", "--node", "db2=db2.example")).Code);
        await using var gateway = await Serve(WithAccessControl(),
            $$"""tls { certificate = "{{_folder}}/db1.crt", key = "{{_folder}}/db1.key", authority = "{{_folder}}/ca.crt" }""");
        Task<(int Code, string Output)> Health(string node) => Programs.Run(_folder,
            ["dotnet", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Cli.dll"), "endpoint", "health", "--dial-timeout", "30s"],
            ("AKKAPAXOS__GATEWAY__HOST", "0.0.0.0"), ("AKKAPAXOS__GATEWAY__PORT", $"{new Uri(gateway.Address).Port}"),
            ("AKKAPAXOS__GATEWAY__TLS__CERTIFICATE", $"{node}.crt"), ("AKKAPAXOS__GATEWAY__TLS__KEY", $"{node}.key"),
            ("AKKAPAXOS__GATEWAY__TLS__AUTHORITY", "ca.crt"));
        var (code, output) = await Health("db1");
        Assert.True(code == 0, output);
        Assert.Contains("is unhealthy: TLS handshake failed", (await Health("db2")).Output);
    }
}
