using System.Numerics;
using System.Security.Cryptography;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>A state machine whose replicas another observer compares.</summary>
internal interface IObservedMachine;

/// <summary>
/// Checks a test's own state machine without trusting its <see cref="IStateMachine.Checksum"/>. All replicas must give the same answer to
/// each operation, and have the same snapshot bytes before it (R3). A snapshot must not change with later operations, and must restore to
/// the state that it was taken of.
/// </summary>
/// <remarks>
/// The comparison takes its own snapshots, so it finds these mistakes also in a run that is too short for the roles to take one.
/// </remarks>
internal sealed class ReplicaComparison(ClusterObserver observer)
{
    private readonly Dictionary<(long Slot, int Index), Execution> _first = [];

    /// <summary>The first execution of an operation on any replica.</summary>
    /// <param name="Node">The replica's node.</param>
    /// <param name="Answer">Its answer.</param>
    /// <param name="State">The hash of its snapshot before the operation; null if none was taken.</param>
    private sealed record Execution(string Node, byte[] Answer, string? State);

    /// <summary>
    /// Makes a state machine whose operations are compared. One with files of its own cannot be copied, and <see cref="Simulator"/> has its
    /// own comparison, so these are not.
    /// </summary>
    public IStateMachine Wrap(string node, Func<IStateMachine> create)
    {
        var machine = create();
        return machine is IDurableStateMachine or IObservedMachine ? machine : new Compared(this, node, machine, create);
    }

    // Each of the first 32 operations, and then 16 for each doubling of their number, so that a large state stays cheap.
    private static bool IsSampled(int number) => number % (1 << Math.Max(0, BitOperations.Log2((uint)number) - 4)) == 0;

    private ReadOnlyMemory<byte> Apply(
        string node, IStateMachine machine, Func<IStateMachine> create, ReadOnlyMemory<byte> operation, AppliedAt at, int index)
    {
        var first = _first.GetValueOrDefault((at.Slot, index));
        var isSampled = first is null ? IsSampled(_first.Count) : first.State is not null;
        var parts = isSampled ? TryEncode(() => machine.Snapshot()()) : null;
        var state = parts is null ? null : Hash(parts);
        if (first is null && parts is not null) CheckRestore(machine, create, parts, at.Slot);
        var held = first is null && parts is not null ? machine.Snapshot() : null;
        var answer = machine.Apply(operation, at);
        var compared = machine is IRejectsOperations { Last.IsRejected: true } ? default : answer;
        if (held is not null)
            observer.Check("snapshot", TryEncode(held) is { } later && Hash(later) == state,
                () => $"a snapshot of {machine.GetType()} changed when slot {at.Slot} was applied: the function that Snapshot returns "
                    + "reads the live state; copy the state before returning the function");
        if (first is null)
        {
            _first.Add((at.Slot, index), new Execution(node, compared.ToArray(), state));
            return answer;
        }
        if (isSampled)
            observer.Check("R3", state == first.State,
                () => $"before slot {at.Slot} the snapshot of {machine.GetType()} on {node} differs from the first one on {first.Node}: "
                    + "make Apply and Snapshot deterministic, and change nothing in Query");
        observer.Check("R3", compared.Span.SequenceEqual(first.Answer),
            () => $"in slot {at.Slot} {machine.GetType()} on {node} returned a different result than it first did on {first.Node}: "
                + "make Apply depend only on the operation, the state and AppliedAt");
        return answer;
    }

    private void CheckRestore(IStateMachine machine, Func<IStateMachine> create, List<byte[]> parts, long slot)
    {
        var copy = create();
        if (ReferenceEquals(copy, machine)) return; // a factory that returns one instance, as a test of one node may have
        var (state, restored) = (Hash(parts), TryEncode(() =>
        {
            foreach (var part in parts) copy.Restore(part.ToArray());
            return copy.Snapshot()();
        }));
        if (restored is not null)
            observer.Check("snapshot", Hash(restored) == state && copy.Checksum == machine.Checksum,
                () => $"the snapshot of {machine.GetType()} before slot {slot} restores to a different state: Restore must read back all "
                    + "that Snapshot writes, and Snapshot must write the whole state");
    }

    // Returns null if the state machine throws. A method that is not written yet is no violation until the roles need it.
    private List<byte[]>? TryEncode(Func<IEnumerable<ReadOnlyMemory<byte>>> encode)
    {
        try
        {
            return [.. encode().Select(part => part.ToArray())];
        }
        catch (Exception e)
        {
            observer.Check("snapshot", e is NotImplementedException or NotSupportedException, () => $"Snapshot or Restore threw {e}");
            return null;
        }
    }

    private static string Hash(List<byte[]> parts)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var part in parts)
        {
            hash.AppendData(BitConverter.GetBytes(part.Length));
            hash.AppendData(part);
        }
        return Convert.ToHexString(hash.GetHashAndReset());
    }

    private sealed class Compared(ReplicaComparison comparison, string node, IStateMachine machine, Func<IStateMachine> create)
        : IVersionedStateMachine, IRejectsOperations
    {
        private long _slot;
        private int _index; // of the latest operation within its slot

        public ulong Checksum => machine.Checksum;

        public int Version => GroupVersion.SupportedBy(machine);

        public OperationOutcome Last => (machine as IRejectsOperations)?.Last ?? OperationOutcome.Ordinary;

        public int ResultBytesOf(ReadOnlyMemory<byte> answer) => (machine as IRejectsOperations)?.ResultBytesOf(answer) ?? answer.Length;

        public ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer) =>
            (machine as IRejectsOperations)?.WithoutDetails(answer) ?? answer;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => machine.Apply(operation);

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            (_slot, _index) = (at.Slot, at.Slot == _slot ? _index + 1 : 0);
            return comparison.Apply(node, machine, create, operation, at, _index);
        }

        public void Upgrade(int fromVersion, AppliedAt at) => ((IVersionedStateMachine)machine).Upgrade(fromVersion, at);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => machine.Query(query);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at) => machine.Query(query, at);

        public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) => machine.LongQuery(query);

        public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => machine.HeldQuery(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => machine.Snapshot();

        public void Restore(ReadOnlyMemory<byte> part) => machine.Restore(part);
    }
}
