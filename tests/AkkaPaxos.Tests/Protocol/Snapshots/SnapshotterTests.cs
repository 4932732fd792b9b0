using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Storage;
using SnapshotOffer = AkkaPaxos.MultiPaxos.SnapshotOffer;

namespace AkkaPaxos.Tests;

/// <summary>
/// The snapshotter of node 1 among probes, the replica beside it one of them, in virtual time: when it takes a snapshot, what it serves,
/// what survives which restart, and what the acceptor may forget (invariant A3).
/// </summary>
public sealed partial class SnapshotterTests() : RoleTestBase(GatedSnapshotStore.Hocon, virtualTime: true)
{
    private TestProbe Replica => Peers.ReplicaProbe(1);

    private TestProbe Acceptor => Peers.AcceptorProbe(1);

    private TestProbe Fetcher => Peers.FetcherProbe(1);

    private IActorRef Start()
    {
        var snapshotter = Start("snapshotter", typeof(Snapshotter));
        Offered(snapshotter);
        return snapshotter;
    }

    /// <summary>What a replica is told that starts: how far the latest snapshot on disk is; 0 where there is none.</summary>
    private long Offered(IActorRef snapshotter)
    {
        snapshotter.Tell(GetState.Instance, Replica.Ref);
        return Next<RestoreFrom>(Replica).Snapshot?.Slot ?? 0;
    }

    private static T Next<T>(TestProbe probe) => (T)probe.FishForMessage(m => m is T, InTime);

    /// <summary>The latest snapshot on disk is of that slot, and has these parts.</summary>
    private void AssertIs(IActorRef snapshotter, long slotOut, params byte[][] parts)
    {
        snapshotter.Tell(GetState.Instance, Replica.Ref);
        var offer = Next<RestoreFrom>(Replica).Snapshot!;
        Assert.Equal(slotOut, offer.Slot);
        var read = new List<byte[]>();
        var reader = new StateStreamReader(offer.Size, part => read.Add(part.ToArray()));
        for (var offset = 0L; offset < offer.Size;)
        {
            snapshotter.Tell(new FetchSnapshot(offer.Slot, offset), Replica.Ref);
            var chunk = Next<SnapshotChunk>(Replica);
            Assert.Equal((offer.Slot, offset, offer.Size), (chunk.Slot, chunk.Offset, chunk.Size));
            Assert.InRange(chunk.Bytes.Length, 1, Settings.PageBytes);
            reader.Add(chunk.Bytes);
            offset += chunk.Bytes.Length;
        }
        Assert.True(reader.IsWhole);
        Assert.Equal(parts, read);
    }

    /// <summary>Where the replica beside it says it is; it has been told of every snapshot up to there.</summary>
    private static ReplicaStatus At(long slotOut, long uncaptured = 1000) =>
        new(slotOut, slotOut, 0, NodeId.None, B(1), true, 0, slotOut, uncaptured, 0, 0);

    /// <summary>A progress interval passes, at which the replica says that it is there.</summary>
    private void Look(IActorRef snapshotter, ReplicaStatus status)
    {
        Pass(Settings.ProgressInterval);
        Replica.ExpectMsg<GetReplicaStatus>(InTime);
        snapshotter.Tell(status, Replica.Ref);
    }

    /// <summary>Returns when the snapshotter has handled what it was told before.</summary>
    private void Sync(IActorRef snapshotter)
    {
        var probe = CreateTestProbe();
        snapshotter.Tell(new Identify(0), probe.Ref);
        probe.ExpectMsg<ActorIdentity>(InTime);
    }

    private void ExpectNotDue(IActorRef snapshotter, ReplicaStatus status)
    {
        Look(snapshotter, status);
        Sync(snapshotter);
        Replica.ExpectNoMsg(TimeSpan.Zero);
    }

    /// <summary>The replica is asked for its state, and gives it.</summary>
    private void Give(IActorRef snapshotter, long slotOut, params byte[][] parts)
    {
        Replica.ExpectMsg<CaptureState>(InTime);
        snapshotter.Tell(new CapturedState(slotOut, () => parts.Select(p => (ReadOnlyMemory<byte>)p)), Replica.Ref);
    }

