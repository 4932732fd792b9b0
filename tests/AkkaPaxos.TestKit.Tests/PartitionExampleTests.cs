using System.Text;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>The example in docs/testing/simulation.md.</summary>
public sealed class PartitionExampleTests
{
    [Fact]
    public void A_minority_that_was_cut_off_catches_up()
    {
        var settings = new SimulationSettings { StateMachine = () => new AppendMachine() };
        var cluster = SimulatedCluster.Start(seed: 42, nodes: 5, settings);
        cluster.Partition("n1", "n2");
        var write = cluster.Submit("a line"u8.ToArray());
        Assert.True(cluster.RunUntil(() => write.IsDone, TimeSpan.FromSeconds(10)));
        cluster.Heal();
        cluster.Quiet();                   // everybody is answered, and all five replicas come to one slot
        var read = cluster.Ask(default);
        Assert.True(cluster.RunUntil(() => read.IsDone, TimeSpan.FromSeconds(1)));
        Assert.Equal("a line", Encoding.UTF8.GetString(read.Answer.Span));
        Assert.Empty(cluster.Violations);  // every invariant of Paxos held at every step
    }
}
