using System.Collections.Concurrent;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>U1: after a restart with other code, an acknowledged operation keeps its effect, or the node refuses to serve.</summary>
public sealed class ReplayTests : FaultTestBase
{
    public sealed class SlowToLoad : Tally
    {
        public static ManualResetEventSlim MayLoad { get; } = new(true);

        public static ConcurrentQueue<string> Applied { get; } = [];

        public override ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
        {
            Applied.Enqueue(Replay.IsActive ? $"{Text(operation)} again" : Text(operation));
            return base.Apply(operation);
        }

        public override void Restore(ReadOnlyMemory<byte> part)
        {
            MayLoad.Wait(TimeSpan.FromMinutes(1));
            base.Restore(part);
        }
    }

    // Without the final snapshot the next start replays; the digest is still journaled.
    private async Task AddFiveAndLeaveLog<T>()
    {
        var paxos = await Start<T>();
        paxos.SkipsFinalSnapshot = true;
        Assert.Equal("5", await Submit(paxos, "5"));
    }

    [Fact]
    public async Task After_a_clean_stop_another_release_replays_nothing()
    {
        Assert.Equal("5", await Submit(await Start<Tally>(), "5"));
        var paxos = await Start<Tally.Doubling>();
        Assert.Equal("5", await Query(paxos));
        Assert.Equal("7", await Submit(paxos, "1"));
    }

    [Fact]
    public async Task A_clean_stop_under_load_keeps_every_acknowledged_write_from_the_next_release()
    {
        var nodes = await StartThree<Tally>();
        var acknowledged = 0L;
        var writing = Record.ExceptionAsync(async () =>
        {
            while (true) Volatile.Write(ref acknowledged, long.Parse(await Submit(nodes[0], "1")));
        });
        await Eventually.Holds(() => Volatile.Read(ref acknowledged) > 10);
        await Stop(3);
        await Stop(2);
        await Stop(1);
        await writing;

        var second = await Start<Tally.Doubling>("", 2, 3);
        await Start<Tally.Doubling>("", 3, 3);
        // One more write was in flight; if it is decided now, the new release doubles it.
        Assert.InRange(long.Parse(await Query(second)), acknowledged, acknowledged + 2);
    }

    [Fact]
    public async Task A_requested_snapshot_spares_the_replay_after_a_crash()
    {
        var paxos = await Start<Tally>(Unclean);
        var written = await paxos.SubmitWithSlot(Bytes("5"), Soon);
        Assert.True(await paxos.SaveSnapshotAsync(Soon) > written.Slot);
        Assert.Equal("5", await Query(await Start<Tally.Doubling>()));
    }

    [Fact]
    public async Task A_slot_that_the_leader_decides_again_while_the_replica_loads_counts_as_replayed()
    {
        var paxos = await Start<SlowToLoad>();
        await Submit(paxos, "1");
        await paxos.SaveSnapshotAsync(Soon);
        paxos.SkipsFinalSnapshot = true;
        await Submit(paxos, "5");
        await Stop(1);

        SlowToLoad.MayLoad.Reset();
        paxos = await Start<SlowToLoad>();
        await Eventually.Holds(async () => paxos.Runtime["leader"] is var leader && !leader.IsNobody()
            && (await leader.Ask<LeaderVariables>(GetVariables.Instance, Soon)).IsActive);
        await Task.Delay(200); // for its decisions to reach the replica's mailbox
        SlowToLoad.MayLoad.Set();

        Assert.Equal("12", await Submit(paxos, "6"));
        Assert.Equal(["1", "5", "5 again", "6"], SlowToLoad.Applied);
    }

