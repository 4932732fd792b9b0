using System.Runtime.CompilerServices;
using System.Text;
using AkkaPaxos.Storage;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// The states of entities in SQLite. One transaction runs from each checkpoint to the next, so a crash undoes what was executed after the
/// last one.
/// </summary>
/// <remarks>
/// Methods throw only <see cref="InvalidDataException"/> (the files are damaged) and <see cref="IOException"/> (anything else). SQLite may
/// roll the transaction back on any error, even in a read, so the first error on any thread fails every later call.
/// </remarks>
/// <param name="disk">Replaces the real disk in tests.</param>
/// <param name="maxLogBytes">A checkpoint waits for the write-ahead log to be emptied once it is longer than this, at the latest.</param>
internal sealed class EntitiesInSqlite(StateDisk? disk = null, long maxLogBytes = 256 << 20) : IEntityStates, IDisposable
{
    private const int MaxCachedBytes = 64 << 10; // every group caches a row, which no budget counts (B1)
    private const int ScrubBytesPerStep = 256 << 10;
    private const int ScrubBytesPerSeek = 512; // limits a step to 512 small rows

    private readonly Lock _syncLock = new(); // guards _files
    // The connections of snapshots; locked while one is used. They are held weakly, so that an abandoned snapshot stops pinning the log.
    private readonly ConditionalWeakTable<StateConnection, object?> _readers = [];
    private string _path = "state.db";
    private StateFiles? _files;
    private StateConnection? _writer;
    private EntityTables? _tables;
    private Exception? _failure;
    private FileLimits? _limits;
    private volatile bool _isClosed;
    private long _checkpoint; // the number of the last committed one
    private EntityRow? _found; // saves Replace from reading the row that Find has just verified
    // Two, so that a scan keeps its position while it consults another range, such as timers or deleted rows.
    private EntityCursor? _recentCursor, _otherCursor;

    private byte[] _scrubFrom = [];
    private EntitySum _scrubbed; // of the entities before _scrubFrom, as they are now
    private long _scrubBudget; // negative after a row that was larger than a step

    /// <summary>Opens the database; returns what the last checkpoint was given, or null if there was none.</summary>
    public (ReadOnlyMemory<byte> Replica, Proto.EntityTotals Totals)? Open(string folder)
    {
        var checkpoint = Guarded(() =>
        {
            _path = Path.GetFullPath(Path.Combine(folder, "state.db"));
            _files = new StateFiles(_path, disk ?? new StateDisk());
            var durable = _files.Open();
            _writer = _files.Connect();
            _tables = new EntityTables(_writer);
            _recentCursor = new EntityCursor(_writer, _tables, "first");
            _otherCursor = new EntityCursor(_writer, _tables, "second");
            _writer.Execute("BEGIN");
            var isChanged = StateDbChecksums.AddIfMissing(_writer) || _tables.CreateIfMissing();
            var found = _tables.ReadCheckpoint();
            if (found.Number < durable) throw _writer.Damaged($"it ends at checkpoint {found.Number}, but {durable} was synced");
            _checkpoint = found.Number;
            if (isChanged) Commit(found.Number);
            return found;
        });
        return checkpoint.Number == CheckpointRow.None ? null : (checkpoint.Replica, checkpoint.Totals);
    }

    public ReadOnlyMemory<byte> Find(string id) => Find(Encoding.UTF8.GetBytes(id));

