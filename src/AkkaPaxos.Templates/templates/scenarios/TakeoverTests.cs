using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit;
using Xunit;

public class TakeoverTests()
    : RoleTestBase("akka.persistence.journal.plugin = akka.persistence.journal.inmem")
{
    [Fact]
    public void A_new_leader_finds_the_chosen_value()
    {
        foreach (var node in new[] { 1, 2 }) Start("acceptor", typeof(Acceptor), node); // 3 is silent
        Sys.ActorOf(Props.Create(typeof(Commander), Node(1), TestActor, P(B(1, leader: 1), slot: 1, "x")));
        ExpectMsg<SlotChosen>();
        Sys.ActorOf(Props.Create(typeof(Scout), Node(2), TestActor, B(2, leader: 2), 1L));
        Assert.Equal(V("x"), Assert.Single(ExpectMsg<Adopted>().PValues).Value);
    }
}
