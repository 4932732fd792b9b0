using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Node 3 fetches the state while a client writes many times <c>snapshot.bytes</c>, and is interrupted on the way.</summary>
public sealed class StateTransferTests
{
    private const int PageBytes = 30;
    private const int SnapshotBytes = 100;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    // The simulation creates the checker, and runs on the test's thread.
    [ThreadStatic] private static List<(string Sender, SnapshotChunk Chunk)>? _sent;
    [ThreadStatic] private static int _captures;
    [ThreadStatic] private static List<long>? _recalls;

    public sealed class ChunkRecorder : ProtocolChecker
    {
        public override void OnSent(string sender, string receiver, object message)
        {
            if (message is SnapshotChunk chunk && sender != receiver) _sent!.Add((sender, chunk));
            if (_sent is not [var first, ..] || first.Sender != sender) return;
            if (message is CapturedState) _captures++;
            if (message is Recall recall) _recalls?.Add(recall.FromSlot);
        }
    }

    /// <summary>What happens to the transfer.</summary>
    public enum Interruption
    {
        None,
        Partition,
        ReceiverCrash,
        ReceiverCrashAfterLoading,
        SenderCrash,
        SenderCrashInCheckpoint,
    }

    [Fact, Trait("Cost", "slow")]
    public void A_transfer_of_files_resumes_after_a_crash_of_the_receiver() =>
        A_transfer_finishes_under_load_and_fetches_each_chunk_once(Interruption.ReceiverCrash, hasFiles: true);

    [Theory]
    [Trait("Cost", "full")]
    [InlineData(Interruption.None, false)]
    [InlineData(Interruption.None, true)]
    [InlineData(Interruption.Partition, false)]
    [InlineData(Interruption.Partition, true)]
    [InlineData(Interruption.ReceiverCrash, false)]
    [InlineData(Interruption.ReceiverCrashAfterLoading, false)]
    [InlineData(Interruption.ReceiverCrashAfterLoading, true)]
    [InlineData(Interruption.SenderCrash, false)]
    [InlineData(Interruption.SenderCrash, true)]
    public void A_transfer_finishes_under_load_and_fetches_each_chunk_once(Interruption interruption, bool hasFiles) =>
        Transfer(interruption, hasFiles, atChunk: 60);

    // The simulation decides whether the checkpoint survives the crash. If it does, it covers slots that have no pages.
    [Fact]
    [Trait("Cost", "full")]
    public void The_acceptor_supplies_the_log_that_a_crash_during_a_checkpoint_has_lost() => Assert.Contains([10, 20, 30, 40, 50, 60], at =>
    {
        Transfer(Interruption.SenderCrashInCheckpoint, hasFiles: true, at);
        return _recalls!.Exists(slot => slot < _recalls[0]);
    });

    private static void Transfer(Interruption interruption, bool hasFiles, int atChunk)
    {
        var sent = _sent = [];
        // With this seed, no snapshot is being written when the transfer starts, and the client keeps writing after each interruption.
        var cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
        {
            HasFiles = hasFiles,
            Checker = typeof(ChunkRecorder),
            Clients = 1,
            Workload = new Workload { Keys = 300 },
            LinkDelay = TimeSpan.FromMilliseconds(10),
            Think = TimeSpan.FromMilliseconds(40),
            Sticky = true,
            Protocol = MultiPaxosNode.Settings(
                $"window = 4, snapshot.bytes = {SnapshotBytes}, snapshot.keep-slots = 5, page-bytes = {PageBytes}"),
        });
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Crash("n3");
        Assert.True(cluster.RunUntil(() => cluster.Written >= 250, Limit));
        cluster.Restart("n3");
        Assert.True(cluster.RunUntil(() => sent.Count > 0, Limit));
        var (sender, first, writtenBefore) = (sent[0].Sender, sent[0].Chunk, cluster.Written);
        Assert.InRange(first.Size, 75 * PageBytes, long.MaxValue);
        Assert.True(cluster.RunUntil(() => sent.Count >= atChunk, Limit));

        if (interruption == Interruption.ReceiverCrashAfterLoading)
            Assert.True(cluster.RunUntil(() => Status("n3")?.SlotOut > first.Slot, Limit));
        if (interruption == Interruption.SenderCrashInCheckpoint) CrashInCheckpoint();
        else Interrupt();
        Assert.True(cluster.RunUntil(() => Status("n3")?.SlotOut + 4 >= Status(sender)?.SlotOut, Limit),
            string.Join(", ", cluster.Violations));

        Assert.Equal([(sender, first.Slot)], sent.Select(s => (s.Sender, s.Chunk.Slot)).Distinct());
        var chunks = (first.Size + PageBytes - 1) / PageBytes;
        Assert.InRange(sent.Count, chunks, chunks + 1); // the one in flight is sent again
        Assert.InRange(cluster.Written - writtenBefore, 6 * SnapshotBytes / 20, long.MaxValue); // a write has more than 20 bytes
        cluster.Heal();
        cluster.Quiet();
        Assert.Empty(cluster.Violations);

        void CrashInCheckpoint()
        {
            cluster.Partition(sender == "n1" ? "n2" : "n1"); // so that the sender cannot fall behind
            _captures = 0;
            Assert.True(cluster.RunUntil(() => _captures > 0, Limit));
            cluster.Crash(sender);
            _recalls = [];
            cluster.Restart(sender);
            cluster.RunFor(TimeSpan.FromMilliseconds(10));
        }

        void Interrupt()
        {
            if (interruption == Interruption.None) return;
            var crashed = interruption == Interruption.SenderCrash ? sender : interruption == Interruption.Partition ? null : "n3";
            // Without a quorum writes pause, or the sender would fall behind and need a transfer itself.
            if (crashed != "n3") cluster.Partition("n3");
            if (crashed is not null) cluster.Crash(crashed);
            cluster.RunFor(TimeSpan.FromSeconds(10));
            cluster.Heal();
            if (crashed is not null) cluster.Restart(crashed);
            cluster.RunFor(TimeSpan.FromMilliseconds(10));
        }

        ReplicaStatus? Status(string node) =>
            cluster.Ask(node, "replica", GetReplicaStatus.Instance).OfType<ReplicaStatus>().FirstOrDefault();
    }
}
