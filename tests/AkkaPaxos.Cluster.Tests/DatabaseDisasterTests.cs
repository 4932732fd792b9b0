using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The steps of "A journal in a database" in docs/operations/recovery.md, on PostgreSQL.</summary>
[Trait("Cost", "full"), Trait("Area", "databases")]
public sealed class DatabaseDisasterTests : RealProcesses
{
    private const string GoneBack = "has gone back in time";

    private const string Relaxed = "akkapaxos.durability=relaxed";

    private const string OldRows = """
        SELECT md5(string_agg(line, '' ORDER BY line)) FROM (
          SELECT persistence_id, j::text AS line FROM journal j UNION ALL SELECT persistence_id, s::text FROM snapshot s) AS lines
        WHERE persistence_id !~ '~|-owner$|-storage-records$'
        """;

    // Longer than a node waits before it replaces a lost disk.
    private static readonly TimeSpan Observation = TimeSpan.FromSeconds(15);

    [FactWithPostgresPrograms]
    public async Task Nodes_that_went_back_together_keep_their_data_and_are_recovered_in_place()
    {
        using var database = new PostgresPair();
        using var cluster = await StartOn(database, size: 3);
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await LoseWrites(database, cluster.Nodes);
        for (var end = DateTime.UtcNow + Observation; DateTime.UtcNow < end; await Task.Delay(200))
            foreach (var node in cluster.Nodes) Assert.False(await Kv.TryPut(node.Http, "refused", "1"));
        Assert.Equal("0", await database.QueryAsync("SELECT count(*) FROM journal WHERE persistence_id ~ '~'"));
        Assert.Contains("is in use by process", await Run(2, two, "recover", "--from", DataOf(two)));

        cluster.StopAll(Patience);
        var rows = await database.QueryAsync(OldRows);
        Assert.Contains("has recorded a loss", await Run(1, one, "journal", "verify"));
        Assert.Contains("from nodes 1, 2, 3 in", await Run(0, two, "recover", "--from", DataOf(two)));
        Assert.Contains("ok: ", await Run(0, two, "journal", "verify"));
        Directory.Delete(DataOf(three), recursive: true);
        cluster.StartAll();
        await Votes(one, by: two);
        await Votes(three, by: one);

        LocalCluster.Kill(two);
        await Put(one, "after", "1");
        Assert.Equal("kept 24", await Kv.Get(three.Http, "key"));
        Assert.Equal(rows, await database.QueryAsync(OldRows));
    }

    [FactWithPostgresPrograms]
    public async Task A_majority_that_went_back_rejoins_a_node_that_is_recovered_in_another_database()
    {
        using PostgresPair failing = new(), intact = new();
        using var cluster = Cluster(3, [.. LocalCluster.Sql, "akkapaxos.gateway.request-timeout=1s"]);
        var (one, two, three) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await failing.CreateForAsync(one, two);
        await intact.CreateForAsync(three);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        await LoseWrites(failing, [one, two]);

        cluster.StopAll(Patience);
        await Run(0, three, "recover", "--from", DataOf(three));
        cluster.StartAll();
        await IsHealthy(three);
        await Votes(one, by: three);
        await Votes(two, by: three);
        Assert.Equal("lost 19", await Kv.Get(one.Http, "key"));
    }

    [FactWithPostgresPrograms]
    public async Task Relaxed_nodes_that_went_back_together_continue_by_themselves()
    {
        using var database = new PostgresPair();
        using var cluster = await StartOn(database, size: 3, Relaxed);
        await FailOver(database, cluster.Nodes[0]);

        foreach (var node in cluster.Nodes)
            await Until(() => $"the loss was not noticed: {LogTail(node)}", () => Task.FromResult(HasLogged(node, GoneBack)));
        foreach (var node in cluster.Nodes) await Put(node, "after", "1");
        foreach (var node in cluster.Nodes) Assert.Equal("kept 24", await Kv.Get(node.Http, "key"));
    }

    [FactWithPostgresPrograms]
    public async Task A_relaxed_node_that_went_back_alone_rejoins_and_loses_nothing()
    {
        using var database = new PostgresPair();
        using var cluster = Cluster(3, [.. LocalCluster.Sql, "akkapaxos.gateway.request-timeout=1s", Relaxed]);
        var (one, two) = (cluster.Nodes[0], cluster.Nodes[1]);
        await database.CreateForAsync(one);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        await FailOver(database, one);

        await Until(() => LogTail(one), () => Task.FromResult(HasLogged(one, "is rejoining with an empty disk")));
        await Votes(one, by: two);
        Assert.Equal("lost 19", await Kv.Get(one.Http, "key"));
        Assert.False(HasLogged(one, "continue without the lost writes"));
    }

