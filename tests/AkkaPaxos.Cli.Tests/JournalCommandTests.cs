using System.Text.Json.Nodes;
using AkkaPaxos.Journal;
using Microsoft.Data.Sqlite;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>
/// Converts a node's journal from one kind to the other, and checks that a node never begins an empty journal beside its old one.
/// </summary>
[Trait("Cost", "slow")]
public sealed class JournalCommandTests : NodeTestBase
{
    private static readonly string[] Small = ["--set", "akkapaxos.journal-log.segment-bytes=1 MiB"];

    private static string[] On(string journal) => ["--set", $"akkapaxos.journal={journal}", .. Small];

    private string Log => Path.Combine(Data, "log");

    private string Sql => Path.Combine(Data, "journal.db");

    private async Task Put(string key, string value) => Assert.Equal(0, (await Run("put", key, value, "--endpoints", Endpoint)).Code);

    private async Task Has(string key, string value) =>
        Assert.Equal($"{key}\n{value}\n", (await Run("get", key, "--endpoints", Endpoint)).Output);

    /// <summary>Runs the node on a journal of one kind, and writes some values.</summary>
    private async Task RunOn(string journal, params string[] keys)
    {
        await WhileNodeRuns(
            async () =>
            {
                foreach (var key in keys) await Put(key, $"value of {key}");
            },
            On(journal));
        SqliteConnection.ClearAllPools();
    }

    private async Task<CommandLine.Outcome> Convert(string to)
    {
        var outcome = await Run(["journal", "convert", "--to", to, "--config", Config(), .. Small]);
        SqliteConnection.ClearAllPools();
        return outcome;
    }

