using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Google.Protobuf;
using Change = AkkaPaxos.Placement.Proto.Change;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Tests;

public sealed class MapChangesTests
{
    /// <summary>Its one group is on nodes 1 to 3, and node 4 holds nothing.</summary>
    private readonly TestMap _map = TestMap.Settled(groups: 1, nodes: 3);

    public MapChangesTests() => _map.Join();

    private GroupRecord Group => _map.First;

    // ---- refusals ----

    public static TheoryData<string> Refusals => [.. Registrations.Keys];

    private static Dictionary<string, Action<Proto.Register>> Registrations { get; } = new()
    {
        ["node id 2 belongs to akka://n2, not to akka://n5;"] = register => register.Node.Id = 2,
        ["akka://n2 belongs to node 2;"] = register => register.Node.Address = "akka://n2",
        ["akkapaxos.groups.accounts.count is 8 on this node, but 1 in the cluster;"] = register => register.Sets[0].Count = 8,
        ["akkapaxos.groups.accounts.replicas is 5 on this node, but 3 in the cluster;"] = register => register.Sets[0].Replicas = 5,
        ["akkapaxos.groups.accounts.state-machine is Order on this node, but Account"] =
            register => register.Sets[0].StateMachine = "Order",
        ["group accounts-1 already belongs to accounts;"] = register => register.Sets.Add(new GroupSet("accounts-1", 0, 3, "").ToProto()),
        ["it holds group accounts-1, but has no entities with replicas"] =
            register => register.Node = new Proto.Node { Id = 2, Address = "akka://n2", Sets = { "orders" } },
        ["it has data of group accounts-1 that this cluster did not give it;"] = register => register.Stored.Add("accounts-1"),
    };

    [Theory]
    [MemberData(nameof(Refusals))]
    public void A_node_that_does_not_fit_is_refused(string refusal)
    {
        var register = _map.Registration(5);
        Registrations[refusal](register);

        AssertRefused(refusal, new Change { Register = register });
    }

    [Fact]
    public void Changes_from_another_cluster_are_refused() =>
        AssertRefused("its saved placement belongs to another cluster", new Change { Drain = 4 }, cluster: 48);

    [Fact]
    public void Unknown_nodes_and_changes_are_refused()
    {
        AssertRefused("node 9 hosts no groups; the nodes that do are 1, 2, 3, 4", new Change { Drain = 9 });
        AssertRefused("node 9 hosts no groups", new Change { Undrain = 9 });
        AssertRefused("the placement group does not know this change", new Change());
    }

    private void AssertRefused(string refusal, Change change, ulong cluster = TestMap.Cluster)
    {
        var before = _map.Map;
        Assert.StartsWith(refusal, _map.Apply(change, cluster));
        Assert.Same(before, _map.Map);
    }

    // ---- stale plans and reports ----

    [Fact]
    public void A_plan_for_an_earlier_state_of_the_group_is_ignored()
    {
        var stale = TestMap.PlanOf(Group, 2, 3, 4);
        _map.Apply(new Change { Retarget = TestMap.PlanOf(Group, 1, 2, 4) });

        _map.AssertIgnored(new Change { Retarget = stale });
        Assert.Equal([1, 2, 4], TestMap.Ids(Group.Target));
    }

    [Fact]
    public void A_plan_with_unknown_nodes_or_a_leader_that_does_not_vote_is_ignored()
    {
        _map.AssertIgnored(new Change { Retarget = TestMap.PlanOf(Group, 1, 2, 9) });
        _map.AssertIgnored(new Change { Retarget = TestMap.PlanOf(Group) });
        _map.AssertIgnored(new Change { TransferLeader = TestMap.PlanOf(Group, 4) });
    }

    [Fact]
    public void An_established_group_is_never_created_again()
    {
        var other = TestMap.ReportOf(Group, 2, 3, 4);
        other.Identity++;

        _map.AssertIgnored(new Change { Abandon = TestMap.PlanOf(Group) });
        _map.AssertIgnored(new Change { Create = TestMap.PlanOf(Group, 2, 3, 4) });
        _map.AssertIgnored(new Change { Report = other });
        _map.AssertIgnored(new Change { Initialize = (ClusterMap.Empty with { Cluster = TestMap.Cluster }).ToProto() });
    }

