using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

// The legacy wiring has no peer table, so its groups send their own heartbeats.
public class PeriodicGroupTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_periodic_group_fails_over_without_a_command(int groups, bool oldRelease)
    {
        var cluster = Quiet(groups, oldRelease);
        var ballot = Status(cluster).Ballot;
        cluster.Crash($"n{ballot.Leader}");
        Assert.True(cluster.RunUntil(() => Status(cluster) is { IsLed: true } now && now.Ballot > ballot, TimeSpan.FromSeconds(1)));
    }

    private static SimulatedCluster Quiet(int groups, bool oldRelease)
    {
        var cluster = SimulatedCluster.Start(1, 3,
            new SimulationSettings { Groups = groups, GroupSize = 3, OldRelease = oldRelease, StateMachine = () => new AppendMachine() });
        cluster.Submit("a"u8.ToArray()); // only then does node 1 take over
        cluster.RunFor(TimeSpan.FromSeconds(8));
        return cluster;
    }

    private static ReplicaStatus Status(SimulatedCluster cluster) =>
        (ReplicaStatus)cluster.Ask("n3", "replica", GetReplicaStatus.Instance).Single();
}
