using System.Text.Json.Nodes;
using AkkaPaxos.Consensus;
using Microsoft.Data.Sqlite;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Saves a cluster's state in a file, shows it, and starts another cluster from it.</summary>
[Trait("Cost", "slow")]
public sealed class SnapshotCommandTests : NodeTestBase
{
    private string Backup => Path.Combine(Folder, "backup.snapshot");

    private async Task Put(string key, string value) => Assert.Equal(0, (await Run("put", key, value, "--endpoints", Endpoint)).Code);

    private async Task Has(string key, string value) =>
        Assert.Equal($"{key}\n{value}\n", (await Run("get", key, "--endpoints", Endpoint)).Output);

    /// <summary>The round of the epoch that clients see now.</summary>
    private async Task<long> EpochRound()
    {
        using var http = new HttpClient();
        using var answer = await http.PostAsync($"http://{Endpoint}/v3/kv/range",
            new StringContent("""{"key":"aw==","with_epoch":true}"""));
        return Ballot.OfEpoch(long.Parse((string)JsonNode.Parse(await answer.Content.ReadAsStringAsync())!["header"]!["epoch"]!)).Round;
    }

    private async Task<string> Said(params string[] arguments)
    {
        var outcome = await Run(["snapshot", .. arguments]);
        Assert.True(outcome.Code == 0, outcome.Error);
        return outcome.Output;
    }

    private static async Task Refused(int code, string what, params string[] arguments)
    {
        var outcome = await Run(["snapshot", .. arguments]);
        Assert.Equal(code, outcome.Code);
        Assert.Contains(what, Assert.Single(outcome.ErrorLines));
    }

    /// <summary>With a snapshot each five slots a part of the state is in a snapshot, and the rest as the acceptor accepted it.</summary>
    [Theory]
    [InlineData("sql", "log", 5)]
    [FullData("log", "sql", 1000)]
    public async Task What_one_disk_has_of_a_lost_cluster_another_one_begins_with(string journal, string otherJournal, int snapshotSlots)
    {
        await WhileNodeRuns(
            async () =>
            {
                for (var i = 0; i < 23; i++) await Put($"k{i}", $"value {i}");
            },
            "--set", $"akkapaxos.journal={journal}", "--set", $"akkapaxos.snapshot.slots={snapshotSlots}");
        SqliteConnection.ClearAllPools();
        var (lost, other) = ($"{Data} lost", $"akkapaxos.journal={otherJournal}");
        Directory.Move(Data, lost);
        // The folder once had another group, which came first and has no data.
        await File.WriteAllTextAsync(Path.Combine(lost, "node.lock"), "node 1 of group audit\n");
        await File.WriteAllTextAsync(Path.Combine(lost, "node.groups"), "audit\ndefault\n");
        var outcome = await Run("recover", "--from", lost, "--config", Config(), "--set", other);
        Assert.True(outcome.Code == 0, outcome.Error);
        Assert.Matches($"^recovered {Data} from {lost}\ngroup default: next slot [0-9]+, including [0-9]+ accepted slots from the journal",
            outcome.Output);
        Assert.Contains("the store continues at revision 1000000024", outcome.Output);
        SqliteConnection.ClearAllPools();
        await WhileNodeRuns(
            async () =>
            {
                for (var i = 0; i < 23; i++) await Has($"k{i}", $"value {i}");
                await Put("k23", "goes on");
                Assert.InRange(await EpochRound(), 1_000_002, 1_250_000);
            },
            "--set", other);

        SqliteConnection.ClearAllPools();
        Assert.Contains("is not empty",
            Assert.Single((await Run("recover", "--from", lost, "--config", Config(), "--set", other)).ErrorLines));
        File.Delete(Path.Combine(lost, "node.lock"));
        Assert.Contains("cannot tell which node owned",
            Assert.Single((await Run("recover", "--from", lost, "--config", Config(), "--set", other)).ErrorLines));
    }

