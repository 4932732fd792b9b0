using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>An operator skips an operation that makes the state machine throw.</summary>
public sealed class SkipOperationTests : ReleaseTestBase
{
    private static readonly NodeId Three = new(3);

    /// <summary>Throws on a negative number, after it has changed its state.</summary>
    private sealed class Picky : Tally
    {
        public override ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
        {
            var result = base.Apply(operation);
            return operation.Span[0] == '-' ? throw new ArgumentException("negative") : result;
        }
    }

    private async Task<string> Submit(int node, string number) =>
        Encoding.UTF8.GetString((await this[node].Submit(Encoding.UTF8.GetBytes(number), Soon)).Span);

    private async Task<string> Sum(int node) => Encoding.UTF8.GetString((await this[node].Query(default, cancellation: Soon)).Span);

    private async Task<long> FailedSlot(int node) => (await this[node].Until(s => s.FailedSlot is not null)).FailedSlot!.Value;

    private async Task<long> Poison(int node)
    {
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Submit(node, "-100"));
        return await FailedSlot(node);
    }

    private async Task AssertRefused(string reason, Task skip) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<SkipRefusedException>(() => skip.WaitAsync(Soon))).Message);

    private Task Serving(int node) => this[node].Until(s => s is { Problem: null, FailedSlot: null });

    [Fact]
    public void Only_the_skipped_command_is_left_out_and_its_retries_are_too()
    {
        static Command Add(long sequence, string number) => new(1, sequence, 1, Encoding.UTF8.GetBytes(number));
        static ReplicatedState New() => new(new Picky(), 10, new ConfigurationHistory(new([new Member(new NodeId(1), "")])));
        var (state, poison) = (New(), Add(2, "-100"));
        var skip = new Skip(1, poison.Id);
        List<Outcome> outcomes = [];
        state.Execute(Value.Batch([new Command(0, 9, 0, default), Add(1, "1"), poison, poison, Add(3, "2")]),
            (_, answer) => outcomes.Add(answer.Outcome), [skip]);
        Assert.Equal([Outcome.Executed, Outcome.Executed, Outcome.Stale, Outcome.Stale, Outcome.Executed], outcomes);
        Assert.Equal((1, 2), (state.FinalBelow, state.LastSlot.Operations().Count));

        var record = Value.Batch([skip.ToRecord(), skip.ToRecord()]).With(new Stamp(1, DateTimeOffset.UnixEpoch));
        Assert.Equal([skip, skip], Skip.In(record));
        state.Execute(record, (_, _) => { });
        var restored = New();
        foreach (var part in state.Snapshot()()) restored.Restore(part);
        restored.Restored();
        restored.Execute(Value.Batch([poison]), (_, _) => { });
        Assert.Equal([skip], restored.Skips.Recorded);
        Assert.Equal((4, "3"), (restored.FinalBelow, Encoding.UTF8.GetString(restored.Query(default).Span)));
    }

    [Fact]
    public void A_plan_is_not_promised_during_its_slot_and_loses_against_an_execution_until_it_is_recorded()
    {
        var (agreement, skip) = (new SkipAgreement(), new Skip(5, new CommandId(1, 1)));
        var members = new Configuration(Enumerable.Range(1, 3).Select(n => new Member(new NodeId(n), $"akka.tcp://a@h{n}:1")));
        Assert.Empty(agreement.BeginSlot(5));
        agreement.Add(new NodeId(2), new SkipReport(5, 5, [skip], []));
        Assert.False(agreement.Own.AgreesTo(skip));
        agreement.SetExecuted(6, []);
        Assert.Equal((false, null), (agreement.Includes(skip), agreement.FindConflict(new NodeId(1), members)));

        agreement.Add(new NodeId(2), new SkipReport(9, 9, [], [skip]));
        Assert.Equal(skip, agreement.FindConflict(new NodeId(1), members));
        agreement.Add(Three, new SkipReport(9, 9, [], []));
        Assert.Null(agreement.FindConflict(new NodeId(1), members));

        var other = new SkipAgreement();
        other.Plan(skip);
        Assert.True(other.Own.AgreesTo(skip));
        other.Add(Three, new SkipReport(6, 6, [], []));
        Assert.Empty(other.BeginSlot(5));
    }

    [Fact]
    public async Task A_single_node_resumes_and_replays_the_skip_with_any_release()
    {
        Size = 1;
        // Without snapshots, each start replays the operation and finds its record in the journal.
        var paxos = await Start(1, () => new Unsaved(new Picky()), Unclean);
        await Submit(1, "1");
        await AssertRefused("has not stopped", paxos.SkipOperationAsync(1));
        var slot = await Poison(1);
        Assert.Contains($"skip it with `akkapaxos skip {slot}`", (await paxos.Failed).Message);
        await AssertRefused($"stopped in slot {slot}", paxos.SkipOperationAsync(slot + 1));

        await paxos.SkipOperationAsync(slot, Soon);
        Assert.False(paxos.Failed.IsCompleted);
        Assert.Equal("3", await Submit(1, "2"));
        await AssertRefused("already been skipped", paxos.SkipOperationAsync(slot));
        await using (var log = paxos.Log.ReadAsync(slot, Soon).GetAsyncEnumerator())
            Assert.True(await log.MoveNextAsync() && log.Current.Operation.Span.SequenceEqual("2"u8));
        foreach (var release in (Func<IStateMachine>[])[() => new Picky(), () => new Tally()])
        {
            await Start(1, () => new Unsaved(release()), Unclean);
            Assert.Equal("3", await Sum(1));
        }
    }

    private sealed class Unsaved(IStateMachine machine) : IStateMachine
    {
        public ulong Checksum => machine.Checksum;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => machine.Apply(operation);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => machine.Query(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => throw new NotSupportedException();

        public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task An_operation_that_an_earlier_release_acknowledged_is_not_skipped()
    {
        Size = 1;
        await Start(1, () => new Tally(), Unclean);
        await Submit(1, "-100");
        for (var i = 0; i < 3; i++) await Submit(1, "1"); // these writes carry the digest
        await Start(1, () => new Picky());
        await AssertRefused("node 1 has executed the operation", this[1].SkipOperationAsync(await FailedSlot(1)));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Three_nodes_resume_after_restarts_also_with_a_full_window_and_a_second_poison_operation()
    {
        const string more = "akkapaxos { window = 2, batch.commands = 1 }";
        await StartAll(() => new Picky(), more);
        await Submit(2, "1");
        var leader = (await this[1].Until(s => s.Leader != NodeId.None)).Leader.Value;
        await Submit(leader, "2");
        await Assert.ThrowsAnyAsync<PaxosException>(() => Task.WhenAll(Submit(leader, "-100"), Submit(leader, "-200")));
        var slot = await FailedSlot(leader);
        await StartAll(() => new Picky(), more);
        Assert.Equal(slot, await FailedSlot(2));
        try
        {
            await this[2].SkipOperationAsync(slot, Soon);
        }
        catch (NodeFailedException e)
        {
            Assert.Equal(slot + 1, Assert.IsType<StateMachineException>(e.ReplicaFailure).Slot);
            await this[3].Until(s => s.FailedSlot == slot + 1);
            await this[3].SkipOperationAsync(slot + 1, Soon);
        }
        await AllAgree();
        Assert.Equal(["4", "5", "6"], [await Submit(1, "1"), await Submit(2, "1"), await Submit(3, "1")]);
        await this[1].Until(s => s.SnapshotSlot > slot);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Cost", "full")]
    public async Task A_member_that_is_down_must_be_named_and_follows_when_it_returns(bool sawOperation)
    {
        await StartAll(() => new Picky(), Unclean);
        await Submit(3, "1");
        if (!sawOperation) await Stop(3);
        var slot = await Poison(1);
        if (sawOperation) await FailedSlot(3);
        await Stop(3);
        await this[1].Until(s => !s.Peers[2].IsReachable);
        await AssertRefused("node 3 is unreachable", this[1].SkipOperationAsync(slot));
        await this[1].SkipOperationAsync(slot, [Three], Soon);
        Assert.Equal("3", await Submit(1, "2"));

        await Start(3, () => new Tally()); // a release that could execute the operation
        await Serving(3);
        Assert.Equal("3", await Sum(3));
        await AllAgree();
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_skip_right_after_a_member_has_died_names_the_remedy()
    {
        await StartAll(() => new Picky(), Unclean);
        await Submit(3, "1");
        var slot = await Poison(1);
        await FailedSlot(3);
        await Stop(3);
        // It is pending or refused, depending on whether node 1 has noticed yet.
        var failure = await Assert.ThrowsAnyAsync<PaxosException>(() => this[1].SkipOperationAsync(slot, Soon));
        Assert.Matches("node 3 (has become|is) unreachable.*--absent 3", failure.Message);
        await this[1].SkipOperationAsync(slot, [Three], Soon);
        Assert.Equal("3", await Submit(1, "2"));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_skip_is_refused_if_a_member_executed_the_operation_and_that_member_stops_if_it_was_named_absent()
    {
        await Start(1, () => new Picky());
        await Start(2, () => new Picky());
        await Start(3, () => new Tally());
        Assert.Equal("-100", await Submit(3, "-100"));
        var slot = await FailedSlot(1);
        await AssertRefused("node 3 has executed the operation", this[1].SkipOperationAsync(slot));
        await Stop(3);
        await AssertRefused("node 3 has executed the operation", this[1].SkipOperationAsync(slot, [Three]));

        await Stop(1);
        await Start(2, () => new Picky());
        await Start(1, () => new Picky());
        await this[1].SkipOperationAsync(await FailedSlot(1), [Three], Soon);
        Assert.Equal("1", await Submit(1, "1"));
        var failure = await (await Start(3, () => new Tally())).Failed.WaitAsync(Soon);
        Assert.Contains($"in slot {slot}, but this node executed it", failure.Message);
        await AssertRefused("already been skipped", this[3].SkipOperationAsync(slot));
        Assert.Equal("2", await Submit(1, "1"));
    }

    private sealed class PickyAccount : IEntity
    {
        private readonly Picky _sum = new();

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => _sum.Apply(operation);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Save();

        public ReadOnlyMemory<byte> Save() => _sum.Query(default);

        public void Restore(ReadOnlyMemory<byte> state) => _sum.Restore(state);
    }

    private sealed class AccountsOnDisk : DurableEntityStateMachine<PickyAccount>;

    [Fact]
    [Trait("Cost", "full")]
    public async Task State_on_disk_is_reloaded_from_its_checkpoint()
    {
        Size = 1;
        var more = $"akkapaxos.groups.g {{ state-machine = \"{typeof(Tally).AssemblyQualifiedName}\", count = 1 }}";
        await Start(1, () => new AccountsOnDisk(), more);
        async Task<string> Add(string number) =>
            Encoding.UTF8.GetString((await PaxosEntities.Get(SystemOf(1), "g").Submit("ann", Encoding.UTF8.GetBytes(number), Soon)).Span);
        var group = Paxos.Get(SystemOf(1), "g-1");
        await Add("1");
        await group.SaveSnapshotAsync(Soon);
        await Add("2");
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Add("-100"));
        await group.SkipOperationAsync((await group.Until(s => s.FailedSlot is not null)).FailedSlot!.Value, Soon);
        Assert.Equal("7", await Add("4"));
        await Start(1, () => new AccountsOnDisk(), more);
        Assert.Equal("8", await Add("1"));
    }
}
