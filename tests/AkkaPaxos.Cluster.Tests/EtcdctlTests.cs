using System.Text;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>etcd's own command line against three nodes, one of which is killed while it leads.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed class EtcdctlTests : RealProcesses
{
    [FactWithEtcdctl]
    [Trait("Cost", "full")]
    [Trait("Area", "native")]
    public async Task It_shows_and_moves_what_it_is_told_to_and_goes_on_through_the_death_of_a_leader()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        var etcdctl = new Etcdctl(cluster.Endpoints);
        await KeysTransactionsAndWatches(cluster, leader, etcdctl);
        await MembersStatusAndSnapshots(cluster, await cluster.WaitForLeader(Patience), etcdctl);
    }

    private static async Task KeysTransactionsAndWatches(LocalCluster cluster, LocalNode leader, Etcdctl etcdctl)
    {
        Assert.Equal("OK\n", await etcdctl.Run("put", "foo", "bar"));
        Assert.Equal("foo\nbar\n", await etcdctl.Run("get", "foo"));
        Assert.Equal("SUCCESS\n\nOK\n\nfoo\nbaz\n",
            await etcdctl.RunWith("value(\"foo\") = \"bar\"\n\nput foo baz\nget foo\n\n\n\n", "txn"));
        Assert.Equal("foo\nbar\n", await etcdctl.Run("get", "foo", "--rev", "2"));

        using (var watch = etcdctl.Start("watch", "--prefix", "w", "--rev", "3"))
        {
            for (var i = 0; i < 10; i++) await etcdctl.Run("put", $"w{i}", $"{i}");
            LocalCluster.Kill(leader);
            for (var i = 10; i < 20; i++)
                await Until($"w{i} cannot be written", async () => (await etcdctl.Try("", "put", $"w{i}", $"{i}")).Output == "OK\n");
            // One that was told that its write failed has written again: the same key follows itself.
            var (seen, last) = (0, "");
            while (seen < 20)
            {
                var change = $"{await watch.ReadLineAsync()} {await watch.ReadLineAsync()} {await watch.ReadLineAsync()}";
                if (change == last) continue;
                Assert.Equal($"PUT w{seen} {seen}", last = change);
                seen++;
            }
        }
        cluster.Start(leader);
        await IsHealthy(leader);
        Assert.Equal("20\n", await etcdctl.Run("del", "--prefix", "w"));
    }

    private async Task MembersStatusAndSnapshots(LocalCluster cluster, LocalNode leader, Etcdctl etcdctl)
    {
        for (var i = 0; i < 5; i++) await etcdctl.Run("put", "foo", $"{i}");

        var members = (await etcdctl.Run("member", "list")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(cluster.Nodes.Select(n => $"{n.Id}, started, node-{n.Id}, {n.Address}"),
            members.Select(m => string.Join(", ", m.Split(", ")[..4])));
        await Until("the members' list does not say where each serves", async () =>
        {
            var list = await etcdctl.Run("member", "list");
            return cluster.Nodes.All(n => list.Contains($"http://{n.Endpoint}, false", StringComparison.Ordinal));
        });
        await cluster.WaitForAgreement(Patience);
        var status = JsonNode.Parse(await etcdctl.Run("endpoint", "status", "-w", "json"))!.AsArray();
        var revision = (long)status[0]!["Status"]!["header"]!["revision"]!;
        Assert.Equal(cluster.Nodes.Select(n => $"{n.Id} {leader.Id} {revision}"),
            status.Select(s => $"{s!["Status"]!["header"]!["member_id"]} {s["Status"]!["leader"]} {s["Status"]!["header"]!["revision"]}"));
        Assert.All(status, s => Assert.True((long)s!["Status"]!["dbSize"]! > 0));
        Assert.Single((await etcdctl.Run("endpoint", "hashkv")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(", ")[1]).Distinct());
        Assert.DoesNotContain("unhealthy", (await etcdctl.Try("", "endpoint", "health")).Error);

        var next = cluster.Nodes.First(n => n != leader);
        await new Etcdctl(leader.Endpoint).Run("move-leader", $"{next.Id:x}");
        await Until($"node {next.Id} does not lead", async () => (await next.Status())?.Leader == next.Id);

        var file = Path.Combine(Folder, "state.snapshot");
        await new Etcdctl(next.Endpoint).Run("snapshot", "save", file);
        using (var snapshot = BackupFile.Open(file, default)) Assert.Equal(["default"], snapshot.Groups);
        await etcdctl.Run("compaction", $"{revision}");
        Assert.Contains("required revision has been compacted", (await etcdctl.Try("", "get", "foo", "--rev", $"{revision - 1}")).Error);
        Assert.Equal("foo\n4\n", await etcdctl.Run("get", "foo"));
    }

    [Trait("Cost", "full")]
    [FactWithEtcdctl]
    public async Task A_lock_goes_from_one_to_the_next_whoever_leads_and_however_he_ends()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        var etcdctl = new Etcdctl(cluster.Endpoints);
        async Task Wait(int count) =>
            await Until($"not {count} want the lock", async () => (await etcdctl.Run("get", "lock/", "--prefix", "--keys-only"))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Length == count);

        using var first = etcdctl.Start("lock", "lock");
        Assert.StartsWith("lock/", await first.ReadLineAsync());
        using var second = etcdctl.Start("lock", "lock");
        await Wait(2);
        // The third asks a node for it, which waits for him.
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var name = new StringContent("""{"name":"bG9jaw=="}""");
        var third = http.PostAsync($"http://{cluster.Nodes.First(n => n != leader).Endpoint}/v3/lock/lock", name);
        await Wait(3);

        using var leads = etcdctl.Start("elect", "election", "one");
        Assert.StartsWith("election/", await leads.ReadLineAsync());
        Assert.Equal("one", await leads.ReadLineAsync());
        using var follows = etcdctl.Start("elect", "election", "two");
        await Until("nobody else wants to lead",
            async () => (await etcdctl.Run("get", "election/", "--prefix", "--print-value-only")).Split('\n').Contains("two"));

        LocalCluster.Kill(leader);
        var succeeds = follows.ReadLineAsync();
        leads.Signal("TERM");
        Assert.StartsWith("election/", await succeeds.WaitAsync(Patience));
        follows.Kill();
        var next = second.ReadLineAsync();
        first.Signal("TERM");
        Assert.StartsWith("lock/", await next.WaitAsync(Patience));
        Assert.False(third.IsCompleted);
        second.Kill(); // nobody gives the lock back: it ends with its lease
        using var answer = await third.WaitAsync(Patience);
        Assert.StartsWith("lock/",
            Encoding.UTF8.GetString(Convert.FromBase64String((string)JsonNode.Parse(await answer.Content.ReadAsStringAsync())!["key"]!)));
        cluster.Start(leader);
        await IsHealthy(leader);
    }
}
