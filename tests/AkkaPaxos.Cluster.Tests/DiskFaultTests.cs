using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Every way in which a disk forgets, on one node of three and under load: this node neither votes nor answers with what it has forgotten,
/// it says why, no acknowledged write is lost, and it votes again without an operator. AKKAPAXOS_SEEDS=20 has each fault happen 20 times,
/// at other nodes, places and moments.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "disks")]
public sealed class DiskFaultTests(ITestOutputHelper output) : RealProcesses
{
    // For what must not happen: longer than two nodes take to elect a leader.
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(2);

    private static readonly int Seeds =
        int.TryParse(Environment.GetEnvironmentVariable("AKKAPAXOS_SEEDS"), CultureInfo.InvariantCulture, out var seeds) ? seeds : 1;

    /// <summary>
    /// Faults whose node is also looked at while it and one other are all there is. The simulator has each of them so (DiskSwarmTests); the
    /// shorter list has one that the node detects by itself, and one that only its peers can detect.
    /// </summary>
    private static readonly DiskFault[] WithoutMajority = Suite.IsFull
        ? [DiskFault.Emptied, DiskFault.Older, DiskFault.Foreign, DiskFault.WithoutSnapshots, DiskFault.WithoutJournal]
        : [DiskFault.Older, DiskFault.WithoutJournal];

    private int _marks;

    [Fact]
    [Trait("Cost", "full")]
    [Trait("Area", "sql")]
    public async Task A_disk_that_has_forgotten_costs_nothing_that_was_acknowledged()
    {
        using var cluster = Cluster(
            3, "akkapaxos.journal-log.segment-bytes=1 MiB", "akkapaxos.snapshot.slots=200", "akkapaxos.gateway.request-timeout=1s");
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await Until("the first cluster does not serve", () => Kv.TryPut(cluster.Nodes[0].Http, "mark", "of another cluster"));
        cluster.StopAll(Patience);
        foreach (var node in cluster.Nodes) new FaultyFolder(node).LeaveAsForeign();

        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await using var load = new Load(cluster, writers: 3);
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var random = new Random(seed);
            var faults = Enum.GetValues<DiskFault>();
            random.Shuffle(faults);
            foreach (var fault in faults) await Happens(fault, cluster, load, seed, random);
        }

        await load.Stop();
        await cluster.WaitForAgreement(Patience);
        foreach (var node in cluster.Nodes) Assert.Empty(await Kv.Missing(node.Http, load.Acknowledged));
        output.WriteLine($"{load.Acknowledged.Count} writes, all read back through each node");
    }

    private async Task Happens(DiskFault fault, LocalCluster cluster, Load load, int seed, Random random)
    {
        var clock = Stopwatch.StartNew();
        LocalNode[] nodes = [.. cluster.Nodes];
        random.Shuffle(nodes);
        var (victim, away) = (nodes[0], nodes[1]);
        var disk = new FaultyFolder(victim);
        if (fault == DiskFault.Older)
        {
            LocalCluster.Stop(victim, Patience);
            disk.CopyAsEarlier();
            cluster.Start(victim);
            await IsHealthy(victim);
            await Task.Delay(AWhile); // nodes greet each other twice a second: both others know of this start, and the copy does not
        }
        var mark = $"{++_marks}";
        await Until("the cluster does not serve", () => Kv.TryPut(victim.Http, "mark", mark)); // it has executed this
        await load.WaitForMore(random.Next(100), Patience);
        if (random.Next(2) == 0) LocalCluster.Kill(victim);
        else LocalCluster.Stop(victim, Patience);
        var done = disk.Suffer(fault, random);

        string? said = null;
        if (!WithoutMajority.Contains(fault)) cluster.Start(victim);
        else said = await IsNoMajorityWithIt(cluster, load, victim, away);

        await load.WaitForMore(20, Patience); // the others serve
        await Votes(victim, by: away);
        Assert.Equal(mark, await Kv.Get(victim.Http, "mark"));
        var aside = disk.Forget();
        if (said is not null && fault != DiskFault.Emptied) Assert.NotNull(aside);
        var what = $"seed {seed}: {fault} at node {victim.Id}{(done.Length > 0 ? $" ({done})" : "")}: "
            + $"{aside ?? said ?? "it was nothing that it needs"}";
        output.WriteLine($"{what}; it votes again {clock.Elapsed.TotalSeconds:0} s after the beginning");
    }

    /// <summary>While another one is away too: the node and the one that is left must not do what takes two.</summary>
    /// <returns>What the node says of itself.</returns>
    private static async Task<string> IsNoMajorityWithIt(LocalCluster cluster, Load load, LocalNode victim, LocalNode away)
    {
        Signal(away, "STOP");
        try
        {
            await Task.Delay(AWhile / 2); // what was decided before is on its way
            var acknowledged = load.Acknowledged.Count;
            cluster.Start(victim);
            var said = "";
            await Until(() => $"node {victim.Id} does not say why it does not serve: {victim.LastLogLine()}",
                async () => (said = await Problem(victim) ?? "").Length > 0 && !said.Contains("has not been read yet"));
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < AWhile;)
            {
                foreach (var serializable in (bool[])[true, false])
                    Assert.True(await Read(victim, serializable) is null, $"node {victim.Id} answers a read, and says: {said}");
            }
            Assert.Matches("disk|folder|journal|snapshots", said);
            Assert.DoesNotContain('\n', said);
            Assert.Equal(acknowledged, load.Acknowledged.Count);
            return said;
        }
        finally
        {
            Signal(away, "CONT");
        }
    }

    private static async Task<string?> Problem(LocalNode node)
    {
        try
        {
            return (string?)JsonNode.Parse(await node.Http.GetStringAsync("/status"))!["problem"];
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null; // it is starting
        }
    }

    /// <summary>What a node says that the mark is; null where it does not answer.</summary>
    private static async Task<string?> Read(LocalNode node, bool serializable)
    {
        using var body = new StringContent(new JsonObject { ["key"] = Kv.Base64("mark"), ["serializable"] = serializable }.ToJsonString());
        try
        {
            using var response = await node.Http.PostAsync("/v3/kv/range", body);
            if (response.StatusCode == HttpStatusCode.ServiceUnavailable) return null;
            var kvs = JsonNode.Parse(await response.Content.ReadAsStringAsync())!["kvs"];
            return kvs is null ? "nothing" : System.Text.Encoding.UTF8.GetString(Convert.FromBase64String((string)kvs[0]!["value"]!));
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
