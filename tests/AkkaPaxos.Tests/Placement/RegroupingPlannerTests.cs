using AkkaPaxos.Node;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Tests;

public sealed class RegroupingPlannerTests
{
    private const long MiB = 1 << 20;
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;

    private readonly TestMap _test = TestMap.Settled(groups: 1, nodes: 6);

    private RegroupingPlanner NewPlanner(long freeBytes = 1000 * MiB, long freeMemory = 1000 * MiB, bool hasFiles = false)
    {
        var replica = new LiveReplica("accounts-1", true, true, _test.First.Leader, 10, null) { Bytes = 120 * MiB, HasFiles = hasFiles };
        var state = new AgentState(_test.Map, ClusterMembers.None, null) { Locations = new(_test.Map.Nodes, _test.Answers, []) };
        return new PlacementSurvey(state, _test.Answers.Keys.ToDictionary(node => node, node =>
            new LiveReplicas(_test.First.HasMember(node) ? [replica] : []) { FreeBytes = freeBytes, FreeMemory = freeMemory }))
            .ToRegroupingPlanner(new(1));
    }

    private RegroupingPlan Plan(RegroupingPlanner planner, params RegroupedGroup[] groups) =>
        planner.Plan(_test.Map, _test.Map.Sets["accounts"], 6, [new(true, 1, 0, Now), .. groups], Now);

    private string Refusal(RegroupingPlanner planner, params RegroupedGroup[] groups) =>
        Assert.Throws<PlacementRefusedException>(() => Plan(planner, groups)).Message;

    [Fact]
    public void A_node_needs_room_only_for_its_share()
    {
        var plan = Plan(NewPlanner(freeBytes: 200 * MiB, freeMemory: 60 * MiB));

        Assert.Equal((120 * MiB, 196 * MiB, 60 * MiB), (plan.Bytes, plan.DiskBytesPerNode, plan.MemoryBytesPerNode));
        Assert.Equal(0, Plan(NewPlanner(freeMemory: 0, hasFiles: true)).MemoryBytesPerNode);
    }

    [Fact]
    public void The_expected_pause_grows_with_the_state_and_the_number_of_groups()
    {
        var many = NewPlanner().Plan(_test.Map, _test.Map.Sets["accounts"], 256, [new(true, 1, 0, Now)], Now);

        Assert.Equal((21, 26), (Plan(NewPlanner()).ExpectedPause.TotalSeconds, many.ExpectedPause.TotalSeconds));
    }

    [Fact]
    public void Too_little_room_an_unfinished_upgrade_and_a_log_from_the_future_are_refused()
    {
        Assert.Contains("of free disk space, but needs", Refusal(NewPlanner(freeBytes: 195 * MiB)));
        Assert.Contains("of free memory for state, but needs", Refusal(NewPlanner(freeMemory: 59 * MiB)));
        Assert.Contains("from version 1 to 2 is not finished", Refusal(NewPlanner(), new RegroupedGroup(true, 2, 0, Now)));
        Assert.Contains("ahead of this node's clock", Refusal(NewPlanner(), new RegroupedGroup(true, 1, 0, Now.AddMinutes(1))));
    }

    [Theory]
    [InlineData(1, 170, false)]
    [InlineData(1, 180, true)]
    [InlineData(DefaultCount.Recommended, 180, false)]
    public void The_status_warns_of_few_groups_once_their_pause_would_be_long(int groups, long mib, bool warns)
    {
        var replica = new LiveReplica("accounts-1", true, true, _test.First.Leader, 10, null) { Bytes = mib * MiB };

        var warning = RegroupingPlanner.WarnOfLongPause(_test.Set with { Count = groups }, [new([replica])]);

        Assert.Equal(warns, warning?.Contains("would pause its writes for about 30 s") == true);
    }

    [Fact]
    public void A_groups_index_is_its_position_in_its_layout()
    {
        var range = GroupRange.Spanning("order-items", ["order-items-6", "order-items-5", "other-9"]);

        Assert.Equal([null, 0, 1, null], Enumerable.Range(4, 4).Select(number => range.IndexOf($"order-items-{number}", "order-items")));
        Assert.Equal(("order-items", null), (GroupRange.SetOf("order-items-5"), GroupRange.SetOf("order-items")));
    }

    [Fact]
    public void Only_a_set_that_an_operator_has_dropped_counts_as_dropped()
    {
        var unused = _test.Map.Nodes.Values.Aggregate(_test.Map, (map, node) => map.With(node with { Sets = [] }));

        Assert.False(OperatorChanges.IsDropped(unused, "accounts-1"));
        Assert.False(OperatorChanges.IsDropped(unused, "unknown-1"));
        Assert.True(OperatorChanges.IsDropped(OperatorChanges.Drop(unused, _test.Set), "accounts-1"));
    }

    [Fact]
    public void A_group_that_lacks_a_replica_is_named()
    {
        Assert.Null(NewPlanner().WhyUnhealthy(_test.Set));

        var lost = _test.First.Voters.First(node => node != _test.First.Leader);
        _test.SetHealth(NodeHealth.Lost, lost.Value);

        Assert.StartsWith($"group accounts-1 is not healthy, because {_test.Map.Nodes[lost]} does not answer",
            NewPlanner().WhyUnhealthy(_test.Set));
    }
}
