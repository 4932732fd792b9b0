using Akka.Actor;
using Akka.TestKit;
using Xunit;

namespace My_Idea.Tests;

public class Stage4Leader : StageTest
{
    private readonly IActorRef _leader;
    private readonly TestProbe _acceptor;

    public Stage4Leader()
    {
        _acceptor = Peers.AcceptorProbe(2);
        _leader = Start("leader", typeof(Leader));
        Pass(Settings.LeaderTimeout);
        _acceptor.ExpectMsg(new P1a(B(1), FromSlot: 1));
    }

    [Fact]
    public void It_proposes_the_first_command_of_each_slot_once_it_is_active()
    {
        _leader.Tell(new Propose(1, V("x")));
        _leader.Tell(new Propose(1, V("y")));
        ExpectNothing(_acceptor);

        _leader.Tell(new Adopted(B(1), []));
        _acceptor.ExpectMsg(new P2a(P(B(1), 1, "x")));

        _leader.Tell(new Propose(2, V("y")));
        _acceptor.ExpectMsg(new P2a(P(B(1), 2, "y")));
    }

    [Fact]
    public void It_is_passive_after_a_preemption()
    {
        _leader.Tell(new Adopted(B(1), []));
        _leader.Tell(new Preempted(B(4, 2)));
        _leader.Tell(new Propose(1, V("x")));

        ExpectNothing(_acceptor);
    }

    [Fact]
    public void It_takes_over_from_a_silent_leader_with_the_command_of_the_highest_ballot()
    {
        _leader.Tell(new Propose(1, V("mine")));
        _leader.Tell(new Preempted(B(4, 2)));
        AllHandled();
        Pass(Settings.LeaderTimeoutMax);
        _acceptor.FishForMessage(new P1a(B(5), FromSlot: 1).Equals);

        _leader.Tell(new Adopted(B(1), [])); // from the first scout, too late
        _leader.Tell(new Adopted(B(5), [P(B(2, 2), 1, "x"), P(B(4, 2), 1, "y"), P(B(3, 3), 1, "z")]));

        Assert.Equal(new P2a(P(B(5), 1, "y")), _acceptor.FishForMessage(message => message is P2a));
    }
}