    [Fact]
    public void An_abandoned_attempt_cannot_become_established()
    {
        var map = new TestMap(1, "", "", "");
        map.Apply(Assert.Single(map.Plan()));
        var late = TestMap.ReportOf(map.First, 1, 2, 3);
        map.Apply(new Change { Abandon = TestMap.PlanOf(map.First) });
        map.AssertIgnored(new Change { Report = late });
        Assert.Empty(map.Plan());

        foreach (var node in (int[])[1, 2, 3]) map.Apply(Erased(map.First, node));
        map.Apply(Assert.Single(map.Plan()));

        map.AssertIgnored(new Change { Report = late });
        Assert.Equal(GroupStage.Creating, map.First.Stage);
    }

    [Fact]
    public void A_report_of_an_earlier_configuration_is_ignored()
    {
        var earlier = TestMap.ReportOf(Group, 1, 2, 3);
        _map.Apply(new Change { Report = TestMap.ReportOf(Group, 1, 2, 4) });

        _map.AssertIgnored(new Change { Report = earlier });
    }

    // ---- departures ----

    [Fact]
    public void A_removed_node_is_no_target_until_it_has_erased_its_replica()
    {
        var report = TestMap.ReportOf(Group, 1, 2, 4);
        report.IsSettled = false;
        _map.Apply(new Change { Report = report });
        Assert.Equal((1, 0), (Group.Departures[new NodeId(3)].RemovedIn, Group.Settled));
        _map.AssertIgnored(new Change { Retarget = TestMap.PlanOf(Group, 2, 3, 4) });

        _map.Apply(Erased(Group, 3));
        _map.Apply(new Change { Retarget = TestMap.PlanOf(Group, 2, 3, 4) });

        Assert.Equal([2, 3, 4], TestMap.Ids(Group.Target));
    }

    [Fact]
    public void An_erasure_counts_only_for_the_departure_that_caused_it()
    {
        _map.Apply(new Change { Report = TestMap.ReportOf(Group, 1, 2, 4) });
        var first = Erased(Group, 3);
        _map.Apply(first);
        _map.Apply(new Change { Report = TestMap.ReportOf(Group, 1, 2, 3) });
        _map.Apply(new Change { Report = TestMap.ReportOf(Group, 1, 2, 4) });

        _map.AssertIgnored(first);
    }

    [Fact]
    public void A_forgotten_node_that_returns_with_data_gets_a_departure()
    {
        _map.AssertIgnored(new Change { Forget = 3 });
        _map.Apply(new Change { Retarget = TestMap.PlanOf(Group, 1, 2, 4) });
        _map.Apply(new Change { Report = TestMap.ReportOf(Group, 1, 2, 4) });
        _map.Apply(new Change { Forget = 3 });
        Assert.Empty(Group.Departures);

        var register = _map.Registration(3);
        register.Stored.Add(Group.Name);
        register.HasRegistered = true;

        Assert.Null(_map.Apply(new Change { Register = register }));
        Assert.Equal([3], TestMap.Ids(Group.Departures.Keys));
    }

    private static Change Erased(GroupRecord group, int node) =>
        new() { Erased = new() { Group = group.Name, Node = node, RecordedAt = group.Departures[new NodeId(node)].RecordedAt } };

    // ---- adoption, restarts and encoding ----

    [Fact]
    public void Groups_that_a_node_brings_along_are_adopted_and_not_created()
    {
        var map = new TestMap(2, "", "", "");
        var create = map.Plan()[1];
        var register = map.Registration(1);
        register.Stored.Add("accounts-1");
        map.Apply(new Change { Register = register });

        map.AssertIgnored(create);
        map.Apply(new Change { Report = TestMap.ReportOf(map.First, 1, 2, 3) });

        Assert.Equal([GroupStage.Established, GroupStage.Unplaced], map.Groups.Select(group => group.Stage));
        Assert.Empty(map.Plan());
        Assert.Contains("group accounts-2 ", Assert.Single(map.Capacity.Problems()));
    }

