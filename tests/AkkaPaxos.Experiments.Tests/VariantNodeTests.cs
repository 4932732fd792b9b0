using AkkaPaxos.Cluster.Tests;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What operators see on node processes when they switch protocols, or ask a variant for something that it cannot do.</summary>
[Collection(RealNodes.Name), Trait("Cost", "full")]
public sealed class VariantNodeTests : RealProcesses
{
    private const string Standard = "plain";
    private const int Writes = 12;

    private readonly Dictionary<LocalNode, string> _configs = [];

    [Theory]
    [InlineData("matchmaker", 4, Standard, "the protocol variant matchmaker")]
    [InlineData("mencius", 3, Standard, "the protocol variant mencius")]
    [InlineData("epaxos", 3, Standard, "the protocol variant epaxos")]
    [InlineData(Standard, 3, "epaxos", "the standard protocol")]
    [InlineData("raft", 3, Standard, "the protocol variant raft")]
    public async Task A_node_refuses_the_data_of_another_protocol_and_keeps_it(string writer, int size, string other, string named)
    {
        using var cluster = await WrittenBy(writer, size);
        var node = cluster.Nodes[0];
        LocalCluster.Stop(node, Patience); // the others keep serving, so it could replace a lost disk

        Start(cluster, other, [node]);
        await Until("the node did not exit", () => Task.FromResult(!node.IsRunning));

        Assert.NotEqual(0, node.Process!.ExitCode);
        Assert.Contains($"its data was written by {named}", File.ReadAllText(node.LogFile));
        Assert.Empty(Directory.GetDirectories(Path.Combine(node.Folder, "data"), "set-aside-*"));
        Start(cluster, writer, [node]);
        await AssertHasAllWrites(node);
    }

    [Theory]
    [InlineData("witnesses", 3, Standard)]
    [InlineData("compartmentalized", 4, Standard)]
    [InlineData(Standard, 4, "matchmaker")]
    public async Task A_compatible_protocol_continues_from_the_data(string writer, int size, string next)
    {
        using var cluster = await WrittenBy(writer, size);
        cluster.StopAll(Patience);

        Start(cluster, next, cluster.Nodes);

        foreach (var node in cluster.Nodes) await AssertHasAllWrites(node);
    }

    [Fact]
    public async Task EPaxos_refuses_backups_leadership_transfers_and_membership_changes()
    {
        using var cluster = await WrittenBy("epaxos", 3);
        var node = cluster.Nodes[0];

        Assert.Contains("has no snapshots", await Refusal(node, "snapshot", "save", Path.Combine(Folder, "backup")));
        Assert.Contains("has no leader to move", await Refusal(node, "move-leader", "2"));
        Assert.Equal($"akkapaxos: {node.Endpoint}: not supported: EPaxos cannot change its members; bootstrap a new cluster",
            (await Refusal(node, "member", "remove", "3")).Replace(": akkapaxos:", ":"));
        using var snapshot = await node.Http.PostAsync("/v3/maintenance/snapshot", new StringContent("{}"));
        Assert.Contains("has no snapshots", await snapshot.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Raft_catches_up_from_a_snapshot_and_removes_a_member()
    {
        using var cluster = await WrittenBy("raft", 3);
        var (first, second, late) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        LocalCluster.Stop(late, Patience);
        for (var i = 0; i < 3 * Writes; i++)
            await Until("a write failed", async () => (await Run(first, "put", "other", $"{i}")).Code == 0);
        Start(cluster, "raft", [late]);
        await AssertHasAllWrites(late);

        await Until("node 1 was not removed", async () => (await Run(second, "member", "remove", "1")).Code == 0);
        await Until("node 1 did not exit", () => Task.FromResult(!first.IsRunning));

        await Until("the new members did not write", async () => (await Run(late, "put", "other", "last")).Code == 0);
        Assert.Contains("last", (await Run(second, "get", "other")).Output);
    }

    // Snapshots are frequent, so that the logs are truncated.
    private async Task<LocalCluster> WrittenBy(string protocol, int size)
    {
        var cluster = Cluster(size, "akkapaxos.snapshot.slots=4", "akkapaxos.snapshot.keep-slots=1");
        try
        {
            foreach (var node in cluster.Nodes) _configs[node] = File.ReadAllText(node.ConfigFile);
            Start(cluster, protocol, cluster.Nodes);
            await cluster.WaitForLeader(Patience);
            for (var i = 0; i < Writes; i++)
                await Until("a write failed", async () => (await Run(cluster.Nodes[0], "put", $"key{i}", "stored")).Code == 0);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private void Start(LocalCluster cluster, string protocol, IEnumerable<LocalNode> nodes)
    {
        var settings = protocol == Standard ? [] : ShippedExperiments.Named(protocol).SettingsFor(cluster.Nodes.Count);
        foreach (var node in nodes)
        {
            File.WriteAllLines(node.ConfigFile, [_configs[node], .. settings]);
            cluster.Start(node);
        }
    }

    private static Task AssertHasAllWrites(LocalNode node) => Until(() => $"node {node.Id} lacks writes: {node.LastLogLine()}",
        async () => (await Run(node, "get", "key", "--prefix")).Output.Split("stored").Length - 1 == Writes);

    private static async Task<string> Refusal(LocalNode node, params string[] arguments)
    {
        var (code, _, error) = await Run(node, arguments);
        Assert.Equal(1, code);
        return error.Trim();
    }

    private static async Task<(int Code, string Output, string Error)> Run(LocalNode node, params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        using var bytes = new MemoryStream();
        var code = await Cli.Program.Run([.. arguments, "--endpoints", node.Endpoint], new Terminal(null, bytes, output, error));
        return (code, System.Text.Encoding.UTF8.GetString(bytes.ToArray()) + output, $"{error}");
    }
}
