using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>A bug in a state machine fails its callers, loses nothing, and is never taken for a disk fault (U2).</summary>
public sealed class UserCodeFaultTests : FaultTestBase
{
    [Fact]
    public async Task A_query_that_throws_fails_for_its_caller_only()
    {
        var paxos = await Start<Tally>();
        var failure = await Assert.ThrowsAsync<QueryFailedException>(() => Query(paxos, "nonsense"));
        Assert.Equal("the query failed on node 1: FormatException: no query", failure.Message);
        Assert.Equal("5", await Submit(paxos, "5"));
    }

    [Fact]
    public async Task After_Apply_throws_every_call_of_that_group_fails_and_other_groups_continue()
    {
        var paxos = await Start<Tally>($"akkapaxos.groups.other.state-machine = {NameOf<Tally>()}");
        var slot = (await paxos.SubmitWithSlot(Bytes("5"), Soon)).Slot + 1;
        var cause = $"the state machine failed in slot {slot}: FormatException";
        Assert.Contains(cause, (await Assert.ThrowsAsync<OutcomeUnknownException>(() => Submit(paxos, "five"))).Message);
        Assert.Equal(slot, Assert.IsType<StateMachineException>((await paxos.Failed.WaitAsync(Soon)).ReplicaFailure).Slot);
        Func<Task>[] calls =
        [
            () => Submit(paxos, "1"), () => Query(paxos), () => paxos.Snapshot(Soon), () => paxos.SaveSnapshotAsync(Soon),
            () => paxos.MoveLeader(new(1), Soon), () => paxos.Reconfigure([], cancellation: Soon),
            () => paxos.Log.ReadAsync(1, Soon).GetAsyncEnumerator().MoveNextAsync().AsTask(),
        ];
        foreach (var call in calls) Assert.Contains(cause, (await Assert.ThrowsAsync<NodeFailedException>(call)).Message);
        Assert.Equal("1", await Submit(Paxos.Get(SystemOf(1), "other"), "1"));
    }

    [Theory]
    [InlineData("data")]
    [InlineData("end")]
    public async Task A_parser_error_in_a_durable_state_machine_is_a_bug_and_not_damage(string operation)
    {
        var paxos = await Start<FaultyFiles>();
        await Assert.ThrowsAsync<QueryFailedException>(() => Query(paxos, operation));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Submit(paxos, operation));
        Assert.IsType<StateMachineException>((await paxos.Failed.WaitAsync(Soon)).ReplicaFailure);
    }

    [Fact]
    public async Task A_snapshot_that_does_not_restore_is_found_early_and_the_log_is_kept()
    {
        var paxos = await Start<Forgetting>();
        for (var i = 0; i < 110; i++) await Submit(paxos, "1");
        var status = await paxos.Until(s => s.Warning is not null);
        Assert.Contains($"{typeof(Forgetting)}.Restore does not rebuild the state", status.Warning);
        Assert.Equal((1, null), (status.SnapshotSlot, status.Problem));
        Assert.Equal("110", await Query(await Start<Forgetting>()));
    }

    [Theory]
    [InlineData(typeof(Forgetting), "Restore does not rebuild the state that Snapshot saved")]
    [InlineData(typeof(ForgettingWithoutChecksum), "has the same Checksum but saves different bytes")]
    [InlineData(typeof(ThrowingRestore), "ThrowingRestore.Restore threw InvalidDataException: bug")]
    [InlineData(typeof(ThrowingSnapshot), "ThrowingSnapshot.Snapshot threw IOException: bug")]
    [InlineData(typeof(ThrowingLater), "ThrowingLater.Snapshot threw InvalidDataException: bug")]
    public async Task A_faulty_snapshot_names_the_method_and_the_node_keeps_serving(Type machine, string problem)
    {
        var paxos = await Start<Tally>($"akkapaxos.state-machine = \"{machine.FullName}, AkkaPaxos.Tests\"");
        await Submit(paxos, "5");
        Assert.Contains(problem, (await Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.SaveSnapshotAsync(Soon))).Message);
        Assert.Equal("6", await Submit(paxos, "1"));
        Assert.Null((await paxos.Status(Soon)).Problem);
    }

    public sealed class Forgetting : Tally
    {
        public override void Restore(ReadOnlyMemory<byte> part) => Sum = 0;
    }

    public sealed class ForgettingWithoutChecksum : Tally.WithoutChecksum
    {
        public override void Restore(ReadOnlyMemory<byte> part) => Sum = 0;
    }

    public sealed class ThrowingRestore : Tally
    {
        public override void Restore(ReadOnlyMemory<byte> part) => throw new InvalidDataException("bug");
    }

    public sealed class ThrowingSnapshot : Tally
    {
        public override Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => throw new IOException("bug");
    }

    public sealed class ThrowingLater : Tally
    {
        public override Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => throw new InvalidDataException("bug");
    }
}
