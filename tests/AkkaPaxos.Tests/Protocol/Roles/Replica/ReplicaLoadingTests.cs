using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>A replica that goes on from another node's snapshot, while more is told to it than it keeps.</summary>
public sealed class ReplicaLoadingTests : ReplicaTestBase
{
    private Taken Ahead()
    {
        var other = StartReplica(2);
        for (var slot = 2; slot <= 30; slot++) Decide(other, slot, C(slot));
        var probe = CreateTestProbe();
        other.Tell(CaptureState.Instance, probe.Ref);
        return Taken.Of(probe.ExpectMsg<CapturedState>(InTime));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(150)]
    public void What_waits_in_it_is_proposed_after_a_snapshot_however_much_it_was_told_meanwhile(int noise)
    {
        var snapshot = Ahead();
        var replica = StartReplica();
        Lead(replica, 3);
        var mailbox = (IInternalActorRef)replica;
        mailbox.Suspend(); // a backlog
        replica.Tell(new Request([C(500)]), TestActor);
        replica.Tell(new SnapshotSaved(31), Peers.SnapshotterProbe(1).Ref);
        for (var i = 0; i < noise; i++) Decide(replica, 31 + i);
        mailbox.Resume(null);
        HandOver(replica, snapshot);
        Sync(replica);
        replica.Tell(new Request([C(501)]), TestActor);
        Ticks(replica, 20);
        var sent = new List<long>();
        while (Peers.ReplicaProbe(3).HasMessages)
            if (Peers.ReplicaProbe(3).ReceiveOne(TimeSpan.Zero) is Forward f) sent.AddRange(Sequences(f.Commands));
        Assert.Contains(500, sent);
        Assert.Contains(501, sent);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(7, true)]
    public void A_chosen_command_in_a_skipped_slot_is_proposed_again_unless_the_snapshot_answers_it(long session, bool isProposedAgain)
    {
        var snapshot = Ahead();
        var replica = StartEmpty();
        Lead(replica, 1);
        Decide(replica, 1);
        replica.Tell(new Decision(2, B(1), null), ActorRefs.NoSender); // its value never arrives
        replica.Tell(new Request([C(3) with { Client = session }]), TestActor);
        var proposal = ExpectPropose();
        replica.Tell(new Decision(proposal.Slot, B(1), proposal.Value), ActorRefs.NoSender);

        replica.Tell(new SnapshotSaved(31), Peers.SnapshotterProbe(1).Ref);
        HandOver(replica, snapshot);

        Assert.Equal(isProposedAgain ? [31L] : [], Received<Propose>(replica, Leader).Select(again => again.Slot));
        if (!isProposedAgain) Assert.Equal(3, Assert.Single(ExpectMsg<Response>(InTime).Replies).Sequence);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(150)]
    public void Long_reads_are_answered_after_a_snapshot_however_much_it_was_told_meanwhile(int noise)
    {
        var snapshot = Ahead();
        var replica = StartReplica();
        Decide(replica, 2, C(1));
        Sync(replica);
        var gate = new TaskCompletionSource();
        Lines.Long.Enqueue(gate);
        replica.Tell(new QueryRequest([new Query(1, true, ListMachine.LongRead)]), TestActor);
        Sync(replica);
        AwaitCondition(() => Lines.Long.Count == 0, InTime);
        var mailbox = (IInternalActorRef)replica;
        mailbox.Suspend(); // a backlog, and the answer behind it
        replica.Tell(new SnapshotSaved(31), Peers.SnapshotterProbe(1).Ref);
        for (var i = 0; i < noise; i++) Decide(replica, 31 + i, C(1000 + i));
        gate.SetResult();
        AwaitCondition(() => ((ActorRefWithCell)replica).Underlying.NumberOfMessages > noise + 1, InTime);
        mailbox.Resume(null);
        HandOver(replica, snapshot);
        Sync(replica);
        replica.Tell(new QueryRequest([new Query(2, true, ListMachine.LongRead)]), TestActor);
        var ids = new List<long>();
        while (!ids.Contains(2)) ids.AddRange(ExpectMsg<QueryResponse>(InTime).Results.Select(r => r.Id));
    }
}
