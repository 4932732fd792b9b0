using System.IO.Hashing;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// PMMC's state, the result of executing the log: the application, the client sessions, the configurations and the next slot.
/// </summary>
/// <remarks>Equal logs give equal states, with equal checksums and equal snapshots (R3).</remarks>
public class ReplicatedState
{
    /// <summary>The version of the form in which a state is saved.</summary>
    internal const int Version = 4;
    // The form of a state that earlier releases of the library must refuse, because they would ignore a part of it. Each
    // revision (GroupVersion) adds one.
    private const int ExtendedVersion = 5;
    // Up to revision 4, this version stands for the OrderRecord. Later revisions skip it, and store that in a field.
    private const int OrderedVersion = 10;
    private const int SendBackVersion = 11;
    private static readonly int LatestVersion = VersionOf(GroupVersion.LatestRevision);
    private readonly IStateMachine _application;
    private readonly StorageGuard? _files; // if the application keeps its state in files
    private readonly IRejectsOperations? _rejects;
    private readonly IRegroupable? _regroupable;
    private readonly bool _keepsPart;
    private readonly Sessions _sessions;
    private readonly Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> _apply;
    private readonly List<CommandId> _premature = [];
    private AppliedAt _at = new(1, 0, DateTimeOffset.UnixEpoch); // of the commands that are executed now, or were last
    private volatile Command? _executing;
    private ulong _configurationsChecksum;
    private ulong _answers; // see ExecutionDigest
    private long _answersFrom = 1;
    private (ulong Checksum, bool IsStable)? _saved; // while it is restored; checksum 0: it was saved without one that can be compared

