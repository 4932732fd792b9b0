using Akka.Actor;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>What a replica tells the acceptor beside it of decisions, and how it gets them back at its start.</summary>
public sealed class RecollectionTests : ReplicaTestBase
{
    private TestProbe Acceptor => Peers.AcceptorProbe(1);

    private static Decision Opens => new(1, B(1), Value.Batch([new Command(0, 99, 0, default)]));

    private static Decision Slot(long slot) => new(slot, B(1), Value.Batch([C(slot - 1)]));

    [Fact]
    public void It_tells_each_executed_slot_once_in_a_run_for_each_ballot()
    {
        var replica = StartReplica();
        Decide(replica, 2, C(1));
        replica.Tell(new Decision(3, B(2, 2), Value.NoOp));
        Decide(replica, 5, C(2)); // behind a gap
        Sync(replica);
        Ticks(replica, 3);
        Assert.Equal([new DecidedRun(1, 3, B(1)), new DecidedRun(3, 4, B(2, 2))], Assert.Single(Received<Decided>(replica, Acceptor)).Runs);
    }

    [Fact]
    public void The_digest_rides_on_the_next_pvalue_and_is_written_separately_only_once_the_group_is_idle()
    {
        var replica = StartReplica();
        replica.Tell(new Recalled(1, []));
        for (var slot = 2; slot <= 4; slot++)
        {
            Decide(replica, slot, C(slot - 1));
            Sync(replica);
            Ticks(replica, 1);
            var told = Received<INodeMessage>(replica, Acceptor);
            Assert.Equal(slot + 1, Assert.Single(told.OfType<Decided>()).Digest?.SlotOut);
            Assert.Empty(told.OfType<RecordExecuted>());
        }
        Ticks(replica, 3);
        Assert.Single(Received<RecordExecuted>(replica, Acceptor));
    }

