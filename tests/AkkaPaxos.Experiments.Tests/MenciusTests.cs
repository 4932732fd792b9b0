using AkkaPaxos.Consensus;
using AkkaPaxos.Kv;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What Mencius must do beyond the checks that all experiments share.</summary>
public sealed class MenciusTests
{
    // Which node proposes the change decides whether the others can fill the window without node 3.
    [Theory, InlineData("n1"), InlineData("n2")]
    public void A_change_of_members_that_takes_effect_during_phase_1_leads_to_new_turns(string proposer)
    {
        var (variant, second) = (ShippedExperiments.Named("mencius"), TimeSpan.FromSeconds(1));
        var network = new SteppingNetwork { Checker = variant.Checker };
        var initial = new Configuration(MultiPaxosNode.Founding(3).Members.Select(m => m with { Disk = new DiskId(1) }), window: 4);
        foreach (var id in initial.Ids)
            network.AddNode($"n{id}", node => MultiPaxosNode.Roles(node, id.Value, initial, MultiPaxosNode.Settings("window = 4"),
                () => new KvStateMachine(), classes: variant.Roles, disk: new DiskId(1)));
        network.AddClient("c");
        foreach (var leader in (string[])["n3", "n1"]) // so that no node asks node 3 for a turn later
        {
            network.Tell(leader, "leader", Lead.InsteadOfAnybody);
            network.RunFor(second);
        }

        network.Send("c", proposer, "replica", new Reconfigure([new(MemberChangeKind.Add, new NodeId(4), "akka://n4")], Force: true));
        DeliverExcept(m => m is { To: "n3", Message: Decision or Decisions });
        network.Tell("n3", "leader", Lead.InsteadOfAnybody);
        DeliverExcept(m => m.Message is Prepare);
        network.RunFor(second);
        network.Send("c", "n3", "replica", new Request([new Command(0, 1, 1, default)]));
        network.RunFor(2 * second);

        Assert.Contains(network.Received("c"), answer => answer is Reconfigured { Configuration.Members.Count: 4 });
        Assert.Contains(network.Received("c"), answer => answer is Response);
        Assert.Empty(network.Violations);

        void DeliverExcept(Func<MessageInFlight, bool> isHeld)
        {
            while (network.InFlight.FirstOrDefault(m => !isHeld(m)) is { } next) network.Deliver(next.Id);
        }
    }
}
