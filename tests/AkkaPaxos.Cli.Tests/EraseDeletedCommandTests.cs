using System.Text.Json.Nodes;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

[Trait("Cost", "slow")]
public sealed class EraseDeletedCommandTests : NodeTestBase
{
    private async Task<string> Succeeds(params string[] arguments)
    {
        var outcome = await Run([.. arguments, "--endpoints", Endpoint]);
        Assert.True(outcome.Code == 0, outcome.Output + outcome.Error);
        return outcome.Output;
    }

    private bool IsOnDisk(string text) => Directory.EnumerateFiles(Data, "*", SearchOption.AllDirectories)
        .Any(file => File.ReadAllText(file, System.Text.Encoding.Latin1).Contains(text));

    [Fact]
    public async Task A_deleted_value_of_the_store_leaves_the_disk_once_it_is_compacted()
    {
        await WhileNodeRuns(async () =>
        {
            await Succeeds("put", "ann", "ann@example.org");
            await Succeeds("put", "bob", "bob@example.org");
            var revision = (string)JsonNode.Parse(await Succeeds("del", "ann", "--json"))!["header"]!["revision"]!;
            await Succeeds("compaction", revision);
            var output = await Succeeds("erase-deleted");
            Assert.Contains("note: group default: the store's history keeps earlier values until it is compacted", output);
            Assert.Matches("the data that was deleted before .* is erased\n$", output);
        });
        Assert.False(IsOnDisk("ann@example.org"));
        Assert.True(IsOnDisk("bob@example.org"));
    }

    [Fact]
    public async Task A_journal_of_another_plugin_is_reported_with_exit_code_1() => await WhileNodeRuns(async () =>
    {
        var outcome = await Run("erase-deleted", "--json", "--endpoints", Endpoint);
        Assert.Equal(1, outcome.Code);
        Assert.Contains("deleted data may remain", Assert.Single(outcome.ErrorLines));
        var result = JsonNode.Parse(outcome.Output)!;
        Assert.False((bool)result["isComplete"]!);
        Assert.Contains("its journal is another Akka.Persistence plugin", (string)result["problems"]![0]!);
    }, "--set", "akkapaxos.journal=sql");
}
