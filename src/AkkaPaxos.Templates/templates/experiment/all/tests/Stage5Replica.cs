using Akka.Actor;
using Akka.TestKit;
using AkkaPaxos.Kv;
using AkkaPaxos.MultiPaxos;
using Xunit;
using Command = AkkaPaxos.Consensus.Command;
using Value = AkkaPaxos.Consensus.Value;

namespace My_Idea.Tests;

public class Stage5Replica : StageTest
{
    // These commands open sessions, so they need no operation.
    private static readonly Value X = Value.Batch([new Command(0, 1, 1, default)]), Y = Value.Batch([new Command(0, 2, 1, default)]);

    private readonly IActorRef _replica;
    private readonly TestProbe _leader;

    public Stage5Replica()
    {
        Settings = Settings with { Window = 1 };
        _leader = Peers.LeaderProbe(2);
        _replica = Sys.ActorOf(Props.Create<Replica>(Node() with { StateMachine = () => new KvStateMachine() }));
        _replica.Tell(new Request(X.Commands), TestActor);
        _leader.ExpectMsg(new Propose(1, X));
    }

    [Fact]
    public void It_performs_decisions_in_slot_order()
    {
        _replica.Tell(new Decision(2, X));
        ExpectNoMsg(AMoment);

        _replica.Tell(new Decision(1, Y));
        ExpectMsg<Response>();
    }

    [Fact]
    public void A_command_that_loses_its_slot_is_proposed_for_the_next_undecided_one()
    {
        _replica.Tell(new Decision(2, Y));
        _replica.Tell(new Decision(1, Y));

        _leader.ExpectMsg(new Propose(3, X));
    }

    [Fact]
    public void It_proposes_only_within_the_window()
    {
        _replica.Tell(new Request(Y.Commands), TestActor);
        ExpectNothing(_leader);

        _replica.Tell(new Decision(1, X));
        _leader.ExpectMsg(new Propose(2, Y));
    }
}