    [Theory]
    [InlineData("log", "sql")]
    [FullData("sql", "log")]
    public async Task What_a_cluster_had_acknowledged_another_one_begins_with(string journal, string otherJournal)
    {
        await WhileNodeRuns(
            async () =>
            {
                for (var i = 0; i < 20; i++) await Put($"k{i}", $"value {i}");
                Assert.StartsWith($"saved {Backup}: state before slot ", await Said("save", Backup, "--endpoints", Endpoint));
                await Put("k3", "too late");
            },
            "--set", $"akkapaxos.journal={journal}");
        Assert.False(File.Exists($"{Backup}.part"));
        var status = await Said("status", Backup);
        Assert.StartsWith($"{Backup}: group default, before slot ", status);
        Assert.Contains(", revision 21, 20 keys, ", status);

        SqliteConnection.ClearAllPools();
        var other = $"akkapaxos.journal={otherJournal}";
        await Refused(2, "is not empty: if no node needs", "restore", Backup, "--config", Config(), "--set", other);
        Directory.Delete(Data, recursive: true);
        Assert.StartsWith($"restored {Data} with ", await Said("restore", Backup, "--config", Config(), "--set", other));
        SqliteConnection.ClearAllPools();
        await WhileNodeRuns(
            async () =>
            {
                for (var i = 0; i < 20; i++) await Has($"k{i}", $"value {i}");
                // A client that saw the lost write at revision 22 would otherwise miss the next one, which would have that revision, too.
                var watch = await Run("watch", "--prefix", "k", "--rev", "23", "--endpoints", Endpoint);
                Assert.Equal(1, watch.Code);
                Assert.Contains("the required revision has been compacted", watch.Error);
                await Put("k20", "goes on");
                Assert.InRange(await EpochRound(), 1_000_002, 1_250_000);
            },
            "--set", other);
        SqliteConnection.ClearAllPools();
        await WhileNodeRuns(() => Has("k20", "goes on"), "--set", other);
        Assert.Contains(", revision 21, 20 keys, ", await Said("status", Backup)); // the restore has only read the file
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_second_restore_of_one_file_gives_higher_revisions_also_with_access_control()
    {
        string[] root = ["--endpoints", Endpoint, "--user", "root:secret"];
        await WhileNodeRuns(async () =>
        {
            foreach (var line in (string[])["user add root:secret", "role add root", "user grant-role root root", "auth enable"])
                Assert.Equal(0, (await Run([.. Words(line), "--endpoints", Endpoint])).Code);
            await Said(["save", Backup, .. root]);
        });
        var highest = 0L;
        for (var restore = 0; restore < 2; restore++)
        {
            SqliteConnection.ClearAllPools();
            Directory.Move(Data, $"{Data} {restore}");
            await Said("restore", Backup, "--config", Config());
            SqliteConnection.ClearAllPools();
            await WhileNodeRuns(async () =>
            {
                var revision = (long)JsonNode.Parse((await Run(["put", "k", "v", "-w", "json", .. root])).Output)!["header"]!["revision"]!;
                Assert.InRange(revision, highest + 1, 1L << 53);
                highest = revision;
            });
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Revision_and_epoch_are_raised_as_the_options_say()
    {
        await WhileNodeRuns(async () =>
        {
            await Put("k", "1");
            await Said("save", Backup, "--endpoints", Endpoint);
        });
        var again = $"{Backup} again";
        async Task<string> Restored(params string[] arguments)
        {
            SqliteConnection.ClearAllPools();
            Directory.Delete(Data, recursive: true);
            var said = await Said(["restore", Backup, "--config", Config(), .. arguments]);
            SqliteConnection.ClearAllPools();
            return said;
        }
        Assert.DoesNotContain("at revision", await Restored("--bump-revision", "0"));
        Assert.Contains("at revision", await Restored("--mark-compacted"));
        Assert.Contains("at revision 9,", await Restored("--bump-revision", "7", "--mark-compacted", "--bump-epoch", "2000000"));
        await WhileNodeRuns(async () =>
        {
            await Said("save", again, "--endpoints", Endpoint);
            Assert.InRange(await EpochRound(), 2_000_002, 2_250_000);
        });
        Assert.Contains(", revision 9, 1 keys, ", await Said("status", again));
        // The limit shows that the next restore counts from the epoch in the new backup.
        await Refused(2, "leaves too few epochs for later leaders: use at most 9103", "restore", again, "--config", Config(),
            "--bump-epoch", $"{long.MaxValue}", "--data-directory", $"{Data} again");
        foreach (var (wrong, why) in ((string[], string)[])[(["--bump-revision=-1"], "must be a non-negative number"),
            (["--bump-epoch", "0"], "--bump-epoch must be at least 1"),
            (["--bump-revision", "0", "--mark-compacted"], "--mark-compacted needs a --bump-revision above 0")])
        {
            var refused = await Run(["snapshot", "restore", Backup, "--config", Config(), .. wrong]);
            Assert.Equal(2, refused.Code);
            Assert.Contains(why, refused.ErrorLines[0]);
            Assert.Equal("akkapaxos: see akkapaxos snapshot restore --help", refused.ErrorLines[^1]);
        }
    }

    [Fact]
    public async Task What_is_no_snapshot_or_not_whole_is_refused_in_one_line()
    {
        await Refused(2, "cannot be read: ", "status", Backup);
        await File.WriteAllTextAsync(Backup, "no snapshot at all");
        await Refused(1, "is not a snapshot: the header line is missing or invalid; create a snapshot with `akkapaxos snapshot save`",
            "status", Backup);
        await Refused(1, "is not a snapshot", "restore", Backup, "--config", Config());
        // etcd's file, too, has a page's number, its kind and its size before the mark of a database of bbolt.
        await File.WriteAllBytesAsync(Backup, [.. new byte[16], 0xED, 0xDA, 0x0C, 0xED, .. new byte[4096]]);
        await Refused(1, "is an etcd snapshot, which this program cannot read: start etcd from it, and copy its data "
            + "with `akkapaxos import --from http://HOST:2379`", "restore", Backup, "--config", Config());
        await File.WriteAllTextAsync(Backup, "no snapshot at all");
        Assert.False(Directory.Exists(Data));
        await Refused(1, "no endpoint answers: ", "save", Backup, "--endpoints", Endpoint);
        Assert.Equal("no snapshot at all", await File.ReadAllTextAsync(Backup)); // a failed save leaves the old file

        byte[] ofEtcdctl = [];
        await WhileNodeRuns(
            async () =>
            {
                await Put("key", "value");
                await Said("save", Backup, "--endpoints", Endpoint);
                using var http = new HttpClient();
                using var response = await http.PostAsync($"http://{Endpoint}/v3/maintenance/snapshot", new StringContent("{}"));
                var lines = (await response.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
                ofEtcdctl = [.. lines.SelectMany(line => Convert.FromBase64String((string)JsonNode.Parse(line)!["result"]!["blob"]!))];
                await Refused(2, "cannot be written: ", "save", Path.Combine(Folder, "no folder", "x"), "--endpoints", Endpoint);
            });
        var bytes = await File.ReadAllBytesAsync(Backup);
        await File.WriteAllBytesAsync(Backup, ofEtcdctl);
        Assert.Contains(", revision 2, 1 keys, ", await Said("status", Backup));
        await File.WriteAllBytesAsync(Backup, ofEtcdctl[..^1]);
        await Refused(1, "is truncated or corrupt: ", "status", Backup);
        await File.WriteAllBytesAsync(Backup, bytes[..^3]);
        await Refused(1, "is truncated or corrupt: ", "status", Backup);
        bytes[^1] ^= 1;
        await File.WriteAllBytesAsync(Backup, bytes);
        await Refused(1, "is truncated or corrupt: ", "status", Backup);
        await Refused(1, "is truncated or corrupt: ", "restore", Backup, "--config", Config());
    }
}
