using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Mutants;

/// <summary>This replica is right, except for how it executes a single command.</summary>
internal abstract class MisexecutesCommands(RoleContext context) : Replica(context)
{
    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new FaultyState(application, sessions, founding, Misexecute);

    protected abstract Answer Misexecute(Command command, FaultyState state);

    protected sealed class FaultyState(
        IStateMachine application, int sessions, ConfigurationHistory founding, Func<Command, FaultyState, Answer> execute)
        : ReplicatedState(application, sessions, founding)
    {
        public bool WasExecuted(Command command) => TryAnswer(command, out var known) && known.Outcome == Outcome.Executed;

        public Answer ApplyUnchecked(Command command) => new(Outcome.Executed, Application.Apply(command.Operation));

        public Answer ExecuteCorrectly(Command command) => base.ExecuteOnce(command);

        protected override Answer ExecuteOnce(Command command) => execute(command, this);
    }
}

/// <summary>This replica executes a command each time it is decided, without a look into the session (R5).</summary>
internal sealed class ExecutesWithoutSession(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) =>
        state.WasExecuted(command) && command.Client != 0 ? state.ApplyUnchecked(command) : state.ExecuteCorrectly(command);
}

/// <summary>
/// This replica executes also commands of sessions that it does not know (R5). Such a command may be a repeated one, whose session was
/// forgotten after its execution.
/// </summary>
internal sealed class ExecutesUnknownSessions(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) =>
        state.ExecuteCorrectly(command) is { Outcome: not Outcome.SessionUnknown } answer ? answer : state.ApplyUnchecked(command);
}

/// <summary>
/// This replica says of each command of an unknown session that it was not executed, so the client sends it again in a new session (R5).
/// </summary>
internal sealed class DeniesExecution(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) =>
        state.ExecuteCorrectly(command) is { Outcome: not Outcome.SessionUnknown } answer ? answer : new(Outcome.NotExecuted, default);
}

/// <summary>This replica forgets a client's answers up to its latest command, though the client waits for them (R5).</summary>
internal sealed class ForgetsAnswers(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) =>
        state.ExecuteCorrectly(command with { Oldest = command.Sequence + 1 });
}

/// <summary>This replica encodes in a snapshot the state at the time of writing, and not the state at the snapshot's slot (R3).</summary>
internal sealed class SnapshotsLaterState(RoleContext context)
    : Replica(context with { StateMachine = () => new Later(context.StateMachine()) })
{
    private sealed class Later(IStateMachine application) : IStateMachine
    {
        public ulong Checksum => application.Checksum;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => application.Apply(operation);

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => application.Apply(operation, at);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => application.Query(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => application.Snapshot()();

        public void Restore(ReadOnlyMemory<byte> part) => application.Restore(part);
    }
}

/// <summary>This replica does not compare the epoch that a command names with the one in which it stands (E2).</summary>
internal sealed class IgnoresEpochs(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) => state.ExecuteCorrectly(command with { Epoch = 0 });
}

/// <summary>This replica executes a session's commands however many results it already keeps for it (B1).</summary>
internal sealed class IgnoresResultLimit(RoleContext context) : MisexecutesCommands(context)
{
    protected override Answer Misexecute(Command command, FaultyState state) => state.ExecuteCorrectly(command with { ResultLimit = 0 });
}

/// <summary>This replica proposes and executes a command whether or not its predecessor has been executed (R6).</summary>
internal sealed class IgnoresPredecessors(RoleContext context) : Replica(context)
{
    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new Unordered(application, sessions, founding);

    private sealed class Unordered(IStateMachine application, int sessions, ConfigurationHistory founding)
        : ReplicatedState(application, sessions, founding)
    {
        internal override bool AwaitsPredecessor(Command command) => false;
    }
}

/// <summary>This replica executes decisions in the order in which they arrive (R3).</summary>
internal sealed class ExecutesAsTheyArrive(RoleContext context) : Replica(context)
{
    private readonly Dictionary<long, Value> _learned = [];
    private readonly HashSet<long> _arrived = [];
    private ReplicatedState? _state = null;

    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        _state = base.NewState(application, sessions, founding);

    protected override void OnCommand(object message)
    {
        if (message is Learned learned) _learned[learned.PValue.Slot] = learned.PValue.Value;
        if (message is Decision decision && (decision.Value ?? _learned.GetValueOrDefault(decision.Slot)) is { } value)
        {
            if (!_arrived.Add(decision.Slot) || decision.Slot < _state!.SlotOut) return;
            message = new Decision(_state.SlotOut, decision.Ballot, value);
        }

        base.OnCommand(message);
    }
}

