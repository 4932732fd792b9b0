using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;

namespace AkkaPaxos.Tests;

public sealed class CapacityTests
{
    [Fact]
    public void A_healthy_cluster_has_no_problem() => Assert.Empty(TestMap.Settled(4, "a", "b", "c").Capacity.Problems());

    [Fact]
    public void Too_few_nodes_are_reported_once() =>
        Assert.Equal(["accounts needs 3 replicas, but only 2 nodes can host it; add a node"], new TestMap(4, "", "").Capacity.Problems());

    [Fact]
    public void Too_few_zones_are_named() => Assert.StartsWith(
        "accounts needs 3 replicas in different zones, but its nodes are only in a, b; ",
        Assert.Single(new TestMap(4, "b", "a", "b").Capacity.Problems()));

    [Fact]
    public void Groups_without_a_majority_are_named_with_their_missing_nodes()
    {
        var map = TestMap.Settled(groups: 2, nodes: 3);

        map.SetHealth(NodeHealth.Unreachable, 1);
        Assert.Empty(map.Capacity.Problems());

        map.SetHealth(NodeHealth.Unreachable, 3);
        var problem = Assert.Single(map.Capacity.Problems());
        Assert.Contains("groups accounts-1, accounts-2;", problem);
        Assert.Contains("nodes 1, 3 ", problem);
    }

    [Fact]
    public void A_node_whose_groups_have_nowhere_to_go_is_not_drained()
    {
        var map = TestMap.Settled(groups: 4, nodes: 4);
        Assert.Null(map.Apply(new Change { Drain = 1 }));

        Assert.Equal("node 2 cannot be drained: without it, accounts needs 3 replicas, but only 2 nodes can host it; add a node",
            map.Apply(new Change { Drain = 2 }));
        Assert.Equal([true, false, false, false], map.Map.Nodes.Values.Select(node => node.IsDraining));
    }

    [Fact]
    public void The_last_node_of_a_needed_zone_is_not_drained()
    {
        var map = TestMap.Settled(4, "a", "b", "c", "c");

        Assert.Contains("only in b, c;", map.Apply(new Change { Drain = 1 }));
        Assert.Null(map.Apply(new Change { Drain = 3 }));
    }

    [Fact]
    public void An_unreachable_node_is_no_destination_for_a_drain()
    {
        var map = TestMap.Settled(groups: 4, nodes: 4);

        map.SetHealth(NodeHealth.Unreachable, 4);

        Assert.Contains("only 2 nodes", map.Capacity.WhyNotDrained(new(1)));
        Assert.Null(map.Capacity.WhyNotDrained(new(4)));
    }
}
