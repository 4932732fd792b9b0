using System.Net;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Disks that have forgotten what their nodes promised, or are not theirs: such a node stays up, says why in one line, and neither votes
/// nor answers; what was acknowledged stays. One with an empty disk votes again once a majority of the others has admitted it.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "disks")]
public sealed class DiskTests : RealProcesses
{
    // For what must not happen: longer than three nodes take to elect a leader.
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(4);

    [Fact]
    public async Task An_emptied_folder_and_a_node_that_was_away_are_no_majority()
    {
        using var cluster = await Founded();
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        LocalCluster.Stop(three, Patience);
        await Until("nodes 1 and 2 do not serve", () => Kv.TryPut(one.Http, "k", "1"));
        cluster.StopAll(Patience);

        Directory.Delete(Data(two), recursive: true);
        cluster.Start(two);
        cluster.Start(three);
        await Says(two, "is new, and it is registered with disk ");
        await Says(three,
            "it is waiting for a majority of the members to acknowledge its disk: node 1 is unreachable; node 2 must not vote: it "
                + "has disk ");
        for (var end = DateTime.UtcNow + AWhile; DateTime.UtcNow < end;)
        {
            foreach (var node in (LocalNode[])[two, three])
            {
                Assert.Equal(HttpStatusCode.ServiceUnavailable, await Read(node, "k", serializable: false));
                Assert.Equal(HttpStatusCode.ServiceUnavailable, await Read(node, "k", serializable: true));
                Assert.False(await Kv.TryPut(node.Http, "k", "2"));
            }
        }
        Assert.Contains("is new, and it is registered with disk ", await Health(two));

        cluster.Start(one);
        await Until("nodes 1 and 3 do not serve", async () => await Read(three, "k", serializable: false) == HttpStatusCode.OK);
        Assert.Equal("1", await Kv.Get(three.Http, "k"));
        await Votes(two, by: one);
        Assert.Equal("1", await Kv.Get(two.Http, "k"));

        // It counts again: without node 3 it is a majority with node 1.
        LocalCluster.Kill(three);
        await Until("nodes 1 and 2 do not serve", () => Kv.TryPut(two.Http, "k", "3"));
    }

    [Fact]
    public async Task Where_an_operator_is_to_decide_an_emptied_folder_stays_out()
    {
        using var cluster = await Founded("akkapaxos.recover=manual");
        var two = cluster.Nodes[1];
        LocalCluster.Stop(two, Patience);
        Directory.Delete(Data(two), recursive: true);
        cluster.Start(two);
        await Says(two, "belongs to a cluster in which this node is registered with disk ");
        await Until("the others do not serve", () => Kv.TryPut(cluster.Nodes[0].Http, "k", "1"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await Read(two, "k", serializable: true));
        await Says(two, "belongs to a cluster in which this node is registered with disk ");
    }

    [Theory]
    [InlineData("automatic")]
    [InlineData("manual")]
    [Trait("Area", "sql")]
    public async Task A_folder_that_was_put_back_as_it_was_earlier_is_found_out_and_the_node_serves_again_with_a_new_disk_or_the_right_one(
        string recover)
    {
        using var cluster = await Founded($"akkapaxos.recover={recover}");
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        cluster.StopAll(Patience);
        Copy(Data(two), $"{Data(two)} earlier");
        cluster.StartAll();
        await cluster.WaitForLeader(Patience);
        await Until("they do not serve", () => Kv.TryPut(one.Http, "k", "1"));
        await cluster.WaitForAgreement(Patience);
        cluster.StopAll(Patience);

        Directory.Move(Data(two), $"{Data(two)} right");
        Copy($"{Data(two)} earlier", Data(two));
        cluster.Start(two);
        cluster.Start(three);
        await Says(two, "its data directory is an older copy");
        await Says(three,
            "node 2 does not vote: its start counter is 2, but node 3 saw 2 in an earlier run: its data directory is an older copy");
        foreach (var node in (LocalNode[])[two, three])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await Read(node, "k", serializable: true));
        cluster.Start(one);
        await Until("nodes 1 and 3 do not serve", async () => await Read(three, "k", serializable: false) == HttpStatusCode.OK);
        Assert.Equal("1", await Kv.Get(three.Http, "k"));

        if (recover == "automatic")
        {
            await HasJoinedAnew(two, by: one, "its data directory is an older copy");
            return;
        }
        LocalCluster.Stop(two, Patience);
        Directory.Delete(Data(two), recursive: true);
        Directory.Move($"{Data(two)} right", Data(two));
        cluster.Start(two);
        await cluster.WaitForAgreement(Patience);
        await Until("node 2 does not serve", async () => await Read(two, "k", serializable: false) == HttpStatusCode.OK);
    }

