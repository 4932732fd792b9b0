using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>A node that is started again goes on from its own disk, also where the others have forgotten what it needs.</summary>
public sealed class RestartTests
{
    [Theory]
    [InlineData(JournalModel.Sql)]
    [InlineData(JournalModel.Log)]
    public void The_node_with_the_oldest_snapshot_fetches_none(JournalModel journal)
    {
        var cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
        {
            Journal = journal,
            StateMachine = () => new AppendMachine(),
            Protocol = MultiPaxosNode.Settings("snapshot.slots = 60, snapshot.keep-slots = 5, page-bytes = 200"),
        });
        for (var i = 0; i < 115; i++)
        {
            var write = cluster.Submit("a line that is long enough for snapshots to be due"u8.ToArray());
            Assert.True(cluster.RunUntil(() => write.IsDone, TimeSpan.FromSeconds(10)));
            cluster.RunFor(TimeSpan.FromMilliseconds(100));
        }
        var nodes = ((string[])["n1", "n2", "n3"]).Select(n => (Name: n, Status: Status(n))).OrderBy(n => n.Status.SnapshotSlot).ToList();
        var (node, before) = nodes[0];
        Assert.True(before.SnapshotSlot < nodes[1].Status.SnapshotSlot - 5, "the others still keep the decisions behind its snapshot");

        cluster.Crash(node);
        cluster.RunFor(TimeSpan.FromSeconds(2));
        cluster.Restart(node);
        cluster.Quiet();

        Assert.Equal(before.SnapshotSlot, Status(node).SnapshotSlot);
        Assert.InRange(Status(node).SlotOut, before.SlotOut, before.SlotOut + 2); // the final probe, and a new leader's epoch
        Assert.DoesNotContain(cluster.Traffic.Keys, sent => sent.Message == typeof(SnapshotOffer));
        Assert.Empty(cluster.Violations);

        ReplicaStatus Status(string of) => cluster.Ask(of, "replica", GetReplicaStatus.Instance).OfType<ReplicaStatus>().Single();
    }

    [Fact]
    public void Truncation_keeps_the_digests_of_later_slots_on_a_node_without_pvalues()
    {
        var cluster = SimulatedCluster.Start(1, 3, new SimulationSettings { Clients = 0, Exempt = new HashSet<string> { "A3" } });
        cluster.Partition("n1");
        cluster.Tell("n1", "acceptor", new Decided([]) { Digest = new RecordedDigest(50, new ExecutionDigest(1, 2, 1)) });
        cluster.Tell("n1", "acceptor", new RecordExecuted());
        cluster.Tell("n1", "acceptor", new Truncate(10));
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Crash("n1");
        cluster.Restart("n1");
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var recalled = Assert.IsType<Recalled>(Assert.Single(cluster.Ask("n1", "acceptor", new Recall(10))));
        Assert.Equal([50], recalled.Digests.Keys);
    }
}