    [FactWithPostgresPrograms]
    public async Task A_backup_replaces_only_data_that_has_gone_back()
    {
        using var database = new PostgresPair();
        using var cluster = await StartOn(database, size: 1);
        var (node, backup) = (cluster.Nodes[0], Path.Combine(Folder, "backup"));
        File.WriteAllBytes(backup, await node.Http.GetByteArrayAsync("/backup"));
        await Put(node, "key", "later");
        await LoseWrites(database, cluster.Nodes);
        cluster.StopAll(Patience);

        await Run(0, node, "snapshot", "restore", backup);
        Assert.Contains("already has data", await Run(2, node, "snapshot", "restore", backup, "--data-directory", $"{DataOf(node)}.new"));
        cluster.StartAll();
        await IsReady(node);
        Assert.Equal("kept 24", await Kv.Get(node.Http, "key"));
    }

    [FactWithPostgresPrograms]
    public async Task Verify_reports_each_kind_of_damage_and_writes_nothing()
    {
        const string Acceptor = "persistence_id = 'paxos-default-1-acceptor'";
        const string Last = $"(SELECT max(sequence_number) FROM journal WHERE {Acceptor})";
        using var database = new PostgresPair();
        using var cluster = await StartOn(database, size: 1);
        var node = cluster.Nodes[0];
        await Until("the journal is never truncated", async () => await Kv.TryPut(node.Http, "key", "more")
            && await database.QueryAsync($"SELECT min(sequence_number) > 10 FROM journal WHERE {Acceptor}") == "True");
        foreach (var value in (string[])["a", "b", "last"]) await Put(node, "key", value);
        LocalCluster.Kill(node);
        await database.QueryAsync("ALTER DATABASE postgres SET default_transaction_read_only = on");
        Assert.Contains("group default: next slot", await Run(0, node, "journal", "verify"));
        Assert.Contains("paxos-default-1-acceptor", await Run(0, node, "journal", "stats"));
        Assert.Contains(Convert.ToBase64String("last"u8), await Run(0, node, "journal", "dump", "--kv"));

        await Reports("the chunk at byte 0", "DELETE FROM snapshot WHERE persistence_id ~ '-replica-'");
        await Reports("no snapshot has slots 1 to", "DELETE FROM snapshot WHERE persistence_id ~ '-replica$'");
        await Reports("that it refers to are missing", "DELETE FROM snapshot");
        await Reports("acceptor are missing", $"DELETE FROM journal WHERE {Acceptor} AND sequence_number = {Last} - 1");
        await Reports("acceptor cannot be read", $"UPDATE journal SET message = '\\xffff' WHERE {Acceptor}");
        database.StopPrimary();
        var unreachable = await Run(1, node, "journal", "verify");
        Assert.DoesNotContain("Username", Assert.Single(unreachable.Trim().Split('\n')));

        async Task Reports(string problem, string damage)
        {
            await database.QueryAsync($"BEGIN READ WRITE; {damage}; COMMIT");
            Assert.Contains(problem, await Run(1, node, "journal", "verify"));
        }
    }

    private async Task<LocalCluster> StartOn(PostgresPair database, int size, params string[] settings)
    {
        var cluster = Cluster(size, [.. LocalCluster.Sql, "akkapaxos.gateway.request-timeout=1s",
            "akkapaxos.snapshot.slots=10", "akkapaxos.snapshot.keep-slots=5", .. settings]);
        try
        {
            await database.CreateForAsync(cluster.Nodes);
            cluster.StartAll();
            foreach (var node in cluster.Nodes) await IsReady(node);
            for (var i = 0; i < 25; i++) await Put(cluster.Nodes[0], "key", $"kept {i}");
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private static async Task FailOver(PostgresPair database, LocalNode writer)
    {
        await database.StopStandbyAsync();
        for (var i = 0; i < 20; i++) await Put(writer, "key", $"lost {i}");
        database.CrashPrimary();
        await database.PromoteAsync();
    }

    private static async Task LoseWrites(PostgresPair database, IReadOnlyList<LocalNode> nodes)
    {
        await FailOver(database, nodes[0]);
        foreach (var node in nodes)
            await Until(() => $"the loss was not noticed: {LogTail(node)}", async () =>
                !await Kv.TryPut(node.Http, "probe", "1") && HasLogged(node, GoneBack));
    }

    private static bool HasLogged(LocalNode node, string text) => File.ReadAllText(node.LogFile).Contains(text);

    private static Task Put(LocalNode node, string key, string value) => Until(() => LogTail(node), () => Kv.TryPut(node.Http, key, value));

    private static string DataOf(LocalNode node) => Path.Combine(node.Folder, "data");

    private async Task<string> Run(int expectedCode, LocalNode node, params string[] arguments)
    {
        var program = LocalNodeProcess.CommandOf(AppContext.BaseDirectory);
        var (code, output) = await Programs.Run(Folder, [.. program, .. arguments, "--config", node.ConfigFile]);
        Assert.True(code == expectedCode, $"{string.Join(' ', arguments)} exited with code {code}: {output}");
        return output;
    }
}
