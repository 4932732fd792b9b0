using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

public class IdleModeTests
{
    [Fact]
    public void The_first_group_goes_idle_and_fails_over_at_the_next_command()
    {
        var cluster = Quiet(groups: 2);
        cluster.Crash("n1");
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var before = Status(cluster);
        Assert.Equal((1, true), (before.Ballot.Leader.Value, before.IsLed));
        cluster.Ask("n3", "replica", new Request([new Command(0, 7, 0, default)]));
        Assert.True(cluster.RunUntil(() => Status(cluster).SlotOut > before.SlotOut, TimeSpan.FromSeconds(0.5)));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_single_group_or_a_mixed_cluster_fails_over_without_a_command(int groups, bool oldRelease)
    {
        var cluster = Quiet(groups, oldRelease);
        var ballot = Status(cluster).Ballot;
        cluster.Crash($"n{ballot.Leader}");
        Assert.True(cluster.RunUntil(() => Status(cluster) is { IsLed: true } now && now.Ballot > ballot, TimeSpan.FromSeconds(1)));
    }

    private static SimulatedCluster Quiet(int groups, bool oldRelease = false)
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
