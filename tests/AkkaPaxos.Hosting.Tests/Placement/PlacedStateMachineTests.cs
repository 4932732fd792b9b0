using System.Collections.Concurrent;
using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Area", "placement")]
public sealed class PlacedStateMachineTests
{
    private const string RepairSoon = "AkkaPaxos:Placement:RepairAfter=2s";

    private static readonly CommandOptions Patient = new() { Timeout = PlacedCluster.Timeout };

    private readonly List<int> _deposited = [];

    private static void Placed(PaxosBuilder paxos) => paxos.AddStateMachine<Ledger>(options => options.Replicas = 3);

    private static void Listed(PaxosBuilder paxos) => paxos.AddStateMachine<Ledger>();

    private static PaxosBuilder Accounts(PaxosBuilder paxos) => paxos.AddEntities<Account>(options => options.Groups = 1);

    private static IReplicated<Ledger> LedgerOf(IHost host) => host.Services.GetRequiredService<IReplicated<Ledger>>();

    private static Task<int[]> DepositsAt(IHost host) =>
        LedgerOf(host).QueryAsync(new GetDeposits(), new() { Timeout = PlacedCluster.Timeout });

    private async Task DepositThroughEachNode(PlacedCluster cluster)
    {
        foreach (var node in cluster.Running) await DepositAt(cluster[node]);
        foreach (var node in cluster.Running) Assert.Equal(_deposited, await DepositsAt(cluster[node]));
    }

