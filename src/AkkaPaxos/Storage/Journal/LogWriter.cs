using AkkaPaxos.Threads;

namespace AkkaPaxos.Journal;

/// <summary>
/// The one thread that writes a log, for all actors of a node. All changes that wait when a sync ends go into one write and one sync (group
/// commit). The thread also owns the index, so it answers queries too, each after the changes that were asked for before it.
/// </summary>
/// <remarks>
/// The thread completes the tasks of writes itself, so that none waits for another thread. A continuation must therefore be short, as
/// telling an actor is.
/// </remarks>
internal sealed class LogWriter : IDisposable, IThreadPoolWorkItem
{
    private const int MaxShortReplay = 16; // entries

    private static readonly TimeSpan ErasurePollInterval = TimeSpan.FromMilliseconds(20);

    // A larger commit would delay others, and its buffer, rounded up to a power of two, is kept.
    private static readonly long CommitBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < 256 << 20 ? 3 << 18 : 3 << 20;

    /// <summary>
    /// When nothing has been written for this long, the thread marks in the segment how far the log is on disk. Not at once, as the mark's
    /// page is a second one to sync.
    /// </summary>
    public static readonly TimeSpan MarkAfter = TimeSpan.FromMilliseconds(20);

    private readonly object _gate = new(); // guards the two fields below
    private List<LogRequest> _asked = [];
    private bool _closing;

    private readonly TimeSpan _patience;
    private readonly Func<SegmentedLog> _open;
    private readonly Action<LogCorruptException> _corrupt;
    private readonly Thread _thread;
    private readonly SemaphoreSlim _replaying = new(1);
    private readonly List<LogRecord> _records = [];
    private readonly List<LogChange> _changes = [];
    private readonly Dictionary<string, long> _highest = new(StringComparer.Ordinal); // the highest sequence numbers of the next commit
    private Task<ILogFile>? _spare;
    private bool _keepsUp = true; // until a segment turns out not to be what was written
    private bool _isDiskWell = true; // until a commit fails: upkeep waits for one that does not

    /// <summary>Starts the thread, which opens the log, and closes it at the end. Requests wait while it opens.</summary>
    /// <param name="open">
    /// Opens the log. Where that fails, the waiting requests fail, and the next one brings about another attempt.
    /// </param>
    /// <param name="corrupt">
    /// Is told once of a segment that upkeep finds corrupt. Nobody has missed it yet, but the next start needs it.
    /// </param>
    /// <param name="patience">How long a writer waits for the disk; null: for ever.</param>
    public LogWriter(Func<SegmentedLog> open, Action<LogCorruptException> corrupt, TimeSpan? patience = null)
    {
        (_open, _corrupt, _patience) = (open, corrupt, patience ?? Timeout.InfiniteTimeSpan);
        _thread = new Thread(Run) { IsBackground = true, Name = "akkapaxos-journal" };
        _thread.Start();
    }

    /// <summary>Writes entries of one actor, all or none of them.</summary>
    /// <returns>
    /// Succeeds when the entries are on disk. Fails with a <see cref="TimeoutException"/> where the disk does not answer in time. They may
    /// still get there, and whoever reads the log then waits until that is known.
    /// </returns>
    public Task Write(IReadOnlyList<LogEntry> entries) => Ask(new LogAppend(entries)).WaitAsync(_patience);

    /// <summary>Says what keeps the log from taking a write; null where nothing does.</summary>
    /// <param name="patience">How long to wait for the disk.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public async Task<string?> Problem(TimeSpan patience, CancellationToken cancel)
    {
        try
        {
            return await Ask(_ => _isDiskWell).WaitAsync(patience, cancel) ? null : "its last write failed";
        }
        catch (TimeoutException)
        {
            return $"it has not responded for {patience.TotalSeconds:0.#} s";
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return e.Message;
        }
    }

    /// <summary>Deletes an actor's entries up to a number.</summary>
    /// <returns>Succeeds when the deletion is on disk.</returns>
    public Task Delete(string persistenceId, long to) => Ask(new LogDelete(persistenceId, to));

