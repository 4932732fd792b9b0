using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// The nodes of a released cluster come back with this program one after the other. It needs no build of the release: the script
/// <c>record-cluster</c> in AkkaPaxos.Released.Tests has recorded their directories.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "upgrade")]
public sealed class RecordedUpgradeTests : RealProcesses
{
    private const int RecordedKeys = 70;

    // Node 3 was killed after 45 keys, so it needs the log of the others.
    [Theory]
    [FullData("a534204")]
    [FullData("350cb5b")]
    [InlineData("6e401e89")]
    [FullData("9942fe50")]
    [FullData("0efa1ac4")]
    [FullData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    [Trait("Cost", "smoke")]
    public async Task Recorded_nodes_are_upgraded_in_turn_and_keep_every_write(string release)
    {
        using var ports = await Releases.Reserve("cluster");
        using var cluster = Cluster(3, "akkapaxos.journal-log.segment-bytes=64 KiB", "akkapaxos.snapshot.slots=20");
        await Releases.Unpack($"{release}-cluster", Folder);
        foreach (var node in cluster.Nodes)
            File.WriteAllText(node.ConfigFile, cluster.Nodes.Aggregate(File.ReadAllText(node.ConfigFile),
                (config, member) => config.Replace($"\"{member.Address}\"", $"\"akka.tcp://akkapaxos@127.0.0.1:{18500 + member.Id}\"")));
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        var expected = Enumerable.Range(1, RecordedKeys).ToDictionary(number => $"key-{number}", number => $"value-{number}");

        cluster.Start(one);
        cluster.Start(two);
        await WriteAndVerify(one, two);
        cluster.Start(three);
        await IsReady(three);
        await cluster.WaitForAgreement(Patience);
        LocalCluster.Stop(one, Patience); // from now on every write needs the vote of node 3
        await WriteAndVerify(three, two);
        foreach (var node in cluster.Nodes) Assert.Empty(Directory.GetDirectories(Path.Combine(node.Folder, "data"), "set-aside-*"));

        // More writes than lie between two snapshots, so that this program also saves and truncates what the release wrote.
        async Task WriteAndVerify(params LocalNode[] nodes)
        {
            foreach (var node in nodes) await IsHealthy(node);
            foreach (var number in Enumerable.Range(expected.Count + 1, 25))
            {
                await Until($"key-{number} is not written", () => Kv.TryPut(nodes[0].Http, $"key-{number}", $"value-{number}"));
                expected.Add($"key-{number}", $"value-{number}");
            }
            foreach (var node in nodes) Assert.Empty(await Kv.Missing(node.Http, expected));
        }
    }
}