    private async Task DepositAt(IHost host)
    {
        _deposited.Add(_deposited.Count + 1);
        Assert.Equal(1, await LedgerOf(host).SubmitAsync(new Deposit(_deposited[^1]), Patient));
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Any_node_calls_it_and_it_is_repaired_on_another()
    {
        await using var cluster = new PlacedCluster { Declare = Placed, Settings = [RepairSoon] };
        await cluster.StartAll(1, 2, 3, 4);
        await cluster.Settled();
        await DepositThroughEachNode(cluster);
        Assert.Equal(3, cluster.HoldersOf("default").Length);

        await cluster.Stop(cluster.HoldersOf("default")[0]);
        await DepositThroughEachNode(cluster);
        await cluster.Settled();
        Assert.Equal(cluster.Running, cluster.HoldersOf("default"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Timers_messages_and_master_services_follow_it_to_other_nodes()
    {
        ConcurrentQueue<long> epochs = [];
        await using var cluster = new PlacedCluster
        {
            Declare = paxos => Accounts(paxos).AddStateMachine<ForwardingLedger>(_ => { }).AddMasterService<Auditor>()
                .Services.AddSingleton(epochs),
        };
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        await cluster.Holds(() => !epochs.IsEmpty);
        await LedgerOf(cluster[1]).SubmitAsync(new DepositLater(1, TimeSpan.FromSeconds(5)), Patient);

        await cluster.StartAll(4, 5, 6);
        await cluster.Settled();
        foreach (var node in (int[])[1, 2, 3]) await cluster.Drain(node);
        await cluster.Settled();
        Assert.Equal([4, 5, 6], cluster.HoldersOf("default"));
        await cluster.Stop(2, 3);

        await cluster.Holds(() => epochs.Contains(cluster.Map(1)!.Groups["default"].Epoch));
        await LedgerOf(cluster[1]).SubmitAsync(new DepositLater(2, TimeSpan.FromMilliseconds(100)), Patient);
        await Eventually.Holds(async () => await DepositsAt(cluster[1]) is [1, 2]);
        await LedgerOf(cluster[1]).SubmitAsync(new Forward("account-0", 7), Patient);
        await Eventually.Holds(async () => await DepositLoad<Account>.AccountOf(cluster[1], 0).QueryAsync(new GetDeposits()) is [7]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Member_list_adopts_placement_by_rolling_restart_and_cannot_return_to_erased_nodes()
    {
        await using var cluster = new PlacedCluster { Declare = Listed, MayBootstrap = false };
        foreach (var node in (int[])[1, 2, 3]) await cluster.Start(node, cluster.Members(node, 3));
        await DepositThroughEachNode(cluster);

        cluster.Declare = Placed;
        await RestartInTurn(node => cluster.Members(node, 3));
        await cluster.Settled();
        Assert.Equal(SetOrigin.Adopted, cluster.Map(1)!.Sets["default"].Origin);
        await RestartInTurn(_ => []);
        await cluster.Start(4);
        await cluster.Settled();
        await cluster.Drain(1);
        await cluster.Settled();
        await DepositThroughEachNode(cluster);

        await cluster.Stop(1);
        cluster.Declare = Listed;
        using var host = cluster.Build(1, cluster.Members(1, 3));
        Assert.Contains("the placement has put its data on nodes 2, 3, ",
            (await Assert.ThrowsAnyAsync<ConfigurationException>(() => host.StartAsync())).Message);

        async Task RestartInTurn(Func<int, string[]> settings)
        {
            foreach (var node in (int[])[3, 2, 1])
            {
                await cluster.Stop(node);
                await cluster.Start(node, settings(node));
                await DepositThroughEachNode(cluster);
            }
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task Cluster_of_one_adopts_placement_and_grows_to_three_replicas()
    {
        await using var cluster = new PlacedCluster { Declare = Listed, MayBootstrap = false };
        await cluster.Start(1);
        Assert.True(ClusterOfOne.Is(cluster.Node(1).Settings));
        await DepositThroughEachNode(cluster);
        await cluster.Stop(1);

        cluster.Declare = Placed;
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        await DepositThroughEachNode(cluster);
        await cluster.Stop(1);
        await DepositThroughEachNode(cluster);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Data_of_a_member_list_is_neither_passed_over_nor_erased_if_new_nodes_start_first()
    {
        await using var cluster = new PlacedCluster { Declare = WithMemberList, Settings = ["AkkaPaxos:Placement:RepairAfter=5s"] };
        string[] listed = ["AkkaPaxos:NodeId=1", $"AkkaPaxos:Groups:ledger:Members:1={cluster.HostAndPort(1)}"];
        await cluster.Start(1, listed);
        cluster.Declare = paxos => Accounts(paxos);
        await cluster.StartAll(2, 3);
        await DepositAt(cluster[1]);
        await cluster.Settled();

        cluster.Declare = paxos => Accounts(paxos).AddStateMachine<Ledger>(options => (options.Name, options.Replicas) = ("ledger", 1));
        await cluster.Start(4);
        await cluster.Logged("group ledger is not placed yet, because node 1 runs it with a member list");
        Assert.Empty(cluster.HoldersOf("ledger").Except([1]));

        // The placement remembers the data of node 1 until an operator gives that node up.
        await cluster.Stop(1);
        await cluster.Holds(() => cluster.Map(4)!.Groups.Values.All(group => !group.HasMember(new(1))));
        await cluster.Logged("has its data; start that node with ledger");
        await cluster.Placement(4).DrainAsync("1");
        await cluster.Holds(() => cluster.Map(4)!.Groups["ledger"].Stage == GroupStage.Established);
        await cluster.Start(1);
        await cluster.Logged("it has data of group ledger from before placement, but other nodes have created that group empty");
        await cluster.Stop(1, 4);
        cluster.Declare = WithMemberList;
        await cluster.Start(1, listed);
        Assert.Equal(_deposited, await DepositsAt(cluster[1]));

        static void WithMemberList(PaxosBuilder paxos) => Accounts(paxos).AddStateMachine<Ledger>("ledger");
    }

    [Fact, Trait("Cost", "full")]
    public async Task Host_that_loses_its_role_reports_that()
    {
        await using var cluster = new PlacedCluster { Seeds = 1, Settings = ["AkkaPaxos:Placement:Replicas=1"] };
        cluster.Declare = paxos => paxos.AddStateMachine<Ledger>(options => options.Replicas = 1);
        await cluster.Start(1);
        await DepositAt(cluster[1]);
        Assert.Empty(cluster.Node(1).Placement!.State.Alerts);
        await cluster.Stop(1);

        await cluster.Start(1, "AkkaPaxos:Placement:Role=wroker");

        await Eventually.Holds(async () =>
            (await cluster.Placement(1).GetStatusAsync()).Problems.Any(problem => problem.Contains("lacks the Akka role \"wroker\"")));
    }

    [Fact, Trait("Cost", "full")]
    public async Task It_is_backed_up_rolled_back_recovered_and_restored()
    {
        static void Declare(PaxosBuilder paxos) => Placed(Accounts(paxos).AddLeases());
        await using var cluster = new PlacedCluster { Declare = Declare };
        foreach (var node in (int[])[1, 2, 3]) await cluster.Start(node, "Akka:Cluster:Roles:0=ledger");
        await cluster.Settled();
        await DepositThroughEachNode(cluster);
        // A node of another pool, without the class, saves the group too.
        cluster.Declare = paxos => Accounts(paxos).AddStateMachine<Counter>(options => (options.Name, options.Replicas) = ("other", 1));
        await cluster.Start(4, "Akka:Cluster:Roles:0=other");
        await cluster.Settled();
        var file = $"{cluster.DataDirectory(4)}.backup";
        await PaxosBackup.SaveToFileAsync(cluster.Node(4).System, file);

        await LedgerOf(cluster[1]).SubmitAsync(new Deposit(100), Patient);
        await cluster.Placement(1).RecoverGroupsAsync(new() { Groups = ["default"], Backup = file, RollsBack = true });
        await cluster.Settled();
        Assert.Equal(_deposited, await DepositsAt(cluster[2]));
        await cluster.Stop(1, 2, 3, 4);

        await using var recovered = new PlacedCluster { Declare = Declare, MayBootstrap = false };
        var refused = await recovered.Run(1, ["recover", "--from", cluster.DataDirectory(4)], recovered.Members(1, 3));
        Assert.Contains("has no current replica of group ", refused.Text);
        var accepted = await recovered.Run(1, ["recover", "--from", cluster.DataDirectory(2), "--backup", file],
            recovered.Members(1, 3));
        Assert.True(accepted.Code == 0, accepted.Text);
        foreach (var node in (int[])[1, 2, 3]) await recovered.Start(node, recovered.Members(node, 3));
        Assert.Equal(_deposited, await DepositsAt(recovered[3]));
        await recovered.Stop(1, 2, 3);

        await using var restored = new PlacedCluster { Declare = Declare, MayBootstrap = false };
        foreach (var node in (int[])[1, 2, 3]) Assert.Equal(0, (await restored.Run(node, ["restore", file])).Code);
        await restored.StartAll(1, 2, 3);
        await DepositThroughEachNode(restored);
        Assert.True(await EmbeddedLeaseTests.LeaseOf(restored[1], "ann").Acquire());
    }
}
