using System.Collections.Immutable;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The application of seeded simulations: a key-value store that numbers the entries that it executes, so that lost, repeated and reordered
/// ones show.
/// </summary>
/// <remarks>
/// <see cref="SimulatedCalls"/> encodes operations and reads. An operation's answer has the entry's position in its sequence (see
/// <see cref="ExecutionObserver"/>), and the call's result. A read's answer has the state of the key's sequence, and the key's value.
/// </remarks>
internal class SimulatedStore(string node, ClusterObserver observer, ApplicationFaults faults) : IKeyedStateMachine
{
    /// <summary>The whole state.</summary>
    /// <param name="Sequences">The state of each sequence.</param>
    /// <param name="Values">The keys with their values.</param>
    internal sealed record Content(ImmutableSortedDictionary<string, SequenceState> Sequences, KvState Values)
    {
        public static readonly Content Empty = new(
            ImmutableSortedDictionary.Create<string, SequenceState>(StringComparer.Ordinal).Add(ExecutionObserver.Log, default),
            KvState.Empty);
    }

    private static readonly KvModel Model = new();
    private readonly ExecutionObserver _executions = observer.Executions;
    private KvState _values = KvState.Empty;
    private ImmutableSortedDictionary<string, SequenceState> _sequences = Content.Empty.Sequences;
    private long _changedSlot; // the first slot that a changed release has executed differently; 0 if there is none

    /// <summary>The sum of the sequences' checksums, which does not depend on how the sequences were interleaved.</summary>
    public ulong Checksum { get; private set; }

    protected Content State
    {
        get => new(_sequences, _values);
        set
        {
            (_sequences, _values, Checksum) = (Content.Empty.Sequences, value.Values, 0);
            foreach (var (name, state) in value.Sequences) Restore(name, state);
        }
    }

    // In a total order every response has a global position, so no two operations commute.
    public IReadOnlyList<string>? KeysOfOperation(ReadOnlyMemory<byte> operation) =>
        _executions.IsTotal ? null : Model.Keys(SimulatedCalls.DecodeWrite(operation.Span).Call);