    /// <summary>The state before the first slot.</summary>
    /// <param name="application">An empty application.</param>
    /// <param name="sessions">The session limit.</param>
    /// <param name="founding">The bootstrap membership.</param>
    /// <exception cref="ArgumentException">The application cannot save its state.</exception>
    public ReplicatedState(IStateMachine application, int sessions, ConfigurationHistory founding)
    {
        (_application, _files) = (application, application is IDurableStateMachine durable ? new StorageGuard(durable) : null);
        _rejects = application as IRejectsOperations;
        _regroupable = application as IRegroupable;
        _keepsPart = IStateInOnePart.IsImplementedBy(application);
        GroupVersion = new GroupVersion(application);
        Change(founding);
        _sessions = new Sessions(sessions) { Rejects = _rejects, Growth = application as IReportsGrowth };
        var (retaining, describing) = (application as IRetainsOperations, application as IDescribesOperations);
        _apply = operation =>
        {
            var answer = retaining?.ApplyAndRetain(operation) ?? application.Apply(operation, _at);
            _answers = Mix(_answers, WasLastRejected ? 0 : XxHash3.HashToUInt64(answer.Span));
            if ((describing is null ? "" : describing.LastEntity) is { } entity) Commands.Add(_at.Time, entity);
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
    internal RunningCall? RunningCall => (_executing, (_application as IHasContract)?.RunningCall) switch
    {
        ({ } command, var named) => (named ?? new($"operation {command.Id}")) with { Operation = new(SlotOut, command.Id) },
        (null, var query) => query,
    };

    /// <summary>Whether no operation has been executed yet.</summary>
    internal bool IsUnused => _sessions.Executed == 0;

    /// <summary>A snapshot should reach this slot_out, because a release with a fix would replay earlier slots differently.</summary>
    internal long SnapshotDueAt { get; private set; }

    /// <summary>What executing the last slot did. The replica clears it, because it holds the slot's value.</summary>
    internal ExecutedSlot LastSlot { get; set; }

    /// <summary>Whether the log has had the <see cref="OrderRecord"/>.</summary>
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

    /// <summary>Whether the application keeps its state in files of its own.</summary>
    internal bool HasFiles => _files is not null;

    /// <inheritdoc cref="IHostsEntities.GroupCount"/>
    internal int EntityGroups => (_application as IHostsEntities)?.GroupCount ?? 0;

    /// <summary>The checksum of application, sessions and configurations together, which is equal for equal states (R3).</summary>
    public ulong Checksum => ChecksumWith(_application.Checksum);

    /// <summary>The application.</summary>
    internal IStateMachine Application => _application;

    /// <summary>Whether a <see cref="SnapshotCheck"/> applies. A second instance of an application with files would need its own.</summary>
    internal bool NeedsSnapshotCheck => !HasFiles && _application is not ITestedSnapshots;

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
        if (GroupVersion.Revision > 0) sum = Mix(sum, (ulong)VersionOf(GroupVersion.Revision));
        if (KeepsOrder) sum = Mix(sum, OrderedVersion);
        if (SendsBack) sum = Mix(sum, SendBackVersion);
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
                if (_sessions.Executed == before || WasLastRejected) (passedOver ??= []).Add(i);
                else QuietFrom = SlotOut + 1;
            }
        }
        // A leader whose ballot is below the log's epoch steps down, and the next one takes a higher ballot.
        if (_regroupable?.MinEpoch > Epoch) _at = _at with { Epoch = _regroupable.MinEpoch };
        LastSlot = new ExecutedSlot(_at with { Slot = SlotOut }, value, passedOver) { HasOperations = QuietFrom > SlotOut };
        SlotOut++;
    }

    /// <summary>No slot from this one on has an operation for log readers. It is too high after a snapshot of an earlier release.</summary>
    internal long QuietFrom { get; private set; } = 1;

    private Answer ExecuteCommand(Command command, IReadOnlyList<Skip> skips)
    {
        if (command.Client == Skip.Client && Skips.Execute(command)) SnapshotDueAt = SlotOut + 1;
        if (command.Client is Skip.Client or GroupVersion.Client) return default;
        if (skips.Count > 0 && new Skip(SlotOut, command.Id) is var skip && skips.Contains(skip) && _sessions.TrySkip(command))
        {
            Skips.AddProvisional(skip, command);
            (_application as IHasContract)?.OnSkipped(command.Operation, _at);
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
            if (TimeReset.IsRecord(commands[i])) ResetTime(commands[i], stamp);
            else if (OrderRecord.IsRecord(commands[i])) KeepsOrder = true;
            else if (SendBackRecord.IsRecord(commands[i])) _sessions.SendsBack = true;
            else if (ResultErasure.IsRecord(commands[i])) ResultErasure.Execute(commands[i], _sessions);
            else if (commands[i].Client == GroupVersion.Client) Upgrade(commands[i]);
        }
    }

    private void Upgrade(Command record)
    {
        GroupVersion.Execute(record, _at);
        // A new group starts with an upgrade.
        if (GroupVersion.Current > _at.Version && !IsUnused) LastUpgrade = new(GroupVersion.Current, _at.Time);
        _at = _at with { Version = GroupVersion.Current, Revision = GroupVersion.Revision };
        if (GroupVersion.Failure is not null) SnapshotDueAt = SlotOut + 1;
    }

    private void ResetTime(Command record, Stamp? stamp)
    {
        if (stamp is not var (_, time) || TimeReset.IsDone(record, Time)) return;
        _at = _at with { Time = time };
        (_application as IHasContract)?.OnTimeReset(_at);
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

    private bool WasLastRejected => _rejects?.WasLastRejected == true;

    private bool IsOfConstantMembers => Configurations.Latest.Version == 0;

    /// <summary>Executes a decided command, unless it was executed before (invariant R5).</summary>
    protected virtual Answer ExecuteOnce(Command command) => _sessions.Execute(command, _apply);

    /// <inheritdoc cref="Sessions.AwaitsPredecessor"/>
    internal virtual bool AwaitsPredecessor(Command command) => _sessions.AwaitsPredecessor(command);

    /// <summary>Gets a command's result if it is already known.</summary>
    public bool TryAnswer(Command command, out Answer answer) => _sessions.TryAnswer(command, out answer)
        || (TimeReset.IsRecord(command) ? TimeReset.IsDone(command, Time)
            : command.Client == GroupVersion.Client && !ResultErasure.IsRecord(command) && GroupVersion.Covers(command))
        || (command.Client == Skip.Client && Skips.Covers(command, SlotOut));

    /// <summary>Answers a read from the application's state.</summary>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _application.Query(query, QueriedAt);

    /// <summary>The position that a read sees.</summary>
    internal AppliedAt QueriedAt => _at with { Slot = SlotOut - 1 };

    /// <summary>Prepares a slow read for another thread; null if <see cref="Query"/> answers it.</summary>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) =>
        _application is CompositeStateMachine composite ? composite.LongQuery(query, QueriedAt) : _application.LongQuery(query);

    /// <summary>Answers a read, or gives it as work for another thread where it takes long.</summary>
    internal ReadOutcome Read(ReadOnlyMemory<byte> query) =>
        _application is IReadsInOneStep reader ? reader.Read(query) : LongQuery(query) is { } work ? new(default, work) : new(Query(query));

    /// <summary>Prepares a long poll; null if <see cref="Query"/> answers immediately.</summary>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => _application.HeldQuery(query);

    /// <summary>Goes on from the application's own files, where it keeps any.</summary>
    /// <param name="folder">The folder for them.</param>
    /// <returns>Whether they held a state.</returns>
    /// <exception cref="StateFilesException">They cannot be read, or are not what was written.</exception>
    /// <exception cref="FormatException">Another release has written them.</exception>
    internal bool Open(string folder)
    {
        if (_files?.Open(folder) is not { } kept) return false;
        if (CanCommitPartialRestore && kept.Span.SequenceEqual(PartialRestore))
        {
            _files.Clear();
            return false;
        }
        RestoreFirst(kept);
        if (RestoredChecksum != _saved?.Checksum)
            throw new StateFilesException($"the state machine's files in {folder} are corrupt: their state before slot "
                + $"{SlotOut} has checksum {RestoredChecksum:x16}, expected {_saved?.Checksum:x16}", isDamage: true);
        _saved = null;
        RequireReadable();
        return true;
    }

    /// <exception cref="UnsupportedVersionException">The application would misread the state that it has loaded.</exception>
    private void RequireReadable()
    {
        try
        {
            if ((_application as IHasContract)?.WhyUnreadable() is { } why) throw new UnsupportedVersionException(why);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            ThrowIfStorageFault(e);
            throw;
        }
    }

    /// <summary>Begins with an empty state, whatever the application's own files hold: a snapshot takes its place.</summary>
    internal void OpenEmpty(string folder)
    {
        _files?.Open(folder);
        _files?.Clear();
    }

    /// <summary>
    /// Commits the parts that were restored so far, because one transaction would put a second copy of the state into SQLite's write-ahead
    /// log. The snapshot must be on disk: after a crash, <see cref="Open"/> finds no state in the files.
    /// </summary>
    internal void CommitPartialRestore()
    {
        if (CanCommitPartialRestore) _files?.Checkpoint(PartialRestore.ToArray())();
    }

    // Only the library's own stores. Other state machines may take a checkpoint for the end of a restore.
    private bool CanCommitPartialRestore => _application is IScrubbable;

    // Not a valid protobuf, so earlier releases refuse such files.
    private static ReadOnlySpan<byte> PartialRestore => [0];

    /// <summary>Closes the application's own files.</summary>
    internal void Close() => _files?.Close();

    /// <inheritdoc cref="IScrubbable.ScrubStep"/>
    internal void ScrubStep() => _files?.ScrubStep();

    /// <inheritdoc cref="IScrubbable.SetLimits"/>
    internal void SetFileLimits(FileLimits limits) => _files?.SetLimits(limits);

    /// <summary>Takes a checkpoint, and rewrites the application's files without deleted rows.</summary>
    /// <returns>Why they may still have some; null if they do not, or if there are no files.</returns>
    internal string? VacuumFiles()
    {
        if (_files is null) return null;
        if (_application is not IScrubbable) return $"{_application.GetType()} has its own files; erase deleted data in them yourself";
        Checkpoint();
        return _files.Vacuum();
    }

    /// <summary>Throws if the application's files have failed on any thread. This state must not be used afterwards.</summary>
    internal void ThrowIfFilesFailed() => _files?.ThrowIfFailed();

    /// <summary>Classifies an exception from the application (U2): returns if it is a bug in user code.</summary>
    /// <exception cref="StateFilesException">It came from the application's files.</exception>
    internal virtual void ThrowIfStorageFault(Exception failure)
    {
        if (_files?.IsOrigin(failure) == true) _files.Fail(failure);
    }

    /// <summary>Has the application's own files hold this state; see <see cref="IDurableStateMachine.Checkpoint"/>.</summary>
    /// <returns>Makes them outlive the machine; null where there are none.</returns>
    internal Action? Checkpoint() => _files?.Checkpoint(First().ToByteArray());

    /// <summary>Captures the current state.</summary>
    /// <returns>
    /// A function that encodes the state part by part, on any thread; equal states give equal parts. The first is snapshot.proto's State,
    /// and the rest are the application's. A part's buffer may be reused once the next is requested.
    /// </returns>
    /// <exception cref="SnapshotFailedException">The application threw, now or while the parts are read.</exception>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        Checkpoint(); // an application with files reads its snapshot from them
        var (first, application) = (First(), WhileSaving(_application.Snapshot));
        return () => Parts(application).Prepend(first.ToByteArray());
    }

    private IEnumerable<ReadOnlyMemory<byte>> Parts(Func<IEnumerable<ReadOnlyMemory<byte>>> encode)
    {
        using var parts = WhileSaving(() => encode().GetEnumerator());
        while (WhileSaving(parts.MoveNext)) yield return parts.Current;
    }

    private T WhileSaving<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (Exception e)
        {
            ThrowIfStorageFault(e);
            throw new SnapshotFailedException($"{_application.GetType()}.Snapshot threw {e.GetType().Name}: {e.Message}", e);
        }
    }

    /// <summary>The only part of a snapshot of an empty application, which continues after a position under the latest revision.</summary>
    internal static byte[] EmptySnapshotAfter(AppliedAt at) => new Proto.State
    {
        Version = LatestVersion,
        Revision = GroupVersion.LatestRevision,
        SlotOut = at.Slot + 1,
        Epoch = at.Epoch,
        TimeMs = at.Time.ToUnixTimeMilliseconds(),
        MachineVersion = at.Version,
        AttemptedVersion = at.Version,
    }.ToByteArray();

    private Proto.State First()
    {
        var (checksum, digest) = Checksums();
        var state = new Proto.State
        {
            Version = FormatVersion(),
            SlotOut = SlotOut,
            Checksum = checksum,
            StableChecksum = digest.State,
            Answers = digest.Answers,
            AnswersFrom = digest.AnswersFrom,
            Configurations = { Configurations.Entries.Select(e => e.ToProto()) },
            ConfigurationsChecksum = _configurationsChecksum,
            Epoch = Epoch,
            TimeMs = _at.Time.ToUnixTimeMilliseconds(),
            QuietSlots = SlotOut - QuietFrom,
            KeepsOrder = KeepsOrder && FormatVersion() > OrderedVersion,
        };
        _sessions.Save(state);
        if (_rejects is not null)
            foreach (var answer in state.Sessions.SelectMany(session => session.Answers).Where(answer => !answer.EpochOver))
                answer.Result = UnsafeByteOperations.UnsafeWrap(_rejects.WithoutDetails(answer.Result.Memory));
        GroupVersion.Save(state);
        Skips.Save(state);
        return state;
    }

    private int FormatVersion()
    {
        if (SendsBack) return Math.Max(SendBackVersion, VersionOf(GroupVersion.Revision));
        if (KeepsOrder) return Math.Max(OrderedVersion, VersionOf(GroupVersion.Revision));
        if (GroupVersion.Revision > 0) return VersionOf(GroupVersion.Revision);
        return GroupVersion.Attempted > 1 || !Skips.Recorded.IsEmpty ? ExtendedVersion : Version;
    }

    private static int VersionOf(int revision) => ExtendedVersion + revision + (ExtendedVersion + revision < OrderedVersion ? 0 : 1);

    /// <summary>Restores the next part from <see cref="Snapshot"/> into a new instance.</summary>
    /// <param name="part">Its buffer may be reused afterwards.</param>
    /// <exception cref="FormatException">The part is invalid; discard this instance.</exception>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (_saved is null)
        {
            RestoreFirst(part);
            return;
        }
        try
        {
            _application.Restore(_keepsPart ? part.ToArray() : part);
        }
        catch (Exception e) when (e is not (FormatException or OutOfMemoryException))
        {
            ThrowIfStorageFault(e);
            throw new FormatException($"{_application.GetType()}.Restore threw {e.GetType().Name}: {e.Message}",
                new StateMachineException(SlotOut, e));
        }
    }

    private void RestoreFirst(ReadOnlyMemory<byte> part)
    {
        Proto.State state;
        try
        {
            state = Proto.State.Parser.ParseFrom(part.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new FormatException($"a replica's snapshot ({part.Length} bytes) cannot be parsed: {e.Message}", e);
        }
        if (state.Version < Version || state.Version > LatestVersion || state.SlotOut < 1)
            throw new FormatException($"a replica's snapshot has version {state.Version} at slot {state.SlotOut}; this program reads "
                + $"version {Version} to {LatestVersion}");
        GroupVersion.Restore(state);
        Skips.Restore(state);
        _sessions.Restore(state);
        KeepsOrder = state.KeepsOrder || state.Version == OrderedVersion;
        SlotOut = state.SlotOut;
        QuietFrom = SlotOut - state.QuietSlots;
        _at = new(SlotOut - 1, state.Epoch, DateTimeOffset.FromUnixTimeMilliseconds(state.TimeMs))
        {
            Version = GroupVersion.Current,
            Revision = GroupVersion.Revision,
        };
        // A state without configurations is of the members that founded the cluster.
        if (state.Configurations.Count > 0)
        {
            Change(ConfigurationHistory.Of(state.Configurations.Select(Governing.FromProto)));
            if (_configurationsChecksum != state.ConfigurationsChecksum)
                throw new FormatException($"a replica's snapshot at slot {SlotOut} has a checksum mismatch in its membership");
        }
        (_answers, _answersFrom) = (state.Answers, state.AnswersFrom > 0 ? state.AnswersFrom : SlotOut);
        _saved = state.AnswersFrom > 0 ? (state.StableChecksum, true) : (state.Checksum, false);
    }

    /// <summary>Completes the restore.</summary>
    /// <exception cref="FormatException">The restored state does not match the saved checksum; discard this instance.</exception>
    public void Restored()
    {
        if (_saved?.Checksum != 0 && RestoredChecksum != _saved?.Checksum)
            throw new FormatException($"a replica's snapshot at slot {SlotOut} restores to checksum {RestoredChecksum:x16}, but was saved "
                + $"with {_saved?.Checksum:x16}");
        _saved = null;
        RequireReadable();
        Checkpoint(); // it need not outlive the machine yet: the snapshot does
    }

    // Computed the way that the saved one was. A snapshot without a digest may be from before a composite gained a state machine.
    private ulong RestoredChecksum => _application is not IExtensibleState extensible ? Checksum
        : _saved is { IsStable: true } ? ChecksumWith(extensible.StableChecksum)
        : Checksum == _saved?.Checksum ? Checksum : ChecksumWith(extensible.RestoredChecksum);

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
