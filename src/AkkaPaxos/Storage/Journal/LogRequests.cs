namespace AkkaPaxos.Journal;

/// <summary>The log refuses a write that makes no sense, though nothing is wrong with its disk.</summary>
internal sealed class LogRefusedException(string message) : InvalidOperationException(message);

/// <summary>A request to the <see cref="LogWriter"/>.</summary>
internal abstract class LogRequest
{
    /// <summary>Tells who asked that the request has failed.</summary>
    public abstract void Fail(Exception cause);
}

/// <summary>A request to write something.</summary>
internal abstract class LogChange : LogRequest
{
    private readonly TaskCompletionSource _done = new();

    /// <summary>Succeeds when the change is on disk.</summary>
    public Task Task => _done.Task;

    /// <summary>Adds the change's records to the next commit.</summary>
    /// <param name="index">The index of the log.</param>
    /// <param name="highest">The highest sequence numbers that the next commit has so far, by persistence id.</param>
    /// <param name="records">The records of the next commit.</param>
    /// <returns>About how many bytes were added.</returns>
    /// <exception cref="LogRefusedException">The change makes no sense, and nothing was added.</exception>
    public abstract long Prepare(LogIndex index, Dictionary<string, long> highest, List<LogRecord> records);

    /// <summary>Tells who asked that the change is on disk.</summary>
    public void Succeed() => _done.SetResult();

    /// <inheritdoc/>
    public override void Fail(Exception cause) => _done.SetException(cause);

    /// <summary>The highest sequence number of an actor, with those of the next commit.</summary>
    protected static long HighestOf(string persistenceId, LogIndex index, Dictionary<string, long> highest) =>
        highest.TryGetValue(persistenceId, out var number) ? number : index.Highest(persistenceId);
}

/// <summary>A request to write entries, all or none of them. The entries of an actor stand in the order of their numbers.</summary>
internal sealed class LogAppend(IReadOnlyList<LogEntry> entries) : LogChange
{
    /// <inheritdoc/>
    public override long Prepare(LogIndex index, Dictionary<string, long> highest, List<LogRecord> records)
    {
        var size = 0L;
        for (var i = 0; i < entries.Count; i++)
        {
            var (id, number) = (entries[i].PersistenceId, entries[i].SequenceNr);
            var last = i > 0 && entries[i - 1].PersistenceId == id ? entries[i - 1].SequenceNr : HighestOf(id, index, highest);
            // A second actor has the same persistence id; to take its entry would be to lose that of the first.
            if (number <= last)
                throw new LogRefusedException(
                    $"cannot write entry {number} of {id} after entry {last}: check whether two actors share this persistence id");
            size += entries[i].PayloadSize + 100;
        }
        for (var i = 0; i < entries.Count; i++) highest[entries[i].PersistenceId] = entries[i].SequenceNr;
        records.AddRange(entries);
        return size;
    }
}

/// <summary>A request to delete an actor's entries up to a number.</summary>
internal sealed class LogDelete(string persistenceId, long to) : LogChange
{
    /// <inheritdoc/>
    public override long Prepare(LogIndex index, Dictionary<string, long> highest, List<LogRecord> records)
    {
        var last = HighestOf(persistenceId, index, highest);
        var end = Math.Min(to, last);
        if (end > index.DeletedTo(persistenceId)) records.Add(new LogDeletion(persistenceId, end, last));
        return 100;
    }
}

/// <summary>A request to look something up in the log.</summary>
internal abstract class LogQuery : LogRequest
{
    /// <summary>Looks it up and answers.</summary>
    public abstract void Answer(SegmentedLog log);
}

/// <inheritdoc/>
/// <param name="ask">Looks it up.</param>
internal sealed class LogQuery<T>(Func<SegmentedLog, T> ask) : LogQuery
{
    private readonly TaskCompletionSource<T> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The answer.</summary>
    public Task<T> Task => _answer.Task;

    /// <inheritdoc/>
    public override void Answer(SegmentedLog log)
    {
        try
        {
            log.Settle();
            _answer.SetResult(ask(log));
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    /// <inheritdoc/>
    public override void Fail(Exception cause) => _answer.SetException(cause);
}