    [Fact]
    public void A_drain_outlasts_a_restart_until_it_is_taken_back()
    {
        _map.Apply(new Change { Drain = 4 });
        _map.Apply(new Change { Register = _map.Registration(4) });
        Assert.True(_map.Map.Nodes[new NodeId(4)].IsDraining);

        _map.Apply(new Change { Undrain = 4 });
        Assert.False(_map.Map.Nodes[new NodeId(4)].IsDraining);
    }

    [Fact]
    public void The_changes_since_a_version_bring_a_copy_up_to_date()
    {
        var map = TestMap.Settled(groups: 8, nodes: 3);
        var copy = map.Map;
        map.Apply(new Change { Report = TestMap.ReportOf(map.First, 1, 2, 4) });

        var changes = map.Map.ToProto(since: copy.Version);

        Assert.Single(changes.Groups);
        Assert.Equal(map.Map.ToProto().ToByteArray(), copy.Merge(changes.ToMap()).ToProto().ToByteArray());
    }

    [Theory]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void A_node_changes_its_address_only_with_its_data_and_after_the_upgrade(bool isUpgraded, bool hasData, bool isAccepted)
    {
        var map = TestMap.Settled(1, 3);
        if (isUpgraded) map.Upgrade();
        var register = map.Registration(1);
        (register.Node.Address, register.HasRegistered) = ("akka://n2", hasData);
        Assert.Equal(isAccepted, map.Apply(new() { Register = register }) is null);
        Assert.Equal(isAccepted ? "akka://n2" : "akka://n1", map.Map.Nodes[new(1)].Address);
    }

    [Fact]
    public void A_map_log_with_earlier_rules_replays_later_changes_as_unknown()
    {
        var map = TestMap.Settled(1, 3);
        var unknown = map.Apply(new());
        Assert.NotNull(unknown);
        Assert.Equal(unknown, map.Apply(new() { Drop = "accounts" }));
        Assert.Equal(unknown, map.Apply(new() { Resize = new() { Set = "accounts", Replicas = 1 } }));
        Assert.Equal(unknown, map.Apply(new() { Moves = default }));
    }

    [Fact]
    public void Removed_type_can_be_dropped_once_the_lost_node_that_still_has_it_is_draining()
    {
        var map = TestMap.Settled(1, 3).Map with { Rules = 2 };
        Assert.NotNull(MapChanges.WhyRefused(map, new() { Drain = 3 }));
        foreach (var node in map.Nodes.Values.Take(2)) map = map.With(node with { Sets = ["others"] });
        Assert.EndsWith("drain those that are lost", MapChanges.WhyRefused(map, new() { Drop = "accounts" }));

        map = MapChanges.Apply(map, TestMap.Cluster, new() { Drain = 3 }).Map;
        map = MapChanges.Apply(map, TestMap.Cluster, new() { Drop = "accounts" }).Map;

        Assert.Equal([1, 2, 3], TestMap.Ids(map.Groups["accounts-1"].Departures.Keys));
    }

    [Theory, InlineData(200_000, 1000), InlineData(10_000, 94), InlineData(50, 0)]
    public void A_command_takes_the_first_changes_that_fit_into_a_request(int maxBytes, int fitting)
    {
        var reports = Enumerable.Range(1000, 1000).Select(number => new Proto.Report { Group = $"{number}".PadRight(100) });
        var command = new Proto.Changes { Cluster = 1, Changes_ = { reports.Select(report => new Proto.Change { Report = report }) } };

        var problem = MapEncoding.TrimToFit(command, maxBytes);

        Assert.Equal(Enumerable.Range(1000, fitting), command.Changes_.Select(change => int.Parse(change.Report.Group)));
        Assert.Equal(fitting == 0, problem?.Contains("raise akkapaxos.max-request-bytes") == true);
    }
}
