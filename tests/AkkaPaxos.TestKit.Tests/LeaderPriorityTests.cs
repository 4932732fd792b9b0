using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Who leads among nodes of different priorities, while clients of all nodes write and read all the time.</summary>
public sealed class LeaderPriorityTests
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(5);

    private static SimulatedCluster Start(int seed, params int[] priorities) => SimulatedCluster.Start(seed, 3, new SimulationSettings
    {
        StateMachine = () => new AppendMachine(),
        Roles = new Dictionary<string, Type> { ["local"] = typeof(LocalClient) },
        LeaderPriorities = node => priorities.ElementAtOrDefault(node - 1),
    });

    [Fact, Trait("Cost", "slow")]
    public void The_highest_leads_and_takes_over_without_a_gap_when_it_is_back()
    {
        for (var seed = 1; seed <= 5; seed++)
        {
            var cluster = Start(seed, 1, 3, 2);
            Assert.True(cluster.RunUntil(() => cluster.Leader == "n2", Soon), $"seed {seed}: {cluster.Leader} leads");
            cluster.Crash("n2");
            Assert.True(cluster.RunUntil(() => cluster.Leader == "n3", Soon), $"seed {seed}: {cluster.Leader} leads");
            cluster.Restart("n2");
            Assert.True(cluster.RunUntil(() => cluster.Leader == "n2", Soon), $"seed {seed}: {cluster.Leader} leads");
            cluster.RunFor(Soon);
            Assert.Equal("n2", cluster.Leader);
            cluster.Quiet();
            Assert.Empty(cluster.Violations);
        }
    }

    [Fact]
    public void One_of_priority_0_never_leads()
    {
        for (var seed = 1; seed <= 5; seed++)
        {
            var cluster = Start(seed, 0, 1, 0);
            Assert.True(cluster.RunUntil(() => cluster.Leader == "n2", Soon));
            cluster.Crash("n2");
            Assert.False(cluster.RunUntil(() => cluster.Leader is not null, 2 * Soon));
            cluster.Restart("n2");
            Assert.True(cluster.RunUntil(() => cluster.Leader == "n2", Soon));
            cluster.Quiet();
            Assert.Empty(cluster.Violations);
        }
    }
}
