using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Tests;

/// <summary>What status, readiness and a drain conclude from a map and from the nodes' answers.</summary>
public sealed class PlacementStatusTests
{
    private static readonly GroupSet Set = new("carts", 1, 3, "Cart", SetOrigin.Created);
    private static readonly LiveReplica Serving = new("carts-1", true, true, new NodeId(1), 10, null);
    private static readonly LiveReplica Unled = Serving with { Leader = NodeId.None, Problem = "no leader is known" };
    private static readonly LiveReplica Empty = Unled with { IsRunning = false, SlotOut = 0, Problem = "its disk is empty" };

    private static readonly GroupRecord Resting = new("carts-1", "carts")
    {
        Stage = GroupStage.Established,
        Voters = Nodes(1, 2, 3),
        Target = Nodes(1, 2, 3),
    };

    private static readonly GroupRecord Moving = Resting with { Learners = Nodes(4), Target = Nodes(1, 2, 4) };

    private static readonly GroupRecord Moved = Resting with
    {
        Configuration = 2,
        Voters = Nodes(1, 2, 4),
        Target = Nodes(1, 2, 4),
        Departures = Resting.Departures.Add(new NodeId(3), new Departure(RemovedIn: 2, RecordedAt: 1)),
    };

    private static System.Collections.Immutable.ImmutableSortedSet<NodeId> Nodes(params int[] ids) => ids.ToNodes();

    /// <param name="group">The only group. The nodes are 1 to 4.</param>
    /// <param name="replicas">Each node's replica; null, or missing, if it has none.</param>
    /// <param name="down">The unreachable nodes.</param>
    /// <param name="draining">The node that is draining.</param>
    private static PlacementStatus Survey(GroupRecord group, LiveReplica?[] replicas, int[]? down = null, int draining = 0)
    {
        var nodes = Enumerable.Range(1, 4).Select(id => new NodeRecord(new(id), $"akka.tcp://a@b:{id}", "", ["carts"], id == draining));
        var map = nodes.Aggregate((ClusterMap.Empty with { Cluster = 1, Version = 5 }).With(Set).With(group),
            (all, node) => all.With(node));
        var up = map.Nodes.Values.ExceptBy(down ?? [], node => node.Id.Value).ToList();
        var answers = up.ToDictionary(node => node.Id,
            node => new LiveReplicas(replicas.ElementAtOrDefault(node.Id.Value - 1) is { } replica ? [replica] : []));
        var members = new ClusterMembers([.. up.Select(node => new ClusterMember(node.Address, true, true))]);
        var locations = new NodeLocations(map.Nodes, up.ToDictionary(node => node.Id, node => new Located(node, 1, null, "")), []);
        return new PlacementSurvey(new AgentState(map, members, null) { Locations = locations }, answers).ToStatus(new NodeId(1));
    }

    [Fact]
    public void A_move_is_no_problem()
    {
        var status = Survey(Moving, [Serving, Serving, Serving, Unled with { Votes = false, SlotOut = 4 }]);
        Assert.Empty(status.Problems);
        var group = Assert.Single(status.Groups);
        Assert.Equal((PlacedGroupState.Healthy, 1, true), (group.State, group.Leader, group.IsMoving));
        Assert.Equal(["1 Voter 10", "2 Voter 10", "3 Leaving 10", "4 Joining 4"],
            group.Replicas.Select(r => $"{r.Node} {r.Role} {r.SlotOut}"));
        Assert.Equal([(1, 1), (1, 0), (1, 0), (1, 0)], status.Nodes.Select(node => (node.Groups, node.Leaders)));
        // The swap has happened, and the map does not have it yet.
        Assert.Empty(Survey(Moving, [Serving, Serving, Unled with { Votes = false }, Serving]).Problems);
    }

    [Fact]
    public void An_unreachable_node_or_a_stopped_replica_leaves_a_group_under_replicated()
    {
        const string weak = "too few replicas are working in group carts-1; do not stop another node";
        var status = Survey(Resting, [Serving, Serving], down: [3]);
        Assert.Equal(PlacedGroupState.UnderReplicated, status.Groups[0].State);
        Assert.Equal((2, weak), (status.Problems.Count, status.Problems[0]));
        Assert.StartsWith("node 3 at akka.tcp://a@b:3 is unreachable; start it, or drain it", status.Problems[1]);
        Assert.Equal([weak, "node 3 cannot serve group carts-1: it threw"],
            Survey(Resting, [Serving, Serving, Unled with { Problem = "it threw" }]).Problems);
    }

    [Fact]
    public void A_group_without_a_majority_is_named_once_even_if_its_nodes_are_reachable()
    {
        foreach (var status in (PlacementStatus[])[Survey(Resting, [Unled, Empty, null]), Survey(Resting, [Unled], down: [2, 3])])
        {
            Assert.Equal((PlacedGroupState.NoMajority, 0), (status.Groups[0].State, status.Groups[0].Leader));
            Assert.Contains(" in group carts-1; ", Assert.Single(status.Problems, problem => problem.StartsWith("no majority")));
        }
        Assert.Equal(PlacedGroupState.NoLeader, Survey(Resting, [Unled, Unled, Empty]).Groups[0].State);
    }

