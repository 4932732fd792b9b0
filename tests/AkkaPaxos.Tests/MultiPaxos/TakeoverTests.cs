using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>When node 1, whose leader watches, takes over from a leader of lower priority.</summary>
public sealed class TakeoverTests() : RoleTestBase(GatedJournal.Hocon, virtualTime: true)
{
    private const int Pause = 20; // heartbeats
    private static readonly NodeId Two = new(2);

    private Takeover WithPriority(int priority)
    {
        Settings = Settings with { LeaderPriority = priority };
        return new Takeover(Node());
    }

    private static Heartbeat Beat(long executed = 100) => new(B(3, 2)) { Executed = executed };

    /// <summary>How many heartbeats it hears until it is due, up to a limit.</summary>
    private static int HeardUntilDue(Takeover takeover, int most = 1000)
    {
        for (var heard = 1; heard <= most; heard++)
            if (takeover.CountHeartbeat(Beat(), 101)) return heard;
        return 0;
    }

    [Fact]
    public void It_waits_for_a_second_and_takes_over_once_acceptors_have_answered()
    {
        var takeover = WithPriority(2);
        Assert.False(takeover.TryBegin()); // acceptors answered another question
        Assert.Equal(Pause, HeardUntilDue(takeover));
        Assert.Equal(Pause, HeardUntilDue(takeover)); // the answer was lost
        Assert.True(takeover.TryBegin());
        Assert.False(takeover.TryBegin());
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(0, 1)]
    public void Not_from_one_of_the_same_or_a_higher_priority(int own, int other)
    {
        Membership.HasPriority(Two, other);
        Assert.Equal(0, HeardUntilDue(WithPriority(own)));
    }

    [Fact]
    public void Not_while_its_replica_is_a_window_behind_nor_where_the_leader_does_not_say_how_far_it_is()
    {
        var takeover = WithPriority(2);
        for (var i = 0; i < Pause - 1; i++) Assert.False(takeover.CountHeartbeat(Beat(), 101));
        Assert.False(takeover.CountHeartbeat(Beat(101 + Settings.Window), 101));
        Assert.Equal(Pause, HeardUntilDue(takeover)); // it counts anew
        for (var i = 0; i < 10 * Pause; i++) Assert.False(takeover.CountHeartbeat(Beat(0), 101));
    }

    [Fact]
    public void A_node_that_does_not_keep_the_lead_seldom_takes_it()
    {
        var takeover = WithPriority(2);
        foreach (var pause in (int[])[1, 2, 4, 8])
        {
            Assert.Equal(pause * Pause, HeardUntilDue(takeover));
            Assert.True(takeover.TryBegin());
        }
        for (var i = 0; i < 16 * Pause; i++) takeover.CountActiveTick();
        Assert.Equal(Pause, HeardUntilDue(takeover));
    }

    [Fact]
    public void The_leader_asks_acceptors_and_then_tries_to_lead_without_a_poll()
    {
        Settings = Settings with { LeaderPriority = 2 };
        var leader = Start("leader", typeof(Leader));
        leader.Tell(new Executed(101));
        for (var i = 0; i < Pause; i++) leader.Tell(Beat());
        var acceptor = Peers.AcceptorProbe(2);
        var confirm = (Confirm)acceptor.FishForMessage(m => m is Confirm, InTime);
        Assert.Equal(B(3, 2), confirm.Ballot);
        foreach (var node in (int[])[2, 3]) acceptor.LastSender.Tell(new Confirmed(new NodeId(node), B(3, 2), confirm.Id));
        Assert.Equal(B(4), ((Prepare)acceptor.FishForMessage(m => m is Prepare, InTime)).Ballot);
        Assert.Empty(Peers.LeaderProbe(2).FishAll<Poll>());
    }

    [Fact]
    public void With_priority_0_it_does_not_lead_even_when_it_is_told_to()
    {
        Settings = Settings with { LeaderPriority = 0 };
        var leader = Start("leader", typeof(Leader));
        leader.Tell(Lead.InsteadOfAnybody);
        AllHandled();
        Assert.Empty(Peers.AcceptorProbe(2).FishAll<Prepare>());
    }
}