    /// <summary>With nobody's help, once a majority of the others was there; what was on its disk is kept, with the reason.</summary>
    private static async Task HasJoinedAnew(LocalNode node, LocalNode by, string why)
    {
        await Until(() => $"node {node.Id} has put nothing aside; {LogTail(node)}",
            () => Task.FromResult(Directory.GetDirectories(Data(node), "set-aside-*").Length > 0));
        await Votes(node, by);
        Assert.Equal("1", await Kv.Get(node.Http, "k"));
        var aside = Assert.Single(Directory.GetDirectories(Data(node), "set-aside-*"));
        Assert.Contains(why, await File.ReadAllTextAsync(Path.Combine(aside, "why.txt")));
        Assert.Contains(LinesWith(node, "is rejoining with an empty disk"), line => line.Contains(why, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false, "but the snapshots that it refers to are missing")]
    [InlineData(true, "but their journal is missing")]
    [Trait("Area", "sql")]
    public async Task Half_a_disk_is_put_aside_and_its_node_joins_anew(bool isJournal, string why)
    {
        using var cluster = await Founded();
        var two = cluster.Nodes[1];
        await Until("they do not serve", () => Kv.TryPut(two.Http, "k", "1"));
        LocalCluster.Stop(two, Patience);
        Remove(two, isJournal ? JournalFile : "snapshots.db");
        cluster.Start(two);
        await HasJoinedAnew(two, by: cluster.Nodes[0], why);
    }

    /// <summary>
    /// Each takes the other for a member until that one has read its disk: both would have given up what a majority still had.
    /// </summary>
    [Fact]
    [Trait("Area", "native")]
    public async Task Where_two_of_three_cannot_read_their_snapshots_nobody_puts_a_disk_aside()
    {
        using var cluster = await Founded("akkapaxos.snapshot.slots=5");
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        for (var i = 1; i <= 20; i++) await Until("they do not serve", () => Kv.TryPut(one.Http, "k", $"{i}"));
        // Until node 3 has everything in a snapshot: what only the others' snapshots had would be gone with them. It takes one at each
        // fifth slot, and so soon at the last one.
        await Until("node 3 saves no snapshot of all", async () =>
        {
            await Kv.TryPut(one.Http, "k", "last");
            await Task.Delay(AWhile / 4);
            var status = JsonNode.Parse(await three.Http.GetStringAsync("/status"))!;
            return (long)status["slotOut"]! == (long)status["snapshotSlot"]!;
        });
        await cluster.WaitForAgreement(Patience);
        var last = await Kv.Get(three.Http, "k");
        cluster.StopAll(Patience);
        foreach (var node in (LocalNode[])[one, two])
            Execute(node, "snapshots.db",
                "UPDATE snapshot SET snapshot = zeroblob(length(snapshot)) WHERE persistence_id LIKE '%-replica-chunks-%'");
        cluster.StartAll();
        foreach (var node in (LocalNode[])[one, two]) await Says(node, "is corrupt: checksum mismatch");
        await Until("node 3 does not serve", async () => await Read(three, "k", serializable: false) == HttpStatusCode.OK);
        foreach (var (node, other) in ((LocalNode, LocalNode)[])[(one, two), (two, one)])
            await Until($"node {node.Id} does not know of the fault of node {other.Id}", async () =>
                $"{JsonNode.Parse(await node.Http.GetStringAsync("/status"))!["peers"]![other.Id - 1]!["problem"]}".Contains("is corrupt"));
        await Task.Delay(AWhile);
        Assert.Equal(last, await Kv.Get(three.Http, "k"));
        foreach (var node in cluster.Nodes) Assert.Empty(Directory.GetDirectories(Data(node), "set-aside-*"));
    }

    /// <summary>Also one whose whole journal does not read: others have to be asked whether they can do without.</summary>
    [Fact]
    [Trait("Area", "sql"), Trait("Area", "native")]
    public async Task A_journal_that_is_not_what_was_written_is_put_aside_and_its_node_joins_anew()
    {
        using var cluster = await Founded();
        var two = cluster.Nodes[1];
        await Until("they do not serve", () => Kv.TryPut(two.Http, "k", "1"));
        LocalCluster.Stop(two, Patience);
        var path = Path.Combine(Data(two), JournalFile);
        if (IsLinked) path = Directory.GetFiles(path).Where(f => Path.GetFileName(f) != "lock").Order().First();
        using (var stream = File.OpenWrite(path)) stream.Write(new byte[64]);
        cluster.Start(two);
        await HasJoinedAnew(two, by: cluster.Nodes[0], IsLinked
            ? "is corrupt at offset " : "its journal cannot be read: SQLite Error 26");
    }

    [Fact]
    [Trait("Area", "sql")]
    public async Task Where_an_operator_is_to_decide_half_a_disk_does_not_serve_and_the_others_do()
    {
        using var cluster = await Founded("akkapaxos.recover=manual");
        var two = cluster.Nodes[1];
        await Half(cluster, two, "snapshots.db", "but the snapshots that it refers to are missing");
        await Half(cluster, two, JournalFile, "but their journal is missing");
    }

    private static async Task Half(LocalCluster cluster, LocalNode node, string missing, string says)
    {
        LocalCluster.Stop(node, Patience);
        var whole = $"{Data(node)} whole";
        Copy(Data(node), whole);
        Remove(node, missing);
        cluster.Start(node);
        await Says(node, says);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await Read(node, "k", serializable: true));
        Assert.Single(LinesWith(node, says), line => !line.Contains("is not ready"));
        await Until("the others do not serve", () => Kv.TryPut(cluster.Nodes[0].Http, "k", "1"));
        LocalCluster.Stop(node, Patience);
        Directory.Delete(Data(node), recursive: true);
        Directory.Move(whole, Data(node));
        cluster.Start(node);
        await cluster.WaitForAgreement(Patience);
    }