    public IReadOnlyList<string>? KeysOfQuery(ReadOnlyMemory<byte> query) =>
        _executions.IsTotal ? null : [SimulatedCalls.DecodeRead(query.Span).Key];

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        var (entry, call) = SimulatedCalls.DecodeWrite(operation.Span);
        (_values, var result) = Model.Step(_values, call);
        Inject(StoreCall.Apply); // in the middle of the operation
        faults.Poison?.ThrowIfPoisoned(entry, at.Slot, _executions.FirstExecution(entry) is null);
        var after = _executions.SequencesOf(call).Select(name => (name, State: _sequences.GetValueOrDefault(name).After(entry))).ToArray();
        if (faults.Running is ApplicationFaults.Changed release && at.Slot < release.BelowSlot)
        {
            if (_changedSlot == 0) _changedSlot = at.Slot;
            if (release.ChangesState) after[0].State = after[0].State with { Checksum = after[0].State.Checksum + 1 };
            else result = new KvValue("changed");
        }
        foreach (var (name, state) in after) Set(name, state);
        if (_changedSlot == 0) _executions.Applied(node, entry, after, result, at);
        return Bytes(w =>
        {
            w.Write(after[0].State.Length);
            Write(w, result);
        });
    }

    private void Set(string sequence, SequenceState state)
    {
        Checksum = unchecked(Checksum - _sequences.GetValueOrDefault(sequence).Checksum + state.Checksum);
        _sequences = _sequences.SetItem(sequence, state);
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Bytes(w =>
    {
        Inject(StoreCall.Query);
        faults.OnQuery?.Invoke();
        CheckUnchanged("answers a query from");
        var call = SimulatedCalls.DecodeRead(query.Span);
        var state = _sequences.GetValueOrDefault(_executions.SequencesOf(call)[0]);
        w.Write(state.Length);
        w.Write(state.Checksum);
        Write(w, new KvValue(_values[call.Key]));
    });

    // Each sequence and each key has a part of its own. So parts differ much in size.
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        Inject(StoreCall.Snapshot);
        CheckUnchanged("takes a snapshot of");
        var (sequences, values) = State;
        return () =>
        {
            Inject(StoreCall.Encode);
            return sequences.Select(sequence => Bytes(w =>
                {
                    w.Write("");
                    w.Write(sequence.Value.Length);
                    w.Write(sequence.Value.Checksum);
                    if (sequence.Key != ExecutionObserver.Log) w.Write(sequence.Key);
                }))
                .Concat(values.Entries.Select(entry => Bytes(w =>
                {
                    w.Write(entry.Key);
                    w.Write(entry.Value);
                })));
        };
    }

    /// <summary>Throws if a fault hits this call.</summary>
    protected virtual void Inject(StoreCall call) => faults.ThrowIfBuggy(call);

    protected void CheckUnchanged(string use) => observer.Check("U1", _changedSlot == 0,
        () => $"{node} {use} a state in which slot {_changedSlot} was executed differently than before its restart");

    public void Restore(ReadOnlyMemory<byte> part)
    {
        var reader = Reader(part);
        if (reader.ReadString() is { Length: > 0 } key)
        {
            _values = _values.With(key, reader.ReadString());
            return;
        }
        var state = new SequenceState(reader.ReadInt64(), reader.ReadUInt64());
        Restore(reader.BaseStream.Position < part.Length ? reader.ReadString() : ExecutionObserver.Log, state);
    }

    private void Restore(string sequence, SequenceState state)
    {
        Set(sequence, state);
        _executions.Restored(node, sequence, state);
    }

    /// <summary>Reads an answer of <see cref="Apply(ReadOnlyMemory{byte})"/>.</summary>
    public static (long Position, KvResult Result) ReadAnswer(ReadOnlyMemory<byte> answer)
    {
        var reader = Reader(answer);
        return (reader.ReadInt64(), ReadResult(reader));
    }

    /// <summary>Reads an answer of <see cref="Query"/>.</summary>
    public static (SequenceState State, KvResult Value) ReadValue(ReadOnlyMemory<byte> answer)
    {
        var reader = Reader(answer);
        return (new SequenceState(reader.ReadInt64(), reader.ReadUInt64()), ReadResult(reader));
    }

    private static void Write(BinaryWriter w, KvResult result)
    {
        switch (result)
        {
            case KvValue r:
                w.Write('v');
                w.Write(r.Value is not null);
                w.Write(r.Value ?? "");
                break;
            case KvCompared r:
                w.Write('c');
                w.Write(r.Succeeded);
                break;
            case KvDeleted r:
                w.Write('d');
                w.Write(r.Existed);
                break;
            case KvTransacted r:
                w.Write('t');
                w.Write(r.Succeeded);
                w.Write(r.Results.Count);
                foreach (var one in r.Results) Write(w, one);
                break;
            default:
                w.Write('o');
                break;
        }
    }

    private static KvResult ReadResult(BinaryReader r)
    {
        switch (r.ReadChar())
        {
            case 'v':
                var exists = r.ReadBoolean();
                var value = r.ReadString();
                return new KvValue(exists ? value : null);
            case 'c': return new KvCompared(r.ReadBoolean());
            case 'd': return new KvDeleted(r.ReadBoolean());
            case 't':
                var succeeded = r.ReadBoolean();
                var results = new KvResult[r.ReadInt32()];
                for (var i = 0; i < results.Length; i++) results[i] = ReadResult(r);
                return new KvTransacted(succeeded, results);
            default: return KvDone.Instance;
        }
    }

    private static ReadOnlyMemory<byte> Bytes(Action<BinaryWriter> write)
    {
        var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        write(writer);
        return stream.ToArray();
    }

    private static BinaryReader Reader(ReadOnlyMemory<byte> bytes) => new(new MemoryStream(bytes.ToArray()));
}

