using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;
using ReplicaCondition = AkkaPaxos.Placement.Proto.ReplicaCondition;

namespace AkkaPaxos.Tests;

/// <summary>The verdict of a stopping node, and the repairs that the planner makes for it.</summary>
public sealed class GracefulStopTests
{
    private readonly TestMap _map = TestMap.Settled(groups: 1, nodes: 5).WithPlacementGroup();

    private int[] Voters => TestMap.Ids(_map.First.Voters);

    private int[] Others => [.. Enumerable.Range(1, 5).Except(Voters)];

    [Fact]
    public void One_stop_is_allowed_at_once_and_moves_nothing()
    {
        Announce(Voters[0]);

        Assert.True(VerdictOf(Voters[0]) is { MayStop: true, Endangered: [] });
        Assert.Equal(0, _map.Settle());
    }

    [Fact]
    public void Two_voters_wait_until_one_of_them_is_replaced()
    {
        var stopping = Voters[..2];
        Announce(stopping);
        Assert.All(stopping, node => Assert.True(VerdictOf(node) is { MayStop: false, Endangered: ["accounts-1", ..] }));

        _map.Settle();

        Assert.Single(Voters.Intersect(stopping));
        Assert.All(stopping, node => Assert.True(VerdictOf(node) is { MayStop: true, Endangered: [] }));
    }

    [Theory, InlineData(1, 16), InlineData(16, 4), InlineData(1000, 2)]
    public void Endangered_groups_exceed_the_throttle_only_while_they_are_small(long mebibytes, int moves)
    {
        var map = TestMap.Settled(groups: 16, nodes: 3);
        map.Join();
        map.Presence(1).IsStopping = map.Presence(2).IsStopping = true;
        map.Presence(3).Condition.Replicas.AddRange(
            map.Groups.Select(group => new ReplicaCondition { Group = group.Name, Bytes = mebibytes << 20 }));

        Assert.Equal(moves, map.Plan(maxMoves: 2).Count);
    }

    [Fact]
    public void An_absent_voter_is_replaced_before_the_stopping_one()
    {
        var (absent, stopping) = (Voters[0], Voters[1]);
        _map.SetHealth(NodeHealth.Unreachable, absent);
        Assert.Equal(0, _map.Settle());
        Announce(stopping);
        Assert.False(VerdictOf(stopping).MayStop);

        _map.Settle();

        Assert.Equal([stopping], Voters.Intersect([absent, stopping]));
        Assert.True(VerdictOf(stopping).MayStop);
    }

    [Theory, InlineData(NodeHealth.Unreachable, 2), InlineData(NodeHealth.Reachable, 0)]
    internal void The_master_gives_an_absent_voter_time_to_answer_but_not_a_stopping_one(NodeHealth health, int seconds)
    {
        Announce(Voters[..2]);
        _map.SetHealth(health, Voters[0]);
        var master = new PlacementMaster(new TestAgent().Context.Settings, Akka.Event.NoLogger.Instance);

        Assert.Equal(seconds, Enumerable.Range(0, 9).First(second => master
            .Plan(_map.Map, new(_map.Map.Nodes, _map.Answers, []), TimeSpan.FromSeconds(second))
            .Any(change => change.Retarget?.Group == _map.First.Name)));
    }

    [Fact]
    public void A_node_waits_until_the_voters_that_it_relies_on_know_of_its_stop()
    {
        Announce(Voters[0]);
        _map.Presence(Voters[1]).KnowsOfStop = false;
        Assert.False(VerdictOf(Voters[0]).MayStop);

        _map.Presence(Voters[1]).KnowsOfStop = true;
        Assert.True(VerdictOf(Voters[0]).MayStop);
    }

    [Fact]
    public void A_replaced_voter_waits_until_the_change_has_settled()
    {
        var (leaving, voters) = (Voters[0], (int[])[.. Voters[1..], Others[0]]);
        Announce(leaving);
        _map.Apply(new Change { Retarget = TestMap.PlanOf(_map.First, voters) });
        var report = TestMap.ReportOf(_map.First, voters);
        report.IsSettled = false;
        _map.Apply(new Change { Report = report });
        Assert.False(VerdictOf(leaving).MayStop);

        _map.Apply(new Change { Report = TestMap.ReportOf(_map.First, voters) });
        Assert.True(VerdictOf(leaving).MayStop);
    }

    [Fact]
    public void No_node_waits_if_all_stop()
    {
        Announce(1, 2, 3, 4, 5);

        Assert.All(Enumerable.Range(1, 5), node => Assert.True(VerdictOf(node).MayStop));
        Assert.Contains("accounts-1", VerdictOf(Voters[0]).Endangered);
        Assert.Equal(0, _map.Settle());
    }

    [Fact]
    public void No_node_waits_for_a_repair_that_cannot_happen()
    {
        Announce(Voters[..2]);
        Assert.True(VerdictOf(Voters[0], _map.Map with { IsPaused = true }).MayStop);

        _map.SetHealth(NodeHealth.Unreachable, Others);
        Assert.True(VerdictOf(Voters[0]) is { MayStop: true, Endangered: ["accounts-1", ..] });
    }

    [Fact]
    public void A_node_gives_up_only_once_it_knows_all_hosts_or_nothing_can_move()
    {
        Announce(Voters[0]);
        Assert.True(VerdictOf(Voters[0], knowsAllHosts: false).MayStop);

        Announce(1, 2, 3, 4, 5);
        Assert.False(VerdictOf(Voters[0], knowsAllHosts: false).MayStop);

        _map.SetHealth(NodeHealth.Unreachable, [.. Voters[1..], .. Others]);
        Assert.True(VerdictOf(Voters[0], knowsAllHosts: false).MayStop);
    }

    [Fact]
    public void A_verdict_needs_an_announcement_and_a_permission_is_final()
    {
        var stop = new GracefulStop(new NodeId(Voters[0]));
        stop.Update(_map.Map, _map.Answers, knowsAllHosts: true);
        Assert.Null(stop.Verdict);

        stop.Announce();
        Announce(Voters[0]);
        stop.Update(_map.Map, _map.Answers, knowsAllHosts: true);
        Announce(Voters[1]);
        stop.Update(_map.Map, _map.Answers, knowsAllHosts: true);
        Assert.True(stop.Verdict!.MayStop);
    }

    [Fact]
    public void Nothing_is_rebalanced_while_a_node_stops()
    {
        var map = TestMap.Settled(groups: 8, nodes: 3);
        map.Join();
        map.Presence(1).IsStopping = true;
        Assert.Equal(0, map.Settle());

        map.Presence(1).IsStopping = false;
        Assert.Equal(6, map.Settle());
    }

    private void Announce(params int[] nodes) => Array.ForEach(nodes, node => _map.Presence(node).IsStopping = true);

    private StopVerdict VerdictOf(int node, ClusterMap? map = null, bool knowsAllHosts = true)
    {
        var stop = new GracefulStop(new NodeId(node));
        stop.Announce();
        stop.Update(map ?? _map.Map, _map.Answers, knowsAllHosts);
        return stop.Verdict!;
    }
}
