using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;

namespace AkkaPaxos.Tests;

/// <summary>Node 4 starts empty, next to three nodes that have one group.</summary>
public sealed class ArrivalTests
{
    private readonly TestAgent _agent = new() { Id = 4 };
    private TestMap _map = TestMap.Settled(groups: 1, nodes: 3);

    [Fact]
    public void A_newcomer_waits_for_no_complete_group_and_is_not_one_again_after_a_failure()
    {
        _map.Join();
        var arrival = Start(hasSavedMap: false);
        Assert.True(arrival.IsPending);
        Assert.Null(WhyPending(arrival));

        _map.SetHealth(NodeHealth.Unreachable, 3);
        Assert.Null(WhyPending(arrival));
        Assert.Null(WhyPending(Start(hasSavedMap: true)));
    }

    [Fact]
    public void A_newcomer_waits_until_its_replacement_of_an_absent_voter_has_settled_also_over_a_restart()
    {
        _map.Join();
        _map.SetHealth(NodeHealth.Unreachable, 3);
        Assert.Contains("is ready once group accounts-1 has its voters again", WhyPending(Start(hasSavedMap: false)));
        var restarted = Start(hasSavedMap: true);
        restarted.OnStored(hasData: true);
        Assert.NotNull(WhyPending(restarted));

        _map.Apply(new Change { Retarget = TestMap.PlanOf(_map.First, 1, 2, 4) });
        var report = TestMap.ReportOf(_map.First, 1, 2, 4);
        report.IsSettled = false;
        _map.Apply(new Change { Report = report });
        Assert.NotNull(WhyPending(restarted));

        _map.Apply(new Change { Report = TestMap.ReportOf(_map.First, 1, 2, 4) });
        Assert.Null(WhyPending(restarted));
        Assert.False(_agent.IsNewcomer);
    }

    [Fact]
    public void A_stopping_voter_counts_as_absent()
    {
        _map.Join();
        _map.Presence(3).IsStopping = true;
        Assert.NotNull(WhyPending(Start(hasSavedMap: false)));
    }

    [Fact]
    public void A_group_without_a_majority_is_named()
    {
        _map.Join();
        _map.SetHealth(NodeHealth.Unreachable, 2, 3);
        Assert.Contains("group accounts-1 has no majority", WhyPending(Start(hasSavedMap: false)));
    }

    [Theory, InlineData("c", true), InlineData("a", false)]
    public void A_newcomer_waits_only_for_a_place_in_its_own_zone(string zone, bool waits)
    {
        _map = TestMap.Settled(1, "a", "b", "c");
        _map.Join(zone);
        _map.SetHealth(NodeHealth.Unreachable, 3);
        var arrival = new Arrival(_agent.Context with { Self = _map.Map.Nodes[new(4)] });
        arrival.Begin(hasSavedMap: false);

        Assert.Equal(waits, WhyPending(arrival) is not null);
    }

    [Fact]
    public void Routers_and_nodes_with_adopted_data_are_no_newcomers()
    {
        var (router, adopted) = (new Arrival(new TestAgent { IsHost = false }.Context), new Arrival(_agent.Context));
        router.Begin(hasSavedMap: false);
        adopted.Begin(hasSavedMap: false);
        adopted.OnStored(hasData: true);

        Assert.False(router.IsPending || adopted.IsPending);
    }

    [Fact]
    public void A_restored_node_waits_until_its_groups_take_writes_even_if_no_other_host_could_supply_a_voter()
    {
        var origin = new Placement.Proto.Origin { Lineage = new() { Kind = Placement.Proto.Lineage.Types.Kind.Restore } };
        var arrival = new Arrival(new TestAgent { Id = 1, Origin = origin }.Context);
        arrival.Begin(hasSavedMap: false);
        arrival.OnStored(hasData: true);
        _map.SetHealth(NodeHealth.Unreachable, 2, 3);
        var restored = _map.Map with { Lineage = origin.Lineage };

        arrival.Update(restored.With(_map.First with { Voters = [new(1)] }), _map.Answers);
        Assert.Contains("akkapaxos placement replicas accounts N", arrival.WhyPending);

        arrival.Update(restored, _map.Answers);
        Assert.False(arrival.IsPending);
    }

    [Fact]
    public void The_master_replaces_an_absent_voter_early_only_for_a_node_that_is_still_a_newcomer()
    {
        _map.Join();
        _map.SetHealth(NodeHealth.Unreachable, 3);
        foreach (var node in (int[])[1, 2, 4]) _map.Presence(node).Condition.Unreachable.Add(3);
        var master = new PlacementMaster(_agent.Context.Settings, Akka.Event.NoLogger.Instance);
        Assert.Empty(Moves(second: 0, isNewcomer: true));
        Assert.Empty(Moves(second: 2, isNewcomer: false));

        Assert.Equal([1, 2, 4], Assert.Single(Moves(second: 2, isNewcomer: true)).Retarget.Nodes);

        IEnumerable<Change> Moves(int second, bool isNewcomer)
        {
            _map.Presence(4).IsNewcomer = isNewcomer;
            return master.Plan(_map.Map, new(_map.Map.Nodes, _map.Answers, []), TimeSpan.FromSeconds(second))
                .Where(change => change.Retarget is not null);
        }
    }

    private Arrival Start(bool hasSavedMap)
    {
        var arrival = new Arrival(_agent.Context);
        arrival.Begin(hasSavedMap);
        arrival.Record();
        return arrival;
    }

    private string? WhyPending(Arrival arrival)
    {
        arrival.Update(_map.Map, _map.Answers);
        return arrival.WhyPending;
    }
}
