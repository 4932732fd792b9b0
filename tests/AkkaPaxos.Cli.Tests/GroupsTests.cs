using System.Text.Json.Nodes;
using AkkaPaxos.StateMachine;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>What an operator sees of a node with state machines beside the key-value store.</summary>
public sealed class GroupsTests : NodeTestBase
{
    public sealed class Echo : IEntity
    {
        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => operation;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query;

        public ReadOnlyMemory<byte> Save() => default;

        public void Restore(ReadOnlyMemory<byte> state)
        {
        }
    }

    public sealed class Echoes : DurableEntityStateMachine<Echo>;

    private static readonly string Machine = $"state-machine = \"{typeof(Echoes).FullName}, AkkaPaxos.Cli.Tests\"";

    [Fact]
    public Task Status_readiness_and_metrics_know_each_group() =>
        WhileNodeRuns(Config($"akkapaxos.groups.rooms {{ {Machine}, count = 2 }}"), async () =>
        {
            Assert.EndsWith("other groups (use --group to show one): rooms-1, rooms-2\n",
                (await Run("status", "--endpoints", Endpoint)).Output);
            var one = JsonNode.Parse((await Run("status", "--group", "rooms-2", "--json", "--endpoints", Endpoint)).Output)!["status"]!;
            Assert.Equal(("rooms-2", 1), ((string?)one["group"], (int)one["leader"]!));
            var none = await Run("status", "--group", "halls", "--endpoints", Endpoint);
            Assert.Equal(1, none.Code);
            Assert.EndsWith("node 1 has no group \"halls\": it has default, rooms-1, rooms-2", Assert.Single(none.ErrorLines));
            using var http = new HttpClient();
            Assert.Equal("[+]groups ok\nok\n", await http.GetStringAsync($"http://{Endpoint}/readyz/groups?verbose"));
            Assert.Contains("akkapaxos_leader{group=\"rooms-1\",node=\"1\"} 1", await http.GetStringAsync($"http://{Endpoint}/metrics"));
        });

    [Theory]
    [InlineData("snapshot", "restore")]
    [InlineData("recover", "--from")]
    public async Task No_folder_is_made_for_a_state_machine_with_files(string command, string word)
    {
        var refused = await Run(command, word, Folder, "--config", Config($"akkapaxos.{Machine}"));
        Assert.Equal(2, refused.Code);
        Assert.Contains("Echoes manages its own files", Assert.Single(refused.ErrorLines));
    }
}