    /// <summary>Removes the entries that were deleted so far from all files. Writes continue meanwhile.</summary>
    /// <exception cref="IOException">The disk has failed or is full.</exception>
    public async Task EraseDeletedAsync(CancellationToken cancellationToken)
    {
        var first = await Ask(log =>
        {
            TakeSpare(log);
            return log.StartErasing();
        }).WaitAsync(cancellationToken);
        while (!await Ask(IsErased).WaitAsync(cancellationToken)) await Task.Delay(ErasurePollInterval, cancellationToken);

        bool IsErased(SegmentedLog log) =>
            _keepsUp && _isDiskWell ? log.Segments.First >= first : throw new IOException("a read or write of the journal has failed");
    }

    /// <summary>The highest sequence number that an actor ever used; 0: none.</summary>
    public Task<long> Highest(string persistenceId) => Ask(log => log.Index.Highest(persistenceId));

    /// <summary>Reads an actor's entries, on a thread of the pool.</summary>
    /// <param name="persistenceId">The actor's persistence id.</param>
    /// <param name="from">The first sequence number.</param>
    /// <param name="to">The last sequence number.</param>
    /// <param name="max">The most entries to read.</param>
    /// <param name="read">Is given each entry.</param>
    public Task Replay(string persistenceId, long from, long to, long max, Action<LogEntry> read) =>
        Read(index => index.Find(persistenceId, from, to, max), persistenceId, read);

    /// <summary>Reads entries, on a thread of the pool.</summary>
    /// <param name="find">Finds their places.</param>
    /// <param name="persistenceId">The persistence id of all of them; null where they have tags, which name it.</param>
    /// <param name="read">Is given each entry.</param>
    public async Task Read(Func<LogIndex, IReadOnlyList<LogPlace>> find, string? persistenceId, Action<LogEntry> read)
    {
        var (held, places) = await Ask(log =>
        {
            var found = find(log.Index);
            log.Hold();
            return (log, found);
        });
        // Long replays take turns, or the entries of all recovering actors would wait in their mailboxes at once.
        var isLong = persistenceId is not null && places.Count > MaxShortReplay;
        if (isLong) await _replaying.WaitAsync();
        try
        {
            await Task.Run(() => SegmentedLog.Read(places, persistenceId, read));
        }
        finally
        {
            if (isLong) _replaying.Release();
            held.Release();
        }
    }

    /// <summary>Looks something up in the log, after all changes that were asked for before.</summary>
    public Task<T> Ask<T>(Func<SegmentedLog, T> ask)
    {
        var query = new LogQuery<T>(ask);
        Add(query);
        return query.Task;
    }

    private Task Ask(LogChange change)
    {
        Add(change);
        return change.Task;
    }

