using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>A typed state machine that reports each command and upgrade that it executes, including the rejected ones.</summary>
internal class ObservedMachine(ReplicatedStateMachine machine, Action<RecordedEntry> executed)
    : IHasContract, IRejectsOperations, Simulation.IObservedMachine, IWithUpkeep, ITestedSnapshots, IRegroupable
{
    private long _slot;
    private int _index;

    public int Version => Inner.Version;

    public ulong Checksum => Inner.Checksum;

    public OperationOutcome Last => HidesRetries ? machine.Executor.Last with { IsRetried = false } : machine.Executor.Last;

    public long MemoryBytes => Inner.MemoryBytes;

    public IEnumerable<string> Receivers => Inner.Receivers;

    public RunningCall? RunningCall => Inner.RunningCall;

    public ReplicatedStateMachine Machine => machine;

    /// <summary>Runs before each operation. An exception stops the replica.</summary>
    public Action<ReadOnlyMemory<byte>, AppliedAt>? Applying { get; init; }

    /// <summary>The highest revision whose rules an operation follows; null for no limit.</summary>
    public Func<AppliedAt, int>? MaxRevision { get; init; }

    /// <summary>For mutants: a refusal that the library retries looks like an ordinary result.</summary>
    public bool HidesRetries { get; init; }

    protected IHasContract Inner => machine;

    public long MinEpoch => Inner.MinEpoch;

    (int Required, int Latest) IHasContract.Revisions => Inner.Revisions;

    bool IHasContract.HasData => Inner.HasData;

    public ulong ContractAt(int version) => Inner.ContractAt(version);

    public int ResultBytesOf(ReadOnlyMemory<byte> answer) => ((IRejectsOperations)machine).ResultBytesOf(answer);

    public ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer) => ((IRejectsOperations)machine).WithoutDetails(answer);

    public IEnumerable<string> Describe(IEnumerable<ReadOnlyMemory<byte>> operations) => Inner.Describe(operations);

    public byte[]? Summarize(ReadOnlySpan<byte> operation, string entity) => Inner.Summarize(operation, entity);

    public void OnTimeReset(AppliedAt at) => Inner.OnTimeReset(at);

    public void OnSkipped(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        at = Limit(at);
        if (machine.Executor.Skip(operation, at) is { } reply)
            Report(new RecordedEntry(at, Call.Parser.ParseFrom(operation.Span), reply, Checksum) { IsSkipped = true });
    }

    public string? WhyUnreadable() => Inner.WhyUnreadable();

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        at = Limit(at);
        Applying?.Invoke(operation, at);
        var reply = Inner.Apply(operation, at);
        Report(new RecordedEntry(at, Call.Parser.ParseFrom(operation.Span), Reply.Parser.ParseFrom(reply.Span), Checksum));
        return reply;
    }

    public void Upgrade(int fromVersion, AppliedAt at)
    {
        at = Limit(at);
        try
        {
            Inner.Upgrade(fromVersion, at);
        }
        catch (UpgradeRolledBackException e)
        {
            var failure = Typed.Replies.Failure(e.InnerException!);
            failure.Message = e.Message;
            Report(new RecordedEntry(at, Call: null, failure, Checksum) { FromVersion = fromVersion });
            throw;
        }
        Report(new RecordedEntry(at, Call: null, new Reply(), Checksum) { FromVersion = fromVersion });
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Inner.Query(query);

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at) => Inner.Query(query, at);

    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => Inner.HeldQuery(query);

    public virtual Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => Inner.Snapshot();

    public void Restore(ReadOnlyMemory<byte> part) => Inner.Restore(part);

    public IAsyncDisposable KeepUp(Paxos paxos, Config config, Action<Exception> failed) =>
        ((IWithUpkeep)machine).KeepUp(paxos, config, failed);

    public bool HasEntities => Regroupable.HasEntities;

    public object? ServingTerm => Regroupable.ServingTerm;

    private IRegroupable Regroupable => machine;

    public string? Reopen(AppliedAt at) => Regroupable.Reopen(at);

    public byte[] BeginImport(OfflineRegrouping regrouping) => Regroupable.BeginImport(regrouping);

    public IEnumerable<(int Group, byte[] Operation)> Export(OfflineRegrouping regrouping, int source, int version) =>
        Regroupable.Export(regrouping, source, version);

    private AppliedAt Limit(AppliedAt at) => MaxRevision is null ? at : at with { Revision = Math.Min(at.Revision, MaxRevision(at)) };

    private void Report(RecordedEntry entry)
    {
        (_slot, _index) = (entry.At.Slot, entry.At.Slot == _slot ? _index + 1 : 0);
        executed(entry with { Index = _index, HasSucceeded = entry is { Call: not null, IsSkipped: false } && !Last.IsRejected });
    }
}

/// <summary>An observed <see cref="IStoredOnDisk"/>, whose files belong to a node.</summary>
internal sealed class ObservedMachineOnDisk(ReplicatedStateMachine machine, Action<RecordedEntry> executed)
    : ObservedMachine(machine, executed), IDurableStateMachine
{
    private IDurableStateMachine Files => (IDurableStateMachine)Inner;

    public ReadOnlyMemory<byte>? Open(string folder) => Files.Open(folder);

    public void Clear() => Files.Clear();

    public Action Checkpoint(ReadOnlyMemory<byte> replica) => Files.Checkpoint(replica);

    public void Dispose() => Files.Dispose();
}
