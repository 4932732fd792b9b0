using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>When node 1, whose leader watches, takes over from a leader of lower priority.</summary>
public sealed class TakeoverTests() : RoleTestBase(GatedJournal.Hocon, virtualTime: true)
{
    private const int Pause = 20; // heartbeats
    private static readonly NodeId Two = new(2);

    private readonly LeaderSlots _slots = new(window: 64, windowBytes: 1 << 20);

    private Transfer WithPriority(int priority)
    {
        Settings = Settings with { LeaderPriority = priority };
        var node = Node();
        _slots.SetExecuted(101);
        return new Transfer(node, new Fitness(node, _slots, Sys.Scheduler), Sys.Scheduler);
    }

    private static Heartbeat Beat(long executed = 100) => new(B(3, 2)) { Executed = executed };

    /// <summary>How many heartbeats it hears until it is due, up to a limit.</summary>
    private static int HeardUntilDue(Transfer takeover, int most = 1000)
    {
        for (var heard = 1; heard <= most; heard++)
            if (takeover.TryAccept(Beat())) return heard;
        return 0;
    }

    [Fact]
    public void It_waits_for_a_second_and_takes_over_once_acceptors_have_answered()
    {
        var takeover = WithPriority(2);
        Assert.Null(takeover.Begin()); // acceptors answered another question
        Assert.Equal(Pause, HeardUntilDue(takeover));
        Assert.Equal(Pause, HeardUntilDue(takeover)); // the answer was lost
        Assert.NotNull(takeover.Begin());
        Assert.Null(takeover.Begin());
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
        for (var i = 0; i < Pause - 1; i++) Assert.False(takeover.TryAccept(Beat()));
        for (var i = 0; i < 10 * Pause; i++) Assert.False(takeover.TryAccept(Beat(0)));
        Assert.False(takeover.TryAccept(Beat(101 + Settings.Window)));
        Assert.Equal(0, HeardUntilDue(takeover));
        _slots.SetExecuted(102);
        Assert.Equal(Pause, HeardUntilDue(takeover)); // it counts again
    }

    [Fact]
    public void A_node_that_does_not_keep_the_lead_seldom_takes_it()
    {
        var takeover = WithPriority(2);
        foreach (var pause in (int[])[1, 2, 4, 8])
        {
            Assert.Equal(pause * Pause, HeardUntilDue(takeover));
            Assert.NotNull(takeover.Begin());
        }
        for (var i = 0; i < 16 * Pause; i++) takeover.OnActiveTick(B(4), i, hasCallers: false);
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
