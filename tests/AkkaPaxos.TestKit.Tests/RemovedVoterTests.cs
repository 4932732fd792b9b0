using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>A voter that is removed votes up to the slot from which it is one no more, also where it starts again before.</summary>
public sealed class RemovedVoterTests
{
    [Fact]
    public void Of_two_voters_one_is_removed_and_crashes_at_any_moment_and_the_other_goes_on()
    {
        for (var milliseconds = 4; milliseconds <= 40; milliseconds += 4)
        {
            var cluster = SimulatedCluster.Start(milliseconds, 2, new SimulationSettings
            {
                StateMachine = () => new AppendMachine(),
                RolledBackDisks = TimeSpan.FromDays(1000), // none is, but a restarted node waits for the acknowledgement of its disk
            });
            Assert.True(cluster.RunUntil(() => cluster.Leader is not null, TimeSpan.FromSeconds(10)));
            var (stays, goes) = cluster.Leader == "n1" ? ("n1", 2) : ("n2", 1);
            cluster.RunFor(TimeSpan.FromSeconds(2)); // each has heard of the other's start
            cluster.Tell(stays, "replica", new Reconfigure([new MemberChange(MemberChangeKind.Remove, new NodeId(goes))]));
            cluster.RunFor(TimeSpan.FromMilliseconds(milliseconds));
            cluster.Crash($"n{goes}");
            cluster.RunFor(TimeSpan.FromSeconds(1));
            cluster.Restart($"n{goes}");
            var write = cluster.Submit(Encoding.UTF8.GetBytes("x"));
            Assert.True(cluster.RunUntil(() => write.IsDone, TimeSpan.FromSeconds(30)),
                $"{milliseconds} ms after node {goes} was to be removed it crashed, and nothing is decided any more");
            Assert.Empty(cluster.Violations);
        }
    }
}
