using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Tests;

public sealed class MoverTests : ReplicaTestBase
{
    [Theory]
    [InlineData(new[] { 1, 2, 4 }, "Promote 4, Remove 3")]
    [InlineData(new[] { 1, 2, 4, 5, 6 }, "Promote 4")]
    public void A_group_gives_up_a_voter_only_if_it_has_enough(int[] target, string expected)
    {
        var replica = StartReplica();
        Lead(replica, 1);
        var members = MemberChange.Apply(Membership.Latest,
            [.. target.Skip(2).Select(id => new MemberChange(MemberChangeKind.Add, new(id), $"akka://n{id}"))], out _)!;
        replica.Tell(new Decision(2, B(1), Value.Reconfiguration(members)), ActorRefs.NoSender);
        var status = Sync(replica);
        var record = new GroupRecord("a-1", "a")
        {
            Stage = GroupStage.Established,
            Configuration = members.Version,
            Target = [.. target.Select(id => new NodeId(id))],
        };
        var group = new PlacedGroup(record.Name, new GroupSet("a", 1, target.Length, "A", SetOrigin.Adopted));
        group.OnDiskJudged(null, null);
        group.Update(group.View with { Record = record }, isConfirmed: true);
        var context = Node(1);
        var asked = CreateTestProbe();
        Peers.Put("replica", 1, asked.Ref);

        Sys.ActorOf(Props.Create(() => new Mover(context, group))).Tell(status, ActorRefs.NoSender);

        var changes = Next<Reconfigure>(asked).Changes;
        Assert.Equal(expected, string.Join(", ", changes.Select(change => $"{change.Kind} {change.Node}")));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_leader_insists_on_a_transfer_only_if_it_must_leave_and_its_first_choice_has_declined(bool mustLeave)
    {
        var replica = StartReplica();
        Lead(replica, 1);
        var status = Sync(replica);
        var record = new GroupRecord("a-1", "a")
        {
            Stage = GroupStage.Established,
            Configuration = Membership.Latest.Version,
            Epoch = status.Ballot.Epoch,
            Target = [.. Membership.Latest.Voters.Where(node => !mustLeave || node.Value != 1)],
            NextLeader = mustLeave ? NodeId.None : new(2),
        };
        var group = new PlacedGroup(record.Name, new GroupSet("a", 1, record.Target.Count, "A", SetOrigin.Adopted));
        group.OnDiskJudged(null, null);
        group.Update(group.View with { Record = record }, isConfirmed: true);
        var context = Node(1);
        Peers.Put("replica", 1, CreateTestProbe().Ref);
        var mover = Sys.ActorOf(Props.Create(() => new Mover(context, group)));
        mover.Tell(new OthersProgress([new(new(2), status.SlotOut + 1, 0, 0), new(new(3), status.SlotOut, 0, 0)]), ActorRefs.NoSender);

        mover.Tell(status, ActorRefs.NoSender);
        Assert.True(Next<Lead>(Peers.LeaderProbe(2)).IsOptional);
        Pass(TimeSpan.FromSeconds(2));
        mover.Tell(status, ActorRefs.NoSender);
        Assert.Equal(!mustLeave, Next<Lead>(Peers.LeaderProbe(mustLeave ? 3 : 2)).IsOptional);
    }
}
