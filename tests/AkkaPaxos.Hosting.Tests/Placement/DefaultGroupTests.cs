using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Clusters of nodes that do not set <see cref="EntityOptions.Groups"/>.</summary>
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class DefaultGroupTests
{
    private const string Name = "accounts", Alone = "AkkaPaxos:Placement:Replicas=1", LostSoon = "AkkaPaxos:Placement:RepairAfter=5s";

    private readonly DepositLoad<Account> _load = new();

    private static Action<PaxosBuilder> Placed(int replicas, int groups = 0) =>
        paxos => paxos.AddEntities<Account>(options => (options.Name, options.Groups, options.Replicas) = (Name, groups, replicas));

    private static void WithLedger(PaxosBuilder paxos) => paxos.AddStateMachine<Ledger>(options => options.Replicas = 1);

    /// <summary>Node 1 has all placed groups. Node 2 has a configured id, and runs the accounts with a member list.</summary>
    private async Task StartWithMemberList(PlacedCluster cluster, int groups)
    {
        cluster.Declare = WithLedger;
        await cluster.Start(1);
        await cluster.Settled();
        await PlacedCluster.UntilAccepted(() => cluster.Placement(1).PauseMovesAsync());
        cluster.Declare += paxos => paxos.AddEntities<Account>(Name, groups);
        await cluster.Start(2, "AkkaPaxos:NodeId=2", $"AkkaPaxos:Groups:{Name}:Members:2={cluster.HostAndPort(2)}");
        await _load.Round(cluster[2]);
        await cluster.Settled();
        cluster.Declare = WithLedger;
    }

    private static Task Reaches(PlacedCluster cluster, int node, int nodes) =>
        cluster.Holds(() => cluster.Node(node).Placement!.State.Locations.Answers.Count == nodes);

    private static Task Reports(PlacedCluster cluster, int node, string text) => Eventually.Holds(
        async () => (await cluster.Placement(node).GetStatusAsync()).Problems.Any(problem => problem.Contains(text)), cluster.Describe);

    private async Task Verify(PlacedCluster cluster, int groups)
    {
        await cluster.Settled();
        foreach (var node in cluster.Running)
        {
            await _load.Verify(cluster[node]);
            Assert.Equal(groups, cluster.Map(node)!.Sets[Name].Count);
            Assert.Equal(groups, await cluster[node].Services.GetRequiredService<IReplicatedEntities<Account>>().GetGroupCountAsync());
        }
    }

    [Fact]
    public async Task New_types_get_the_recommended_number_and_can_be_regrouped_at_once()
    {
        await using var cluster = new PlacedCluster { Declare = Placed(3), Settings = ["AkkaPaxos:CallTimeout=10s"] };
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]); // before the bootstrap
        await Verify(cluster, DefaultCount.Recommended);

        await cluster.Regroup(2); // the nodes had assumed groups of these names at their start
        await _load.Round(cluster[2]);
        await cluster.Start(4);
        await _load.Verify(cluster[4]);

        cluster.Declare += paxos => paxos.AddEntities<AccountOnDisk>(options => options.Replicas = 1);
        await cluster.Start(5);
        await new DepositLoad<AccountOnDisk>().Round(cluster[5]);
        Assert.Equal(DefaultCount.Recommended, cluster.Map(5)!.Sets[nameof(AccountOnDisk)].Count);
    }

    [Theory, InlineData(3), InlineData(DefaultCount.Assumed), InlineData(DefaultCount.Assumed + 2)]
    public async Task Existing_type_keeps_its_number_at_a_new_node_and_in_a_restore(int groups)
    {
        await using var cluster = new PlacedCluster { Declare = Placed(1, groups), Settings = [Alone], Seeds = 1 };
        await cluster.Start(1);
        await cluster.Settled();
        await PlacedCluster.UntilAccepted(() => cluster.Placement(1).PauseMovesAsync());

        cluster.Declare = Placed(1);
        await cluster.Start(2);
        await _load.Round(cluster[2]); // the type's first use, before this node has a map
        await Verify(cluster, groups);
        await cluster.Stop(1);
        await cluster.Start(1);
        await Verify(cluster, groups);

        var (whole, part) = ($"{cluster.DataDirectory(1)}.whole", $"{cluster.DataDirectory(1)}.part");
        await PaxosBackup.SaveToFileAsync(cluster.Node(2).System, whole);
        await PaxosBackup.SaveToFileAsync(cluster.Node(2).System, part, [$"{Name}-1", $"{Name}-2"]);
        await cluster.Stop(1, 2);
        await using var restored = new PlacedCluster { Declare = Placed(1), Settings = [Alone], Seeds = 1, MayBootstrap = false };
        Assert.Contains($"has only 2 of the {groups} groups of {Name}", (await restored.Run(1, ["restore", part])).Text);
        Assert.Contains($"this node has {groups} of the {groups} groups", (await restored.Run(1, ["restore", whole])).Text);
        await restored.Start(1);
        await Verify(restored, groups);
    }

    [Fact]
    public async Task New_type_is_recovered_with_or_without_its_map_and_restored_in_shares()
    {
        const int Groups = DefaultCount.Recommended;
        await using var old = new PlacedCluster { Declare = Placed(1), Settings = [Alone], Seeds = 1 };
        await old.Start(1);
        await _load.Round(old[1]);
        await Verify(old, Groups);
        var backup = $"{old.DataDirectory(1)}.backup";
        await PaxosBackup.SaveToFileAsync(old.Node(1).System, backup);
        await old.Stop(1);

        await Fill(nodes: 1, "recover", "--from", old.DataDirectory(1));
        File.Delete(Path.Combine(old.DataDirectory(1), MapFile.Name));
        await Fill(nodes: 1, "recover", "--from", old.DataDirectory(1));
        await Fill(nodes: 2, "restore", backup);

        async Task Fill(int nodes, params string[] command)
        {
            await using var cluster = new PlacedCluster { Declare = Placed(1), Settings = [Alone], Seeds = nodes, MayBootstrap = false };
            int[] all = [.. Enumerable.Range(1, nodes)];
            foreach (var node in all)
                Assert.Contains($"this node has {Groups / nodes} of the {Groups} groups", (await cluster.Run(node, command)).Text);
            await cluster.StartAll(all);
            await Verify(cluster, Groups);
        }
    }

    [Fact]
    public async Task Member_list_keeps_its_number_and_serves_while_it_adopts_placement()
    {
        await using var cluster = new PlacedCluster { Declare = paxos => paxos.AddEntities<Account>(Name, 4), MayBootstrap = false };
        foreach (var node in (int[])[1, 2, 3]) await cluster.Start(node, cluster.Members(node, 3));
        await _load.Round(cluster[1]);
        cluster.Declare = Placed(3);
        foreach (var node in (int[])[3, 2, 1])
        {
            await cluster.Stop(node);
            await cluster.Start(node, cluster.Members(node, 3));
            await _load.Round(cluster[node]);
            await cluster.Ready(node);
        }
        await Verify(cluster, 4);
    }

    [Theory, InlineData(3), InlineData(DefaultCount.Recommended + 2)]
    public async Task Member_list_in_a_placed_cluster_keeps_its_number_if_an_empty_node_places_the_type_first(int groups)
    {
        await using var cluster = new PlacedCluster { Settings = [Alone], Seeds = 1 };
        await StartWithMemberList(cluster, groups);

        cluster.Declare += Placed(1);
        await cluster.Start(3);
        await cluster.Settled();
        await Reaches(cluster, 3, nodes: 3);
        await Reports(cluster, 3, $"{Name} has no groups yet, because node 2 at ");
        Assert.DoesNotContain(Name, cluster.Map(3)!.Sets.Keys);
        var waiting = _load.Round(cluster[3]);

        await cluster.Stop(2);
        await Reaches(cluster, 3, nodes: 2);
        await cluster.Start(2);
        await waiting;
        foreach (var node in (int[])[2, 3]) await _load.Verify(cluster[node]);
        Assert.Equal(groups, cluster.Map(3)!.Sets[Name].Count);
    }

    [Fact]
    public async Task New_type_waits_for_no_absent_node_that_has_registered_without_its_data()
    {
        await using var cluster = new PlacedCluster { Settings = [Alone, LostSoon], Seeds = 1 };
        await StartWithMemberList(cluster, groups: 1);
        await cluster.Start(3);
        await cluster.Settled();
        await cluster.Stop(3);

        cluster.Declare += paxos => paxos.AddEntities<Account>(options => (options.Name, options.Replicas) = ("first", 1));
        await cluster.Start(4);
        await new DepositLoad<Account>().Round(cluster[4]);
        Assert.Equal(DefaultCount.Recommended, cluster.Map(4)!.Sets["first"].Count);

        await cluster.Stop(2);
        cluster.Declare += paxos => paxos.AddEntities<AccountOnDisk>(options => (options.Name, options.Replicas) = ("new", 1));
        await cluster.Start(5);
        await new DepositLoad<AccountOnDisk>().Round(cluster[5]);
    }

    [Fact]
    public async Task Data_of_a_member_list_is_neither_passed_over_nor_erased_if_an_empty_node_sets_a_number()
    {
        await using var cluster = new PlacedCluster { Settings = [Alone, LostSoon], Seeds = 1 };
        await StartWithMemberList(cluster, groups: 2);

        cluster.Declare += Placed(1);
        await cluster.Start(3, $"AkkaPaxos:Groups:{Name}:Count=2");
        await cluster.Logged($"group {Name}-1 is not placed yet, because node 2 runs it with a member list");
        Assert.Empty(cluster.Held(3));

        await cluster.Stop(2);
        await cluster.Logged("has its data; start that node with");
        await cluster.Placement(3).ResumeMovesAsync();
        await cluster.Placement(3).DrainAsync("2");
        await cluster.Holds(() => cluster.Map(3)!.Groups[$"{Name}-1"].Stage == GroupStage.Established);
        await cluster.Start(2);
        await cluster.Logged($"it has data of group {Name}-1 from before placement, but other nodes have created that group empty");
    }

    [Theory]
    [InlineData(0, "may have its data; start that node with this release")]
    [InlineData(2, "because node 2 may have its data, but its release omits it")]
    public async Task Type_of_a_member_list_that_a_release_has_omitted_returns_with_its_data(int groups, string problem)
    {
        await using var cluster = new PlacedCluster { Settings = [Alone], Seeds = 1 };
        await StartWithMemberList(cluster, groups: 2);
        await cluster.Stop(2);
        await cluster.Start(2, "AkkaPaxos:NodeId=2");

        cluster.Declare += Placed(1, groups);
        await cluster.Start(3);
        await Reaches(cluster, 3, nodes: 3);
        await Reports(cluster, 3, problem);
        Assert.Empty(cluster.Held(3));

        await cluster.Stop(2);
        await cluster.Start(2, "AkkaPaxos:NodeId=2", $"AkkaPaxos:Groups:{Name}:Members:2={cluster.HostAndPort(2)}");
        await _load.Verify(cluster[3]);
    }

    [Theory, InlineData(3), InlineData(DefaultCount.Assumed + 2)]
    public async Task Cluster_of_one_keeps_its_number_when_empty_nodes_join_it(int groups)
    {
        await using var cluster = new PlacedCluster { Declare = paxos => paxos.AddEntities<Account>(Name, groups), MayBootstrap = false };
        await cluster.Start(3);
        await _load.Round(cluster[3]);
        await cluster.Stop(3);

        cluster.Declare = Placed(1);
        await cluster.StartAll(1, 2, 3);
        await Eventually.Holds(() => cluster.Map(1)?.HasServed == true, cluster.Describe);
        await _load.Verify(cluster[1]);
        Assert.Equal(groups, cluster.Map(1)!.Sets[Name].Count);
    }
}
