using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using Microsoft.Data.Sqlite;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;

namespace AkkaPaxos.Tests.Backup;

/// <summary>Embedded nodes that share the application's database.</summary>
[Trait("Cost", "full")]
public sealed class InPlaceRecoveryTests : PlacedTestBase
{
    private string Database => $"Data Source={Data("application.db")};Pooling=false";

    private static string Unplaced => Accounts(2, replicas: null);

    [Fact]
    public async Task A_running_node_is_fenced_and_recovered_without_its_directory()
    {
        var config = InDatabase(Cluster("node", 1, Unplaced))[0];
        Assert.Contains("check --from, the connection string", await Refusal(PaxosBackup.RecoverAsync(Data("node-1"), config)));
        var old = Start(config);
        await ExpectAfterDeposit(old, 1);
        Assert.Contains("is in use by process", await Refusal(PaxosBackup.RecoverAsync(Data("node-1"), config)));
        Assert.Contains("does not exist", await Refusal(PaxosBackup.RecoverAsync(Data("typo"), config)));
        await ExpectAfterDeposit(old, 2);

        Directory.Move(Data("node-1"), Data("other-container"));
        await PaxosBackup.RecoverAsync(Data("node-1"), config);
        await Paxos.GetAll(old)[0].Failed.WaitAsync(Soon);
        await Crash(old);
        await ExpectAfterDeposit(Start(config), 3);
    }

    [Theory]
    [InlineData("paxos-accounts-2-1-disk~%")]
    [InlineData("%-1-storage-records")]
    [InlineData("%-3-storage-records")]
    public async Task An_interrupted_recovery_is_repeated_and_has_the_writes_that_its_node_had_missed(string failingWrite)
    {
        var configs = InDatabase(Cluster("node", 3, Unplaced));
        var nodes = Array.ConvertAll(configs, Start);
        await ExpectAfterDeposit(nodes[0], 1);
        await SaveSnapshots(nodes);
        await Crash(nodes[0]);
        await ExpectAfterDeposit(nodes[1], 2);
        await Crash(nodes[1..]);

        Sql($"CREATE TRIGGER fault BEFORE INSERT ON journal WHEN NEW.persistence_id LIKE '{failingWrite}' "
            + "BEGIN SELECT RAISE(ABORT, 'no space'); END");
        Assert.Contains("run the command again", await Refusal(PaxosBackup.RecoverAsync(Data("node-1"), configs[0])));
        Assert.ThrowsAny<ConfigurationException>(() => DataFolder.RequireNoUnfinishedRestore(Data("node-1")));
        Sql("DROP TRIGGER fault");
        await PaxosBackup.RecoverAsync(Data("node-1"), configs[0]);
        await ExpectAfterDeposit(Array.ConvertAll(configs, Start)[2], 3);
    }

    [Fact]
    public async Task A_gap_ends_the_recovered_log()
    {
        var config = InDatabase(Cluster("node", 1, Group<ListMachine>("words")))[0];
        var old = Start(config);
        foreach (var word in (string[])["first", "second", "third", "fourth"]) await Add(old, "words", word);
        await Crash(old);
        Sql("DELETE FROM journal WHERE instr(message, CAST('second' AS BLOB))");

        var result = await PaxosBackup.RecoverAsync(Data("node-1"), config);
        Assert.Contains(result.Warnings, warning => warning.Contains("has a gap in its journal"));
        Assert.Equal("first", await Words(Start(config), "words"));
    }

    [Fact]
    public async Task A_node_with_corrupt_rows_is_left_out_also_if_the_application_has_only_a_journal()
    {
        var configs = InDatabase(Cluster("node", 3, Group<ListMachine>("words")), snapshots: "");
        var nodes = Array.ConvertAll(configs, Start);
        await Add(nodes[0], "words", "kept");
        foreach (var node in nodes) await Words(node, "words");
        await SaveSnapshots(nodes);
        await Crash(nodes);
        Sql("UPDATE journal SET message = x'ffff' WHERE persistence_id IN ('paxos-words-1-acceptor', 'paxos-words-1-disk')");

        var result = await PaxosBackup.RecoverAsync(Data("node-1"), configs[0]);
        Assert.Contains(result.Warnings, warning => warning.Contains("is recovered without node 1"));
        Assert.True(result.Groups[0].ReplayedSlots < result.Groups[0].SlotOut - 1, "the snapshot was not used");
        Assert.Equal("kept", await Words(Array.ConvertAll(configs, Start)[0], "words"));
    }

    [Fact]
    public async Task Placed_entities_are_collected_from_all_nodes_and_their_state_files()
    {
        var configs = InDatabase(Placed("node", 4, Accounts(4)));
        var nodes = Array.ConvertAll(configs, Start);
        await Settled(nodes);
        await ExpectAfterDeposit(nodes[0], 1);
        await PaxosBackup.SaveToFileAsync(nodes[0], BackupPath, cancellationToken: Soon);
        await ExpectAfterDeposit(nodes[0], 2);
        await Task.WhenAll(nodes.Select(node => node.Terminate()));
        foreach (var id in (int[])[2, 3, 4]) Directory.Move(Data($"node-{id}"), Data($"old-{id}"));

        var options = new RestoreOptions { OtherDirectories = [Data("old-2")] };
        var fewer = With("akkapaxos.groups.accounts.count = 2", configs[0]);
        Assert.Contains("count to 4", await Refusal(PaxosBackup.RecoverAsync(Data("node-1"), fewer, options)));
        Assert.Equal(4, (await PaxosBackup.RecoverAsync(Data("node-1"), configs[0], options)).Groups.Count);
        nodes = Array.ConvertAll(configs, Start);
        await Settled(nodes);
        await ExpectAfterDeposit(nodes[3], 3);
    }

    private static async Task ExpectAfterDeposit(ActorSystem node, int total) => Assert.Equal(Enumerable.Repeat(total, 12),
        await Task.WhenAll(Enumerable.Range(0, 12).Select(id => AccountsOf(node)[$"{id}"].SubmitAsync(new Deposit(1)))));

    private static Task SaveSnapshots(ActorSystem[] nodes) =>
        Task.WhenAll(nodes.SelectMany(node => Paxos.GetAll(node)).Select(group => group.SaveSnapshotAsync(Soon)));

    private static Task Crash(params ActorSystem[] nodes)
    {
        foreach (var node in nodes) ((ExtendedActorSystem)node).Guardian.Stop();
        return Task.WhenAll(nodes.Select(node => node.WhenTerminated));
    }

    private Config[] InDatabase(Config[] configs, string? snapshots = null)
    {
        Sql("PRAGMA journal_mode = WAL");
        return Array.ConvertAll(configs, config => With($"""
            akkapaxos.storage = host
            {Plugin("journal", "Journal.SqlWriteJournal")}
            {snapshots ?? Plugin("snapshot-store", "Snapshot.SqlSnapshotStore")}
            """, config));
    }

    private string Plugin(string store, string name) => $$"""
        akka.persistence.{{store}} {
          plugin = "akka.persistence.{{store}}.sql"
          sql {
            class = "Akka.Persistence.Sql.{{name}}, Akka.Persistence.Sql"
            connection-string = {{HoconText.Quote(Database)}}
            provider-name = "SQLite.MS"
            auto-initialize = true
            circuit-breaker.call-timeout = 60s
          }
        }
        """;

    private void Sql(string statement)
    {
        using var connection = new SqliteConnection(Database);
        connection.Open();
        StoreFiles.Ask(connection, statement);
    }
}