    [Fact]
    public void A_node_is_drained_once_it_has_deleted_its_data_or_is_unreachable_and_not_needed()
    {
        var settled = Moved with { Settled = 2 };
        Assert.Equal(PlacedNodeState.Draining, StateOf(Moving, down: [3]));
        Assert.Equal(PlacedNodeState.Draining, StateOf(Moved, down: [3]));
        Assert.Equal(PlacedNodeState.Draining, StateOf(settled, down: []));
        Assert.Equal(PlacedNodeState.Drained, StateOf(settled, down: [3]));
        Assert.Equal(PlacedNodeState.Drained, StateOf(settled with { Departures = Resting.Departures }, down: []));

        static PlacedNodeState StateOf(GroupRecord group, int[] down) => Survey(group, [], down, draining: 3).Nodes[2].State;
    }

    [Fact]
    public void Readiness_ignores_both_ends_of_a_move_but_not_a_voter_with_a_new_disk()
    {
        Assert.Equal([1, 2, 3], Needed(Resting));
        Assert.Equal([1, 2], Needed(Moving));
        Assert.Equal([1, 2, 4], Needed(Moved));
        Assert.Equal([1, 2, 3], Needed(Resting with { Voters = Nodes(1, 2), Learners = Nodes(3) }));

        static IEnumerable<int> Needed(GroupRecord record)
        {
            var group = new PlacedGroup(record.Name, Set);
            group.Update(group.View with { Record = record }, isConfirmed: true);
            return Enumerable.Range(1, 4).Where(node => PlacementReadiness.IsNeeded(group, new NodeId(node)));
        }
    }

    [Fact]
    public async Task A_wait_for_a_drain_ends_with_the_reason()
    {
        var active = Survey(Resting, [Serving, Serving, Serving]);
        Assert.Equal("the drain of node 3 was undone by another caller", await Failure(active, version: 5));
        Assert.Contains(": no group has moved yet; it continues", await Failure(active, version: 6)); // this copy predates the drain
        Assert.Contains(": node 3 still has 1 group (without a majority, these cannot move: carts-1); it continues",
            await Failure(Survey(Resting, [null, null, Unled], down: [1, 2], draining: 3), version: 5));
        Assert.Contains(": no answer; it continues", await Failure(null, version: 5));

        static async Task<string> Failure(PlacementStatus? status, long version) =>
            (await Assert.ThrowsAsync<DrainIncompleteException>(() =>
                new DrainWatch(new(3, version), _ => Task.FromResult((status, status is null ? "no answer" : null)), _ => { })
                    .WaitAsync(TimeSpan.Zero, CancellationToken.None))).Message;
    }

    [Fact]
    public void Group_that_some_release_can_no_longer_run_is_reported()
    {
        var nodes = Enumerable.Range(1, 4).Select(id => new NodeRecord(new(id), $"akka.tcp://a@b:{id}", "", ["carts"]));
        var map = nodes.Aggregate(ClusterMap.Empty.With(Set).With(Resting), (all, node) => all.With(node));
        var located = nodes.ToDictionary(node => node.Id, node => new Located(node, 1, null, "")
        {
            Presence = new() { Releases = { new Placement.Proto.SetRelease { Set = "carts", Version = node.Id.Value < 4 ? 2 : 1 } } },
        });
        var status = new PlacementSurvey(new(map, ClusterMembers.None, null) { Locations = new(map.Nodes, located, []) },
            Resting.Voters.ToDictionary(node => node, _ => new LiveReplicas([Serving with { Version = 2 }]))).ToStatus(new(4));
        Assert.Equal(2, status.Groups[0].Version);
        Assert.Contains(status.Warnings,
            warning => warning.StartsWith("group carts-1 is at version 2, which the release of node 4 cannot"));
    }

    [Theory]
    [InlineData(2, true, true)]
    [InlineData(1, true, false)] // the others are catching up or electing
    [InlineData(3, false, false)]
    public void Group_that_is_broken_on_most_nodes_makes_none_unready_while_another_serves(int broken, bool otherServes, bool isExcused)
    {
        var nodes = Enumerable.Range(1, 3).Select(id => new NodeRecord(new(id), $"akka.tcp://a@b:{id}", "", ["carts"]));
        var map = nodes.Aggregate(ClusterMap.Empty.With(Set with { Count = 2 }).With(Resting).With(Resting with { Name = "carts-2" }),
            (all, node) => all.With(node));
        var answers = map.Nodes.Keys.ToDictionary(node => node, node => new LiveReplicas(
            [Unled with { IsBroken = node.Value <= broken }, (otherServes ? Serving : Unled) with { Group = "carts-2" }]));
        var state = new AgentState(map, ClusterMembers.None, null) { Locations = NodeLocations.None with { Nodes = map.Nodes } };
        Assert.Equal(isExcused, new PlacementSurvey(state, answers).IsOnlyGroupDown("carts-1"));
        Assert.False(new PlacementSurvey(state, answers).IsOnlyGroupDown("carts-2"));
    }
}
