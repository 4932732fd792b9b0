using Akka.Actor;
using Xunit;

namespace My_Idea.Tests;

public class Stage3Scout : StageTest
{
    private readonly IActorRef _scout;

    // The test actor is its leader.
    public Stage3Scout() => _scout = Watch(ChildActorOf(Props.Create<Scout>(Node(), B(3), 1L)));

    [Fact]
    public void It_reports_the_pvalues_of_a_majority_of_different_acceptors()
    {
        _scout.Tell(new P1b(A1, B(3), [P(B(1), 1, "x")]));
        _scout.Tell(new P1b(A1, B(3), [P(B(1), 1, "x")]));
        _scout.Tell(new P1b(A2, B(3), [P(B(2), 2, "y")]));

        var adopted = ExpectMsg<Adopted>();
        Assert.Equal(B(3), adopted.Ballot);
        Assert.Contains(P(B(1), 1, "x"), adopted.PValues);
        Assert.Contains(P(B(2), 2, "y"), adopted.PValues);
        ExpectTerminated(_scout);
    }

    [Fact]
    public void A_higher_ballot_preempts_it()
    {
        _scout.Tell(new P1b(A2, B(3, 2), []));

        ExpectMsg(new Preempted(B(3, 2)));
        ExpectTerminated(_scout);
    }
}