/// <summary>
/// The same store with files of its own on its node's disk (<see cref="SimulatedDisk.StateFiles"/>). A crash leaves its last checkpoint.
/// </summary>
/// <param name="node">The node's name.</param>
/// <param name="observer">Checks what the store does.</param>
/// <param name="faults">The faults that hit it.</param>
/// <param name="files">The files.</param>
/// <param name="fails">Whether the disk fails now.</param>
/// <param name="syncsLaterState">Whether a checkpoint gets the state as it is when it is synced, for a mutant.</param>
internal sealed class SimulatedFileStore(
    string node, ClusterObserver observer, ApplicationFaults faults, SimulatedFiles files, Func<bool> fails, bool syncsLaterState)
    : SimulatedStore(node, observer, faults), IDurableStateMachine
{
    private readonly string _node = node;
    private readonly ClusterObserver _observer = observer;
    private readonly ApplicationFaults _faults = faults;
    private bool _hasFailed;

    public ReadOnlyMemory<byte>? Open(string folder)
    {
        if (files.IsDamaged) throw new InvalidDataException("the simulated files are damaged");
        if (files.Latest is not { } kept) return null;
        State = kept.Content;
        return kept.Replica;
    }

    public void Clear() => State = Content.Empty;

    public Action Checkpoint(ReadOnlyMemory<byte> replica)
    {
        Inject(StoreCall.Checkpoint);
        CheckUnchanged("checkpoints");
        files.Write(new SimulatedFiles.Kept(replica, State));
        return () =>
        {
            if (fails()) Fail();
            if (syncsLaterState) files.Write(new SimulatedFiles.Kept(replica, State));
            files.Sync();
        };
    }

    protected override void Inject(StoreCall call)
    {
        // Encoding reads an earlier checkpoint, which the error has not touched.
        if (call != StoreCall.Encode)
            _observer.Check("U2", !_hasFailed, () => $"{_node} calls {call} after a storage error has rolled its state back");
        if (_faults.TakeStorageError(call)) Fail();
        base.Inject(call);
    }

    // Like a database, the store rolls back its open transaction: everything after the last checkpoint.
    private void Fail()
    {
        (State, _hasFailed) = (files.Latest?.Content ?? Content.Empty, true);
        throw ApplicationFaults.NewStorageError();
    }

    public void Dispose()
    {
    }
}

/// <summary>
/// The files of a state machine that keeps its own, as far as they count: its latest checkpoint. A checkpoint outlives the process at once,
/// and its node once it is synced.
/// </summary>
internal sealed class SimulatedFiles
{
    /// <summary>A checkpoint.</summary>
    internal sealed class Kept(ReadOnlyMemory<byte> replica, SimulatedStore.Content content)
    {
        public ReadOnlyMemory<byte> Replica => replica;

        public SimulatedStore.Content Content => content;
    }

    private Kept? _synced;

    /// <summary>The latest checkpoint; null before the first.</summary>
    public Kept? Latest { get; private set; }

    /// <summary>Whether a crash of the node may lose the latest checkpoint.</summary>
    public bool IsUnsynced => Latest != _synced;

    public void Write(Kept checkpoint) => Latest = checkpoint;

    public void Sync() => (_synced, IsRebuilding) = (Latest, false);

    /// <summary>Whether they cannot be opened.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether damaged files were deleted, and no checkpoint has replaced them.</summary>
    public bool IsRebuilding { get; private set; }

    public void Delete() => (_synced, Latest, IsRebuilding, IsDamaged) = (null, null, IsRebuilding || IsDamaged, false);

    /// <summary>The node has crashed, and the latest checkpoint had not reached the disk.</summary>
    public void Lose() => Latest = _synced;

    /// <summary>The files as they are while the node is down.</summary>
    public SimulatedFiles Copy() => (SimulatedFiles)MemberwiseClone();
}
