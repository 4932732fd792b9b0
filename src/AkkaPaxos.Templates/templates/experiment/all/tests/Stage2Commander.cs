using Akka.Actor;
using Xunit;

namespace My_Idea.Tests;

public class Stage2Commander : StageTest
{
    private readonly IActorRef _commander;

    // The test actor is its leader.
    public Stage2Commander() => _commander = Watch(ChildActorOf(Props.Create<Commander>(Node(), P(B(1), 7, "x"))));

    [Fact]
    public void A_majority_of_different_acceptors_decides()
    {
        _commander.Tell(new P2b(A1, B(1)));
        _commander.Tell(new P2b(A1, B(1)));
        Handled(_commander);
        ExpectNothing(Peers.ReplicaProbe(1));

        _commander.Tell(new P2b(A3, B(1)));

        for (var node = 1; node <= 3; node++) Peers.ReplicaProbe(node).ExpectMsg(new Decision(7, V("x")));
        ExpectTerminated(_commander);
    }

    [Fact]
    public void A_higher_ballot_preempts_it()
    {
        _commander.Tell(new P2b(A1, B(1)));
        _commander.Tell(new P2b(A2, B(2, 3)));

        ExpectMsg(new Preempted(B(2, 3)));
        ExpectTerminated(_commander);
        ExpectNothing(Peers.ReplicaProbe(1));
    }
}
