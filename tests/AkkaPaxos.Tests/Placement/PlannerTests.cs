using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;

namespace AkkaPaxos.Tests;

public sealed class PlannerTests
{
    [Fact]
    public void Groups_and_leaders_are_created_evenly()
    {
        var map = TestMap.Settled(groups: 20, nodes: 5);

        Assert.Equal([12, 12, 12, 12, 12], map.Loads);
        Assert.Equal([4, 4, 4, 4, 4], map.Leaders);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(64)]
    public void Growing_from_three_to_six_nodes_copies_only_what_the_new_nodes_keep(int maxMoves)
    {
        var map = TestMap.Settled(groups: 24, nodes: 3);
        for (var added = 0; added < 3; added++) map.Join();

        Assert.Equal(36, map.Settle(maxMoves));
        Assert.Equal([12, 12, 12, 12, 12, 12], map.Loads);
        Assert.Equal([4, 4, 4, 4, 4, 4], map.Leaders);
    }

    [Fact]
    public void A_move_changes_one_replica_and_no_node_exceeds_the_throttle()
    {
        var map = TestMap.Settled(groups: 24, nodes: 3);
        map.Join();
        map.Join();

        foreach (var change in map.Plan(maxMoves: 2)) map.Apply(change);

        var changed = map.Groups.Where(group => group.IsMoving).Select(group => group.Voters.SymmetricExcept(group.Target)).ToList();
        Assert.Equal([2, 2, 2, 2], changed.Select(nodes => nodes.Count));
        Assert.Equal(2, changed.SelectMany(nodes => nodes).CountBy(node => node).Max(moves => moves.Value));
        Assert.Empty(map.Plan(maxMoves: 2));
    }

    [Fact]
    public void Zones_take_precedence_over_an_even_spread()
    {
        var map = TestMap.Settled(12, "a", "b", "c");
        map.Join("a");
        map.Join("a");

        Assert.Equal(8, map.Settle());
        Assert.Equal([4, 12, 12, 4, 4], map.Loads);
    }

    [Fact]
    public void Replicas_that_come_to_share_a_zone_are_separated()
    {
        var map = TestMap.Settled(4, "a", "b", "c");
        map.Apply(new Change { Register = map.Registration(3, "a") });
        Assert.Equal(0, map.Settle());

        map.Join("c");

        Assert.Equal(4, map.Settle());
        Assert.Equal([2, 4, 2, 4], map.Loads);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("a", "a", "b", "b")]
    public void Nothing_is_created_with_too_few_nodes_or_zones(params string[] zones) => Assert.Empty(new TestMap(4, zones).Plan());

    [Fact]
    public void An_unreachable_node_keeps_its_groups_until_it_is_lost()
    {
        var map = TestMap.Settled(groups: 8, nodes: 4);

        map.SetHealth(NodeHealth.Unreachable, 4);
        Assert.Equal(0, map.Settle());

        map.SetHealth(NodeHealth.Lost, 4);
        Assert.Equal(6, map.Settle());
        Assert.Equal([8, 8, 8], map.Loads);
        Assert.All(map.Groups, group => Assert.Empty(group.Departures));
    }

    [Fact]
    public void A_draining_node_gives_away_its_groups_and_nothing_else_moves()
    {
        var map = TestMap.Settled(groups: 20, nodes: 5);

        Assert.Null(map.Apply(new Change { Drain = 2 }));

        Assert.Equal(12, map.Settle());
        Assert.Equal([15, 0, 15, 15, 15], map.Loads);
    }

    [Fact]
    public void A_group_without_a_majority_is_neither_moved_nor_created_again()
    {
        var map = TestMap.Settled(groups: 1, nodes: 6);

        map.SetHealth(NodeHealth.Lost, TestMap.Ids(map.First.Voters.Take(2)));
        Assert.Empty(map.Plan());

        map.SetHealth(NodeHealth.Lost, TestMap.Ids(map.First.Voters));
        Assert.Empty(map.Plan());
    }

    [Fact]
    public void A_move_to_a_node_that_becomes_unreachable_is_canceled()
    {
        var map = TestMap.Settled(groups: 1, nodes: 3);
        map.Join();
        map.Apply(new Change { Retarget = TestMap.PlanOf(map.First, 1, 2, 4) });

        map.SetHealth(NodeHealth.Unreachable, 4);

        Assert.Equal([1, 2, 3], Assert.Single(map.Plan()).Retarget.Nodes);
    }

    [Fact]
    public void A_group_with_more_voters_than_replicas_sheds_the_unreachable_one()
    {
        var map = TestMap.Settled(groups: 1, nodes: 4);
        map.Apply(new Change { Report = TestMap.ReportOf(map.First, 1, 2, 3, 4) });
        map.Apply(new Change { Retarget = TestMap.PlanOf(map.First, 1, 2, 3, 4) });

        map.SetHealth(NodeHealth.Unreachable, 2);

        Assert.Equal([1, 3, 4], Assert.Single(map.Plan()).Retarget.Nodes);
    }

    [Fact]
    public void Leaders_spread_with_the_fewest_transfers()
    {
        GroupRecord[] groups = [.. Enumerable.Range(1, 6).Select(number => Led($"g{number}", 1, 2, 3))];

        Assert.Equal([2, 2, 3, 3], Transfers(groups, 1, 2, 3).Select(transfer => transfer.To).Order());
    }

    [Fact]
    public void Leaders_move_along_a_chain_if_two_nodes_share_no_group() =>
        Assert.Equal([("a", 2), ("c", 3)], Transfers([Led("a", 1, 2), Led("b", 1, 2), Led("c", 2, 3)], 1, 2, 3));

    [Fact]
    public void A_pending_transfer_is_kept_unless_its_node_may_no_longer_lead()
    {
        GroupRecord[] groups = [Led("a", 1, 2), Led("b", 1, 2) with { NextLeader = new NodeId(2) }];

        Assert.Empty(Transfers(groups, 1, 2));
        Assert.Equal([("b", 0)], Transfers(groups, 1));
    }

    private static GroupRecord Led(string name, params int[] leaderFirst) =>
        new(name, "set") { Voters = leaderFirst.ToNodes(), Epoch = new Ballot(1, new NodeId(leaderFirst[0])).Epoch };

    private static IEnumerable<(string Group, int To)> Transfers(GroupRecord[] groups, params int[] nodes) =>
        LeaderPlanner.Plan(groups, nodes.ToNodes())
            .Select(change => (change.TransferLeader.Group, change.TransferLeader.Nodes.FirstOrDefault()));
}
