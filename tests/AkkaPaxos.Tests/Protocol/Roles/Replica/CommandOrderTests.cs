using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>A session's commands are executed after their predecessors (invariant R6).</summary>
public sealed class CommandOrderTests : ReplicaTestBase
{
    private static Command After(long sequence) => C(sequence) with { After = sequence - 1 };

    private ReplicatedState NewState() => new(new ListMachine(), 10, Membership.Founding);

    private static List<long> Execute(ReplicatedState state, params Command[] commands)
    {
        List<long> answered = [];
        state.Execute(Value.Batch(commands), (command, _) => answered.AddRange(command.Client > 0 ? [command.Sequence] : []));
        return answered;
    }

    [Fact]
    public void Logs_and_snapshots_leave_out_a_premature_command_only_after_their_order_record()
    {
        var state = NewState();
        Assert.Equal([2], Execute(state, new Command(0, 99, 0, default), After(2))); // as earlier releases execute it
        Assert.Equal([1], Execute(state, ControlRecord.Order, After(4), After(1)));
        Assert.Equal([new CommandId(1, 4)], state.Premature);

        var restored = NewState();
        foreach (var part in state.Snapshot()()) restored.Restore(part);
        restored.Restored();

        Assert.Equal([3, 4, 5], Execute(restored, After(5), After(3), After(4), After(5)));
        Assert.Equal(3, restored.LastSlot.Operations().Count);
    }

    [Theory, InlineData(4, false, 9), InlineData(4, true, 10), InlineData(5, false, 11), InlineData(5, true, 11)]
    public void A_snapshot_tells_the_order_record_from_a_revision(int revision, bool keepsOrder, int version)
    {
        var (state, restored) = (NewState(), NewState());
        Execute(state, [ControlRecord.Revision(revision), .. keepsOrder ? [ControlRecord.Order] : (Command[])[]]);

        foreach (var part in state.Snapshot()()) restored.Restore(part);
        restored.Restored();

        Assert.Equal((revision, keepsOrder), (restored.GroupVersion.Revision, restored.KeepsOrder));
        Assert.Equal(version, StateMachine.Proto.State.Parser.ParseFrom(state.Snapshot()().First().Span).Version);
    }

    [Fact]
    public void A_command_waits_neither_for_a_refused_predecessor_nor_for_one_that_its_client_has_given_up()
    {
        var state = NewState();
        Execute(state, ControlRecord.Order, new Command(0, 99, 0, default));
        Assert.Equal([1, 2, 4], Execute(state, After(1) with { Epoch = 5 }, After(2), C(4)));
        Assert.Equal([6, 5], Execute(state, After(6) with { Oldest = 6 }, After(5)));
        Assert.Equal(["c6"], state.LastSlot.Operations().Select(Text));
    }

    [Fact]
    public void The_record_is_proposed_only_on_a_node_and_once_a_command_needs_it()
    {
        var replica = StartReplica();
        Lead(replica, 1);
        bool HasRecord(Command command)
        {
            replica.Tell(new Request([command]), TestActor);
            var proposal = ExpectPropose();
            Decide(replica, proposal.Slot, [.. proposal.Value.Commands]);
            return proposal.Value.Commands.Select(ControlRecord.KindOf).Contains(ControlKind.Order);
        }

        Assert.False(HasRecord(After(1)));
        Membership.UsesStamps = true;
        Assert.Equal((false, true, false), (HasRecord(C(2)), HasRecord(After(3)), HasRecord(After(4))));
    }

    [Fact]
    public void The_record_for_sending_back_is_proposed_once_a_command_has_a_result_limit()
    {
        var replica = StartReplica();
        Lead(replica, 1);
        bool HasRecord(long sequence, int resultLimit)
        {
            replica.Tell(new Request([C(sequence) with { ResultLimit = resultLimit }]), TestActor);
            var proposal = ExpectPropose();
            Decide(replica, proposal.Slot, [.. proposal.Value.Commands]);
            return proposal.Value.Commands.Select(ControlRecord.KindOf).Contains(ControlKind.SendBack);
        }

        Assert.Equal((false, true, false), (HasRecord(1, resultLimit: 0), HasRecord(2, resultLimit: 1), HasRecord(3, resultLimit: 1)));
    }

    [Fact]
    public void A_command_that_arrives_before_its_predecessor_is_held_and_holds_up_no_other()
    {
        var replica = StartReplica();
        Lead(replica, 1);
        replica.Tell(new Forward([After(3), After(2), C(4)]), TestActor);
        Assert.Equal([4], Sequences(ExpectPropose().Value.Commands));
        Decide(replica, 2, C(4));
        ExpectNone<Propose>(replica, Leader);

        replica.Tell(new Forward([After(1)]), TestActor);

        Assert.Equal([1, 2, 3], Sequences(ExpectPropose().Value.Commands));
    }

    [Fact]
    public void Commands_behind_a_lost_slot_are_proposed_again_in_order()
    {
        Settings = Settings with { BatchCommands = 1 };
        Membership.UsesStamps = true;
        var replica = StartReplica();
        Lead(replica, 1);
        replica.Tell(new Request([After(1), After(2), After(3)]), TestActor);
        var first = Received<Propose>(replica, Leader);

        Decide(replica, first[0].Slot);
        foreach (var proposal in first[1..]) Decide(replica, proposal.Slot, [.. proposal.Value.Commands]);
        var again = Received<Propose>(replica, Leader);
        foreach (var proposal in again) Decide(replica, proposal.Slot, [.. proposal.Value.Commands]);

        Assert.Equal([1, 2, 3], again.Select(proposal => proposal.Value.Commands[^1].Sequence));
        Assert.Equal([1, 2, 3], Enumerable.Range(0, 3).Select(_ => Assert.Single(ExpectMsg<Response>(InTime).Replies).Sequence));
    }

    [Fact]
    public void A_held_command_gives_its_room_to_its_predecessor_and_is_dropped_if_that_never_comes()
    {
        Settings = Settings with { WindowBytes = 10, MaxRequestBytes = 100 };
        var context = Node();
        var replica = StartWaiting(1, context);
        HandOver(replica, null);
        Decide(replica, 1, new Command(0, 99, 0, default));
        Lead(replica, 1);
        Command Large(long sequence) => After(sequence) with { Operation = new byte[100] };

        replica.Tell(new Forward([Large(2)]), TestActor);
        ExpectNone<Propose>(replica, Leader);
        replica.Tell(new Forward([Large(1)]), TestActor);
        Assert.Equal([1], Sequences(ExpectPropose().Value.Commands));

        Decide(replica, 2, Large(1));
        replica.Tell(new Forward([Large(3)]), TestActor);
        Ticks(replica, 1);
        Assert.Equal(100, context.Host.Memory.Commands.Used);
        Ticks(replica, (int)Settings.ForwardTicks);
        Assert.Equal(0, context.Host.Memory.Commands.Used);
    }
}