    [Fact]
    public void An_idle_replica_checks_the_journal_until_it_has_the_executed_slots()
    {
        var host = TestHost.Monitoring();
        var context = Node() with { Host = host };
        context.Health.AcceptorKeepsDigests = true;
        var replica = StartWaiting(1, context);
        HandOver(replica, null);
        replica.Tell(new Recalled(1, []));
        replica.Tell(Opens);
        Lead(replica, 1);
        Ticks(replica, 10);
        Assert.True(host.IsIdle);
        Received<CheckJournal>(replica, Acceptor);

        Ticks(replica, 10);
        Assert.InRange(Received<CheckJournal>(replica, Acceptor).Count, 2, 3);

        replica.Tell(new JournalChecked(2, HasGap: false));
        Sync(replica);
        Ticks(replica, 20);
        ExpectNone<CheckJournal>(replica, Acceptor);
        Assert.True(host.IsIdle);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_requests_the_next_page_at_once_unless_it_is_stopping(bool isStopping)
    {
        var replica = StartWaiting(1, Node());
        HandOver(replica, null);
        if (isStopping) replica.Tell(new StopExecuting(), ActorRefs.NoSender);
        Received<Recall>(replica, Acceptor);

        replica.Tell(new Recalled(1, [Opens]));

        Assert.Equal(isStopping ? [] : [new Recall(2)], Received<Recall>(replica, Acceptor));
    }

    [Fact]
    public void Replayed_state_is_neither_read_nor_saved_before_it_is_verified()
    {
        var first = StartReplica();
        Decide(first, 2, C(1));
        Decide(first, 3, C(2));
        var digests = new Recalled(1, []).Digests.Add(4, Sync(first).Digest);

        var (replica, client) = (StartEmpty(node: 2), CreateTestProbe());
        replica.Tell(new Recalled(1, [Opens, Slot(2)]) { Digests = digests });
        replica.Tell(new QueryRequest([new Query(1, Serializable: true, default)]), client.Ref);
        replica.Tell(CaptureState.Instance, client.Ref);
        client.ExpectMsg<NotCaptured>(InTime);
        replica.Tell(new Recalled(3, [Slot(3)]) { Digests = digests });
        Assert.Equal("c1,c2", Text(client.ExpectMsg<QueryResponse>(InTime).Results[0].Result));
    }

    [Fact]
    public void It_executes_page_after_page_until_the_acceptor_has_no_more()
    {
        var replica = StartEmpty();
        Assert.Equal(new Recall(1), Next<Recall>(Acceptor));
        replica.Tell(new Recalled(1, [Opens, Slot(2)]));
        Assert.Equal(new Recall(3), Next<Recall>(Acceptor));
        replica.Tell(new Recalled(1, [])); // answers an earlier question
        Assert.True(Sync(replica).IsRecalling);

        replica.Tell(new Recalled(3, [Slot(3)]));
        Assert.Equal(new Recall(4), Next<Recall>(Acceptor));
        replica.Tell(new Recalled(4, []));
        Assert.False(Sync(replica).IsRecalling);
        Assert.Equal(["c1", "c2"], Lines.Lines);
        Ticks(replica, 3);
        ExpectNone<Recall>(replica, Acceptor);
    }

    [Fact]
    public void It_asks_again_and_does_without_an_acceptor_that_is_silent_for_five_seconds()
    {
        var replica = StartEmpty();
        Ticks(replica, 33);
        Assert.True(Sync(replica).IsRecalling);
        Assert.Equal(Enumerable.Repeat(new Recall(1), 33), Received<Recall>(replica, Acceptor));
        Ticks(replica, 1);
        Assert.False(Sync(replica).IsRecalling);
    }

    [Fact]
    public void It_waits_for_no_acceptor_where_its_node_has_none()
    {
        Peers.Put("acceptor", 1, ActorRefs.Nobody);
        Assert.False(Sync(StartEmpty()).IsRecalling);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Replay_stays_unverified_until_an_acceptor_that_is_down_reports_its_digests(bool hasRunBefore)
    {
        var digests = new Recalled(1, []).Digests.Add(2, Sync(StartReplica(node: 2)).Digest);
        var replica = StartWhileAcceptorIsDown(new ReplicaHealth { ExpectsAcceptor = true, AcceptorKeepsDigests = hasRunBefore });

        var acceptor = CreateTestProbe();
        Peers.Put("acceptor", 1, acceptor.Ref);
        Ticks(replica, 2);
        Assert.Equal(new Recall(2), Next<Recall>(acceptor));
        Assert.NotNull(Sync(replica).Doubt);
        replica.Tell(new Recalled(2, []) { Digests = digests });
        Assert.Null(Sync(replica).Doubt);
    }

    [Fact]
    public void It_stops_waiting_for_an_acceptor_that_has_stopped_permanently()
    {
        var health = new ReplicaHealth { ExpectsAcceptor = true, AcceptorKeepsDigests = true };
        var replica = StartWhileAcceptorIsDown(health);
        health.ExpectsAcceptor = false;
        Ticks(replica, 2);
        Assert.Null(Sync(replica).Doubt);
    }

    [Fact]
    public void It_stops_waiting_for_a_restarted_acceptor_that_keeps_no_digests()
    {
        var replica = StartWhileAcceptorIsDown(new ReplicaHealth { ExpectsAcceptor = true });
        Peers.Put("acceptor", 1, CreateTestProbe().Ref);
        Ticks(replica, 40);
        Assert.Null(Sync(replica).Doubt);
    }

    [Fact]
    public void It_restarts_rather_than_keep_unverified_decisions_without_limit()
    {
        Settings = Settings with { SnapshotBytes = 100 };
        var replica = StartWhileAcceptorIsDown(new ReplicaHealth { ExpectsAcceptor = true, AcceptorKeepsDigests = true });
        Decide(replica, 2, C(1, new string('x', 500)));
        Sync(replica);
        EventFilter.Exception<TimeoutException>(contains: "acceptor is down").ExpectOne(() => Pass(Settings.ResendInterval));
    }

    // The replica has given up the local replay, and has slot 1 from a peer.
    private IActorRef StartWhileAcceptorIsDown(ReplicaHealth health)
    {
        Peers.Put("acceptor", 1, ActorRefs.Nobody);
        var replica = StartWaiting(1, Node(1) with { Health = health });
        HandOver(replica, null);
        Assert.True(Sync(replica).IsRecalling);
        replica.Tell(Opens);
        Ticks(replica, 40);
        Assert.False(Sync(replica).IsRecalling);
        Assert.NotNull(Sync(replica).Doubt);
        return replica;
    }
}