    private static void Remove(LocalNode node, string missing)
    {
        foreach (var file in Directory.GetFiles(Data(node), missing + "*")) File.Delete(file);
        if (Directory.Exists(Path.Combine(Data(node), missing))) Directory.Delete(Path.Combine(Data(node), missing), recursive: true);
    }

    [Fact]
    public async Task Another_nodes_folder_does_not_serve()
    {
        using var cluster = await Founded();
        var (two, three) = (cluster.Nodes[1], cluster.Nodes[2]);
        LocalCluster.Stop(two, Patience);
        LocalCluster.Stop(three, Patience);
        Directory.Delete(Data(three), recursive: true);
        Copy(Data(two), Data(three));
        cluster.Start(three);
        await Until("node 3 does not end", () => Task.FromResult(!three.IsRunning));
        Assert.Equal(2, three.Process!.ExitCode);
        Assert.Contains("belongs to node 2 of group default, and this is node 3 of group default", three.LastLogLine());

        // Whoever thinks that the file is in the way is told by the others.
        File.Delete(Path.Combine(Data(three), "node.lock"));
        cluster.Start(three);
        await Says(three, "is new, and it is registered with disk ");
        cluster.Start(two);
        await Until("nodes 1 and 2 do not serve", () => Kv.TryPut(two.Http, "k", "1"));
        await Votes(three, by: two);
    }

