using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

public sealed class PerKeyOrderTests
{
    private readonly ClusterObserver _observer =
        new(() => TimeSpan.Zero, MultiPaxosNode.Founding(3), _ => DiskId.None, false, typeof(PerKey)) { RunsChangedRelease = _ => false };

    public sealed class PerKey : ProtocolChecker
    {
        public override ExecutionOrder Order => ExecutionOrder.PerKey;
    }

    private SimulatedStore Store(string node, params byte[][] operations)
    {
        var store = new SimulatedStore(node, _observer, new ApplicationFaults((_, _) => { }));
        foreach (var operation in operations) store.Apply(operation);
        return store;
    }

    private static byte[] Write(long number, int key) => SimulatedCalls.EncodeWrite(SimulatedCalls.Entry(1, number, false), key);

    [Fact]
    public void Replicas_may_interleave_different_keys_differently()
    {
        var (first, second) = (Store("n1", Write(1, 7), Write(2, 8), Write(3, 7)), Store("n2", Write(2, 8), Write(1, 7), Write(3, 7)));
        var restored = Store("n3");
        foreach (var part in first.Snapshot()()) restored.Restore(part);

        Assert.Equal(["k7"], first.KeysOfOperation(Write(1, 7)));
        Assert.Equal([first.Checksum, first.Checksum], [second.Checksum, restored.Checksum]);
        Assert.Equal(first.Apply(Write(4, 8)).ToArray(), restored.Apply(Write(4, 8)).ToArray());
        Assert.NotEqual(first.Checksum, second.Checksum);
        Assert.Empty(_observer.Violations);
    }

    [Fact]
    public void A_different_order_on_either_key_of_a_transaction_violates_R3()
    {
        var transaction = Enumerable.Range(1, 20).Select(n => SimulatedCalls.EncodeWrite(SimulatedCalls.Entry(2, n, true), null))
            .First(t => Store("n1").KeysOfOperation(t)!.Count == 2);
        var secondKey = Store("n1").KeysOfOperation(transaction)![1];
        var write = Write(1, secondKey[1] - '0');
        Store("n1", transaction, write);
        Store("n2", write);
        Assert.Equal("R3", _observer.Violations[0].Invariant);
        Assert.Contains($"as number 1 of key {secondKey}", _observer.Violations[0].What);
    }

    [Fact]
    public void A_repeated_write_violates_R5()
    {
        Store("n1", Write(1, 7), Write(1, 7));
        Assert.Equal("R5", Assert.Single(_observer.Violations).Invariant);
    }

    [Fact]
    public void A_read_must_see_the_acknowledged_writes_of_its_own_key_only()
    {
        var (executions, (entry, call)) = (_observer.Executions, SimulatedCalls.DecodeWrite(Write(1, 7)));
        executions.Written("c1", "n1", entry, call, SimulatedStore.ReadAnswer(Store("n1").Apply(Write(1, 7))), [0]);
        executions.Read("c2", "n1", new KvGet("k8"), default, executions.Floors(new KvGet("k8")));
        Assert.Empty(_observer.Violations);
        executions.Read("c2", "n1", new KvGet("k7"), default, executions.Floors(new KvGet("k7")));
        Assert.Equal("linearizability", Assert.Single(_observer.Violations).Invariant);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Multi_Paxos_passes_the_per_key_checks(int seed)
    {
        var outcome = new SimulationCase(seed) { Checker = typeof(PerKey), HasFiles = seed % 3 == 0, Time = TimeSpan.FromSeconds(6) }.Run();
        Assert.Null(outcome.Violation);
        Assert.DoesNotContain("history unknown", outcome.Checks);
        Assert.Equal(outcome.Answered > 0, outcome.Checks.ContainsKey("linearizability"));
    }

    public static TheoryData<int> Seeds() => [.. Enumerable.Range(1, Suite.IsFull ? 30 : 3)];
}
