using System.IO.Hashing;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// PMMC's state, the result of executing the log: the application, the client sessions, the configurations and the next slot.
/// </summary>
/// <remarks>Equal logs give equal states, with equal checksums and equal snapshots (R3).</remarks>
public partial class ReplicatedState
{
    private readonly IStateMachine _application;
    private readonly IRejectsOperations? _rejects;
    private readonly IHasContract? _typed;
    private readonly Sessions _sessions;
    private readonly Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> _apply;
    private readonly List<CommandId> _premature = [];
    private AppliedAt _at = new(1, 0, DateTimeOffset.UnixEpoch); // of the commands that are executed now, or were last
    private volatile Command? _executing;
    private ulong _configurationsChecksum;
    private ulong _answers; // see ExecutionDigest
    private long _answersFrom = 1;

    /// <summary>The state before the first slot.</summary>
    /// <param name="application">An empty application.</param>
    /// <param name="sessions">The session limit.</param>
    /// <param name="founding">The bootstrap membership.</param>
    public ReplicatedState(IStateMachine application, int sessions, ConfigurationHistory founding)
    {
        _application = application;
        Files = application is IDurableStateMachine durable ? new StorageGuard(durable) : null;
        _rejects = application as IRejectsOperations;
        _typed = application as IHasContract;
        GroupVersion = new GroupVersion(application);
        Change(founding);
        _sessions = new Sessions(sessions) { Rejects = _rejects };
        var retaining = application as IRetainsOperations;
        _apply = operation =>
        {
            var answer = retaining?.ApplyAndRetain(operation) ?? application.Apply(operation, _at);
            var outcome = _sessions.LastOutcome;
            _answers = Mix(_answers, outcome.IsRejected ? 0 : XxHash3.HashToUInt64(answer.Span));
            if (outcome.Entity is { } entity) Commands.Add(_at.Time, entity);
            return answer;
        };
    }

    /// <summary>PMMC's slot_out: the lowest slot that is not executed.</summary>
    public long SlotOut { get; private set; } = 1;

    /// <summary>The epoch of the latest commands; 0 if the log has none yet (<see cref="AppliedAt"/>).</summary>
    public long Epoch => _at.Epoch;

    /// <summary>Which configuration governs which slot, according to the executed log.</summary>
    public ConfigurationHistory Configurations { get; private set; } = null!; // the constructor's Change sets it

    /// <summary>The version of the state machine.</summary>
    internal GroupVersion GroupVersion { get; }

    /// <summary>The latest upgrade that this instance has executed; null if there was none. Any thread may read it.</summary>
    internal ExecutedUpgrade? LastUpgrade { get; private set; }

    /// <summary>The recent load. Any thread may read it.</summary>
    internal CommandSample Commands { get; } = new();

    /// <summary>The commands that were left out.</summary>
    internal SkippedOperations Skips { get; } = new();

    /// <summary>The lowest slot that is not executed, or whose outcome depends on a provisional skip.</summary>
    internal long FinalBelow => Skips.Provisional is [var first, ..] ? first.Slot : SlotOut;

    /// <summary>The log's time.</summary>
    internal DateTimeOffset Time => _at.Time;

    /// <summary>The client's command that is running or has thrown, or the typed query that is running. Any thread may read it.</summary>
    internal RunningCall? RunningCall => (_executing, _typed?.RunningCall) switch
    {
        ({ } command, var named) => (named ?? new($"operation {command.Id}")) with { Operation = new(SlotOut, command.Id) },
        (null, var query) => query,
    };

    /// <summary>Whether no operation has been executed yet.</summary>
    internal bool IsUnused => _sessions.Executed == 0;

    /// <summary>Whether operations have left data that would be missed.</summary>
    internal bool HasData => !IsUnused && _typed?.HasData != false;

    /// <summary>A snapshot should reach this slot_out, because a release with a fix would replay earlier slots differently.</summary>
    internal long SnapshotDueAt { get; private set; }

    /// <summary>What executing the last slot did. The replica clears it, because it holds the slot's value.</summary>
    internal ExecutedSlot LastSlot { get; set; }

    /// <summary>Whether the log has had the <see cref="ControlKind.Order"/> record.</summary>
    internal bool KeepsOrder { get; private set; }

