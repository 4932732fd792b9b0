using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>What watches tell while leaders fail: every acknowledged change once, in one order, whichever node tells it.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed class WatchHistoryTests(ITestOutputHelper output) : PartitionedRun(output)
{
    private readonly ITestOutputHelper _output = output;

    [Fact]
    [Trait("Cost", "full")]
    [Trait("Area", "native")]
    public async Task Every_watcher_sees_every_change_once_and_in_the_same_order_while_leaders_are_killed()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        await AllSee(cluster, faults: Suite.IsFull ? 3 : 2, async (leader, load, watchers) =>
        {
            LocalCluster.Kill(leader);
            await GoesElsewhere(watchers, leader);
            await load.WaitForMore(300, Patience);
            cluster.Start(leader);
        });
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task And_while_leaders_stand_still()
    {
        using var cluster = Cluster(3, RequestTimeout);
        cluster.StartAll();
        await AllSee(cluster, faults: 3, async (leader, load, _) =>
        {
            Signal(leader, "STOP");
            try
            {
                await AnotherLeads(cluster, leader);
                await load.WaitForMore(300, Patience);
            }
            finally
            {
                Signal(leader, "CONT");
            }
        });
    }

    [Trait("Cost", "full")]
    [FactWhereNamespacesArePermitted]
    public async Task And_while_leaders_are_cut_off()
    {
        using var network = new NetworkNamespaces(3);
        using var cluster = await Started(network);
        await AllSee(cluster, faults: 2, async (leader, load, watchers) =>
        {
            network.Isolate(leader, cluster.Nodes);
            await AnotherLeads(cluster, leader);
            await GoesElsewhere(watchers, leader);
            foreach (var node in cluster.Nodes.Where(n => n != leader)) await BothLoseSight(leader, node);
            await load.WaitForMore(300, Patience);
            network.Heal();
            await AllSeeEachOther(cluster);
        }, network.Here);
    }

    private static async Task AnotherLeads(LocalCluster cluster, LocalNode leader)
    {
        foreach (var node in cluster.Nodes.Where(n => n != leader))
            await Until($"node {node.Id} knows of no other leader than node {leader.Id}",
                async () => await node.Status() is { Leader: > 0 and var next } && next != leader.Id);
    }

    // The first time; later there may be nobody who watches there.
    private static Task GoesElsewhere(Watchers watchers, LocalNode from) =>
        Until($"who watched at node {from.Id} does not go on at another one",
            () => Task.FromResult(watchers.Connected.Any(times => times > 1)));

    /// <summary>Writes and watches while leaders suffer, one after the other; each is well again afterwards.</summary>
    private async Task AllSee(LocalCluster cluster, int faults, Func<LocalNode, Load, Watchers, Task> suffer, string here = "127.0.0.1")
    {
        var leader = await cluster.WaitForLeader(Patience);
        await using var watchers = new Watchers(cluster, here);
        await Until("not all watch", () => Task.FromResult(watchers.Connected.All(times => times > 0)));
        await using var load = new Load(cluster, writers: 8);
        for (var fault = 0; fault < faults; fault++)
        {
            await load.WaitForMore(500, Patience);
            await suffer(leader, load, watchers);
            leader = await cluster.WaitForLeader(Patience);
        }
        await load.Stop();
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await Until("the last change cannot be written", () => Kv.TryPut(cluster.Nodes[0].Http, "last", "1"));
        foreach (var seen in watchers.Seen)
            await Until(() => $"a watcher has seen {seen.Count} changes, and not the last",
                () => Task.FromResult(seen.LastOrDefault().Key == "last"));
        await watchers.Stop();

        var changes = watchers.Seen[0];
        Assert.All(watchers.Seen, seen => Assert.Equal(changes, seen));
        Assert.Equal(Enumerable.Range(2, changes.Count), changes.Select(c => (int)c.Revision)); // each write has a revision of its own
        var written = changes.Select(c => (c.Key, c.Value)).ToHashSet();
        Assert.All(load.Acknowledged, w => Assert.Contains((w.Key, w.Value), written));
        _output.WriteLine($"{changes.Count} changes, {load.Acknowledged.Count} of them acknowledged; the watchers connected "
            + $"{string.Join(", ", watchers.Connected)} times");
    }
}
