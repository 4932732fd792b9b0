using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The commands of a <see cref="ReplicaFrontend"/> that are not executed yet: a few batches in flight, and a queue.</summary>
internal sealed class PendingBatches(ProtocolSettings settings)
{
    private const int MaxInFlight = 2;
    private const int BytesPerCommand = 200; // in memory, apart from its operation

    private readonly LinkedList<Command> _queue = [];
    private readonly Dictionary<CommandId, LinkedListNode<Command>> _queued = [];
    private readonly List<Batch> _inFlight = [];
    private long _queuedBytes;
    private long _tick;

    public int Queued => _queued.Count;

    public int InFlight => _inFlight.Count;

    public bool CanStart => Queued > 0 && InFlight < MaxInFlight;

    public bool IsQueued(CommandId id) => _queued.ContainsKey(id);

    /// <summary>Queues a command unless it is already pending. Returns false if there is no room.</summary>
    public bool TryAdd(Command command)
    {
        if (IsQueued(command.Id) || _inFlight.Exists(batch => batch.Unexecuted.Contains(command.Id))) return true;
        if (_queuedBytes >= settings.PendingBytes) return false;
        _queued.Add(command.Id, _queue.AddLast(command));
        _queuedBytes += SizeOf(command);
        return true;
    }

    /// <summary>Takes the next batch from the queue.</summary>
    public Value Start()
    {
        List<Command> commands = [];
        long bytes = 0;
        foreach (var command in _queue.Take(settings.BatchCommands))
        {
            bytes += command.Operation.Length;
            if (commands.Count > 0 && bytes > settings.BatchBytes) break;
            commands.Add(command);
        }
        foreach (var command in commands) Dequeue(command.Id);
        var value = Value.Batch(commands);
        _inFlight.Add(new Batch(value, [.. commands.Select(command => command.Id)], _tick));
        return value;
    }

    /// <summary>Forgets an executed command, which may have been in another replica's batch.</summary>
    public void Remove(CommandId id)
    {
        Dequeue(id);
        foreach (var batch in _inFlight) batch.Unexecuted.Remove(id);
        _inFlight.RemoveAll(batch => batch.Unexecuted.Count == 0);
    }

    /// <summary>Counts a resend interval, and returns the batches to request again.</summary>
    public List<Value> Tick()
    {
        _tick++;
        return [.. _inFlight.Where(batch => (_tick - batch.StartTick) % settings.ForwardTicks == 0).Select(batch => batch.Value)];
    }

    private void Dequeue(CommandId id)
    {
        if (!_queued.Remove(id, out var entry)) return;
        _queue.Remove(entry);
        _queuedBytes -= SizeOf(entry.Value);
    }

    private static long SizeOf(Command command) => command.Operation.Length + BytesPerCommand;

    private sealed record Batch(Value Value, HashSet<CommandId> Unexecuted, long StartTick);
}