    /// <summary>A snapshot is taken, and on disk.</summary>
    private void Take(IActorRef snapshotter, long slotOut, params byte[][] parts)
    {
        Look(snapshotter, At(slotOut));
        Give(snapshotter, slotOut, parts);
        Replica.ExpectMsg(new SnapshotSaved(slotOut), InTime);
    }

    private void SayProgress(IActorRef snapshotter, int from, long snapshot) =>
        snapshotter.Tell(new Progress(new NodeId(from), 1000, snapshot, 0), Replica.Ref);

    // --- when ---

    // The acceptor's log is full, and the replica holds none of it, as after a crash between a checkpoint and its record.
    private IActorRef StartWithFullAcceptor()
    {
        var memory = new MemoryBudget(32 << 20).AddGroup(() => { });
        memory.Accepted.Set(5 << 20);
        var snapshotter = Sys.ActorOf(Props.Create(typeof(Snapshotter), Node().With(memory)));
        Offered(snapshotter);
        Look(snapshotter, At(40));
        Sync(snapshotter);
        return snapshotter;
    }

    [Fact]
    public void A_full_acceptor_causes_a_snapshot_but_no_second_one_while_only_the_peers_lag()
    {
        var snapshotter = StartWithFullAcceptor();
        Take(snapshotter, 40, [1]);
        ExpectNotDue(snapshotter, At(41));
    }

    [Fact]
    public void An_acceptor_that_stays_full_is_told_again_to_truncate()
    {
        var snapshotter = StartWithFullAcceptor();
        Take(snapshotter, 40, [1]);
        SayProgress(snapshotter, 2, 40);
        Acceptor.ExpectMsg(new Truncate(40), InTime);
        ExpectNotDue(snapshotter, At(40));
        Acceptor.ExpectMsg(new Truncate(40), InTime);
    }

