using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>A leader whose ballot was adopted before all members could read stamps has no epoch in the log yet.</summary>
public sealed class LateEpochTests() : RoleTestBase(GatedJournal.Hocon, virtualTime: true)
{
    [Fact]
    public void A_master_begins_its_epoch_once_the_last_member_is_upgraded()
    {
        var node = Node();
        node.Master.IsWanted = true;
        var leader = Sys.ActorOf(Props.Create(typeof(Leader), node));
        var ballot = Adopt(leader);
        Pass(Settings.HeartbeatInterval);
        AllHandled();
        Assert.Empty(Peers.AcceptorProbe(1).FishAll<Accept>());

        foreach (var id in Membership.Latest.Ids) Membership.Version.SetSupported(id, ProtocolVersion.Stamps);
        Pass(Settings.HeartbeatInterval);

        var stamp = new Stamp(ballot.Epoch, DateTimeOffset.FromUnixTimeMilliseconds(Sys.Scheduler.Now.ToUnixTimeMilliseconds()));
        var accept = (Accept)Peers.AcceptorProbe(1).FishForMessage(message => message is Accept, InTime);
        Assert.Equal(new PValue(ballot, 1, Value.Begins(stamp)), accept.PValue);
    }

    private Ballot Adopt(IActorRef leader)
    {
        leader.Tell(GetVariables.Instance, TestActor);
        ExpectMsg<LeaderVariables>(InTime); // it has read its journal
        PassSilence();
        var other = Peers.LeaderProbe(2);
        var poll = (Poll)other.FishForMessage(message => message is Poll, InTime);
        other.Reply(new PollResult(new NodeId(2), poll.Id, Ballot.Bottom, false, null));

        var ballot = Ballot.Bottom;
        foreach (var id in (int[])[1, 2])
        {
            var acceptor = Peers.AcceptorProbe(id);
            var prepare = (Prepare)acceptor.FishForMessage(message => message is Prepare, InTime);
            ballot = prepare.Ballot;
            acceptor.Reply(new Promise(new NodeId(id), ballot, prepare.FromSlot, 0, 1, []));
        }
        Peers.ReplicaProbe(1).FishForMessage(new LeaderChanged(ballot, true).Equals, InTime);
        return ballot;
    }
}
