using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// PMMC's state, to which executing the log has led: the application, the clients' sessions, the configurations, and how far it is.
/// </summary>
/// <remarks>Equal logs give equal states, with equal checksums and equal snapshots (R3).</remarks>
public class ReplicatedState
{
    /// <summary>The version of the form in which a state is saved.</summary>
    internal const int Version = 4;
    private readonly IStateMachine _application;
    private readonly IDurableStateMachine? _files; // the application, where it keeps files of its own
    private readonly bool _keepsPart;
    private readonly Sessions _sessions;
    private readonly Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> _apply;
    private AppliedAt _at = new(1, 0, DateTimeOffset.UnixEpoch); // of the commands that are executed now, or were last
    private ulong _configurationsChecksum;
    private ulong? _savedChecksum; // while it is restored; 0: it was saved without one that can be compared

    /// <summary>The state before the first slot.</summary>
    /// <param name="application">An empty application.</param>
    /// <param name="sessions">Sessions remembered.</param>
    /// <param name="founding">Who founded the cluster.</param>
    /// <exception cref="ArgumentException">The application cannot save its state.</exception>
    public ReplicatedState(IStateMachine application, int sessions, ConfigurationHistory founding)
    {
        (_application, _files) = (application, application as IDurableStateMachine);
        _keepsPart = IStateInOnePart.IsImplementedBy(application);
        Change(founding);
        _sessions = new Sessions(sessions);
        _apply = operation => application.Apply(operation, _at);
    }

    /// <summary>PMMC's slot_out: the lowest slot that is not executed.</summary>
    public long SlotOut { get; private set; } = 1;

    /// <summary>The leadership in which the latest commands stand; 0 where the log has none yet (<see cref="AppliedAt"/>).</summary>
    public long Epoch => _at.Epoch;

    /// <summary>Which configuration governs which slot, as far as is executed.</summary>
    public ConfigurationHistory Configurations { get; private set; } = null!; // the constructor's Change sets it

    /// <summary>What <see cref="Execute"/> did last.</summary>
    internal ExecutedSlot LastSlot { get; private set; }

    /// <summary>Whether the application keeps its state in files of its own.</summary>
    internal bool HasFiles => _files is not null;

    /// <summary>The checksum of application, sessions and configurations together, which is equal for equal states (R3).</summary>
    public ulong Checksum
    {
        get
        {
            var sum = Mix(_application.Checksum, (ulong)_sessions.Opened);
            sum = Mix(sum, (ulong)_sessions.Executed);
            sum = Mix(sum, (ulong)_sessions.Evicted);
            if (!IsOfConstantMembers) sum = Mix(sum, _configurationsChecksum);
            return Epoch == 0 ? sum : Mix(Mix(sum, (ulong)Epoch), (ulong)_at.Time.ToUnixTimeMilliseconds());
        }
    }

    /// <summary>
    /// Executes the value of slot <see cref="SlotOut"/>; reports each command's answer, in order, and goes to the next slot.
    /// </summary>
    /// <exception cref="FormatException">The value is not an encoded one.</exception>
    public void Execute(Value value, Action<Command, Answer> answered)
    {
        HashSet<int>? passedOver = null;
        if (value.Configuration is { } configuration) Change(Reconfigure(SlotOut, configuration));
        else
        {
            _sessions.At = _at = Next(value.Stamp);
            var commands = value.Commands;
            for (var i = 0; i < commands.Count; i++)
            {
                var before = _sessions.Executed;
                answered(commands[i], ExecuteOnce(commands[i]));
                if (_sessions.Executed == before) (passedOver ??= []).Add(i);
            }
        }
        LastSlot = new ExecutedSlot(_at with { Slot = SlotOut }, value, passedOver);
        SlotOut++;
    }

    // A leader may have found in a slot what an earlier one proposed there, behind slots with proposals of its own.
    private AppliedAt Next(Stamp? stamp) => stamp is not var (epoch, time) ? _at with { Slot = SlotOut }
        : new AppliedAt(SlotOut, Math.Max(epoch, _at.Epoch), time > _at.Time ? time : _at.Time);

    /// <summary>The configurations with the one that a slot has decided (PMMC 4.4).</summary>
    protected virtual ConfigurationHistory Reconfigure(long slot, Configuration configuration) =>
        Configurations.Decided(slot, configuration);

    /// <summary>Other nodes go on with this state, as a cluster of their own.</summary>
    /// <param name="founding">Their configuration.</param>
    /// <returns>Whether that changes it.</returns>
    public bool FoundAnew(ConfigurationHistory founding)
    {
        _at = _at with { Epoch = 0 }; // the rounds of their leaders begin anew
        var changes = Configurations.Entries.Count > 1 || !Configurations.Latest.Equals(founding.Latest);
        if (changes) Change(founding);
        return changes;
    }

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

    /// <summary>The answer to a command, if it is known without executing anything.</summary>
    public bool TryAnswer(Command command, out Answer answer) => _sessions.TryAnswer(command, out answer);

    /// <summary>Answers a read from the application's state.</summary>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _application.Query(query);

