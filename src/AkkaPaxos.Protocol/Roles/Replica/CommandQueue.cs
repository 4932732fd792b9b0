using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Commands that wait to be proposed or passed on, batch by batch. A command that is executed meanwhile stays in the queue, which skips it
/// when its turn comes.
/// </summary>
internal sealed class CommandQueue(int batchCommands, long batchBytes)
{
    private readonly Queue<PendingCommand> _again = new(); // commands that come before the others, such as those that lost their slot
    private readonly Queue<PendingCommand> _queue = new();

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Bytes of the batch that would be taken next, or somewhat more.</summary>
    public long NextBytes => Math.Min(Bytes, Math.Max(batchBytes, Peek()?.Command.Operation.Length ?? 0));

    /// <summary>The commands that wait, in the order of their turns.</summary>
    public IEnumerable<Command> Commands =>
        _again.Concat(_queue).Where(p => p.Stage == CommandStage.Queued && p.Queue == this).Select(p => p.Command);

    /// <summary>Whether what waits fills a batch.</summary>
    public bool IsFull => Count >= batchCommands || Bytes >= batchBytes;

    public void Add(PendingCommand pending) => Add(pending, _queue);

    /// <summary>Puts a command before all that were added, and after those that were put there before.</summary>
    public void AddFirst(PendingCommand pending) => Add(pending, _again);

    private void Add(PendingCommand pending, Queue<PendingCommand> queue)
    {
        (pending.Stage, pending.Queue) = (CommandStage.Queued, this);
        queue.Enqueue(pending);
        Count++;
        Bytes += pending.Command.Operation.Length;
    }

    /// <summary>A command that waits here is done.</summary>
    public void Drop(PendingCommand pending)
    {
        pending.Stage = CommandStage.Done;
        Count--;
        Bytes -= pending.Command.Operation.Length;
        _ = Peek(); // frees the done commands at the head
    }

    /// <summary>Takes a batch: as many commands as fill it, or a single larger one.</summary>
    /// <param name="tryInclude">Gets each command that leaves the queue, and returns false to keep it out of the batch.</param>
    public List<PendingCommand> TakeBatch(Func<PendingCommand, bool>? tryInclude = null)
    {
        var batch = new List<PendingCommand>(Math.Min(Count, batchCommands));
        var bytes = 0L;
        while (Peek() is { } next && Fits(next.Command, batch.Count, bytes))
        {
            Take();
            if (tryInclude?.Invoke(next) == false) continue;
            bytes += next.Command.Operation.Length;
            batch.Add(next);
        }
        return batch;
    }

    /// <summary>The commands of the batch that would be taken next.</summary>
    public List<Command> First()
    {
        var (first, bytes) = (new List<Command>(), 0L);
        foreach (var command in Commands)
        {
            if (!Fits(command, first.Count, bytes)) break;
            bytes += command.Operation.Length;
            first.Add(command);
        }
        return first;
    }

    private bool Fits(Command command, int count, long bytes) =>
        count == 0 || (count < batchCommands && bytes + command.Operation.Length <= batchBytes);

    /// <summary>The command whose turn is next; null where none waits.</summary>
    public PendingCommand? Peek()
    {
        while (_again.TryPeek(out var next) || _queue.TryPeek(out next))
        {
            if (next.Stage == CommandStage.Queued) return next;
            if (!_again.TryDequeue(out _)) _queue.Dequeue();
        }
        return null;
    }

    /// <summary>Takes the command that <see cref="Peek"/> returned.</summary>
    public PendingCommand Take()
    {
        if (!_again.TryDequeue(out var next)) next = _queue.Dequeue();
        Count--;
        Bytes -= next.Command.Operation.Length;
        return next;
    }
}
