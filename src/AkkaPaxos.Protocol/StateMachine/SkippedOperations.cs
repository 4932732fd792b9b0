using System.Collections.Immutable;
using System.IO.Hashing;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>A command that made the state machine throw, and that is left out on an operator's request.</summary>
/// <param name="Slot">The first slot in which it was decided.</param>
/// <param name="Command">The command.</param>
internal sealed record Skip(long Slot, CommandId Command)
{
    /// <summary>The <see cref="Consensus.Command.Client"/> of skip records.</summary>
    public const long Client = -2;

    private static readonly byte[] EncodedClient = CommandBatch.Encode([new Command(Client, 0, 0, default)])[2..];

    /// <summary>The record that makes this skip final.</summary>
    public Command ToRecord()
    {
        var bytes = ToProto().ToByteArray();
        return new Command(Client, (long)(XxHash3.HashToUInt64(bytes) >> 1), 0, bytes);
    }

    public static Skip FromRecord(Command record) => FromProto(Consensus.Proto.Skip.Parser.ParseFrom(record.Operation.Span));

    /// <summary>The skips whose records a value holds. It rarely decodes a value that has none.</summary>
    public static IEnumerable<Skip> In(Value value) =>
        value.Encoded.Span.IndexOf(EncodedClient) < 0 ? [] : value.Commands.Where(c => c.Client == Client).Select(FromRecord);

    public Consensus.Proto.Skip ToProto() => new() { Slot = Slot, Client = Command.Client, Sequence = Command.Sequence };

    public static Skip FromProto(Consensus.Proto.Skip skip) => new(skip.Slot, new CommandId(skip.Client, skip.Sequence));
}

/// <summary>The replica did not start an operation, because an operator means to skip it.</summary>
internal sealed class OperationStoppedException(string message) : Exception(message);

/// <summary>The part of the replicated state that lists the commands that were left out.</summary>
/// <remarks>
/// A skip's record follows the command in the log, and a replica must get past the command to reach it. So a skip is provisional at first.
/// Invariant: a state with a provisional skip is neither shown nor saved.
/// </remarks>
internal sealed class SkippedOperations
{
    private readonly List<Skip> _provisional = [];
    private readonly List<Command> _stopped = []; // the provisional ones that are in StopAt

    /// <summary>This node's <c>akkapaxos.stop-at</c>. Stopping changes no state, so nodes may differ in it.</summary>
    public IReadOnlyList<Skip> StopAt { get; set; } = [];

    /// <summary>The skips whose records have yet to be executed, in log order.</summary>
    public IReadOnlyList<Skip> Provisional => _provisional;

    /// <summary>The skips that are final, in the order of their records.</summary>
    public ImmutableList<Skip> Recorded { get; private set; } = [];

    public void AddProvisional(Skip skip, Command command)
    {
        if (_provisional.Count == 0) _stopped.Clear();
        _provisional.Add(skip);
        if (StopAt.Contains(skip)) _stopped.Add(command);
    }

    /// <summary>Throws for a listed command, and for its copies before the skip's record. Each would cost another restart.</summary>
    public void ThrowIfStopped(long slot, Command command)
    {
        if (StopAt.Contains(new Skip(slot, command.Id))
            || (_provisional.Count > 0 && _stopped.Exists(other => other.Operation.Span.SequenceEqual(command.Operation.Span))))
            throw new OperationStoppedException($"akkapaxos.stop-at applies to operation {command.Id}");
    }

    /// <summary>Executes a skip record. It does nothing if it is a duplicate, or if this state has executed the command.</summary>
    /// <returns>Whether it made a skip final.</returns>
    public bool Execute(Command record)
    {
        var skip = Skip.FromRecord(record);
        if (!_provisional.Remove(skip)) return false;
        Recorded = Recorded.Add(skip);
        return true;
    }

    /// <summary>Whether executing a skip record would change nothing, now or later.</summary>
    public bool Covers(Command record, long slotOut) =>
        Skip.FromRecord(record) is var skip && skip.Slot < slotOut && !_provisional.Contains(skip);

    public void Save(Proto.State state) => state.Skips.AddRange(Recorded.Select(skip => skip.ToProto()));

    public void Restore(Proto.State state) => Recorded = [.. state.Skips.Select(Skip.FromProto)];
}