    /// <inheritdoc cref="Sessions.SendsBack"/>
    internal bool SendsBack => _sessions.SendsBack;

    /// <inheritdoc cref="Sessions.KeptBytes"/>
    internal long KeptResultBytes => _sessions.KeptBytes;

    /// <inheritdoc cref="Sessions.KeepResultsWithin"/>
    internal void KeepResultsWithin(long bytes) => _sessions.KeepResultsWithin(bytes);

    /// <inheritdoc cref="Sessions.Spill"/>
    internal void SpillResultsWith(Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> spill) => _sessions.Spill = spill;

    /// <summary>The commands that the last slot left out because they came before their predecessors. They have no result yet.</summary>
    internal IReadOnlyList<CommandId> Premature => _premature;

    /// <summary>The application's own files; null if its state is in memory.</summary>
    internal StorageGuard? Files { get; }

    /// <summary>Whether the application keeps its state in files of its own.</summary>
    internal bool HasFiles => Files is not null;

    /// <inheritdoc cref="IHostsEntities.GroupCount"/>
    internal int EntityGroups => (_application as IHostsEntities)?.GroupCount ?? 0;

    /// <summary>The checksum of application, sessions and configurations together, which is equal for equal states (R3).</summary>
    public ulong Checksum => ChecksumWith(_application.Checksum);

    /// <summary>The application.</summary>
    internal IStateMachine Application => _application;

    /// <summary>Computes <see cref="Checksum"/> and the digest, asking the application once.</summary>
    internal (ulong Checksum, ExecutionDigest Digest) Checksums()
    {
        var checksum = Checksum;
        var stable = _application is IExtensibleState extensible ? ChecksumWith(extensible.StableChecksum) : checksum;
        return (checksum, new ExecutionDigest(stable, _answers, _answersFrom));
    }

    private ulong ChecksumWith(ulong application)
    {
        var sum = Mix(application, (ulong)_sessions.Opened);
        sum = Mix(sum, (ulong)_sessions.Executed);
        sum = Mix(sum, (ulong)_sessions.Evicted);
        if (!IsOfConstantMembers) sum = Mix(sum, _configurationsChecksum);
        if (GroupVersion.Attempted > 1) sum = Mix(Mix(sum, (ulong)GroupVersion.Current), (ulong)GroupVersion.Attempted);
        if (GroupVersion.Revision > 0) sum = Mix(sum, (ulong)SnapshotFormat.ChecksumTermOf(GroupVersion.Revision));
        if (KeepsOrder) sum = Mix(sum, SnapshotFormat.Ordered);
        if (SendsBack) sum = Mix(sum, SnapshotFormat.Explicit);
        if (!Skips.Recorded.IsEmpty) sum = Mix(sum, (ulong)Skips.Recorded.Count);
        return Epoch == 0 ? sum : Mix(Mix(sum, (ulong)Epoch), (ulong)_at.Time.ToUnixTimeMilliseconds());
    }

    /// <summary>
    /// Executes the value of slot <see cref="SlotOut"/>, reports each command's result in order, and advances to the next slot.
    /// </summary>
    /// <exception cref="FormatException">The value cannot be decoded.</exception>
    public void Execute(Value value, Action<Command, Answer> answered) => Execute(value, answered, []);

    /// <summary>Executes the value of slot <see cref="SlotOut"/> without some of its commands.</summary>
    internal void Execute(Value value, Action<Command, Answer> answered, IReadOnlyList<Skip> skips)
    {
        if (SlotOut % ExecutionDigest.AnswersPeriod == 0) (_answers, _answersFrom) = (0, SlotOut);
        HashSet<int>? passedOver = null;
        _premature.Clear();
        if (value.Configuration is { } configuration) Change(Reconfigure(SlotOut, configuration));
        else
        {
            _at = Next(value.Stamp);
            var commands = value.Commands;
            ExecuteRecords(commands, value.Stamp);
            _sessions.At = _at;
            for (var i = 0; i < commands.Count; i++)
            {
                var before = _sessions.Executed;
                if (KeepsOrder && AwaitsPredecessor(commands[i])) _premature.Add(commands[i].Id);
                else answered(commands[i], ExecuteCommand(commands[i], skips));
                if (_sessions.Executed == before || _sessions.LastOutcome.IsRejected) (passedOver ??= []).Add(i);
                else QuietFrom = SlotOut + 1;
            }
        }
        // A leader whose ballot is below the log's epoch steps down, and the next one takes a higher ballot.
        if (_typed?.MinEpoch > Epoch) _at = _at with { Epoch = _typed.MinEpoch };
        LastSlot = new ExecutedSlot(_at with { Slot = SlotOut }, value, passedOver) { HasOperations = QuietFrom > SlotOut };
        SlotOut++;
    }