    [Fact]
    public void After_enough_slots_a_snapshot_is_taken_of_the_replicas_state_and_it_is_told_when_that_is_on_disk()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Assert.Equal(0, Offered(snapshotter));
        ExpectNotDue(snapshotter, At(10));
        Gate.Of(Sys).Close();
        Look(snapshotter, At(11));
        Give(snapshotter, 12, [1, 2], [3]); // one slot was executed meanwhile
        AwaitCondition(() => Gate.Of(Sys).Writes.Count == 1, InTime);
        Assert.Equal(0, Offered(snapshotter));
        ExpectNotDue(snapshotter, At(100)); // one after the other
        Gate.Of(Sys).Open();
        Replica.ExpectMsg(new SnapshotSaved(12), InTime);
        AssertIs(snapshotter, 12, [1, 2], [3]);
        ExpectNotDue(snapshotter, At(21));
        Look(snapshotter, At(22));
        Replica.ExpectMsg<CaptureState>(InTime);
    }

    [Fact]
    public void A_replica_that_has_not_heard_of_the_snapshot_on_disk_is_told_again_though_it_is_beyond_it()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Take(snapshotter, 20, [1, 2, 3]);
        Look(snapshotter, At(25) with { SnapshotSlot = 1 });
        Replica.ExpectMsg(new SnapshotSaved(20), InTime);
        ExpectNotDue(snapshotter, At(25) with { SnapshotSlot = 20 });
    }

    [Fact]
    public void After_enough_bytes_too_but_not_before_half_as_many_are_written_as_the_last_one_has()
    {
        Settings = Settings with { SnapshotBytes = 50 };
        var snapshotter = Start();
        ExpectNotDue(snapshotter, At(2, uncaptured: 49));
        Look(snapshotter, At(2, uncaptured: 50));
        Give(snapshotter, 2, new byte[200]);
        Replica.ExpectMsg(new SnapshotSaved(2), InTime);
        ExpectNotDue(snapshotter, At(3, uncaptured: 100)); // there is a little around them
        Look(snapshotter, At(3, uncaptured: 120));
        Replica.ExpectMsg<CaptureState>(InTime);
    }

    [Fact]
    public void Nodes_take_turns()
    {
        Settings = Settings with { SnapshotSlots = 30 };
        var second = Sys.ActorOf(Props.Create(typeof(Snapshotter), Node(2))); // a third of the interval ahead
        var probe = Peers.ReplicaProbe(2);
        second.Tell(GetState.Instance, probe.Ref);
        probe.ExpectMsg<RestoreFrom>(InTime);
        second.Tell(At(20), probe.Ref);
        Sync(second);
        Assert.False(probe.HasMessages);
        second.Tell(At(21), probe.Ref);
        probe.ExpectMsg<CaptureState>(InTime);
    }

    [Fact]
    public void A_state_that_is_asked_for_twice_is_asked_for_once_more_only_when_it_is_on_disk_or_the_replica_starts_again()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Look(snapshotter, At(11));
        Replica.ExpectMsg<CaptureState>(InTime);
        ExpectNotDue(snapshotter, At(12));

        var again = CreateTestProbe(); // the replica did not answer: it is another one now
        Peers.Put("replica", 1, again.Ref);
        snapshotter.Tell(GetState.Instance, again.Ref);
        again.ExpectMsg<RestoreFrom>(InTime);
        snapshotter.Tell(At(11), again.Ref);
        again.ExpectMsg<CaptureState>(InTime);
    }

    // --- the disk ---

    [Fact]
    public void What_is_on_disk_is_there_after_a_restart_and_only_the_latest()
    {
        Settings = Settings with { SnapshotSlots = 10, PageBytes = 7 };
        var snapshotter = Start();
        Take(snapshotter, 11, [1], [], [2, 3], new byte[20]);
        AssertIs(snapshotter, 11, [1], [], [2, 3], new byte[20]);
        Take(snapshotter, 21, [4]);
        StopAndWait(snapshotter);
        snapshotter = Start();
        AssertIs(snapshotter, 21, [4]);
        ExpectNotDue(snapshotter, At(30));
        Take(snapshotter, 31, [5]);
        AwaitAssert(() => Assert.Equal(31, Stored("replica").Select(s => Assert.IsType<SavedSnapshot>(s).SlotOut).Single()));
        AwaitAssert(() => Assert.Single(new[] { 1, 2 }, place => Stored($"replica-chunks-{place}").Count > 0));
    }

    /// <summary>All that the store has for one of node 1's persistence ids.</summary>
    private List<object> Stored(string role)
    {
        var (store, found, below) = (Persistence.Instance.Apply(Sys).SnapshotStoreFor(""), new List<object>(), long.MaxValue);
        while (true)
        {
            store.Tell(new LoadSnapshot(Node().PersistenceId(role), new SnapshotSelectionCriteria(below), below), TestActor);
            if (ExpectMsg<LoadSnapshotResult>(InTime).Snapshot is not { } snapshot) return found;
            found.Add(snapshot.Snapshot);
            below = snapshot.Metadata.SequenceNr - 1;
        }
    }

    private void Save(string role, long number, object snapshot)
    {
        Persistence.Instance.Apply(Sys).SnapshotStoreFor("")
            .Tell(new SaveSnapshot(new SnapshotMetadata(Node().PersistenceId(role), number, DateTime.UtcNow), snapshot), TestActor);
        ExpectMsg<SaveSnapshotSuccess>(InTime);
    }

    [Fact]
    public void A_snapshot_of_one_record_is_handed_to_the_replica_and_soon_replaced()
    {
        Save("replica", 11, OneRecordSnapshots.ToChunk(11, [8, 1, 16, 11, 58, 2, 7, 9])); // version 1, the slot, the application
        var snapshotter = Start();
        AssertIs(snapshotter, 11, [8, 4, 16, 11], [7, 9]);
        snapshotter.Tell(new CatchUp(4, AcceptsSnapshot: true), TestActor);
        Assert.Empty(ExpectMsg<Decisions>(InTime).Entries); // not yet
        Take(snapshotter, 11, [1]);
        AssertIs(snapshotter, 11, [1]);
        snapshotter.Tell(new CatchUp(4, AcceptsSnapshot: true), TestActor);
        Assert.Equal(11, ExpectMsg<SnapshotOffer>(InTime).Slot);
    }

    [Fact]
    public void A_snapshot_that_could_not_be_saved_costs_nothing_but_time_and_is_tried_again()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var store = new StoreWatch();
        var snapshotter = Sys.ActorOf(Props.Create(typeof(Snapshotter), Node() with { Store = store }));
        Offered(snapshotter);
        Take(snapshotter, 11, [1]);
        Gate.Of(Sys).Fail("no space left on device");
        Look(snapshotter, At(21));
        Give(snapshotter, 21, [2]);
        AwaitCondition(() => store.Problem(Sys.Scheduler.Now) is not null, InTime);
        Assert.StartsWith("the snapshot of slot 21 could not be saved: no space left on device (since ", store.Problem(Sys.Scheduler.Now));
        Assert.Equal(11, Offered(snapshotter));
        ExpectNotDue(snapshotter, At(50));

        Gate.Of(Sys).Heal();
        for (var i = 0; i < 10 * TimeSpan.FromSeconds(1) / Settings.ProgressInterval; i++) Pass(Settings.ProgressInterval);
        Sync(snapshotter);
        while (Replica.HasMessages) Replica.ReceiveOne(TimeSpan.Zero); // it was asked all the time
        Take(snapshotter, 21, [3]); // also where nothing has happened since
        Assert.Null(store.Problem(Sys.Scheduler.Now));
        AssertIs(snapshotter, 21, [3]);
    }

    [Theory]
    [FullData(1)] // the record of the one that counts, once more
    [InlineData(2)] // a chunk
    [FullData(4)] // the record that it is whole
    public void Wherever_it_is_broken_off_the_snapshot_before_counts_and_nothing_is_left_behind(int writes)
    {
        Settings = Settings with { SnapshotSlots = 10, PageBytes = 20 };
        var snapshotter = Start();
        Take(snapshotter, 11, [1]);
        var before = Gate.Of(Sys).Writes.Count;
        Gate.Of(Sys).Close(after: writes - 1);
        Look(snapshotter, At(21));
        Give(snapshotter, 21, [2]);
        AwaitCondition(() => Gate.Of(Sys).Writes.Count == before + writes, InTime);
        StopAndWait(snapshotter);
        snapshotter = Start();
        AssertIs(snapshotter, 11, [1]);
        Gate.Of(Sys).Open(); // what the store was asked for comes to the disk late
        AwaitCondition(() => Gate.Of(Sys).Saved == before + writes, InTime, TimeSpan.FromMilliseconds(5));
        Take(snapshotter, 31, [3]);
        AssertIs(snapshotter, 31, [3]);
        StopAndWait(snapshotter);
        snapshotter = Start();
        AssertIs(snapshotter, 31, [3]);
        AwaitAssert(() => Assert.Single(Stored("replica")));
        AwaitAssert(() => Assert.Equal(2, Stored("replica-chunks-1").Count + Stored("replica-chunks-2").Count));
    }

    // --- what another node sends ---

    /// <summary>The fetcher beside it brings a snapshot chunk by chunk; returns what the snapshotter says to the last chunk.</summary>
    private SnapshotKept Bring(IActorRef snapshotter, Taken snapshot, int chunk, int from = 0)
    {
        for (var offset = from; ; offset += chunk)
        {
            snapshotter.Tell(snapshot.Chunk(offset, chunk), Fetcher.Ref);
            if (offset + chunk >= snapshot.Bytes.Length) return Next<SnapshotKept>(Fetcher);
            Assert.Equal(new SnapshotKept(snapshot.SlotOut, offset + chunk), Next<SnapshotKept>(Fetcher));
        }
    }

    private static Taken Sent(long slotOut, params byte[][] parts) =>
        Taken.Of(new CapturedState(slotOut, () => parts.Select(p => (ReadOnlyMemory<byte>)p)));

    [Fact]
    public void Another_nodes_snapshot_goes_to_the_disk_as_it_comes_before_one_of_its_own_replica()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Gate.Of(Sys).Close();
        Look(snapshotter, At(11));
        Give(snapshotter, 11, [1]);
        AwaitCondition(() => Gate.Of(Sys).Writes.Count == 1, InTime);
        var sent = Sent(90, [9], new byte[40]);
        snapshotter.Tell(sent.Chunk(0, 10), Fetcher.Ref);
        AwaitCondition(() => Gate.Of(Sys).Writes.Count == 2, InTime);
        Gate.Of(Sys).Open();
        Fetcher.ExpectMsg(new SnapshotKept(90, 10), InTime);
        Assert.Equal(new SnapshotKept(90, sent.Bytes.Length), Bring(snapshotter, sent, 10, from: 10));
        Assert.Equal(90, Next<SnapshotSaved>(Replica).SlotOut);
        AssertIs(snapshotter, 90, [9], new byte[40]);
        snapshotter.Tell(Sent(80, [8]).Chunk(0, 10), Fetcher.Ref); // older than what is there
        Assert.Equal(80, Fetcher.ExpectMsg<SnapshotKept>(InTime).Slot);
        AssertIs(snapshotter, 90, [9], new byte[40]);
    }

    [Fact]
    public void What_comes_otherwise_than_it_was_sent_never_counts()
    {
        var snapshotter = Start();
        var sent = Sent(90, [9], new byte[40]);
        sent.Bytes[20] ^= 1;
        EventFilter.Error(contains: "received a snapshot of slot 90 that it cannot use: checksum mismatch")
            .ExpectOne(() =>
        {
            for (var offset = 0; offset < sent.Bytes.Length; offset += 10)
            {
                snapshotter.Tell(sent.Chunk(offset, 10), Fetcher.Ref);
                if (offset + 10 < sent.Bytes.Length) Fetcher.ExpectMsg<SnapshotKept>(InTime);
            }
        });
        Assert.Equal(0, Offered(snapshotter));
        snapshotter.Tell(sent.Chunk(10, 10), Fetcher.Ref);
        Fetcher.ExpectMsg(new SnapshotKept(90, 0), InTime); // from the beginning
        sent.Bytes[20] ^= 1;
        Bring(snapshotter, sent, 10);
        AssertIs(snapshotter, 90, [9], new byte[40]);
    }

    [Fact]
    public void Where_nothing_more_comes_the_replica_beside_it_has_its_snapshots_again()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        snapshotter.Tell(Sent(90, new byte[40]).Chunk(0, 10), Fetcher.Ref);
        Fetcher.ExpectMsg(new SnapshotKept(90, 10), InTime);
        ExpectNotDue(snapshotter, At(20));
        for (var i = 0; i <= 10 * TimeSpan.FromSeconds(1) / Settings.ProgressInterval; i++) Pass(Settings.ProgressInterval);
        Sync(snapshotter);
        while (Replica.HasMessages) Replica.ReceiveOne(TimeSpan.Zero);
        Take(snapshotter, 20, [1]);
    }

    [Fact]
    public void A_rejected_snapshot_is_reported_and_does_not_count()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var node = Node();
        var snapshotter = Sys.ActorOf(Props.Create(typeof(Snapshotter), node));
        Offered(snapshotter);
        Look(snapshotter, At(11));
        Replica.ExpectMsg<CaptureState>(InTime);
        snapshotter.Tell(new CapturedState(11, () => throw new StateMachine.SnapshotFailedException("Lines.Restore failed")), Replica.Ref);
        AwaitCondition(() => node.Health.SnapshotProblem is not null, InTime);
        Assert.StartsWith("the snapshot of slot 11 could not be saved: Lines.Restore failed; ", node.Health.SnapshotProblem);
        Assert.Equal(0, Offered(snapshotter));
    }

    // --- an application that keeps its own files ---

    /// <summary>The replica is asked for a checkpoint of the application's files, which are synced so.</summary>
    private void GiveFiles(IActorRef snapshotter, long slotOut, Action sync)
    {
        Replica.ExpectMsg(CaptureState.Instance, InTime);
        snapshotter.Tell(new CapturedState(slotOut, () =>
        {
            sync();
            return [];
        })
        { IsInFiles = true }, Replica.Ref);
    }

    [Fact]
    public void Of_files_only_a_record_is_saved_until_another_node_asks_for_their_state()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Look(snapshotter, At(11) with { HasFiles = true });
        var synced = 0;
        GiveFiles(snapshotter, 11, () => synced++);
        Replica.ExpectMsg(new SnapshotSaved(11), InTime);
        Assert.Equal(1, synced);
        AwaitAssert(() => Assert.Equal(new SavedSnapshot(11, 0, Settings.PageBytes, 1, 2 << 20), Assert.Single(Stored("replica"))));
        Assert.Empty(Stored("replica-chunks-1"));
        StopAndWait(snapshotter);
        snapshotter = Start();
        snapshotter.Tell(GetState.Instance, Replica.Ref);
        Assert.Equal(new SnapshotOffer(11, 0), Next<RestoreFrom>(Replica).Snapshot);

        ExpectNotDue(snapshotter, At(12) with { HasFiles = true });
        var behind = CreateTestProbe();
        snapshotter.Tell(new CatchUp(4, AcceptsSnapshot: true), behind.Ref);
        behind.ExpectMsg(new SnapshotOffer(11, 0), InTime);
        Look(snapshotter, At(12) with { HasFiles = true });
        Replica.ExpectMsg(CaptureState.Whole, InTime);
        snapshotter.Tell(new CapturedState(12, () => [new byte[] { 1, 2, 3 }]), Replica.Ref);
        behind.FishForMessage(m => m is SnapshotOffer { Slot: 12, Size: 28 }, InTime);
        snapshotter.Tell(Fetch(12, 0), behind.Ref);
        Assert.Equal(Sent(12, [1, 2, 3]).Bytes, Next<SnapshotChunk>(behind).Bytes.ToArray());
        Assert.Equal(11, Offered(snapshotter));
    }

    [Fact]
    public void Files_that_could_not_be_synced_are_tried_again_and_the_snapshot_before_counts()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var store = new StoreWatch();
        var snapshotter = Sys.ActorOf(Props.Create(typeof(Snapshotter), Node() with { Store = store }));
        Offered(snapshotter);
        Look(snapshotter, At(11) with { HasFiles = true });
        GiveFiles(snapshotter, 11, () => throw new IOException("state.db: database or disk is full"));
        AwaitCondition(() => store.Problem(Sys.Scheduler.Now) is not null, InTime);
        Assert.StartsWith("the snapshot of slot 11 could not be saved: state.db: database or disk is full (since ",
            store.Problem(Sys.Scheduler.Now));
        Assert.Equal(0, Offered(snapshotter));

        for (var i = 0; i < 10 * TimeSpan.FromSeconds(1) / Settings.ProgressInterval; i++) Pass(Settings.ProgressInterval);
        Sync(snapshotter);
        while (Replica.HasMessages) Replica.ReceiveOne(TimeSpan.Zero); // it was asked all the time
        Look(snapshotter, At(11) with { HasFiles = true });
        GiveFiles(snapshotter, 11, () => { });
        Replica.ExpectMsg(new SnapshotSaved(11), InTime);
        Assert.Null(store.Problem(Sys.Scheduler.Now));
    }

    // --- nodes that are far behind ---

    [Fact]
    public void A_replica_whose_decisions_are_no_longer_kept_is_offered_the_snapshot_and_gets_it_in_chunks()
    {
        Settings = Settings with { SnapshotSlots = 10, PageBytes = 20 };
        var snapshotter = Start();
        Take(snapshotter, 11, [1, 2, 3]); // 28 bytes with what is around them
        var behind = CreateTestProbe();
        snapshotter.Tell(new CatchUp(4, AcceptsSnapshot: true), behind.Ref); // passed on by the replica
        behind.ExpectMsg(new SnapshotOffer(11, 28), InTime);
        snapshotter.Tell(Fetch(0), behind.Ref);
        Assert.Equal(20, behind.ExpectMsg<SnapshotChunk>(InTime).Bytes.Length);
        Assert.Equal(snapshotter, behind.LastSender); // who is asked for the next one
        snapshotter.Tell(Fetch(20), behind.Ref);
        var last = behind.ExpectMsg<SnapshotChunk>(InTime);
        Assert.Equal((11, 20, 28, 8), (last.Slot, last.Offset, last.Size, last.Bytes.Length));
        snapshotter.Tell(Fetch(28), behind.Ref); // there is no such chunk
        behind.ExpectMsg(new SnapshotOffer(11, 28), InTime);
        // The next snapshot is postponed for 3 s.
        for (var look = 0; look < 30; look++) ExpectNotDue(snapshotter, At(21));
        TakeWithLog(snapshotter, 11, 21, [4, 5]);
        snapshotter.Tell(Fetch(20), behind.Ref);
        Assert.Equal(last.Bytes.ToArray(), behind.ExpectMsg<SnapshotChunk>(InTime).Bytes.ToArray());

        static FetchSnapshot Fetch(long offset) => new(11, offset) { From = new(2) };
    }

    [Fact]
    public void Where_its_snapshot_would_not_help_it_says_that_it_has_nothing()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        AssertHasNothing(new CatchUp(4, AcceptsSnapshot: true));
        Take(snapshotter, 11, [1]);
        AssertHasNothing(new CatchUp(11, AcceptsSnapshot: true));
        AssertHasNothing(new CatchUp(4)); // a node of the release before would misread it

        void AssertHasNothing(CatchUp asked)
        {
            snapshotter.Tell(asked, TestActor);
            Assert.Empty(ExpectMsg<Decisions>(InTime).Entries);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_chunk_that_is_missing_is_named_to_its_own_replica_and_of_another_node_costs_a_new_snapshot(bool isOwn)
    {
        Settings = Settings with { SnapshotSlots = 10, PageBytes = 20 };
        var snapshotter = Start();
        Take(snapshotter, 11, [1, 2, 3]);
        var chunks = Node().PersistenceId("replica-chunks-1");
        Persistence.Instance.Apply(Sys).SnapshotStoreFor("").Tell(new DeleteSnapshots(chunks, SnapshotSelectionCriteria.Latest), TestActor);
        ExpectMsg<DeleteSnapshotsSuccess>(InTime);
        const string Named = "the chunk at byte 20 of 28 of the snapshot of slot 11 is missing";
        if (isOwn)
        {
            snapshotter.Tell(new FetchSnapshot(11, 20), Replica.Ref);
            Assert.Equal(Named, Assert.IsType<CorruptRecordException>(Next<SnapshotUnread>(Replica).Cause).Message);
            return;
        }
        EventFilter.Error(contains: Named).ExpectOne(() =>
        {
            snapshotter.Tell(new FetchSnapshot(11, 20), TestActor);
            Assert.Empty(ExpectMsg<Decisions>(InTime).Entries);
        });
        Take(snapshotter, 11, [1, 2, 3]); // the replica has it all
        snapshotter.Tell(new FetchSnapshot(11, 20), TestActor);
        ExpectMsg<SnapshotChunk>(InTime);
    }

    [Fact]
    public void While_no_replica_runs_beside_it_it_hands_its_snapshot_to_nobody_else()
    {
        Settings = Settings with { SnapshotSlots = 10 };
        var snapshotter = Start();
        Take(snapshotter, 11, [1]);
        Sys.Stop(Replica.Ref); // it may have found an invariant violated
        AwaitAssert(() =>
        {
            var behind = CreateTestProbe();
            snapshotter.Tell(new FetchSnapshot(11, 0), behind.Ref);
            Sync(snapshotter);
            Assert.False(behind.HasMessages);
        });
        var again = CreateTestProbe();
        snapshotter.Tell(GetState.Instance, again.Ref);
        Assert.Equal(11, again.ExpectMsg<RestoreFrom>(InTime).Snapshot!.Slot);
        snapshotter.Tell(new FetchSnapshot(11, 0), TestActor);
        ExpectMsg<SnapshotChunk>(InTime);
    }

    // --- what the acceptor may forget ---

    [Fact]
    public void Slots_in_the_snapshots_of_a_majority_are_truncated()
    {
        Settings = Settings with { SnapshotSlots = 5 };
        var snapshotter = Start();
        SayProgress(snapshotter, 2, 7);
        Sync(snapshotter);
        Assert.False(Acceptor.HasMessages);
        Take(snapshotter, 6, [1]);
        SayProgress(snapshotter, 2, 3);
        Acceptor.ExpectMsg(new Truncate(3), InTime); // nodes 1 and 2 have slots below 3
        SayProgress(snapshotter, 3, 100);
        Acceptor.ExpectMsg(new Truncate(6), InTime); // nodes 1 and 3 have slots below the own one
        SayProgress(snapshotter, 2, 4);
        SayProgress(snapshotter, 1, 1000); // the network's echo of its own
        Sync(snapshotter);
        Assert.False(Acceptor.HasMessages);
    }

    [Theory]
    [InlineData(typeof(Snapshotter), false), InlineData(typeof(TestKit.Mutants.TruncatesByLatest), true)]
    public void Only_a_mutant_truncates_slots_whose_voters_its_node_does_not_know(Type role, bool truncates)
    {
        // As after loading a snapshot, the node lacks the configuration between the first and the latest.
        var latest = Membership.Latest.Next(Membership.Members).Next(Membership.Members);
        Assert.True(Membership.Learn(ConfigurationHistory.Of([new Governing(50, latest, 50)])));
        Settings = Settings with { SnapshotSlots = 5 };
        var snapshotter = Start("snapshotter", role);
        Offered(snapshotter);
        Take(snapshotter, 60, [1]);

        SayProgress(snapshotter, 2, 30);
        SayProgress(snapshotter, 3, 30);
        Sync(snapshotter);

        Assert.Equal(truncates, Acceptor.FishAll<Truncate>().Count > 0);
    }

    /// <summary>Should the others lose their disks, this one has everything that it ever held.</summary>
    [Fact]
    public void What_the_others_have_in_snapshots_is_kept_until_it_is_in_the_own_one()
    {
        Settings = Settings with { SnapshotSlots = 5 };
        var snapshotter = Start();
        Take(snapshotter, 6, [1]);
        Look(snapshotter, At(10));
        SayProgress(snapshotter, 2, 9);
        SayProgress(snapshotter, 3, 9);
        Acceptor.ExpectMsg(new Truncate(6), InTime);
        Take(snapshotter, 11, [2]);
        SayProgress(snapshotter, 3, 9);
        Acceptor.ExpectMsg(new Truncate(9), InTime);
    }

    [Fact]
    public void What_is_on_its_way_to_the_disk_is_not_there()
    {
        Settings = Settings with { SnapshotSlots = 5 };
        var snapshotter = Start();
        Gate.Of(Sys).Close();
        Look(snapshotter, At(6));
        Give(snapshotter, 6, [1]);
        AwaitCondition(() => Gate.Of(Sys).Writes.Count == 1, InTime);
        SayProgress(snapshotter, 2, 100);
        Sync(snapshotter);
        Assert.False(Acceptor.HasMessages);
        Gate.Of(Sys).Open();
        Replica.ExpectMsg(new SnapshotSaved(6), InTime);
        SayProgress(snapshotter, 2, 100);
        Acceptor.ExpectMsg(new Truncate(6), InTime);
    }

    [Fact]
    public void Started_again_it_tells_the_replica_that_is_behind_of_the_snapshot_on_disk()
    {
        var snapshotter = Start();
        var sent = Sent(90, [9], new byte[40]);
        Bring(snapshotter, sent, 10);
        Assert.Equal(90, Next<SnapshotSaved>(Replica).SlotOut); // suppose that it had ended just before it said so
        Watch(snapshotter);
        Sys.Stop(snapshotter);
        ExpectTerminated(snapshotter, InTime);
        var again = Start();
        while (Replica.HasMessages) Replica.ReceiveOne(TimeSpan.Zero);
        var told = false;
        for (var i = 0; i < 20; i++)
        {
            Pass(Settings.ProgressInterval);
            Next<GetReplicaStatus>(Replica);
            again.Tell(At(5), Replica.Ref);
            again.Tell(sent.Chunk(0, 10), Fetcher.Ref);
            Assert.Equal(new SnapshotKept(90, sent.Bytes.Length), Fetcher.ExpectMsg<SnapshotKept>(InTime));
            Sync(again);
            while (Replica.HasMessages) told |= Replica.ReceiveOne(TimeSpan.Zero) is SnapshotSaved;
        }
        Assert.True(told, "the replica at slot 5 is never told that slot 90 is on disk");
    }
}
