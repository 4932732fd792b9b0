using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Compartmentalized;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit;

namespace AkkaPaxos.Experiments.Tests;

public sealed class ProxyLeaderTests() : RoleTestBase(virtualTime: true)
{
    [Theory]
    [InlineData(typeof(ProxyLeader), 55), InlineData(typeof(CommandsOldSlots), 30)]
    public void Only_a_mutant_commands_a_late_slot_whose_voters_its_node_does_not_know(Type role, long firstSlot)
    {
        // As after loading a snapshot, the node lacks the configuration between the first and the latest.
        var latest = Membership.Latest.Next(Membership.Members).Next(Membership.Members);
        Assert.True(Membership.Learn(ConfigurationHistory.Of([new Governing(50, latest, 50)])));
        var acceptors = CreateTestProbe();
        foreach (var node in Membership.Latest.Ids) Peers.Put("acceptor", node.Value, acceptors.Ref);
        var proxy = Start("proxy", role);
        proxy.Tell(new Executed(60), TestActor);

        proxy.Tell(new Accept(P(B(1), 30, "late")), TestActor);
        Handled(proxy);
        AllHandled();
        proxy.Tell(new Accept(P(B(1), 55, "known")), TestActor);

        Assert.Equal(firstSlot, acceptors.ExpectMsg<Accept>(InTime).PValue.Slot);
    }

    public sealed class CommandsOldSlots(RoleContext context) : ProxyLeader(context)
    {
        protected override bool KnowsWhoGoverns(long slot) => slot < 60 || base.KnowsWhoGoverns(slot);
    }
}