    /// <summary>As a release left them that knew no disks: what the roles have promised, and no word of whose disk it is.</summary>
    [Fact]
    public async Task Folders_of_an_earlier_release_are_taken_over_and_known_from_then_on()
    {
        using var cluster = await Founded("akkapaxos.journal=sql");
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await Until("they do not serve", () => Kv.TryPut(one.Http, "k", "1"));
        await cluster.WaitForAgreement(Patience);
        cluster.StopAll(Patience);
        foreach (var node in cluster.Nodes)
        {
            Execute(node, "journal.db", "DELETE FROM journal WHERE persistence_id LIKE '%-disk'");
            Execute(node, "snapshots.db", "DELETE FROM snapshot"); // the disk's mark, and the final snapshot, which names the disks too
        }
        cluster.Start(two);
        cluster.Start(three); // no founding: two are enough
        await Until("nodes 2 and 3 do not serve", async () => await Read(three, "k", serializable: false) == HttpStatusCode.OK);
        Assert.Equal("1", await Kv.Get(two.Http, "k"));
        cluster.Start(one);
        // The disks are recorded one after the other, and the replicas also agree between two of those changes.
        foreach (var node in cluster.Nodes) await Votes(node, by: one);

        LocalCluster.Stop(two, Patience);
        Directory.Delete(Data(two), recursive: true);
        cluster.Start(two);
        await Votes(two, by: one); // the log knows it by the disk that it had since
        Assert.Equal("1", await Kv.Get(two.Http, "k"));
    }

    private static void Execute(LocalNode node, string file, string sql)
    {
        using var connection = new SqliteConnection($"Data Source={Path.Combine(Data(node), file)};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        Assert.True(command.ExecuteNonQuery() > 0, sql);
    }

    /// <summary>Three nodes that have all been there.</summary>
    private async Task<LocalCluster> Founded(params string[] settings)
    {
        var cluster = Cluster(3, ["akkapaxos.journal-log.segment-bytes=1 MiB", "akkapaxos.gateway.request-timeout=1s", .. settings]);
        cluster.StartAll();
        await cluster.WaitForLeader(Patience);
        await cluster.WaitForAgreement(Patience);
        var disks =
            await Task.WhenAll(cluster.Nodes.Select(async n => $"{JsonNode.Parse(await n.Http.GetStringAsync("/status"))!["disk"]}"));
        Assert.All(disks, disk => Assert.Matches("^[0-9a-f]{16}$", disk));
        Assert.Equal(3, disks.Distinct().Count());
        return cluster;
    }

    private static string JournalFile => IsLinked ? "log" : "journal.db";

    private static string Data(LocalNode node) => Path.Combine(node.Folder, "data");

    private static Task Says(LocalNode node, string problem)
    {
        var said = "nothing";
        return Until(() => $"node {node.Id} does not say \"{problem}\", but {said}; {LogTail(node)}", async () =>
        {
            try
            {
                said = $"{JsonNode.Parse(await node.Http.GetStringAsync("/status"))!["problem"]}";
            }
            catch (HttpRequestException)
            {
                // It is starting.
            }
            return said.Contains(problem, StringComparison.Ordinal);
        });
    }

    private static async Task<string> Health(LocalNode node)
    {
        using var response = await node.Http.GetAsync("/health");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>What a node says to a question; 0 while nobody listens there.</summary>
    private static async Task<HttpStatusCode> Read(LocalNode node, string key, bool serializable)
    {
        using var body = new StringContent(new JsonObject { ["key"] = Kv.Base64(key), ["serializable"] = serializable }.ToJsonString());
        try
        {
            using var response = await node.Http.PostAsync("/v3/kv/range", body);
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return 0;
        }
    }

    private static IEnumerable<string> LinesWith(LocalNode node, string text) =>
        File.ReadLines(node.LogFile).Where(l => l.Contains(text, StringComparison.Ordinal));

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        foreach (var folder in Directory.GetDirectories(from)) Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
    }
}
