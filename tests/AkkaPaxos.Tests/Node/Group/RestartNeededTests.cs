using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>A node asks for a restart if that would heal it, whichever group has stopped, and not otherwise.</summary>
public sealed class RestartNeededTests : FaultTestBase
{
    [Fact]
    public async Task Out_of_memory_in_any_group_needs_a_restart_and_a_bug_in_Apply_does_not()
    {
        var paxos = await Start<Tally>($"akkapaxos.groups.other.state-machine = {NameOf<ExhaustedInApply>()}");
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Submit(paxos, "five"));
        await paxos.Failed.WaitAsync(Soon);
        Assert.Null(paxos.Runtime.WhyRestartIsNeeded);

        var other = Paxos.Get(SystemOf(1), "other");
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Submit(other, "5"));
        var failure = await other.Failed.WaitAsync(Soon);
        Assert.Equal((true, true, null), (failure.StartAgain, failure.NeedsNewProcess, failure.ReplicaFailure));
        Assert.Contains("the replica of group other ran out of memory", paxos.Runtime.WhyRestartIsNeeded);
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task Out_of_memory_in_a_snapshot_is_neither_a_bug_nor_a_disk_fault()
    {
        var paxos = await Start<ExhaustedInSnapshot>();
        await Submit(paxos, "5");
        await Assert.ThrowsAsync<NodeFailedException>(() => paxos.SaveSnapshotAsync(Soon));
        Assert.Contains("the snapshotter of group default ran out of memory", paxos.Runtime.WhyRestartIsNeeded);
        Assert.Equal("5", await Query(await Start<Tally>()));
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task Out_of_memory_while_restoring_does_not_blame_the_release()
    {
        var paxos = await Start<Tally>();
        await Submit(paxos, "5");
        await paxos.SaveSnapshotAsync(Soon);
        Assert.True((await (await Start<ExhaustedInRestore>()).Failed.WaitAsync(Soon)).NeedsNewProcess);
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task A_terminated_actor_system_needs_a_restart()
    {
        var paxos = await Start<Tally>();
        await Stop(1);
        Assert.NotNull(paxos.Runtime.WhyRestartIsNeeded);
    }

    public sealed class ExhaustedInApply : Tally
    {
        public override ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => throw new InsufficientMemoryException();
    }

    public sealed class ExhaustedInSnapshot : Tally
    {
        public override Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => throw new InsufficientMemoryException();
    }

    public sealed class ExhaustedInRestore : Tally
    {
        public override void Restore(ReadOnlyMemory<byte> part) => throw new InsufficientMemoryException();
    }
}
