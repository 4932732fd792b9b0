using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using static AkkaPaxos.TestKit.RoleReplacement;

namespace AkkaPaxos.TestKit.Tests;

public sealed class RoleClusterTests : RoleTestBase
{
    [Fact]
    public void A_replica_runs_against_probes()
    {
        var replica = Start("replica", typeof(Replica));
        replica.Tell(new LeaderChanged(B(1), true));
        replica.Tell(new Request([new Command(0, 7, 1, default)]));
        var proposal = Peers.LeaderProbe(1).FishForMessage<Propose>(_ => true);
        replica.Tell(new Decision(proposal.Slot, B(1), proposal.Value));
        Assert.Equal(7, Assert.Single(ExpectMsg<Response>().Replies).Sequence);
    }

    [Fact]
    public void A_command_is_chosen_without_the_third_acceptor()
    {
        var client = StartCluster(Probe("acceptor", node: 3));
        Assert.Equal("x", client.Submit("x"));
        client.Submit("y", node: 2);
        Assert.Equal("x\ny", client.Read(node: 3));
        Peers.AcceptorProbe(3).FishForMessage<Accept>(_ => true);
    }

    [Fact]
    public void A_custom_commander_and_state_machine_run_and_a_replica_restarts()
    {
        NewStateMachine = () => new AppendMachine();
        var client = StartCluster(Actor<ReportingCommander>("commander"), Probe("monitor"));
        Assert.Equal("1", client.Submit("x"));
        Peers.Probe("monitor", 1).ExpectMsg<PValue>();
        StopAndWait(Peers.Replica(new NodeId(2)));
        Start("replica", typeof(Replica), node: 2);
        Assert.Equal("2", client.Submit("y", node: 2));
    }

    [Fact]
    public void Probes_play_the_scout_and_the_commander()
    {
        StartCluster(Probe("scout"), Probe("commander"));
        var scouts = Enumerable.Range(1, 3).Select(node => Peers.Probe("scout", node)).ToList();
        AwaitCondition(() => scouts.Any(probe => probe.HasMessages), InTime, TimeSpan.FromMilliseconds(5));
        var scout = scouts.First(probe => probe.HasMessages);
        var ballot = scout.ExpectMsg<Ballot>();
        scout.Reply(new Adopted(ballot, 1, [P(B(0), 1, "x")]));
        Peers.Probe("commander", ballot.Leader.Value).ExpectMsg(P(ballot, 1, "x"));
    }

    [Fact]
    public void Mistakes_are_named()
    {
        Assert.Contains("no node 4", Refusal(Probe("leader", node: 4)));
        Assert.Contains("has its own leader", Refusal(Probe("leader"), Probe("scout")));
        Assert.Contains("takes a RoleContext", Refusal(Actor<Scout>("leader")));
        var client = StartCluster(Probe("acceptor"));
        client.Timeout = TimeSpan.FromMilliseconds(50);
        Assert.Contains("quorum of acceptors", Assert.Throws<TimeoutException>(() => client.Submit("x")).Message);
        Assert.Throws<InvalidOperationException>(() => StartCluster());

        string Refusal(params RoleReplacement[] wrong) => Assert.Throws<ArgumentException>(() => StartCluster(wrong)).Message;
    }

    private sealed class ReportingCommander : Commander
    {
        public ReportingCommander(RoleContext context, IActorRef leader, PValue pvalue) : base(context, leader, pvalue) =>
            context.Peers.Find(new NodeId(1), "monitor").Tell(pvalue);
    }
}