    /// <summary>The state of the entity with this id in UTF-8; empty if there is none.</summary>
    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> id) => Guarded(id, id => StateOf(id, Seek(id)));

    public ReadOnlyMemory<byte> Replace(string id, ReadOnlyMemory<byte> state) => Replace(Encoding.UTF8.GetBytes(id), state);

    /// <summary>Replaces the state of the entity with this id in UTF-8, and returns the previous one.</summary>
    public ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> id, ReadOnlyMemory<byte> state) => Guarded(id, id => Write(id, state.Span));

    /// <summary>The first entity whose id is greater than this one, in UTF-8; null if there is none.</summary>
    public EntityRow? After(ReadOnlySpan<byte> id) => Guarded(id, id => CursorFor(id).After(id));

    /// <summary>The last entity whose id is less than this one, which is not empty; null if there is none.</summary>
    public EntityRow? Before(ReadOnlySpan<byte> id) => Guarded(id, id => CursorFor(id).Before(id)) is { Id.Length: > 0 } row ? row : null;

    /// <summary>Deletes all states.</summary>
    public void Clear() => Guarded(() =>
    {
        (_found, _scrubFrom, _scrubbed) = (null, [], default);
        _tables!.Clear();
    });

    /// <summary>Commits the states together with these values; see <see cref="IDurableStateMachine.Checkpoint"/>.</summary>
    public Action Checkpoint(ReadOnlyMemory<byte> replica, Proto.EntityTotals totals)
    {
        Guarded(() =>
        {
            _tables!.WriteCheckpoint(new(_checkpoint + 1, replica, totals));
            Commit(_checkpoint + 1);
        });
        return () =>
        {
            lock (_syncLock)
            {
                if (!_isClosed) Sync(_files!.CopyLog);
                else if (_failure is not null) ThrowIfFailed(); // otherwise Dispose has synced
            }
        };
    }

    public IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> Freeze() => Guarded(() =>
    {
        var reader = _files!.Connect();
        lock (_readers) _readers.Add(reader, null);
        // The first read pins what the last checkpoint committed.
        reader.Execute("BEGIN");
        var tables = new EntityTables(reader);
        var checkpoint = tables.ReadCheckpoint();
        if (checkpoint.Number != _checkpoint) throw reader.Damaged($"it has checkpoint {checkpoint.Number} instead of {_checkpoint}");
        return Read(reader, tables.ReadAll(checkpoint.Totals).GetEnumerator());
    });

    /// <summary>Verifies the next rows; see <see cref="IScrubbable"/>.</summary>
    /// <param name="totals">What all rows must add up to now.</param>
    public void ScrubStep(Proto.EntityTotals totals) => Guarded(() =>
    {
        for (_scrubBudget = Math.Min(_scrubBudget, 0) + ScrubBytesPerStep; _scrubBudget > 0;)
        {
            var row = _tables!.Seek(_scrubFrom);
            // If the entity was deleted since the last step, this is the row before it, which is already counted.
            if (EntityTables.Compare(row.Id, _scrubFrom) == 0) _scrubbed = _scrubbed.Plus(row.Id, row.State);
            _scrubBudget -= ScrubBytesPerSeek + row.Id.Length + row.State.Length;
            _scrubFrom = row.Next;
            if (row.Next.Length > 0) continue;
            _tables.Verify(_scrubbed, totals);
            _scrubbed = default;
            _scrubBudget -= _tables.ReadCheckpoint().Replica.Length;
            _writer!.Execute("PRAGMA shrink_memory"); // the next pass must read the file, not SQLite's cache
            return;
        }
    });

    /// <inheritdoc cref="IScrubbable.SetLimits"/>
    public void SetLimits(FileLimits limits)
    {
        if (limits == _limits) return;
        Guarded(() => _writer!.Execute(FormattableString.Invariant($"PRAGMA cache_size = -{limits.CacheBytes >> 10}")));
        _limits = limits;
    }

    /// <inheritdoc cref="IScrubbable.Vacuum"/>
    /// <remarks>SQLite zeroes a deleted row, but not the copies that it leaves when it moves rows between pages.</remarks>
    public string? Vacuum() => Guarded(() =>
    {
        _found = null; // row ids may change
        _writer!.Execute("COMMIT");
        var hasRoom = _writer.TryVacuum();
        lock (_syncLock) Sync(_files!.TruncateLog);
        _writer.Execute("BEGIN");
        if (!hasRoom) return "there is no room to rewrite a database; set TMPDIR to a writable directory with room for a copy of it";
        return _files.LogBytes == 0 ? null : "a backup or a state transfer is reading the state's files; repeat when it has ended";
    });

    public void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure) throw Classify(failure);
        if (_isClosed) throw new IOException($"{_path} was closed");
    }

    /// <summary>Closes all connections, including those of snapshots that are still being read. Never throws.</summary>
    public void Dispose()
    {
        lock (_syncLock)
        {
            if (_isClosed) return;
            try
            {
                if (_files is not null) Sync(_files.RemoveLogOnClose);
            }
            catch (Exception e) when (e is IOException or InvalidDataException)
            {
                // The failure is recorded: a checkpoint's pending sync reports it, and the next Open recovers from the log.
            }
            _isClosed = true;
            lock (_readers)
            {
                foreach (var (reader, _) in _readers) reader.Dispose();
                _readers.Clear();
            }
            _writer?.Dispose();
            _files?.Dispose();
        }
    }

    private EntityRow Seek(ReadOnlySpan<byte> id)
    {
        var row = IfSpans(_found, id) ?? IfSpans(_recentCursor!.Current, id) ?? IfSpans(_otherCursor!.Current, id) ?? _tables!.Seek(id);
        _found = row.State.Length <= MaxCachedBytes ? row : null;
        return row;
    }

    private byte[] Write(ReadOnlySpan<byte> id, ReadOnlySpan<byte> state)
    {
        var row = Seek(id);
        var before = StateOf(id, row);
        _found = null;
        if (id.IsEmpty || state.SequenceEqual(before)) return before; // the empty id belongs to the head row
        _tables!.Write(row, id, state);
        if (EntityTables.Compare(id, _scrubFrom) < 0) _scrubbed = _scrubbed.Minus(id, before).Plus(id, state);
        return before;
    }

    // Takes the cursor that is at an id, or else the one that was used less recently.
    private EntityCursor CursorFor(ReadOnlySpan<byte> id)
    {
        if (IfSpans(_recentCursor!.Current, id) is null) (_recentCursor, _otherCursor) = (_otherCursor!, _recentCursor);
        return _recentCursor;
    }

    private static EntityRow? IfSpans(EntityRow? row, ReadOnlySpan<byte> id) => row?.Spans(id) == true ? row : null;

    private static byte[] StateOf(ReadOnlySpan<byte> id, EntityRow found) => id.SequenceEqual(found.Id) ? found.State : [];

    private void Commit(long checkpoint)
    {
        _writer!.Execute("COMMIT");
        Volatile.Write(ref _checkpoint, checkpoint);
        // SQLite restarts its log only if all of it is in the database and no transaction is open.
        if (_files!.LogBytes > Math.Min(maxLogBytes, _limits?.LogBytes ?? maxLogBytes))
            lock (_syncLock) Sync(_files.TruncateLog);
        _writer.Execute("BEGIN");
    }

    // The caller holds _syncLock, so a failure is recorded before the next sync can start.
    private void Sync(Action then) => Guarded(() =>
    {
        _files!.Sync(Volatile.Read(ref _checkpoint));
        then();
    });

    private IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> Read(StateConnection reader, IEnumerator<EntityRow> rows)
    {
        var moveNext = rows.MoveNext;
        try
        {
            while (true)
            {
                lock (_readers)
                {
                    ThrowIfFailed();
                    if (!_readers.TryGetValue(reader, out _)) throw new InvalidOperationException("a snapshot can be read only once");
                    if (!Guarded(moveNext)) break;
                }
                yield return new(Encoding.UTF8.GetString(rows.Current.Id), rows.Current.State);
            }
        }
        finally
        {
            lock (_readers)
                if (_readers.Remove(reader)) reader.Dispose();
        }
    }

    private void Guarded(Action work) => Guarded(() =>
    {
        work();
        return 0;
    });

    private T Guarded<T>(Func<T> work) => Guarded(work, static work => work());

    private T Guarded<TArgument, T>(TArgument argument, Func<TArgument, T> work) where TArgument : allows ref struct
    {
        ThrowIfFailed();
        try
        {
            return work(argument);
        }
        catch (Exception e)
        {
            throw Classify(Interlocked.CompareExchange(ref _failure, e, null) ?? e);
        }
    }

    // Each throw gets its own exception object, because several threads may throw at once.
    private Exception Classify(Exception failure) => failure is InvalidDataException
        ? new InvalidDataException(failure.Message, failure)
        : new IOException(failure.Message.Contains(_path) ? failure.Message : $"{_path}: {failure.Message}", failure);
}
