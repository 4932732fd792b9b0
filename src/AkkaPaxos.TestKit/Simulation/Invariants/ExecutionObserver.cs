using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The number of entries that a replica has executed in one sequence, and their checksum, which depends on their order.</summary>
internal readonly record struct SequenceState(long Length, ulong Checksum)
{
    public SequenceState After(ulong entry) => new(Length + 1, unchecked((Checksum ^ entry) * 1099511628211 + 1));
}

/// <summary>
/// Checks what the replicas of the built-in store execute, and what its clients are told. All replicas must execute the entries of a
/// sequence in the same order. A total order is a single sequence. Otherwise each key has one, and a transaction belongs to several.
/// </summary>
internal sealed class ExecutionObserver(ClusterObserver observer, ExecutionOrder order)
{
    /// <summary>The name of the only sequence of a total order.</summary>
    public const string Log = "";

    private static readonly KvModel Model = new();
    private readonly Dictionary<string, Sequence> _sequences = [];
    private readonly Dictionary<ulong, Execution> _first = []; // by entry

    /// <summary>An entry's first execution on any replica, with its position in each of its sequences.</summary>
    internal sealed record Execution(IReadOnlyList<(string Sequence, long Position)> Positions, KvResult Result);

    private sealed class Sequence
    {
        public List<(ulong Entry, ulong Checksum, AppliedAt At)> Entries { get; } = [];

        /// <summary>The highest position that any client was told of.</summary>
        public long Returned { get; set; }

        /// <summary>The position that each node has last executed or restored.</summary>
        public Dictionary<string, long> Reached { get; } = [];

        public bool Had(SequenceState state) => state.Length >= 0 && state.Length <= Entries.Count
            && (state.Length == 0 ? 0 : Entries[(int)state.Length - 1].Checksum) == state.Checksum;
    }

    /// <summary>Whether there is one log, so that slots, epochs and log time have a meaning.</summary>
    public bool IsTotal => order == ExecutionOrder.Total;

    /// <summary>The sequences that a call belongs to. Responses report the position in the first.</summary>
    public IReadOnlyList<string> SequencesOf(KvCall call) => IsTotal ? [Log] : Model.Keys(call);

    /// <summary>For each of a call's sequences, the highest position that any client was told of. The call must not precede it.</summary>
    public IReadOnlyList<long> Floors(KvCall call) => [.. SequencesOf(call).Select(name => SequenceOf(name).Returned)];

    /// <summary>An entry's first execution; null if no replica has executed it.</summary>
    public Execution? FirstExecution(ulong entry) => _first.GetValueOrDefault(entry);

    /// <summary>A replica executed an entry, which left its sequences in these states.</summary>
    public void Applied(string node, ulong entry, IReadOnlyList<(string Name, SequenceState State)> after, KvResult result, AppliedAt at)
    {
        foreach (var (name, state) in after) SequenceOf(name).Reached[node] = state.Length;
        var isNew = after.Where(s => s.State.Length > SequenceOf(s.Name).Entries.Count).ToList();
        foreach (var (name, (position, checksum)) in after.Except(isNew))
        {
            var (known, first) = (SequenceOf(name).Entries[(int)position - 1], FirstExecution(entry));
            observer.Check("R3", (known.Entry, known.Checksum) == (entry, checksum),
                () => $"{node} executed entry {entry:x} as number {position}{Of(name)}, others executed {known.Entry:x}");
            observer.Check("R3", first is null || Equals(first.Result, result),
                () => $"{node} answered entry {entry:x} with {result}, others with {first!.Result}");
            if (IsTotal) observer.Check("E1", known.At == at, () => $"{node} saw {at} for number {position}, others saw {known.At}");
        }
        if (isNew is not [var (sequence, (number, _)), ..]) return;
        if (IsTotal)
        {
            var before = SequenceOf(Log).Entries.LastOrDefault().At;
            observer.Check("E1", at.Slot >= before.Slot && at.Epoch >= before.Epoch && at.Time >= before.Time,
                () => $"{node} saw {at} for number {number}, but {before} for the previous one");
        }
        observer.Check("R5", _first.TryAdd(entry, new Execution([.. after.Select(s => (s.Name, s.State.Length))], result)),
            () => $"{node} executed entry {entry:x} a second time, as number {number}{Of(sequence)}");
        observer.Epochs.CheckFirstExecution(node, entry, at);
        observer.Order.CheckFirstExecution(node, entry, at);
        foreach (var (name, state) in isNew) SequenceOf(name).Entries.Add((entry, state.Checksum, at));
    }

    /// <summary>A replica took the state of a sequence from a snapshot.</summary>
    public void Restored(string node, string sequence, SequenceState state)
    {
        SequenceOf(sequence).Reached[node] = state.Length;
        observer.Check("R3", SequenceOf(sequence).Had(state),
            () => $"{node} restored a state after {state.Length} entries{Of(sequence)} that never existed");
    }

    /// <summary>Whether a read of a node's present state would be stale.</summary>
    public bool IsBehind(string node, string sequence) =>
        SequenceOf(sequence) is var known && known.Reached.GetValueOrDefault(node) < known.Returned;

    /// <summary>A client received the response to a write.</summary>
    /// <param name="client">The client.</param>
    /// <param name="node">The node that responded.</param>
    /// <param name="entry">The entry that it wrote.</param>
    /// <param name="call">The entry's call.</param>
    /// <param name="response">The position and the result that it was told.</param>
    /// <param name="floors">The <see cref="Floors"/> when the client first sent the write.</param>
    public void Written(
        string client, string node, ulong entry, KvCall call, (long Position, KvResult Result) response, IReadOnlyList<long> floors)
    {
        var first = FirstExecution(entry);
        if (first is not null)
            observer.Check("U1", Equals(first.Result, response.Result),
                () => $"{client} got {response.Result} from {node} for entry {entry:x}, whose first execution returned {first.Result}");
        var (told, entries) = (response.Position, SequenceOf(SequencesOf(call)[0]).Entries);
        observer.Check("linearizability", told >= 1 && told <= entries.Count && entries[(int)told - 1].Entry == entry,
            () => $"{node} told {client} that entry {entry:x} was executed as number {told}{Of(SequencesOf(call)[0])}, but it was not");
        foreach (var ((name, position), floor) in (first?.Positions ?? []).Zip(floors))
        {
            observer.Check("linearizability", position > floor,
                () => $"{client}'s entry {entry:x} was executed as number {position}{Of(name)}, after number {floor} had been observed");
            SequenceOf(name).Returned = Math.Max(SequenceOf(name).Returned, position);
        }
    }

    /// <summary>A client received the response to a read, with the state of the key's sequence at the replica.</summary>
    public void Read(string client, string node, KvGet call, SequenceState state, IReadOnlyList<long> floors)
    {
        var name = SequencesOf(call)[0];
        var sequence = SequenceOf(name);
        observer.Check("linearizability", sequence.Had(state),
            () => $"{client} read a state after {state.Length} entries{Of(name)} at {node} that never existed");
        observer.Check("linearizability", state.Length >= floors[0],
            () => $"{client} read the state after {state.Length} entries{Of(name)} at {node}, but {floors[0]} had already been observed");
        sequence.Returned = Math.Max(sequence.Returned, state.Length);
    }

    private Sequence SequenceOf(string name)
    {
        if (!_sequences.TryGetValue(name, out var sequence)) _sequences.Add(name, sequence = new Sequence());
        return sequence;
    }

    private static string Of(string sequence) => sequence == Log ? "" : $" of key {sequence}";
}
