using System.Buffers.Binary;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The application of seeded simulations: a key-value store that numbers the entries that it executes, so that lost, repeated and reordered
/// ones show.
/// </summary>
/// <remarks>
/// An operation is the number of an entry, 8 bytes, from which <see cref="SimulatedCalls"/> makes a call. Its answer has the entry's
/// position among all executed ones, and the call's result. A read is a key. Its answer has the number of executed entries, their checksum
/// and the key's value.
/// </remarks>
internal class SimulatedStore(string node, ClusterObserver observer, ApplicationFaults faults) : IStateMachine
{
    /// <summary>The whole state.</summary>
    /// <param name="Executed">The number of executed entries.</param>
    /// <param name="Checksum">Their checksum.</param>
    /// <param name="Values">The keys with their values.</param>
    internal sealed record Content(long Executed, ulong Checksum, KvState Values)
    {
        public static readonly Content Empty = new(0, 0, KvState.Empty);
    }

    private static readonly KvModel Model = new();
    private KvState _values = KvState.Empty;
    private long _executed;
    private long _changedSlot; // the first slot that a changed release has executed differently; 0 if there is none

    public ulong Checksum { get; private set; }

    protected Content State
    {
        get => new(_executed, Checksum, _values);
        set
        {
            (_executed, Checksum, _values) = value;
            observer.Restored(node, _executed, Checksum);
        }
    }

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        var entry = BinaryPrimitives.ReadUInt64BigEndian(operation.Span);
        (_values, var result) = Model.Step(_values, SimulatedCalls.Of(entry));
        Inject(StoreCall.Apply); // in the middle of the operation
        Checksum = unchecked((Checksum ^ entry) * 1099511628211 + 1);
        _executed++;
        if (faults.Running is ApplicationFaults.Changed release && at.Slot < release.BelowSlot)
        {
            if (_changedSlot == 0) _changedSlot = at.Slot;
            if (release.ChangesState) Checksum++;
            else result = new KvValue("changed");
        }
        if (_changedSlot == 0) observer.Applied(node, _executed, entry, Checksum, result, at);
        return Bytes(w =>
        {
            w.Write(_executed);
            Write(w, result);
        });
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Bytes(w =>
    {
        Inject(StoreCall.Query);
        CheckUnchanged("answers a query from");
        w.Write(_executed);
        w.Write(Checksum);
        Write(w, new KvValue(_values[SimulatedCalls.Key(query.Span[0])]));
    });

    // The first part has the position and the checksum, and each key has a part of its own. So parts differ much in size.
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        Inject(StoreCall.Snapshot);
        CheckUnchanged("takes a snapshot of");
        var (executed, checksum, values) = (_executed, Checksum, _values);
        return () =>
        {
            Inject(StoreCall.Encode);
            return values.Entries.Select(entry => Part(w =>
                {
                    w.Write(entry.Key);
                    w.Write(entry.Value);
                }))
                .Prepend(Part(w =>
                {
                    w.Write("");
                    w.Write(executed);
                    w.Write(checksum);
                }));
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
        (_executed, Checksum) = (reader.ReadInt64(), reader.ReadUInt64());
        observer.Restored(node, _executed, Checksum);
    }

    private static ReadOnlyMemory<byte> Part(Action<BinaryWriter> write) => Bytes(write);

    /// <summary>Reads an answer of <see cref="Apply(ReadOnlyMemory{byte})"/>.</summary>
    public static (long Position, KvResult Result) ReadAnswer(ReadOnlyMemory<byte> answer)
    {
        var reader = Reader(answer);
        return (reader.ReadInt64(), ReadResult(reader));
    }

    /// <summary>Reads an answer of <see cref="Query"/>.</summary>
    public static (long Executed, ulong Checksum, KvResult Value) ReadValue(ReadOnlyMemory<byte> answer)
    {
        var reader = Reader(answer);
        return (reader.ReadInt64(), reader.ReadUInt64(), ReadResult(reader));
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

    private static byte[] Bytes(Action<BinaryWriter> write)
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

    public void Sync() => _synced = Latest;

    /// <summary>The node has crashed, and the latest checkpoint had not reached the disk.</summary>
    public void Lose() => Latest = _synced;

    /// <summary>The files as they are while the node is down.</summary>
    public SimulatedFiles Copy() => new() { _synced = _synced, Latest = Latest };
}

/// <summary>Makes the calls of simulated clients. The number of an entry always gives the same call.</summary>
internal static class SimulatedCalls
{
    private const int Keys = 5;
    private const ulong Transaction = 1UL << 63;

    /// <summary>The number of a client's n-th entry.</summary>
    /// <param name="client">The client's number.</param>
    /// <param name="number">n, from 1.</param>
    /// <param name="isTransaction">Whether it is a transaction over two keys.</param>
    public static ulong Entry(int client, long number, bool isTransaction) =>
        ((ulong)client << 48) | (ulong)number | (isTransaction ? Transaction : 0);

    /// <summary>A key's name.</summary>
    public static string Key(int number) => $"k{number % Keys}";

    /// <summary>The call of an entry.</summary>
    public static KvCall Of(ulong entry)
    {
        var chance = new SeededChance(entry, 0);
        var (key, value) = (Key(chance.Next(Keys)), Value(entry));
        if ((entry & Transaction) != 0)
        {
            var other = Key(chance.Next(Keys));
            KvCompare compare = chance.Next(2) == 0 ? new(key, KvComparison.Equal, null) : new(other, KvComparison.Less, value);
            return new KvTransaction([compare], [new KvPut(key, value), new KvAppend(other, value)], [new KvGet(other), new KvDelete(key)]);
        }
        return chance.Next(20) switch
        {
            < 7 => new KvPut(key, value),
            < 14 => new KvAppend(key, value),
            < 16 => new KvCompareAndSet(key, null, value),
            // The expected value is one that the same client may have put there a little earlier.
            < 19 => new KvCompareAndSet(key, Value(entry - (ulong)chance.Next(1, 8)), value),
            _ => new KvDelete(key),
        };
    }

    // Each entry has a value of its own, which shows who wrote it.
    private static string Value(ulong entry) => $"{(entry >> 48) & 0x7fff}.{entry & 0xffff_ffff_ffff} ";
}
