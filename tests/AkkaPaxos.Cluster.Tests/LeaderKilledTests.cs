using System.Net.Http.Json;
using AkkaPaxos.Cli;
using AkkaPaxos.Gateway;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

[Trait("Cost", "process"), Trait("Area", "disks")]
public sealed class LeaderKilledTests(ITestOutputHelper output) : RealProcesses
{
    [Trait("Cost", "full")]
    [Fact]
    public async Task No_acknowledged_write_is_lost_when_the_leader_is_killed_under_load_three_times()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        await using (var load = new Load(cluster, writers: 8))
        {
            for (var kill = 1; kill <= 3; kill++)
            {
                await load.WaitForMore(500, Patience);
                var killedAt = load.Now;
                LocalCluster.Kill(leader);
                await load.WaitForMore(500, Patience);
                var (stall, standstill) = (load.LongestStall(killedAt), load.Standstill(killedAt));
                output.WriteLine($"kill {kill} of node {leader.Id}: writes stalled for {stall.TotalMilliseconds:0} ms, the machine for "
                    + $"{standstill.TotalMilliseconds:0} ms of it at most");
                cluster.Start(leader);
                leader = await cluster.WaitForLeader(Patience);
            }
            await load.Stop();
            var agreed = await cluster.WaitForAgreement(Patience);
            output.WriteLine($"{load.Acknowledged.Count} acknowledged writes, slotOut {agreed.SlotOut}");
            foreach (var node in cluster.Nodes) Assert.Empty(await Kv.Missing(node.Http, load.Acknowledged));
        }
    }

    [Trait("Cost", "full")]
    [Fact]
    [Trait("Area", "sql")]
    public async Task Nothing_acknowledged_is_lost_when_every_node_is_killed_at_once()
    {
        // Snapshots within the run: recovery takes them, and the slots behind them.
        using var cluster = Cluster(3, "akkapaxos.snapshot.slots=100", "akkapaxos.snapshot.keep-slots=10");
        cluster.StartAll();
        await cluster.WaitForLeader(Patience);
        await using var load = new Load(cluster, writers: 8);
        for (var round = 0; round < 2; round++)
        {
            await load.WaitForMore(1000, Patience);
            foreach (var node in cluster.Nodes) LocalCluster.Kill(node);
            cluster.StartAll();
            await cluster.WaitForLeader(Patience);
        }
        await load.WaitForMore(100, Patience);
        await load.Stop();
        await cluster.WaitForAgreement(Patience);
        foreach (var node in cluster.Nodes) Assert.Empty(await Kv.Missing(node.Http, load.Acknowledged));
    }

    [Trait("Cost", "full")]
    [Fact]
    [Trait("Area", "sql")]
    public async Task A_node_goes_on_from_its_own_disk_though_the_others_have_forgotten_what_is_behind_its_snapshot()
    {
        using var cluster = Cluster(3, "akkapaxos.snapshot.slots=300", "akkapaxos.snapshot.keep-slots=10");
        cluster.StartAll();
        await cluster.WaitForLeader(Patience);
        var node = cluster.Nodes[0];
        var (keys, saved) = (0, 1L);
        // Nodes take turns with their snapshots, so there comes a time when this node's is the oldest by far.
        while (saved == 1 || (await Task.WhenAll(cluster.Nodes.Skip(1).Select(SnapshotSlot))).Min() < saved + 20)
        {
            await Write();
            saved = await SnapshotSlot(node);
        }
        await Task.Delay(TimeSpan.FromSeconds(2)); // the replica tells its acceptor what is decided, which the next write takes to the disk
        await Write();
        var agreed = await cluster.WaitForAgreement(Patience);

        LocalCluster.Kill(node);
        File.Move(node.LogFile, Path.Combine(node.Folder, "before-the-kill.log"));
        cluster.Start(node);
        await cluster.WaitForLeader(Patience);

        Assert.True((await cluster.WaitForAgreement(Patience)).SlotOut >= agreed.SlotOut);
        Assert.Equal("value", await Kv.Get(node.Http, $"key-{keys}"));
        Assert.DoesNotContain("fetching a snapshot", await File.ReadAllTextAsync(node.LogFile));

        Task Write() => Until("a write is not taken", () => Kv.TryPut(node.Http, $"key-{++keys}", "value"));
        static async Task<long> SnapshotSlot(LocalNode of) => (await of.Http.GetFromJsonAsync<NodeReport>("/status"))!.SnapshotSlot;
    }

    [Fact]
    [Trait("Cost", "full")]
    [Trait("Area", "remoting"), Trait("Area", "native")]
    public async Task One_of_three_acknowledges_nothing_and_one_that_was_away_for_long_catches_up_by_snapshot()
    {
        using var cluster = Cluster(3, "akkapaxos.snapshot.slots=50", "akkapaxos.snapshot.keep-slots=10",
            "akkapaxos.gateway.request-timeout=1s");
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        LocalNode[] others = [.. cluster.Nodes.Where(n => n != leader)];
        var (away, fellow) = (others[0], others[1]);
        LocalCluster.Kill(away);
        await using var load = new Load(cluster, writers: 8);
        await load.WaitForMore(1000, Patience);
        await load.Stop();

        LocalCluster.Kill(fellow);
        using (var response = await Kv.Put(leader.Http, "during", "1"))
        {
            Assert.Equal(503, (int)response.StatusCode);
            Assert.Contains("may still", await response.Content.ReadAsStringAsync());
        }

        cluster.Start(fellow);
        cluster.Start(away);
        await cluster.WaitForLeader(Patience);
        await Until("they do not serve", () => Kv.TryPut(away.Http, "after", "2"));
        await cluster.WaitForAgreement(Patience);
        foreach (var node in cluster.Nodes)
        {
            Assert.Empty(await Kv.Missing(node.Http, load.Acknowledged));
            Assert.Equal("2", await Kv.Get(node.Http, "after"));
        }
    }
}
