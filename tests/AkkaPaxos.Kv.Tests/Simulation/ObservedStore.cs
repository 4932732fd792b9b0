using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Kv.Tests.Simulation;

/// <summary>The real store, with all its fast paths. It reports each command to the model.</summary>
internal sealed class ObservedStore(StoreModel model, StoreFlaw flaw)
    : IStateMachine, IObservedMachine, IHasRevision, ILoadsInBulk, IReadsInOneStep, IRetainsOperations, ITestedSnapshots
{
    private readonly KvStateMachine _store = new();
    private long _commands;
    private bool _hasRestoredCount;

    public ulong Checksum => _store.Checksum;

    public long Revision => _store.Revision;

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Report(operation, _store.Apply(operation));

    public ReadOnlyMemory<byte> ApplyAndRetain(ReadOnlyMemory<byte> operation) =>
        Report(operation, ((IRetainsOperations)_store).ApplyAndRetain(operation));

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _store.Query(query);

    public ReadOutcome Read(ReadOnlyMemory<byte> query) => ((IReadsInOneStep)_store).Read(query);

    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query)
    {
        if (flaw != StoreFlaw.WatchStartsLate) return _store.HeldQuery(query);
        var late = Operation.Parser.ParseFrom(query.Span);
        late.Events.StartRevision++;
        return _store.HeldQuery(KvOperations.Encode(late));
    }

    // The first part has the number of commands, by which the model recognizes one that it has seen.
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var (count, parts) = (BitConverter.GetBytes(_commands), _store.Snapshot());
        return () => parts().Prepend(count);
    }

    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (_hasRestoredCount) _store.Restore(part);
        else _commands = BitConverter.ToInt64(part.Span);
        _hasRestoredCount = true;
    }

    public void GoOnAbove(long by) => _store.GoOnAbove(by);

    public byte[] EncodeRaiseTo(long revision) => ((IHasRevision)_store).EncodeRaiseTo(revision);

    public void EndLoading() => ((ILoadsInBulk)_store).EndLoading();

    private ReadOnlyMemory<byte> Report(ReadOnlyMemory<byte> operation, ReadOnlyMemory<byte> result)
    {
        model.OnExecuted(++_commands, Operation.Parser.ParseFrom(operation.Span), KvOperations.Decode(result), _store.Revision);
        return result;
    }
}
