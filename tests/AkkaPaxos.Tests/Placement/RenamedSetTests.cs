using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Tests;

public sealed class RenamedSetTests
{
    private static readonly GroupSet Renamed = new("customers", 1, 3, "Account");
    private static readonly NodeId Member = new(1), Newcomer = new(9);

    private readonly TestMap _map = TestMap.Settled(groups: 1, nodes: 3);

    private ClusterMap Abandoned => _map.Map.Nodes.Values.Aggregate(_map.Map, (map, node) => map.With(node with { Sets = [] }));

    [Fact]
    public void A_node_that_replaces_a_set_with_data_by_another_of_its_class_is_refused() => Assert.StartsWith(
        "the entity type customers would start empty, while accounts has the data of its class;", _map.Map.WhyRenamed(Member, [Renamed]));

    [Fact]
    public void A_new_node_is_refused_only_if_no_other_node_runs_the_earlier_set()
    {
        Assert.Null(_map.Map.WhyRenamed(Newcomer, [Renamed])); // it may belong to another pool of nodes
        Assert.NotNull(Abandoned.WhyRenamed(Newcomer, [Renamed]));
    }

    [Fact]
    public void A_second_set_of_a_class_is_accepted() => Assert.Null(_map.Map.WhyRenamed(Member, [_map.Set, Renamed]));

    [Fact]
    public void A_set_of_another_class_is_refused_only_in_the_release_that_removes_one()
    {
        GroupSet purses = new("purses", 1, 3, "Purse");
        Assert.Contains("set its Name to accounts and mark it [WireName(\"Account\")]", _map.Map.WhyRenamed(Member, [purses]));

        Assert.Null(_map.Map.WhyRenamed(Member, [_map.Set, purses])); // added first
        Assert.Null(_map.Map.With(purses).WhyRenamed(Member, [purses])); // and removed in the next release
        Assert.Null(Abandoned.WhyRenamed(Member, [purses])); // or the other way round
        Assert.Null(_map.Map.WhyRenamed(Newcomer, [purses]));
    }

    [Fact]
    public void A_set_without_data_can_be_renamed() => Assert.Null(new TestMap(groups: 1, "").Map.WhyRenamed(Member, [Renamed]));
}