    private void Add(LogRequest request)
    {
        bool isClosed, isFirst;
        lock (_gate)
        {
            (isClosed, isFirst) = (_closing, _asked.Count == 0);
            if (!isClosed) _asked.Add(request);
        }
        if (isClosed) request.Fail(new ObjectDisposedException("journal", "the journal is closed"));
        else if (isFirst) PromptExecutor.Defer(this); // so that the writes of all groups in this run of turns share the commit
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate) Monitor.Pulse(_gate);
    }

    /// <summary>Closes the log, after all requests before.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _closing = true;
            Monitor.Pulse(_gate);
        }
        if (Thread.CurrentThread != _thread) _thread.Join(); // a write's continuation runs on the thread itself
    }

    // ---- the thread ----

    private void Run()
    {
        var requests = new List<LogRequest>();
        Exception? failure = null;
        var log = TryOpen(ref failure);
        while (Take(log, ref requests))
        {
            log ??= TryOpen(ref failure);
            if (log is null) foreach (var request in requests) request.Fail(failure!);
            else Work(log, requests);
            requests.Clear();
        }
        if (log is null) return;
        TakeSpare(log);
        log.Dispose();
    }

    private SegmentedLog? TryOpen(ref Exception? failure)
    {
        if (failure is LogCorruptException) return null; // another attempt would read the same
        try
        {
            var log = _open();
            log.BeforeRoll = () => TakeSpare(log); // to wait for a spare that is being made is faster than to make one
            return log;
        }
        catch (Exception e)
        {
            failure = e;
            return null;
        }
    }

    private void Work(SegmentedLog log, List<LogRequest> requests)
    {
        for (var next = 0; next < requests.Count;) next = CommitFrom(log, requests, next);
        if (_spare is null) BeginSpare(log);
        else if (_spare.IsCompleted) TakeSpare(log);
        if (NeedsUpkeep(log)) Upkeep(log);
    }

    /// <summary>Waits for requests or upkeep, and marks meanwhile how far the log is on disk.</summary>
    /// <returns>False once the log is to be closed.</returns>
    private bool Take(SegmentedLog? log, ref List<LogRequest> requests)
    {
        // Threads that serve sockets take the lock, so it is never held during I/O.
        while (!WaitForWork(log)) Mark(log!);
        lock (_gate)
        {
            (requests, _asked) = (_asked, requests);
            return requests.Count > 0 || !_closing;
        }
    }

    /// <returns>False if the mark is due first.</returns>
    private bool WaitForWork(SegmentedLog? log)
    {
        lock (_gate)
        {
            while (_asked.Count == 0 && !_closing && !NeedsUpkeep(log))
                if (!Monitor.Wait(_gate, log is { IsUnmarked: true } && _isDiskWell ? MarkAfter : Timeout.InfiniteTimeSpan)) return false;
            return true;
        }
    }

    private void Mark(SegmentedLog log)
    {
        try
        {
            log.Mark();
        }
        catch (IOException)
        {
            _isDiskWell = false; // the next write meets the failure, too
        }
    }

    /// <summary>Commits the changes from one request on, as many as one commit takes, and answers these requests.</summary>
    /// <returns>The index of the first request that is left.</returns>
    private int CommitFrom(SegmentedLog log, List<LogRequest> requests, int first)
    {
        var (next, size) = (first, 0L);
        for (; next < requests.Count && size < CommitBytes; next++)
        {
            if (requests[next] is not LogChange change) continue;
            try
            {
                size += change.Prepare(log.Index, _highest, _records);
                _changes.Add(change);
            }
            catch (LogRefusedException e)
            {
                change.Fail(e);
            }
        }
        var failure = Commit(log);
        PromptExecutor.Run(Answer, failure);
        for (var i = first; i < next; i++) (requests[i] as LogQuery)?.Answer(log);
        _records.Clear();
        _changes.Clear();
        _highest.Clear();
        return next;
    }

    private void Answer(Exception? failure)
    {
        foreach (var change in _changes)
        {
            if (failure is null) change.Succeed();
            else change.Fail(failure);
        }
    }

    private Exception? Commit(SegmentedLog log)
    {
        if (_records.Count == 0) return null;
        try
        {
            log.Commit(_records);
            _isDiskWell = true;
            return null;
        }
        catch (Exception e)
        {
            _isDiskWell = false;
            return e;
        }
    }

    private bool NeedsUpkeep(SegmentedLog? log) => _keepsUp && _isDiskWell && log is { NeedsUpkeep: true };

    private void Upkeep(SegmentedLog log)
    {
        try
        {
            log.Upkeep();
        }
        catch (LogCorruptException e)
        {
            _keepsUp = false;
            _corrupt(e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isDiskWell = false; // nothing is lost, and the next write meets the failure, too
        }
    }

    // Called between commits only, as a commit that finds no spare makes its segment itself, in a file of the same name.
    private void BeginSpare(SegmentedLog log)
    {
        if (log.WantsSpare && _isDiskWell) _spare = Task.Run(log.MakeSpare);
    }

    /// <summary>Waits for the spare file that is being made, if one is, and hands it to the log.</summary>
    private void TakeSpare(SegmentedLog log)
    {
        if (_spare is null) return;
        try
        {
            log.Accept(_spare.GetAwaiter().GetResult());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The commit that needs the room will find that there is none.
        }
        _spare = null;
    }
}
