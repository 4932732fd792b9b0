using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>An acceptor restarts on a journal whose database has lost entries and then taken later ones.</summary>
public sealed class JournalGapTests() : RoleTestBase(GatedJournal.Hocon)
{
    private static readonly PValue First = P(B(1), 1, "a"), Third = P(B(1), 3, "c");

    private static RecordedDigest Digest(long slot) => new(slot, new ExecutionDigest((ulong)slot, 0, 1));

    // Slot 2 is in entry 2.
    private IActorRef StartOnJournal(bool isRelaxed, bool hasGap)
    {
        Settings = Settings with { IsDurabilityRelaxed = isRelaxed };
        Append(1, new AcceptorAccepted(First));
        if (!hasGap) Append(2, new AcceptorAccepted(P(B(1), 2, "b")));
        Append(3, new AcceptorAccepted(Third) { Decided = [new DecidedRun(1, 3, B(1))], Digest = Digest(3) });
        Append(4, new SlotsExecuted([new DecidedRun(3, 5, B(1))], Digest(5), ForgetsDigests: false) { Missed = [P(B(1), 4, "d")] });
        return Start("acceptor", typeof(Acceptor));
    }

    private void Append(long sequenceNr, object entry)
    {
        var probe = CreateTestProbe();
        var write = new AtomicWrite(new Persistent(entry, sequenceNr, Node().PersistenceId("acceptor"), writerGuid: ""));
        Persistence.Instance.Apply(Sys).JournalFor(null).Tell(new WriteMessages([write], probe, 0), probe);
        probe.ExpectMsg<WriteMessagesSuccessful>(InTime);
    }

    private T Ask<T>(IActorRef acceptor, object request)
    {
        acceptor.Tell(request, TestActor);
        return ExpectMsg<T>(InTime);
    }

    [Fact]
    public void A_relaxed_acceptor_keeps_the_votes_behind_a_gap_but_not_the_records_of_execution()
    {
        var acceptor = StartOnJournal(isRelaxed: true, hasGap: true);
        var recalled = Ask<Recalled>(acceptor, new Recall(3));
        Assert.Empty(recalled.Digests);
        Assert.Empty(recalled.Entries);
        Assert.Empty(Ask<Recalled>(acceptor, new Recall(4)).Entries);
        Assert.Equal([First, Third], Ask<Promise>(acceptor, new Prepare(B(2), 1)).Accepted);
    }

    [Fact]
    public void Records_that_are_written_after_the_restart_count()
    {
        var acceptor = StartOnJournal(isRelaxed: true, hasGap: true);
        acceptor.Tell(new Decided([new DecidedRun(1, 2, B(1))]) { Digest = Digest(2) });
        Ask<RecordExecuted>(acceptor, new RecordExecuted());
        StopAndWait(acceptor);

        var recalled = Ask<Recalled>(Start("acceptor", typeof(Acceptor)), new Recall(1));
        Assert.Equal([2L], recalled.Digests.Keys);
        Assert.Single(recalled.Entries);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Records_count_with_full_durability_or_without_a_gap(bool isRelaxed, bool hasGap)
    {
        var recalled = Ask<Recalled>(StartOnJournal(isRelaxed, hasGap), new Recall(3));
        Assert.Equal([3L, 5L], recalled.Digests.Keys);
        Assert.Equal([3L, 4L], recalled.Entries.Select(decision => decision.Slot));
    }

    [Fact]
    public void A_deletion_never_hides_a_gap_from_the_entries_behind_it()
    {
        var gaps = new JournalGaps();
        foreach (var sequenceNr in (long[])[5, 6, 9, 10]) gaps.Replay(new AcceptorPromised(B(1)), sequenceNr);
        gaps.Close(11);
        Assert.Equal([5L, 6L, 6L, 6L, 11L, 12L], ((long[])[5, 6, 9, 10, 11, 12]).Select(gaps.FirstNeeded));
    }
}
