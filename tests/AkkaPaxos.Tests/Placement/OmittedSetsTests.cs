using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using static AkkaPaxos.Tests.DeployedMap;

namespace AkkaPaxos.Tests;

/// <summary>Three nodes have accounts with data, and vouchers that have none yet. Node 9 is new.</summary>
public sealed class OmittedSetsTests
{
    private static readonly GroupSet Wallets = new("wallets", 1, 3, "Wallet"), Customers = new("customers", 1, 3, "Account");

    private readonly DeployedMap _cluster = new(nodes: 3, Accounts, Vouchers);

    public OmittedSetsTests() => _cluster.Write(Accounts);

    private GroupRecord VoucherGroup => _cluster.Map.Groups["vouchers-1"];

    [Fact]
    public void A_new_node_waits_only_if_it_omits_a_type_with_data_and_only_until_that_is_dropped()
    {
        Assert.Null(For(9, Accounts).WhyDataIsAtRisk());

        _cluster.Write(Vouchers);
        Assert.EndsWith("`akkapaxos placement drop vouchers`", For(9, Accounts).WhyDataIsAtRisk());
        Assert.Null(For(9, Accounts, Vouchers).WhyDataIsAtRisk());

        _cluster.Apply(new() { Drop = "vouchers" });
        _cluster.Run();
        Assert.Null(For(9, Accounts).WhyDataIsAtRisk());
        Assert.Equal(GroupStage.Unplaced, VoucherGroup.Stage); // although three nodes still run it
    }

    [Theory, InlineData(1), InlineData(9)]
    public void A_new_type_waits_while_its_release_omits_one_with_data(int node)
    {
        Assert.Contains("set its Name to accounts and mark it [WireName(\"Account\")]", WhyWaits(node, Wallets, Vouchers));
        Assert.StartsWith("the entity type customers would start empty, while accounts has the data of its class",
            WhyWaits(node, Customers));
        Assert.Null(WhyWaits(node, Accounts, Wallets));
        Assert.Null(WhyWaits(node, Vouchers)); // it exists
    }

    [Fact]
    public void A_type_that_another_node_has_registered_is_still_new()
    {
        _cluster.Start(4, 1, Accounts, Wallets);

        Assert.NotNull(WhyWaits(1, Wallets));
    }

    [Fact]
    public void A_type_that_no_node_runs_still_exists()
    {
        foreach (var node in (int[])[1, 2, 3]) _cluster.Restart(node, 1, Vouchers);

        Assert.EndsWith("`akkapaxos placement drop accounts`", WhyWaits(1, Vouchers, Wallets));
        Assert.NotNull(For(9, Vouchers).WhyDataIsAtRisk());
    }

    [Theory]
    [InlineData("shop", "web", true)]
    [InlineData("shop", "web,cache", true)]
    [InlineData("", "web", true)]
    [InlineData("billing", "web", false)]
    [InlineData("shop", "worker", false)]
    public void Another_pool_may_have_other_types_until_a_group_has_lost_its_majority(string application, string roles, bool isSame)
    {
        foreach (var node in (int[])[1, 2, 3]) _cluster.Answers[new(node)] = Answer(node, 1, new("shop", ["web"]), Accounts, Vouchers);
        var pool = new Pool(application, [.. roles.Split(',')]);
        var omitted = new OmittedSets(_cluster.Map, _cluster.Answers, Answer(9, 1, pool, Wallets).Node, pool);

        Assert.Equal((isSame, isSame), (omitted.WhyDataIsAtRisk() is not null, omitted.WhyNewSetWaits([Wallets]) is not null));
        _cluster.Stop(1);
        _cluster.Stop(2);
        Assert.NotNull(omitted.WhyDataIsAtRisk());
    }

    [Fact]
    public void Nodes_that_report_no_pool_are_judged_by_their_types()
    {
        foreach (var node in (int[])[4, 5, 6]) _cluster.Arrive(node, 1, Wallets);
        foreach (var node in (int[])[1, 2, 3]) _cluster.Answers[new(node)] = Answer(node, 1, null, Accounts, Vouchers);

        Assert.Null(For(9, Wallets).WhyDataIsAtRisk());
        Assert.NotNull(For(9, Vouchers).WhyDataIsAtRisk());
        Assert.NotNull(For(9, Customers).WhyDataIsAtRisk());
    }

    [Fact]
    public void A_type_is_dropped_only_once_a_deployment_has_begun_to_remove_it()
    {
        Assert.Contains("still has the entity type accounts", WhyInUse());
        Assert.Contains("still has", WhyInUse(Answer(9, 1, Pool.Default, Accounts)));
        Assert.Null(WhyInUse(Answer(9, 1, Pool.Default, Wallets)));

        _cluster.Stop(1);
        _cluster.Stop(2);
        Assert.StartsWith("most nodes of group accounts-1 are unreachable", WhyInUse(Answer(9, 1, Pool.Default, Wallets)));

        string? WhyInUse(params Located[] others) => OperatorChanges.WhyInUse(
            _cluster.Map, _cluster.Map.Sets["accounts"], _cluster.Answers, [.. _cluster.Answers.Values, .. others]);
    }