    /// <summary>A read that takes long, as work for another thread; null where <see cref="Query"/> answers in no time.</summary>
    public Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) => _application.LongQuery(query);

    /// <summary>Answers a read, or gives it as work for another thread where it takes long.</summary>
    internal ReadOutcome Read(ReadOnlyMemory<byte> query) =>
        _application is IReadsInOneStep reader ? reader.Read(query) : LongQuery(query) is { } work ? new(default, work) : new(Query(query));

    /// <summary>
    /// A read that the application answers once there is something to tell; null where <see cref="Query"/> answers at once.
    /// </summary>
    public Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => _application.HeldQuery(query);

    /// <summary>Goes on from the application's own files, where it keeps any.</summary>
    /// <param name="folder">The folder for them.</param>
    /// <returns>Whether they held a state.</returns>
    /// <exception cref="InvalidDataException">They are not what was written.</exception>
    /// <exception cref="FormatException">Another release has written them.</exception>
    internal bool Open(string folder)
    {
        if (_files?.Open(folder) is not { } kept) return false;
        RestoreFirst(kept);
        if (Checksum != _savedChecksum)
            throw new InvalidDataException($"the state machine's files in {folder} are not what was written: their state before slot "
                + $"{SlotOut} has checksum {Checksum:x16}, and had {_savedChecksum:x16}");
        _savedChecksum = null;
        return true;
    }

    /// <summary>Begins with an empty state, whatever the application's own files hold: a snapshot takes its place.</summary>
    internal void OpenEmpty(string folder)
    {
        _files?.Open(folder);
        _files?.Clear();
    }

    /// <summary>Closes the application's own files.</summary>
    internal void Close() => _files?.Dispose();

    /// <summary>Has the application's own files hold this state; see <see cref="IDurableStateMachine.Checkpoint"/>.</summary>
    /// <returns>Makes them outlive the machine; null where there are none.</returns>
    internal Action? Checkpoint() => _files?.Checkpoint(First().ToByteArray());

    /// <summary>Takes hold of the whole state as it is now.</summary>
    /// <returns>
    /// Encodes the state part by part, on any thread; equal states give equal parts. The first part is snapshot.proto's State, and the
    /// others are the application's. Each may be overwritten once the next one is asked for.
    /// </returns>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        Checkpoint(); // an application with files reads its snapshot from them
        var (first, application) = (First(), _application.Snapshot());
        return () => application().Prepend(first.ToByteArray());
    }

    private Proto.State First()
    {
        var state = new Proto.State
        {
            Version = Version,
            SlotOut = SlotOut,
            Checksum = Checksum,
            Configurations = { Configurations.Entries.Select(e => e.ToProto()) },
            ConfigurationsChecksum = _configurationsChecksum,
            Epoch = Epoch,
            TimeMs = _at.Time.ToUnixTimeMilliseconds(),
        };
        _sessions.Save(state);
        return state;
    }

    /// <summary>
    /// Takes the next part of a state that <see cref="Snapshot"/> returned, in the place of the state before the first slot.
    /// </summary>
    /// <param name="part">It may be overwritten afterwards.</param>
    /// <exception cref="FormatException">It is not such a part; this state is not to be used any more.</exception>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (_savedChecksum is null) RestoreFirst(part);
        else _application.Restore(_keepsPart ? part.ToArray() : part);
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
            throw new FormatException($"a replica's snapshot ({part.Length} bytes) does not parse: {e.Message}", e);
        }
        if (state.Version != Version || state.SlotOut < 1)
            throw new FormatException(
                $"a replica's snapshot has version {state.Version} at slot {state.SlotOut}; this program reads version {Version}");
        _sessions.Restore(state);
        SlotOut = state.SlotOut;
        _at = new AppliedAt(SlotOut - 1, state.Epoch, DateTimeOffset.FromUnixTimeMilliseconds(state.TimeMs));
        // A state without configurations is of the members that founded the cluster.
        if (state.Configurations.Count > 0)
        {
            Change(ConfigurationHistory.Of(state.Configurations.Select(Governing.FromProto)));
            if (_configurationsChecksum != state.ConfigurationsChecksum)
                throw new FormatException($"a replica's snapshot at slot {SlotOut} has other members than were saved");
        }
        _savedChecksum = state.Checksum;
    }

    /// <summary>All parts have been taken.</summary>
    /// <exception cref="FormatException">
    /// They do not add up to the checksum with which they were saved; this state is not to be used any more.
    /// </exception>
    public void Restored()
    {
        if (_savedChecksum != 0 && Checksum != _savedChecksum)
            throw new FormatException(
                $"a replica's snapshot at slot {SlotOut} restores to checksum {Checksum:x16}, but was saved with {_savedChecksum:x16}");
        _savedChecksum = null;
        Checkpoint(); // it need not outlive the machine yet: the snapshot does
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
/// <param name="PassedOver">The places of commands that were repeated, refused or asked for a session; null where there is none.</param>
internal readonly record struct ExecutedSlot(AppliedAt At, Value Value, HashSet<int>? PassedOver)
{
    /// <summary>Decodes the operations that the application executed, in their order.</summary>
    public List<ReadOnlyMemory<byte>> Operations()
    {
        var passedOver = PassedOver;
        return [.. Value.Commands.Where((_, i) => passedOver?.Contains(i) != true).Select(c => c.Operation)];
    }
}
