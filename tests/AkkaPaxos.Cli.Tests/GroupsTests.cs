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
            Assert.Contains("node 1 has no placement", Assert.Single((await Run("drain", "1", "--endpoints", Endpoint)).ErrorLines));
            using var http = new HttpClient();
            Assert.Equal("[+]groups ok\nok\n", await http.GetStringAsync($"http://{Endpoint}/readyz/groups?verbose"));
            Assert.Contains("akkapaxos_leader{group=\"rooms-1\",node=\"1\"} 1", await http.GetStringAsync($"http://{Endpoint}/metrics"));
        });

    [Fact, Trait("Cost", "full")]
    public Task Placed_groups_run_beside_the_store_and_member_commands_leave_them_out() =>
        WhileNodeRuns(Config($"akkapaxos {{ groups.rooms {{ {Machine}, count = 2, replicas = 1 }}, placement.replicas = 1 }}"), async () =>
        {
            CommandLine.Outcome status = null!;
            await Eventually.Holds(async () => (status = await Run("status", "--endpoints", Endpoint)).Code == 0, () => status.Error);
            Assert.Contains("| leader ", status.Output);
            Assert.EndsWith("3 groups: 3 healthy; 0 moving (--all-groups lists every group)\n", status.Output);
            Assert.DoesNotContain("other groups", status.Output);
            Assert.Equal("node 1 is the leader\n", (await Run("move-leader", "1", "--all-groups", "--endpoints", Endpoint)).Output);
            Assert.Contains("node 1 cannot be drained", Assert.Single((await Run("drain", "1", "--endpoints", Endpoint)).ErrorLines));
            using var http = new HttpClient();
            Assert.Equal("[+]placement ok\nok\n", await http.GetStringAsync($"http://{Endpoint}/readyz/placement?verbose"));

            await Run("user", "add", "root:secret", "--endpoints", Endpoint);
            await Run("user", "grant-role", "root", "root", "--endpoints", Endpoint);
            Assert.Equal(0, (await Run("auth", "enable", "--endpoints", Endpoint)).Code);
            Assert.Contains("user name is empty", (await Run("drain", "1", "--undo", "--endpoints", Endpoint)).Error);
            Assert.Equal("node 1 can hold groups again\n",
                (await Run("drain", "1", "--undo", "--user", "root:secret", "--endpoints", Endpoint)).Output);
        });

    [Fact, Trait("Cost", "full")]
    public async Task Snapshot_commands_cover_all_groups_even_without_their_classes()
    {
        var (all, rooms, groups) = ($"{Folder}/all", $"{Folder}/rooms", $"akkapaxos.groups.rooms {{ {Machine}, count = 2 }}");
        await WhileNodeRuns(Config(groups), async () =>
        {
            await Run("put", "a", "1", "--endpoints", Endpoint);
            Assert.StartsWith($"saved {all}: groups default, rooms-1, rooms-2, ",
                (await Run("snapshot", "save", all, "--endpoints", Endpoint)).Output);
            Assert.StartsWith($"saved {rooms}: groups rooms-1, rooms-2, ",
                (await Run("snapshot", "save", rooms, "--group", "rooms", "--endpoints", Endpoint)).Output);
            Assert.Contains("has no group \"halls\"",
                (await Run("snapshot", "save", rooms, "--group", "halls", "--endpoints", Endpoint)).Error);
        });
        var status = (await Run("snapshot", "status", all)).Output;
        Assert.StartsWith("{\"groups\":[{\"name\":\"rooms-1\",", (await Run("snapshot", "status", rooms, "--json")).Output);
        Assert.Matches("group default, before slot [0-9]+, revision 2, 1 keys, ", status);
        Assert.Contains($"{all}: group rooms-2, before slot ", status);

        Directory.Move(Data, $"{Folder}/old");
        var withoutClass = Config(groups.Replace("AkkaPaxos.Cli.Tests\"", "Missing\""));
        var refused = await Run("recover", "--from", $"{Folder}/old", "--config", withoutClass);
        Assert.Equal(2, refused.Code);
        Assert.EndsWith("run that service with the arguments `paxos recover --from DIR`", Assert.Single(refused.ErrorLines));
        var restored = await Run("snapshot", "restore", all, "--config", withoutClass);
        Assert.True(restored.Code == 0, restored.Error);
        Assert.Contains($"warning: group rooms-2 of {all} is intact, but this program lacks its state machine's class", restored.Error);
        await WhileNodeRuns(Config(groups), async () =>
        {
            Assert.Equal("a\n1\n", (await Run("get", "a", "--endpoints", Endpoint)).Output);
            Assert.Equal(0, (await Run("snapshot", "save", all, "--endpoints", Endpoint)).Code); // every group serves
            File.Move($"{all}.previous", $"{all} of the old cluster");
            Assert.StartsWith($"warning: {all} no longer has group default, so the earlier file is kept as {all}.previous",
                (await Run("snapshot", "save", all, "--group", "rooms", "--endpoints", Endpoint)).Error);
            Assert.Contains("group default, ", (await Run("snapshot", "status", $"{all}.previous")).Output);
            Assert.DoesNotContain("group default, ", (await Run("snapshot", "status", all)).Output);
        });
    }
}