    [Fact]
    public void A_replica_whose_node_omits_its_type_is_replaced_if_another_node_has_it()
    {
        _cluster.Write(Vouchers);
        _cluster.Restart(1, 1, Accounts);
        Assert.Equal([1, 2, 3], TestMap.Ids(VoucherGroup.Voters));

        _cluster.Arrive(4, 1, Accounts, Vouchers);
        Assert.Equal([2, 3, 4], TestMap.Ids(VoucherGroup.Voters));
    }

    [Fact]
    public void A_stop_counts_on_no_such_replica_and_does_not_wait_for_a_repair_that_cannot_happen()
    {
        _cluster.Write(Vouchers);
        _cluster.Restart(1, 1, Accounts);

        Assert.True(VerdictOf(2) is { MayStop: true, Endangered: ["vouchers-1"] });
    }

    [Fact]
    public void A_stop_waits_until_the_map_knows_of_a_first_write()
    {
        _cluster.Answers[new(2)].Presence.Releases.Single(release => release.Set == "vouchers").IsUnwritten = false;
        Assert.False(VerdictOf(2).MayStop);

        _cluster.Write(Vouchers);
        Assert.True(VerdictOf(2).MayStop);
    }

    [Theory, InlineData(false, true), InlineData(true, true), InlineData(false, false)]
    public void A_group_is_created_again_only_if_it_has_no_data_and_its_nodes_were_replaced(bool isWritten, bool areReplaced)
    {
        var attempt = VoucherGroup.Attempt;
        if (isWritten) _cluster.Write(Vouchers);
        foreach (var old in (int[])[1, 2])
        {
            if (areReplaced) _cluster.Arrive(old + 3, 1, Accounts);
            _cluster.Stop(old);
            _cluster.Run(areReplaced ? default : RepairAfter);
        }
        foreach (var node in areReplaced ? [4, 5] : (int[])[]) _cluster.Restart(node, 1, Accounts, Vouchers);

        Assert.Equal((GroupStage.Established, !isWritten && areReplaced), (VoucherGroup.Stage, VoucherGroup.Attempt != attempt));
    }

    [Theory, InlineData(false, 2, true), InlineData(false, 1, false), InlineData(true, 2, false)]
    public void A_group_without_data_is_created_again_if_a_majority_has_lost_its_disks(bool isWritten, int lost, bool isReset)
    {
        var attempt = VoucherGroup.Attempt;
        if (isWritten) _cluster.Write(Vouchers);
        _cluster.LostDisks.UnionWith(VoucherGroup.Voters.Take(lost));
        _cluster.Run();

        Assert.Equal(isReset, VoucherGroup.Stage != GroupStage.Established || VoucherGroup.Attempt != attempt);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_voter_without_its_disk_is_no_part_of_the_majority_that_a_repair_needs(bool hasLostDisk)
    {
        _cluster.Write(Vouchers);
        if (hasLostDisk) _cluster.LostDisks.Add(new(1));
        _cluster.Stop(2);
        _cluster.Arrive(4, 1, Accounts, Vouchers);

        Assert.Equal(!hasLostDisk, VoucherGroup.Voters.Contains(new(4)));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_new_node_waits_for_a_type_that_most_voters_omit_only_if_it_has_data(bool isWritten)
    {
        if (isWritten) _cluster.Write(Vouchers);
        foreach (var node in (int[])[1, 2]) _cluster.Restart(node, 1, Accounts);
        _cluster.Start(4, 1, Accounts, Vouchers);
        var arrival = new Arrival(new TestAgent().Context with { Self = _cluster.Map.Nodes[new(4)] });
        arrival.Begin(hasSavedMap: false);

        arrival.Update(_cluster.Map, _cluster.Answers);

        Assert.Equal(isWritten, arrival.IsPending);
    }

    [Fact]
    public void Data_from_before_placement_keeps_a_type_from_being_created_until_its_lost_node_is_drained()
    {
        var record = new NodeRecord(new(7), "akka://n7", "", ["other"]).ToProto();
        _cluster.Apply(new() { Register = new() { Node = record, LocalData = new() { Omitted = { "wallets", "wallets-1" } } } });
        _cluster.Run(RepairAfter);
        foreach (var node in (int[])[1, 2, 3]) _cluster.Start(node, 1, Accounts, Vouchers, Wallets, Customers);
        _cluster.Run(RepairAfter);
        Assert.Equal((GroupStage.Unplaced, GroupStage.Established), (StageOf("wallets-1"), StageOf("customers-1")));

        _cluster.Apply(new() { Drain = 7 });
        _cluster.Run();
        Assert.Equal(GroupStage.Established, StageOf("wallets-1"));

        GroupStage StageOf(string group) => _cluster.Map.Groups[group].Stage;
    }

    private OmittedSets For(int node, params GroupSet[] sets) =>
        new(_cluster.Map, _cluster.Answers, Answer(node, 1, null, sets).Node, Pool.Default);

    private string? WhyWaits(int node, params GroupSet[] sets) => For(node, sets).WhyNewSetWaits(sets);

    private StopVerdict VerdictOf(int node)
    {
        var stop = new GracefulStop(new NodeId(node));
        stop.Announce();
        _cluster.Answers[new(node)].Presence.IsStopping = true;
        stop.Update(_cluster.Map, _cluster.Answers, knowsAllHosts: true);
        return stop.Verdict!;
    }
}