    /// <summary>No slot from this one on has an operation for log readers. It is too high after a snapshot of an earlier release.</summary>
    internal long QuietFrom { get; private set; } = 1;

    private Answer ExecuteCommand(Command command, IReadOnlyList<Skip> skips)
    {
        if (command.Client == Skip.Client && Skips.Execute(command)) SnapshotDueAt = SlotOut + 1;
        if (command.Client is Skip.Client or ControlRecord.Client) return default;
        if (skips.Count > 0 && new Skip(SlotOut, command.Id) is var skip && skips.Contains(skip) && _sessions.TrySkip(command))
        {
            Skips.AddProvisional(skip, command);
            _typed?.OnSkipped(command.Operation, _at);
        }
        _executing = command;
        if (Skips.StopAt.Count > 0 && !_sessions.TryAnswer(command, out _)) Skips.ThrowIfStopped(SlotOut, command);
        var answer = ExecuteOnce(command);
        _executing = null;
        return answer;
    }

    // These records come first, so that all operations of a slot have one version and one time.
    private void ExecuteRecords(IReadOnlyList<Command> commands, Stamp? stamp)
    {
        for (var i = 0; i < commands.Count; i++)
        {
            var record = ControlRecord.Decode(commands[i]);
            switch (record.Kind)
            {
                case ControlKind.ResultErasure: _sessions.DiscardResultsBelow(record.Argument); break;
                case ControlKind.Upgrade:
                    GroupVersion.Upgrade((int)record.Argument, _at with { VerifiesUpgrade = !commands[i].Operation.IsEmpty });
                    AdoptGroupVersion();
                    break;
                case ControlKind.Revision:
                    GroupVersion.Revise((int)record.Argument);
                    AdoptGroupVersion();
                    break;
                case ControlKind.Order: KeepsOrder = true; break;
                case ControlKind.SendBack: _sessions.SendsBack = true; break;
                case ControlKind.TimeReset when stamp is var (_, time) && !IsInEffect(record):
                    _at = _at with { Time = time };
                    _typed?.OnTimeReset(_at);
                    break;
                case ControlKind.Unknown: throw UnsupportedVersionException.OfLibrary();
            }
        }
    }

    private void AdoptGroupVersion()
    {
        // A new group starts with an upgrade.
        if (GroupVersion.Current > _at.Version && !IsUnused) LastUpgrade = new(GroupVersion.Current, _at.Time);
        _at = _at with { Version = GroupVersion.Current, Revision = GroupVersion.Revision };
        if (GroupVersion.Failure is not null) SnapshotDueAt = SlotOut + 1;
    }

    // A leader may have found in a slot what an earlier one proposed there, behind slots with proposals of its own.
    private AppliedAt Next(Stamp? stamp) => stamp is not var (epoch, time) ? _at with { Slot = SlotOut }
        : _at with { Slot = SlotOut, Epoch = Math.Max(epoch, _at.Epoch), Time = time > _at.Time ? time : _at.Time };

    /// <summary>Returns the configurations, extended by the one decided in a slot (PMMC 4.4).</summary>
    protected virtual ConfigurationHistory Reconfigure(long slot, Configuration configuration) =>
        Configurations.Decided(slot, configuration);

    /// <summary>Replaces the membership, to bootstrap a new cluster from this state.</summary>
    /// <param name="founding">The new membership.</param>
    /// <returns>Whether the state changed.</returns>
    public bool FoundAnew(ConfigurationHistory founding)
    {
        var changes = Configurations.Entries.Count > 1 || !Configurations.Latest.Equals(founding.Latest);
        if (changes) Change(founding);
        return changes;
    }

    /// <summary>Skips the epochs up to that of a ballot, for a new cluster whose acceptors have all promised it.</summary>
    internal void SkipEpochsTo(Ballot ballot) => _at = _at with { Epoch = Math.Max(Epoch, ballot.Epoch) };