/// <summary>
/// This replica does not wait for a slot whose decision it has missed, but goes on as if a no-op were decided there (R3).
/// </summary>
internal sealed class SkipsGaps(RoleContext context) : Replica(context)
{
    private ReplicatedState? _state = null;

    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        _state = base.NewState(application, sessions, founding);

    protected override void OnCommand(object message)
    {
        if (message is Decision decision)
            while (_state!.SlotOut < decision.Slot) base.OnCommand(new Decision(_state.SlotOut, decision.Ballot, Value.NoOp));
        base.OnCommand(message);
    }
}

/// <summary>This replica takes every pvalue that its own acceptor has accepted for decided (R2).</summary>
internal sealed class DecidesWhatItLearned(RoleContext context) : Replica(context)
{
    protected override void OnCommand(object message) => base.OnCommand(
        message is Learned { PValue: var pvalue } ? new Decision(pvalue.Slot, pvalue.Ballot, pvalue.Value) : message);
}

/// <summary>This replica answers every read from its own state, however far behind that is (linearizability).</summary>
internal sealed class ReadsLocally(RoleContext context) : Replica(context)
{
    protected override void OnCommand(object message) => base.OnCommand(
        message is QueryRequest request ? new QueryRequest([.. request.Queries.Select(q => q with { Serializable = true })]) : message);
}

/// <summary>
/// This replica answers a read once a leader has confirmed that it leads, without waiting for the slot that it named (linearizability).
/// </summary>
internal sealed class ReadsTooEarly(RoleContext context) : Replica(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is ReadIndexResult { Slot: > 0 } result ? result with { Slot = 0 } : message);
}

/// <summary>This replica proposes for slots up to twice the window ahead (R4).</summary>
internal sealed class ProposesBeyondWindow(RoleContext context) : Replica(context)
{
    private readonly long _window = context.Window;

    protected override bool MayPropose(long slot) => base.MayPropose(slot - _window);
}

/// <summary>This replica's state machine has at times an outcome that depends on the node, as if it asked the node's clock (R3).</summary>
internal sealed class ExecutesUnlikeOthers(RoleContext context)
    : Replica(context with { StateMachine = () => new NodeDependent(context.StateMachine(), (ulong)context.Self.Value) })
{
    private sealed class NodeDependent(IStateMachine application, ulong node) : IStateMachine
    {
        public ulong Checksum => application.Checksum;

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            var changed = operation.ToArray();
            if (Checksum % 16 == node) changed[0] ^= 0x80;
            return application.Apply(changed, at);
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => application.Query(query);

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => application.Snapshot();

        public void Restore(ReadOnlyMemory<byte> part) => application.Restore(part);
    }
}

/// <summary>This replica does not verify what it replays after a restart (U1).</summary>
internal sealed class SkipsReplayCheck(RoleContext context) : Replica(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is Recalled recalled ? recalled with { Digests = recalled.Digests.Clear() } : message);
}

/// <summary>This replica takes every exception of its state machine for a bug, and so goes on after a failed read (U2).</summary>
internal sealed class SwallowsStorageErrors(RoleContext context) : Replica(context)
{
    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new State(application, sessions, founding);

    private sealed class State(IStateMachine application, int sessions, ConfigurationHistory founding)
        : ReplicatedState(application, sessions, founding)
    {
        internal override void ThrowIfStorageFault(Exception failure)
        {
        }
    }
}

/// <summary>This replica classifies an exception by its type, and not by where it came from (U2).</summary>
internal sealed class BlamesTheDisk(RoleContext context) : Replica(context)
{
    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new State(application, sessions, founding);

    private sealed class State(IStateMachine application, int sessions, ConfigurationHistory founding)
        : ReplicatedState(application, sessions, founding)
    {
        internal override void ThrowIfStorageFault(Exception failure)
        {
            if (failure is IOException or InvalidDataException)
                throw new StateFilesException(failure.Message, isDamage: failure is InvalidDataException, failure);
        }
    }
}

/// <summary>This fetcher ignores the decisions that it has asked others for (liveness).</summary>
internal sealed class NeverCatchesUp(RoleContext context) : Fetcher(context)
{
    protected override void OnReceive(object message)
    {
        if (message is not Decisions) base.OnReceive(message);
    }
}

/// <summary>This replica works off its backlog of queries without looking at its mailbox (B2).</summary>
internal sealed class RunsBacklogAtOnce(RoleContext context) : Replica(context)
{
    protected override void OnCommand(object message)
    {
        for (var turns = message is ContinueReads ? 100 : 1; turns > 0; turns--) base.OnCommand(message);
    }
}
