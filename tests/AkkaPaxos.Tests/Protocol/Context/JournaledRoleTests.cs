using Akka.Actor;
using Akka.TestKit;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>How the roles of Multi-Paxos treat a journal that rejects writes.</summary>
public sealed class JournaledRoleTests() : RoleTestBase(FaultyJournal.Hocon, virtualTime: true)
{
    [Fact]
    public void An_acceptor_whose_promise_is_rejected_reports_it_and_stops_without_replying()
    {
        var node = Node();
        var acceptor = Watch(Sys.ActorOf(Props.Create(typeof(Acceptor), node)));
        acceptor.Tell(new Prepare(B(1), 1), TestActor);

        ExpectTerminated(acceptor, InTime); // fails if a promise arrives first
        Assert.Contains("the journal cannot be written: rejected", node.Store.Problem(Sys.Scheduler.Now));
    }

    [Fact]
    public void A_leader_tests_its_journal_when_the_pause_after_a_failed_write_ends()
    {
        var node = Node() with { WritesAfter = TimeSpan.FromMilliseconds(1) };
        var leader = Watch(Sys.ActorOf(Props.Create(typeof(Leader), node)));
        leader.Tell(GetVariables.Instance, TestActor);
        ExpectMsg<LeaderVariables>(InTime);
        Assert.Null(node.Store.Problem(Sys.Scheduler.Now));

        ((TestScheduler)Sys.Scheduler).Advance(node.WritesAfter);

        ExpectTerminated(leader, InTime);
        Assert.Contains("the journal cannot be written: rejected", node.Store.Problem(Sys.Scheduler.Now));
    }
}
