using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit;
using Xunit;

public class TakeoverTests() : RoleTestBase("akka.persistence.journal.plugin = akka.persistence.journal.inmem") // Akka's TestKit
{
    [Fact]
    public void A_new_leader_finds_the_chosen_value()
    {
        foreach (var node in new[] { 1, 2 }) Start("acceptor", typeof(Acceptor), node); // node 3 never answers
        Sys.ActorOf(Props.Create(typeof(Commander), Node(1), TestActor, P(B(round: 1, leader: 1), slot: 1, "x")));
        ExpectMsg<SlotChosen>();
        Sys.ActorOf(Props.Create(typeof(Scout), Node(2), TestActor, B(round: 2, leader: 2), 1L));
        Assert.Equal(V("x"), Assert.Single(ExpectMsg<Adopted>().PValues).Value);
    }
}
