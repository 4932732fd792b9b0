using System.Text.Json.Nodes;
using Akka.Configuration;
using AkkaPaxos.Node;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>What a supervisor and a log collector see when a node cannot start.</summary>
public sealed class NodeStartupTests : NodeTestBase
{
    // TEST-NET-3: no machine has it. It is only ever bound, never connected to.
    private const string Absent = "203.0.113.9";

    [Theory]
    [InlineData("akkapaxos.gateway.host")]
    [InlineData("akka.remote.dot-netty.tcp.bind-hostname")]
    public async Task A_node_waits_for_an_address_that_is_not_up_and_can_be_stopped_meanwhile(string key)
    {
        using var stop = new CancellationTokenSource();
        var output = new LineWriter(TestLogs.FileOf("node"));
        var node = Program.Run(["node", "--config", Config(), "--set", $"{key}={Absent}"],
            new Terminal(Stream.Null, Stream.Null, output, output), stop.Token);
        await Eventually.Holds(() => !output.Lines.IsEmpty);
        await stop.CancelAsync();
        Assert.Equal(0, await node);
        Assert.Contains($"node 1 is waiting for the network: cannot listen on {Absent} ({key}", Assert.Single(output.Lines));
    }

    [Fact]
    public async Task An_address_that_never_comes_up_ends_in_an_exit_code_that_is_retried()
    {
        var config = ConfigurationFactory.ParseString($$"""
            akkapaxos { node-id = 1, members = [{ id = 1, address = "akka.tcp://akkapaxos@{{Absent}}:4053" }] }
            """).WithFallback(NodeConfig.Defaults);
        var e = await Assert.ThrowsAsync<CliException>(() =>
            new NetworkWait(_ => { }, TimeSpan.Zero).RunAsync(config, new([new PaxosSettings(config)]), "127.0.0.1", default));
        Assert.Equal(1, e.ExitCode);
        Assert.Contains($"cannot listen on {Absent} (akkapaxos.members)", e.Message);
    }

    [Theory]
    [InlineData("akkapaxos.gateway.host=0.0.0.0:2379", "neither a host name nor an IP address")]
    [InlineData("akkapaxos.gateway.token-ttl=300", "a duration with a unit")]
    [InlineData("akkapaxos.kv.auto-compaction-retention=1", "a duration with a unit")]
    public async Task A_value_in_the_form_of_etcd_is_refused(string setting, string cause) =>
        Assert.Contains(cause, await Refusal("--set", setting));

    [Fact]
    public void A_local_cluster_does_not_delete_the_data_of_a_running_one()
    {
        using var running = DataFolder.Take(Path.Combine(Folder, "node1", "data"), null);
        Assert.Contains("a cluster is still running", Assert.Throws<IOException>(() => new LocalCluster(1, Folder)).Message);
        Assert.True(Directory.Exists(Path.Combine(Folder, "node1", "data")));
    }

    [Theory]
    [InlineData("akkapaxos.log = { format = JSON, level = warn }\nakkapaxos.journal = none", "akkapaxos.window=8", "journal")]
    [InlineData("akkapaxos.log.format = json\nakkapaxos.window = wide", "akkapaxos.journal=auto", "window")]
    [InlineData("akkapaxos.log.format = json\nakkapaxos.winodw = 1", "akkapaxos.journal=auto", "winodw")]
    [InlineData("akkapaxos {", "akkapaxos.log.format=json", "node.conf")]
    public async Task With_JSON_logs_the_fatal_line_is_JSON(string file, string setting, string named)
    {
        var outcome = await Run("node", "--config", Config(file), "--set", setting);
        var entry = JsonNode.Parse(Assert.Single(outcome.ErrorLines))!;
        Assert.Equal((2, "ERROR"), (outcome.Code, $"{entry["level"]}"));
        Assert.Contains(named, $"{entry["message"]}");
    }
}
