using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Tests;

/// <summary>A later release adds a state machine to a composite.</summary>
public sealed class CompositeUpgradeTests
{
    private sealed class Composite(params (string, IStateMachine)[] machines) : CompositeStateMachine(machines);

    private static ReplicatedState Empty(params string[] names) => new(
        new Composite([.. names.Select(name => (name, (IStateMachine)new Tally()))]), 10,
        new ConfigurationHistory(new Configuration([new Member(new NodeId(1), "a")])));

    private static ReplicatedState Executed(string[] called, params string[] names)
    {
        var state = Empty(names);
        var calls = called.Select((name, i) => new Command(1, i + 1, 1, CompositeStateMachine.Call(name, "5"u8.ToArray())));
        state.Execute(Value.Batch([new Command(0, 9, 0, default), .. calls]), (_, _) => { });
        return state;
    }

    private static ReplicatedState Restored(IEnumerable<ReadOnlyMemory<byte>> parts, params string[] names)
    {
        var state = Empty(names);
        foreach (var part in parts) state.Restore(part);
        state.Restored();
        return state;
    }

    [Fact]
    public void Replicas_of_both_releases_agree_and_restore_each_others_snapshots()
    {
        var (before, after) = (Executed(["orders"], "orders", "stock"), Executed(["orders"], "bills", "orders", "stock"));
        var digest = before.Checksums().Digest;
        Assert.Equal(digest, after.Checksums().Digest);
        Assert.Equal(digest, Restored(before.Snapshot()(), "bills", "orders", "stock").Checksums().Digest);
        Assert.Equal(digest, Restored(after.Snapshot()(), "orders", "stock").Checksums().Digest);
    }

    [Fact]
    public void The_same_state_in_another_machine_is_a_difference() => Assert.NotEqual(
        Executed(["orders"], "orders", "stock").Checksums().Digest.State, Executed(["stock"], "orders", "stock").Checksums().Digest.State);

    [Fact]
    public void A_snapshot_without_a_digest_restores_with_the_added_machine()
    {
        var parts = Executed(["orders", "stock"], "orders", "stock").Snapshot()().ToList();
        var first = StateMachine.Proto.State.Parser.ParseFrom(parts[0].Span);
        (first.StableChecksum, first.Answers, first.AnswersFrom) = (0, 0, 0);
        parts[0] = first.ToByteArray();
        Assert.Equal(2, Restored(parts, "bills", "orders", "stock").Checksums().Digest.AnswersFrom);
        Assert.Throws<FormatException>(() => Restored(parts[..^2], "bills", "orders", "stock"));
    }

    [Fact]
    public void A_machine_that_was_changed_without_a_call_is_saved_even_if_its_checksum_is_weak()
    {
        var stock = new Tally.WithoutChecksum();
        var composite = new Composite(("orders", new Tally()), ("stock", stock));
        stock.Apply("5"u8.ToArray());
        Assert.Equal(["stock", "5"], composite.Snapshot()().Select(part => System.Text.Encoding.UTF8.GetString(part.Span)));
    }

    [Fact]
    public void A_machine_with_files_is_refused() => Assert.Contains(
        "its own group", Assert.Throws<ArgumentException>(() => new Composite(("stock", new SqliteMachine()))).Message);
}
