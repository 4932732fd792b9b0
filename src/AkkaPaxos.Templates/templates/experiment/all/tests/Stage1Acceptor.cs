using Akka.Actor;
using Xunit;

namespace My_Idea.Tests;

public class Stage1Acceptor : StageTest
{
    private IActorRef _acceptor;

    public Stage1Acceptor() => _acceptor = Start("acceptor", typeof(Acceptor));

    [Fact]
    public void It_adopts_only_higher_ballots()
    {
        Assert.Equal(B(2), Ask<P1b>(new P1a(B(2), FromSlot: 1)).BallotNum);
        Assert.Equal(B(2), Ask<P1b>(new P1a(B(1), FromSlot: 1)).BallotNum);
    }

    [Fact]
    public void It_accepts_unless_it_has_adopted_a_higher_ballot()
    {
        Ask<P1b>(new P1a(B(2), FromSlot: 1));

        Assert.Equal(B(2), Ask<P2b>(new P2a(P(B(1), 1, "x"))).BallotNum);
        Assert.Equal(B(2), Ask<P2b>(new P2a(P(B(2), 2, "y"))).BallotNum);
        Assert.Equal(B(3), Ask<P2b>(new P2a(P(B(3), 3, "z"))).BallotNum);
        Assert.Equal([P(B(2), 2, "y"), P(B(3), 3, "z")], Ask<P1b>(new P1a(B(4), FromSlot: 1)).Accepted);
    }

    [Fact]
    public void It_forgets_nothing_in_a_restart()
    {
        Ask<P2b>(new P2a(P(B(1), 1, "x")));
        Ask<P1b>(new P1a(B(3), FromSlot: 1));

        StopAndWait(_acceptor);
        _acceptor = Start("acceptor", typeof(Acceptor));

        var reply = Ask<P1b>(new P1a(B(2), FromSlot: 1));
        Assert.Equal(B(3), reply.BallotNum);
        Assert.Equal([P(B(1), 1, "x")], reply.Accepted);
    }

    private T Ask<T>(object request)
    {
        _acceptor.Tell(request, TestActor);
        return ExpectMsg<T>();
    }
}