    [Fact]
    public async Task A_release_that_replays_differently_refuses_to_serve_and_the_previous_one_starts()
    {
        await AddFiveAndLeaveLog<Tally>();
        var changed = await Start<Tally.Doubling>();
        var refusal = await Assert.ThrowsAsync<NodeFailedException>(() => Query(changed));
        Assert.IsType<ReplayMismatchException>(refusal.ReplicaFailure);
        Assert.Matches("this release or configuration executes .*slot.* differently .*different state.* previous release", refusal.Message);
        Assert.Equal(refusal.Message, (await changed.Failed).Message);
        Assert.False(changed.DiskLost.IsCompleted);

        var previous = await Start<Tally>();
        Assert.Equal("5", await Query(previous));
        await using var log = previous.Log.ReadAsync(1, Soon).GetAsyncEnumerator();
        Assert.True(await log.MoveNextAsync());
        Assert.Equal("5", Text(log.Current.Operation));
    }

    [Fact]
    public async Task A_crash_right_after_writes_leaves_all_but_the_last_one_verifiable()
    {
        var paxos = await Start<Tally>(Unclean);
        await Submit(paxos, "0");
        await Submit(paxos, "5");
        await Submit(paxos, "0");
        await Assert.ThrowsAsync<NodeFailedException>(async () => await Query(await Start<Tally.Doubling>()));
    }

    [Fact]
    public async Task Other_answers_are_noticed_without_a_checksum()
    {
        await AddFiveAndLeaveLog<Tally.WithoutChecksum>();
        var changed = await Start<Tally.DoublingWithoutChecksum>();
        Assert.Contains("(different results)", (await changed.Failed.WaitAsync(Soon)).Message);
    }

    [Fact]
    public async Task The_operator_can_accept_another_outcome_once()
    {
        await AddFiveAndLeaveLog<Tally>();
        var forced = await Start<Tally.Doubling>("akkapaxos.verify-replay = off");
        forced.SkipsFinalSnapshot = true;
        Assert.Equal("12", await Submit(forced, "1"));
        Assert.Equal("12", await Query(await Start<Tally.Doubling>()));
    }

    [Fact]
    public async Task A_node_that_diverged_under_a_new_release_can_be_rolled_back()
    {
        const string Manual = "akkapaxos.recover = manual";
        Paxos[] nodes = [await Start<Tally>("", 1, 3), await Start<Tally>("", 2, 3), await Start<Tally.Doubling>(Manual, 3, 3)];
        Assert.Equal("5", await Submit(nodes[0], "5"));
        await nodes[2].Until(s => s.Problem?.Contains("roll it back") == true);
        Assert.Equal("5", await Query(await Start<Tally>("", 3, 3)));
    }

    [Fact]
    public async Task Nodes_whose_answers_all_differ_stop_answering_and_keep_their_disks()
    {
        var nodes = await StartThree<RandomAnswers>();
        await Submit(nodes[0], "5");
        foreach (var node in nodes) await node.Until(s => s.Problem?.Contains("returned different results") == true);
        Assert.DoesNotContain(nodes, node => node.DiskLost.IsCompleted);
    }

    public sealed class RandomAnswers : Tally.WithoutChecksum
    {
        public override ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Guid.NewGuid().ToByteArray();
    }

    [Fact]
    public async Task Log_reader_resumes_after_clean_stops_and_a_changed_release()
    {
        var first = await Start<Tally>();
        await Submit(first, "5");
        var original = Assert.Single(await Read(first, 1));
        var second = await Start<Tally.Doubling>();
        Assert.Equal("7", await Submit(second, "1"));
        await Read(second, 2);
        var third = await Start<Tally>();
        Assert.Equal("9", await Submit(third, "2"));

        var all = await Read(third, 3);
        Assert.Equal(["5", "1", "2"], all.Select(logged => Text(logged.Operation)));
        Assert.Equal(original.At, all[0].At);

        // A run without a reader leaves a gap, which is never skipped.
        await Submit(await Start<Tally>(), "3");
        await Assert.ThrowsAsync<LogTruncatedException>(async () => await Read(await Start<Tally>(), 4));

        async Task<List<LoggedOperation>> Read(Paxos paxos, int count)
        {
            List<LoggedOperation> read = [];
            await using var log = paxos.Log.ReadAsync(1, Soon).GetAsyncEnumerator();
            while (read.Count < count && await log.MoveNextAsync()) read.Add(log.Current);
            return read;
        }
    }
}
