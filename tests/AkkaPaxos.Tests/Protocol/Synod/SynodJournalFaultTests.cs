using Akka.Actor;
using AkkaPaxos.Synod;

namespace AkkaPaxos.Tests;

/// <summary>A role of single-decree Paxos stops without a message if its journal rejects a write or cannot be read (S1, S2).</summary>
public sealed class SynodJournalFaultTests() : SynodTestBase(FaultyJournal.Hocon, virtualTime: true)
{
    [Fact]
    public void An_acceptor_whose_promise_is_rejected_stops_without_replying()
    {
        var acceptor = Watch(StartSynod(typeof(Synod.Acceptor)));
        EventFilter.Error(start: "acceptor 1: the journal cannot be written: rejected")
            .ExpectOne(() => acceptor.Tell(new Synod.Prepare(B(1))));
        ExpectTerminated(acceptor, InTime);
        ExpectSilence(SynodRole.Proposer);
    }

    [Fact]
    public void A_proposer_whose_round_is_rejected_stops_without_using_it()
    {
        var proposer = Watch(StartSynod(typeof(Synod.Proposer)));
        EventFilter.Error(start: "proposer 1: the journal cannot be written: rejected")
            .ExpectOne(() => proposer.Tell(new Synod.Request("X")));
        ExpectTerminated(proposer, InTime);
        ExpectSilence(SynodRole.Acceptor);
    }

    [Theory]
    [InlineData(typeof(Synod.Acceptor), "acceptor")]
    [InlineData(typeof(Synod.Proposer), "proposer")]
    public void A_role_that_cannot_read_its_journal_stops(Type type, string name)
    {
        FaultyJournal.FailReads(Sys);
        IActorRef role = ActorRefs.Nobody;
        EventFilter.Error(start: $"{name} 1: the journal cannot be read: unreadable").ExpectOne(() => role = Watch(StartSynod(type)));
        ExpectTerminated(role, InTime);
    }
}
