using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Planned moves of leadership among three placed nodes, while syncs take over a second on some of them (L2).</summary>
public sealed class SlowDiskLeadershipTests
{
    private const int Groups = 6;
    private static readonly TimeSpan Step = FromMilliseconds(200);

    private PlacedCluster _cluster = null!;
    private int _writes;

    private IEnumerable<GroupRecord> Records => _cluster.Observer.Map.GroupsOf(_cluster.Shape.Entities);

    private List<Ballot> Ballots => [.. Records.Select(group => _cluster.Observer.LogOf(group.Name)!.Log.HighestBallot)];

    [Fact, Trait("Cost", "slow")]
    public void Balancer_makes_a_slow_node_a_leader_only_after_it_has_recovered()
    {
        using var _ = StartCluster();
        var slow = _cluster.Machines[1];
        var groups = Records.Select(group => group.Name).ToList();
        _cluster.Throttle(slow.Node);
        Write(groups, FromSeconds(8));
        var settled = Ballots;
        Assert.DoesNotContain(settled, ballot => ballot.Leader == slow.Id);

        // The groups on offer are idle, so only the others show that the disk is still slow.
        var offered = Records.Where(group => group.NextLeader == slow.Id).Select(group => group.Name).ToList();
        Assert.NotEmpty(offered);
        Write([groups.Except(offered).First()], FromSeconds(40));
        Assert.Equal(settled, Ballots);

        _cluster.EndThrottling();
        _cluster.Await("convergence", () => Convergence.Missing(_cluster), FromSeconds(30));
        Assert.Null(_cluster.Observer.Violation);
        Assert.Equal(Groups / 3, Ballots.Count(ballot => ballot.Leader == slow.Id));
    }

    [Theory, InlineData(1), InlineData(2)]
    [Trait("Cost", "slow")]
    public void Stopping_node_hands_over_to_the_node_that_has_not_stalled(int slowIndex)
    {
        using var _ = StartCluster();
        var (stopping, slow, healthy) = (_cluster.Machines[0], _cluster.Machines[slowIndex], _cluster.Machines[3 - slowIndex]);
        Stall(slow);
        var led = Ballots.Index().Where(group => group.Item.Leader == stopping.Id).Select(group => group.Index).ToList();
        Assert.NotEmpty(led);

        HandOver(stopping);

        Assert.All(led, index => Assert.Equal(healthy.Id, Ballots[index].Leader));
    }

    [Fact]
    public void Stopping_node_hands_over_although_all_others_have_stalled()
    {
        using var _ = StartCluster();
        var stopping = _cluster.Machines[0];
        Stall(_cluster.Machines[1], _cluster.Machines[2]);
        Assert.Contains(Ballots, ballot => ballot.Leader == stopping.Id);

        HandOver(stopping);

        Assert.DoesNotContain(Ballots, ballot => ballot.Leader == stopping.Id);
    }

    private PlacedCluster StartCluster()
    {
        _cluster = new PlacedCluster(1, new ClusterShape(Nodes: 3, Groups, Protocol: ""), new SimulationSettings());
        foreach (var machine in _cluster.Machines) _cluster.Start(machine);
        _cluster.Await("convergence", () => Convergence.Missing(_cluster), FromSeconds(30));
        return _cluster;
    }

    // Afterwards the nodes can serve and have caught up, but remember the delay.
    private void Stall(params Machine[] machines)
    {
        foreach (var machine in machines) _cluster.Throttle(machine.Node);
        Write([Records.First(group => group.Leader == _cluster.Machines[0].Id).Name], FromSeconds(2));
        _cluster.EndThrottling();
        _cluster.RunFor(FromSeconds(2));
    }

    private void HandOver(Machine machine)
    {
        var hasStopped = false;
        _cluster.Stop(machine.Process!, () => hasStopped = true);
        _cluster.RunFor(FromSeconds(0.9));
        Assert.True(hasStopped);
    }

    private void Write(List<string> groups, TimeSpan time)
    {
        for (var end = _cluster.Now + time; _cluster.Now < end; _cluster.RunFor(Step))
            foreach (var group in groups) _cluster.Clients.Write(_cluster.Machines[0].Process!, group, key: _writes++ % 4);
    }
}
