using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Executes log entries on one instance of a release, without a node.</summary>
internal sealed class LocalReplica : IDisposable
{
    private ScratchMachine _machine;
    private RecordedEntry? _last;

    public LocalReplica(MachineFactory release)
    {
        Release = release;
        _machine = NewMachine();
    }

    public MachineFactory Release { get; }

    public StateStore Store => _machine.Machine.Store;

    public ParkedWork Parked => _machine.Machine.Executor.Outbox.Parked;

    /// <summary>The rows of a snapshot. Call it only between slots.</summary>
    public IEnumerable<Row> Rows => _machine.Snapshot()().SelectMany(StateStore.RowsIn);

    public OutboxWork Work => (OutboxWork)_machine.HeldQuery(Outbox.WorkQuery)!(true)!.Value.Span[0];

    /// <summary>The position of the last entry, with the group's version.</summary>
    public AppliedAt At => _last is null ? new AppliedAt(0, 0, DateTimeOffset.UnixEpoch) : _last.At with { Version = _last.Version };

    /// <summary>Executes what an entry executed, at the same position.</summary>
    public RecordedEntry Repeat(RecordedEntry entry)
    {
        if (entry.Call is not { } call) return Upgrade(entry.At);
        if (!entry.IsSkipped) return Apply(call, entry.At);
        _last = entry with { Checksum = _machine.Checksum }; // a skip that changes nothing is not reported
        _machine.OnSkipped(call.ToByteArray(), entry.At);
        return _last;
    }

    /// <exception cref="NotSupportedException">The release has no handler for the command.</exception>
    public RecordedEntry Apply(Call call, AppliedAt at)
    {
        _machine.Apply(call.ToByteArray(), at);
        return _last!;
    }

    public RecordedEntry Upgrade(AppliedAt at)
    {
        try
        {
            _machine.Upgrade(At.Version, at);
        }
        catch (UpgradeRolledBackException)
        {
            // The entry has the exception.
        }
        return _last!;
    }

    public ReadOnlyMemory<byte> Query(byte[] query) => _machine.Query(query, At);

    /// <summary>Moves the state to a new instance through a snapshot, as a restart does. Call it only between slots.</summary>
    public void Restart()
    {
        using var previous = _machine;
        _machine = NewMachine();
        foreach (var part in previous.Snapshot()()) _machine.Restore(part);
    }

    /// <summary>Creates another replica from a snapshot of this one. Call it only between slots.</summary>
    public LocalReplica Copy()
    {
        var copy = new LocalReplica(Release) { _last = _last };
        foreach (var part in _machine.Snapshot()()) copy._machine.Restore(part);
        return copy;
    }

    public void Dispose() => _machine.Dispose();

    private ScratchMachine NewMachine() => new(Release.Create(), entry => _last = entry);
}
