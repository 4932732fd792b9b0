using System.Net.Http.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli.Tests;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// What a released program left on a disk opens, and is asked what that program was asked then: the answers are the same. The folders and
/// answers are in stores/; <c>record</c> makes those of another commit, and <c>record-service</c> those of an embedded service.
/// COMMIT.tar.gz of 350cb5b and later came with those releases: a lone node's folder, its configuration, and the keys that it served.
/// </summary>
public sealed class ReleasedDataTests : NodeTestBase
{
    [Theory]
    [InlineData("b0876f8")]
    [FullData("a534204-sql")]
    [InlineData("a534204-log", "akkapaxos.journal=log", "akkapaxos.journal-log.segment-bytes=64KiB")]
    public async Task Its_data_opens_whole(string store, params string[] settings)
    {
        await Releases.Unpack(store, Folder);
        string[] arguments = [.. settings.SelectMany(s => (string[])["--set", s])];
        using var http = new HttpClient { BaseAddress = new Uri($"http://{Endpoint}") };
        var recorded = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "stores", $"{store}.json"))
            .Select(line => JsonNode.Parse(line)!).ToList();
        await WhileNodeRuns(async () =>
        {
            if (recorded.Count > 1) await LogIn();
            foreach (var exchange in recorded)
                Assert.Equal(Essence(exchange["answer"]!), Essence(await Ask((string)exchange["path"]!, exchange["request"]!)));
            await Ask("/v3/kv/put", JsonNode.Parse("""{"key":"bmV3","value":"b2xk"}""")!);
        }, arguments);
        Assert.Equal(settings.Length == 0, LastLog.Any(line => line.Contains("`akkapaxos journal convert --to log`")));
        await WhileNodeRuns(async () => Assert.Equal("b2xk",
            (string?)(await Ask("/v3/kv/range", JsonNode.Parse("""{"key":"bmV3"}""")!))["kvs"]![0]!["value"]), arguments);

        async Task LogIn()
        {
            var answer = await Ask("/v3/auth/authenticate", JsonNode.Parse("""{"name":"root","password":"of old"}""")!);
            http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", (string?)answer["token"]);
        }

        async Task<JsonNode> Ask(string path, JsonNode request)
        {
            using var response = await http.PostAsJsonAsync(path, request);
            var answer = await response.Content.ReadAsStringAsync();
            Assert.True(response.IsSuccessStatusCode, $"{path}: {answer}");
            return JsonNode.Parse(answer)!;
        }
    }

    [Fact]
    public async Task A_log_of_rules_0_leaves_no_history()
    {
        await Releases.Unpack("b0876f8", Folder);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{Endpoint}") };
        await WhileNodeRuns(async () =>
        {
            // The last write, of revision 65, is in the log and not in the snapshot.
            using var response = await http.PostAsync("/v3/kv/range", new StringContent("""{"key":"azAw","revision":"64"}"""));
            Assert.Contains("required revision has been compacted", await response.Content.ReadAsStringAsync());
        });
    }

    [Theory]
    [InlineData("350cb5b")]
    [InlineData("6e401e89")]
    [InlineData("9942fe50")]
    [InlineData("0efa1ac4")]
    [InlineData("9bb421a8")]
    [InlineData("03dd34c0")]
    [InlineData("a4c8fc2d")]
    public async Task The_store_of_a_release_opens_with_every_key_and_revision(string release)
    {
        await Releases.Unpack(release, Folder);
        await AssertServesExpectedKeys(revisionBump: 0, "--set", $"akkapaxos.data-directory=\"{Path.Combine(Data, "node-1")}\"");
    }

    /// <summary><c>record-store-backup</c> has saved the store of the test above.</summary>
    [Theory]
    [InlineData("03dd34c0")]
    [InlineData("a4c8fc2d")]
    public async Task A_backup_of_the_store_in_format_2_is_restored_with_every_key_and_revision(string release)
    {
        await Releases.Unpack(release, Folder);
        Directory.Delete(Data, recursive: true);
        var backup = Path.Combine(AppContext.BaseDirectory, "stores", $"{release}-store.backup");
        Assert.StartsWith("{\"format\":2,", File.ReadLines(backup).First());

        var restore = await CommandLine.Run("snapshot", "restore", backup, "--config", Config(), "--bump-revision", "1000");

        Assert.True(restore.Code == 0, restore.Error);
        await AssertServesExpectedKeys(revisionBump: 1000);
    }

    private async Task AssertServesExpectedKeys(long revisionBump, params string[] arguments)
    {
        var expected = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "expected.json")))!;
        using var http = new HttpClient { BaseAddress = new Uri($"http://{Endpoint}") };
        await WhileNodeRuns(async () =>
        {
            using var response = await http.PostAsync("/v3/kv/range", new StringContent("""{"key":"AA==","range_end":"AA=="}"""));
            var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
            Assert.Equal(expected["kvs"]!.ToJsonString(), answer["kvs"]!.ToJsonString());
            Assert.Equal($"{long.Parse($"{expected["revision"]}") + revisionBump}", (string?)answer["header"]!["revision"]);
        }, arguments);
    }

    /// <summary>Each group has a snapshot and a log tail. The second start reads what today's code made of them.</summary>
    [Fact]
    public async Task The_groups_composite_and_entities_of_350cb5b_open_with_every_value()
    {
        await Releases.Unpack("350cb5b-service", Folder);
        var expected = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "stores", "350cb5b-service.txt"));
        var (port, timeout) = (new Uri(Address).Port, TimeSpan.FromSeconds(60));
        var addedGroup = $"groups.a.state-machine = \"{typeof(ServiceOf350cb5b.Ledger).AssemblyQualifiedName}\"";
        foreach (var more in (string[])["", addedGroup])
        {
            var system = ServiceOf350cb5b.Start(Data, port, more);
            try
            {
                Assert.Equal(expected, await ServiceOf350cb5b.Read(system).WaitAsync(timeout));
                foreach (var (ledger, lines) in ServiceOf350cb5b.Ledgers.Zip(expected))
                    Assert.Equal($"{lines.Split('=')[1].Split(',', StringSplitOptions.RemoveEmptyEntries).Length + 1}",
                        await ServiceOf350cb5b.Append(system, ledger, "today").WaitAsync(timeout));
                expected = await ServiceOf350cb5b.Read(system).WaitAsync(timeout);
            }
            finally
            {
                await system.Terminate();
            }
        }
    }

    [Fact]
    public async Task What_a_later_release_has_written_ends_the_start()
    {
        await Releases.Unpack("a534204-sql", Folder);
        using (var journal = new SqliteConnection($"Data Source={Path.Combine(Data, "journal.db")};Pooling=False"))
        {
            journal.Open();
            using var later = journal.CreateCommand();
            later.CommandText = "UPDATE journal SET manifest = 'AcceptorAccepted/9' WHERE ordering = (SELECT MAX(ordering) FROM journal "
                + "WHERE manifest = 'AcceptorAccepted/2')";
            Assert.Equal(1, later.ExecuteNonQuery());
        }
        Assert.Matches("^akkapaxos: the stored data of its acceptor cannot be read: .*AcceptorAccepted/9.*; start the release "
            + "that wrote it$",
            await Refusal());
    }

    // Of an answer's header what is the store's: the rest is the node's.
    private static string Essence(JsonNode answer)
    {
        var essence = answer.DeepClone();
        essence["header"] = new JsonObject { ["revision"] = (string?)answer["header"]!["revision"] };
        return essence.ToJsonString();
    }
}