    [Fact]
    public async Task A_journal_goes_from_one_kind_to_the_other_and_back_with_all_that_is_in_it()
    {
        string[] keys = [.. Enumerable.Range(0, 12).Select(i => $"k{i}")];
        await RunOn("sql", keys);
        var converted = await Convert("log");
        Assert.True(converted.Code == 0, converted.Error);
        Assert.Contains("set akkapaxos.journal = log", converted.Output);
        Assert.False(File.Exists(Sql));
        Assert.Single(Directory.EnumerateFiles(Data, "journal.db.converted-*"));

        await WhileNodeRuns(
            async () =>
            {
                foreach (var key in keys) await Has(key, $"value of {key}");
                await Put("on the log", "1");
                using var http = new HttpClient();
                var durability = JsonNode.Parse(await http.GetStringAsync($"http://{Endpoint}/status"))!["durability"]!;
                Assert.Equal("full", (string?)durability["level"]);
                Assert.StartsWith($"journal in {Log}: segments of 1 MiB, fsync at each commit; snapshots in ",
                    (string?)durability["detail"]);
            },
            Small); // it finds the kind by itself

        SqliteConnection.ClearAllPools();
        long acceptor;
        using (var log = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(1 << 20)))
            acceptor = log.Index.Highest("paxos-default-1-acceptor");
        converted = await Convert("sql");
        Assert.True(converted.Code == 0, converted.Error);
        Assert.False(Directory.Exists(Log));
        using (var sql = SqlJournalFile.Open(Sql)) Assert.Equal(acceptor, sql.Highest("paxos-default-1-acceptor"));
        await WhileNodeRuns(
            async () =>
            {
                foreach (var key in keys) await Has(key, $"value of {key}");
                await Has("on the log", "1");
                await Put("again in SQL", "1");
            },
            On("sql"));
    }

    [Theory]
    [InlineData("log")]
    [FullData("sql")]
    public async Task A_dump_has_the_slots_in_order_with_their_operations(string journal)
    {
        await RunOn(journal, "a", "b");
        var slots = await Dump("--kv");
        Assert.Equal(Enumerable.Range(1, slots.Count), slots.Select(s => (int)s["slot"]!));
        Assert.Equal(["YQ==", "Yg=="], slots.SelectMany(s => s["commands"]!.AsArray()).Select(c => $"{c!["operation"]!["put"]!["key"]}"));
        var last = Assert.Single(await Dump("--from", $"{slots.Count}", "--group", "default"));
        Assert.Equal("b", Kv.Operation.Parser.ParseFrom(System.Convert.FromBase64String($"{last["commands"]![0]!["operation"]}"))
            .Put.Key.ToStringUtf8());
        Assert.Equal(new Outcome(2, "", "akkapaxos: --group: specify one of the journal's groups: default\n"),
            await Run("journal", "dump", "--config", Config(), "--group", "orders"));

        async Task<List<JsonNode>> Dump(params string[] options) =>
            [.. (await Run(["journal", "dump", "--config", Config(), .. options])).Output
                .Trim().Split('\n').Select(l => JsonNode.Parse(l)!)];
    }

    [Fact]
    public async Task A_group_that_has_moved_away_is_verified_and_has_nothing_to_dump()
    {
        Directory.CreateDirectory(Data);
        string[] erased = ["paxos-accounts-1-7-acceptor", "paxos-accounts-1-7-disk"];
        using (var log = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(1 << 20)))
        {
            log.Commit([.. erased.Select(id => new LogEntry(id, 1, 1, 4053, "", "", "w", [1]))]);
            log.Commit([.. erased.Append("paxos-accounts-2-7-acceptor").Select(id => new LogDeletion(id, 1, 1))]);
        }
        Assert.StartsWith("ok: 0 entries of 3 actors", (await Run("journal", "verify", "--data-directory", Data)).Output);
        Assert.Equal(new Outcome(1, "",
            "akkapaxos: the journal has no log of group accounts-1: its node has deleted the groups that moved to other nodes\n"),
            await Run("journal", "dump", "--data-directory", Data, "--group", "accounts-1"));
        Assert.Equal(new Outcome(0, "", ""), await Run("journal", "dump", "--data-directory", Data));
    }

    [Fact]
    public async Task An_actor_of_which_all_is_deleted_keeps_its_number()
    {
        Directory.CreateDirectory(Data);
        using (var log = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(1 << 20)))
        {
            log.Commit([new LogEntry("a", 1, 1, 4053, "LeaderRound/2", "", "w", [1]),
                new LogEntry("gone", 1, 1, 4053, "", "", "w", [2]), new LogEntry("gone", 2, 1, 4053, "", "", "w", [3])]);
            log.Commit([new LogDeletion("gone", 2, 2)]);
        }
        Assert.Equal(0, (await Run("journal", "convert", "--to", "sql", "--data-directory", Data)).Code);
        SqliteConnection.ClearAllPools();
        using (var writers = new JournalWriters(NodeConfig.Of(AkkaPaxos.Node.HoconFile.Load(Config(), []))
            .WithFallback(AkkaPaxos.Node.PaxosSettings.DefaultConfig())))
        {
            await writers.Start("gone");
            Assert.Equal(["gone wrote"], await writers.Write("gone")); // the entry after the two that were deleted
            Assert.Equal(["gone wrote"], await writers.Write("gone"));
            await writers.Delete("gone", long.MaxValue);
        }
        SqliteConnection.ClearAllPools();
        using (var sql = SqlJournalFile.Open(Sql)) Assert.Equal((4, 1), (sql.Highest("gone"), sql.Highest("a")));
        Assert.Equal(0, (await Run("journal", "convert", "--to", "log", "--data-directory", Data)).Code);
        using var again = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(LogJournalSettings.DefaultSegmentBytes));
        Assert.Equal((4, 4), (again.Index.Highest("gone"), again.Index.DeletedTo("gone")));
        Assert.Single(again.Index.Find("a", 0, long.MaxValue, 10));
    }

    [Fact]
    public async Task Events_keep_their_tags()
    {
        Directory.CreateDirectory(Data);
        var untagged = new LogEntry("a", 2, 1, 4053, "LeaderRound/2", "", "w", [1]);
        LogEntry[] entries = [untagged with { SequenceNr = 1, Tags = ["blue", "green"] }, untagged];
        using (var log = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(1 << 20))) log.Commit(entries);
        foreach (var kind in (string[])["sql", "log"])
        {
            var converted = await Run("journal", "convert", "--to", kind, "--data-directory", Data);
            Assert.True(converted.Code == 0, converted.Error);
            SqliteConnection.ClearAllPools();
        }
        using var again = SegmentedLog.Open(new DiskFolder(Log, sync: true), LogSettings.Of(LogJournalSettings.DefaultSegmentBytes));
        var read = new List<LogEntry>();
        SegmentedLog.Read(again.Index.Find("a", 0, long.MaxValue, 10), "a", read.Add);
        Assert.Equal(entries, read);
        Assert.Single(again.Index.FindTagged("green", 0, long.MaxValue, 10));
    }

    [Theory]
    [InlineData("sql", "log", "a SQLite journal")]
    [FullData("log", "sql", "a log journal")]
    public async Task A_node_does_not_begin_an_empty_journal_beside_its_old_one(string old, string other, string words)
    {
        await RunOn(old, "key");
        var refusal = await Refusal(On(other));
        Assert.Contains($"akkapaxos.data-directory {Data} contains {words} with entries, but akkapaxos.journal = {other}", refusal);
        Assert.Contains($"akkapaxos journal convert --to {other}", refusal);
        await WhileNodeRuns(() => Has("key", "value of key"), On(old));
    }

    [Theory]
    [InlineData("sql", "log")]
    [FullData("log", "sql")]
    [Trait("Cost", "full")]
    public async Task A_conversion_that_was_cut_off_leaves_a_node_that_starts(string old, string other)
    {
        await RunOn(old, "key");
        var (from, to) = old == "sql" ? (Sql, Log) : (Log, Sql);

        // The conversion stopped while the new journal was being built, or when it was complete.
        foreach (var ending in (string[])[".building", ".ready"])
        {
            File.WriteAllText(Sql + ending, "half");
            Directory.CreateDirectory(Log + ending);
            await WhileNodeRuns(() => Has("key", "value of key"), On(old));
            Assert.False(Directory.Exists(Log + ending) || File.Exists(Sql + ending), "it was left");
        }
        SqliteConnection.ClearAllPools();

        // The conversion stopped when the old journal had been renamed away, and the new one did not have its name yet.
        Assert.Equal(0, (await Convert(other)).Code);
        Directory.Move(to, $"{to}.ready");
        Assert.Contains("akkapaxos journal convert", await Refusal(On(old)));
        Directory.Move(to, $"{to}.ready");
        await WhileNodeRuns(() => Has("key", "value of key"), On(other));
        Assert.False(File.Exists(from) || Directory.Exists(from));
    }

    private static async Task Refused(int code, string what, params string[] arguments)
    {
        var outcome = await Run(["journal", "convert", .. arguments]);
        Assert.Equal(code, outcome.Code);
        Assert.Contains(what, Assert.Single(outcome.ErrorLines));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task What_cannot_be_converted_is_refused_in_one_line()
    {
        await Refused(2, "with --config or --data-directory", "--to", "log");
        await Refused(2, $"directory {Data} does not exist", "--to", "log", "--data-directory", Data);
        Directory.CreateDirectory(Data);
        await Refused(1, "there is no journal in", "--to", "log", "--data-directory", Data);
        await Refused(2, "akkapaxos.journal-log.directory is set", "--to", "log", "--config", Config(), "--set",
            "akkapaxos.journal-log.directory=elsewhere");
        await RunOn("sql", "key");
        await Refused(1, "is already a SQLite journal: set akkapaxos.journal = sql", "--to", "sql", "--data-directory", Data);
        await WhileNodeRuns(() => Refused(2, $"is in use by process {Environment.ProcessId}", "--to",
            "log", "--data-directory", Data), On("sql"));
        SqliteConnection.ClearAllPools();

        // An entry of the journal is damaged.
        File.Copy(Sql, $"{Sql}.kept");
        Assert.Equal(0, (await Run("journal", "convert", "--to", "log", "--data-directory", Data)).Code);
        File.Move($"{Sql}.kept", Sql);
        await Refused(1, "has journals in both formats", "--to", "log", "--data-directory", Data);
        Assert.Contains("contains a log journal with entries", await Refusal(On("sql")));
        File.Delete(Sql);
        var segment = Directory.EnumerateFiles(Log, "*.log").Order().First();
        var bytes = File.ReadAllBytes(segment);
        bytes[8192 + 40] ^= 1;
        File.WriteAllBytes(segment, bytes);
        await Refused(1, $"nothing was changed: journal file {segment} is corrupt", "--to",
            "sql", "--data-directory", Data);
        Assert.Contains($"journal file {segment} is corrupt at offset 8192", await Refusal(On("log")));
    }

    private Task<CommandLine.Outcome> Look(params string[] how) => Run(["journal", .. how, "--config", Config(), .. Small]);

    [Theory]
    [FullData("sql", "SQLite journal, ")]
    [InlineData("log", "log journal, segments 1 to 1, ")]
    public async Task What_is_in_a_journal_is_shown_and_all_of_it_reads_back(string journal, string words)
    {
        await RunOn(journal, "a", "b", "c");
        var (stats, verified) = (await Look("stats"), await Look("verify"));
        Assert.Equal((0, 0), (stats.Code, verified.Code));
        Assert.StartsWith($"{(journal == "log" ? Log : Sql)}: {words}", stats.Output);
        var rows = stats.Output.Split('\n').Where(line => line.Contains("paxos-default-1-"))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries)).ToList();
        Assert.Equal(["paxos-default-1-acceptor", "paxos-default-1-disk", "paxos-default-1-leader"], rows.Select(row => row[1]));
        // On a busy machine a leader may have begun again.
        Assert.Matches("^AcceptorAccepted [0-9]+, AcceptorPromised [1-9][0-9]*, SlotsExecuted [1-9][0-9]*$", rows[0][6]);
        Assert.Equal("ClusterFounded 1, DiskMarked 1, DiskStarted 1, FoundingRecorded 1, StartWelcomed 1", rows[1][6]);
        Assert.Matches("^LeaderRound [1-9][0-9]*$", rows[2][6]);
        Assert.Equal(long.Parse(rows[0][4]) - long.Parse(rows[0][3]) + 1, long.Parse(rows[0][2]));
        var entries = rows.Sum(row => long.Parse(row[2]));
        Assert.StartsWith($"ok: {entries} entries of 3 actors verified (", verified.Output);
        Assert.Equal($$"""{"entries":{{entries}},"actors":3}""", (await Look("verify", "--json")).Output.TrimEnd());
        var actors = (await Look("stats", "-w", "json")).Output.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!);
        Assert.Equal(rows.Select(row => (row[1], row[2])), actors.Select(actor => ($"{actor["actor"]}", $"{actor["entries"]}")));
        await WhileNodeRuns(() => Has("a", "value of a"), On(journal));
    }

    [Fact]
    public async Task What_does_not_read_back_is_named()
    {
        await RunOn("sql", "a", "b", "c");
        Break("UPDATE journal SET message = zeroblob(length(message)) WHERE persistence_id = 'paxos-default-1-acceptor' AND "
            + "sequence_number = 2");
        await IsBroken($"{Sql} is corrupt: entry 2 of paxos-default-1-acceptor cannot be read: ");
        Break("DELETE FROM journal WHERE persistence_id = 'paxos-default-1-acceptor' AND sequence_number = 2");
        await IsBroken($"{Sql} is corrupt: entries of paxos-default-1-acceptor between 1 and 3 are missing");
        Directory.Delete(Data, recursive: true); // the next journal needs snapshots of its own

        await RunOn("log", "a", "b", "c");
        var segment = Directory.EnumerateFiles(Log, "*.log").Order().First();
        var bytes = File.ReadAllBytes(segment);
        bytes[8192 + 40] ^= 1;
        File.WriteAllBytes(segment, bytes);
        await IsBroken($"{Log} is corrupt: journal file {segment} is corrupt at offset 8192");
        Assert.Equal(1, (await Look("stats")).Code);

        async Task IsBroken(string how)
        {
            var outcome = await Look("verify");
            Assert.Equal(1, outcome.Code);
            Assert.Contains(how, Assert.Single(outcome.ErrorLines));
        }

        void Break(string sql)
        {
            using (var connection = new SqliteConnection($"Data Source={Sql};Pooling=False"))
            {
                connection.Open();
                using var command = connection.CreateCommand();
                command.CommandText = sql;
                Assert.Equal(1, command.ExecuteNonQuery());
            }
        }
    }

    [Fact]
    public async Task Without_waiting_for_the_disk_a_log_is_said_not_to_be_durable()
    {
        Assert.Contains("akkapaxos.journal-log.sync must be on", await Refusal([.. On("log"), "--set", "akkapaxos.journal-log.sync=off"]));
        await WhileNodeRuns(
            async () => Assert.Contains($"node 1: durability is relaxed: journal in {Log}: segments of 1 MiB, no fsync",
                (await Run("status", "--endpoints", Endpoint)).Output),
            [.. On("log"), "--set", "akkapaxos.durability=relaxed"]);
    }
}