    /// <summary>Skips session ids, for a group that is recovered while its clients keep running. Each round has its own range.</summary>
    internal void SkipSessionsTo(Ballot ballot) => _sessions.SkipIdsTo(ballot.Round * 1_000_000);

    private void Change(ConfigurationHistory configurations)
    {
        Configurations = configurations;
        _configurationsChecksum = 0;
        foreach (var entry in Configurations.Entries)
            foreach (var b in entry.ToProto().ToByteArray())
                _configurationsChecksum = Mix(_configurationsChecksum, b);
    }

    private bool IsOfConstantMembers => Configurations.Latest.Version == 0;

    /// <summary>Executes a decided command, unless it was executed before (invariant R5).</summary>
    protected virtual Answer ExecuteOnce(Command command) => _sessions.Execute(command, _apply);

    /// <inheritdoc cref="Sessions.AwaitsPredecessor"/>
    internal virtual bool AwaitsPredecessor(Command command) => _sessions.AwaitsPredecessor(command);

    /// <summary>Gets a command's result if it is already known.</summary>
    public bool TryAnswer(Command command, out Answer answer) => _sessions.TryAnswer(command, out answer)
        || IsInEffect(ControlRecord.Decode(command))
        || (command.Client == Skip.Client && Skips.Covers(command, SlotOut));

    private bool IsInEffect(ControlRecord record) => record.Kind switch
    {
        ControlKind.Upgrade => record.Argument <= GroupVersion.Attempted,
        ControlKind.Revision => record.Argument <= GroupVersion.Revision,
        ControlKind.TimeReset => Time.ToUnixTimeMilliseconds() < record.Argument,
        _ => false,
    };

    /// <summary>Answers a read from the application's state.</summary>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _application.Query(query, QueriedAt);

    /// <summary>The position that a read sees.</summary>
    internal AppliedAt QueriedAt => _at with { Slot = SlotOut - 1 };

    /// <summary>Prepares a slow read for another thread; null if <see cref="Query"/> answers it.</summary>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) =>
        _application is ILongQueryAt reader ? reader.LongQuery(query, QueriedAt) : _application.LongQuery(query);

    /// <summary>Answers a read, or gives it as work for another thread where it takes long.</summary>
    internal ReadOutcome Read(ReadOnlyMemory<byte> query, DateTimeOffset now)
    {
        if (_application is IReadsInOneStep reader) return reader.Read(query);
        return LongQuery(query) is { } work ? new(default, work)
            : new(_application.Query(query, QueriedAt with { NowMs = now.ToUnixTimeMilliseconds() }));
    }

    /// <summary>Prepares a long poll; null if <see cref="Query"/> answers immediately.</summary>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => _application.HeldQuery(query);

    /// <summary>Classifies an exception from the application (U2): returns if it is a bug in user code.</summary>
    /// <exception cref="StateFilesException">It came from the application's files.</exception>
    internal virtual void ThrowIfStorageFault(Exception failure)
    {
        if (Files?.IsOrigin(failure) == true) Files.Fail(failure);
    }

    // splitmix64's finalizer: every bit of both reaches every bit of the result.
    private static ulong Mix(ulong a, ulong b)
    {
        var x = a + 0x9E3779B97F4A7C15 * (b + 1);
        x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9;
        x = (x ^ (x >> 27)) * 0x94D049BB133111EB;
        return x ^ (x >> 31);
    }
}

/// <summary>What a slot did to the application.</summary>
/// <param name="At">What the application was told.</param>
/// <param name="Value">The slot's decision.</param>
/// <param name="PassedOver">The positions of commands that the application did not execute, or rejected; null if there is none.</param>
internal readonly record struct ExecutedSlot(AppliedAt At, Value Value, HashSet<int>? PassedOver)
{
    /// <summary>False if <see cref="Operations"/> is known to be empty.</summary>
    public bool HasOperations { get; init; } = true;

    /// <summary>Decodes the operations that the application executed, in their order.</summary>
    public List<ReadOnlyMemory<byte>> Operations()
    {
        var passedOver = PassedOver;
        return [.. Value.Commands.Where((_, i) => passedOver?.Contains(i) != true).Select(c => c.Operation)];
    }
}
