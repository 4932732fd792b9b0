using System.Runtime.Serialization;
using AkkaPaxos.Journal;
using LogFrame = AkkaPaxos.Journal.Frame;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// This class keeps a simulated node's journal in the log that real nodes have (<see cref="SegmentedLog"/>), in a folder that may lose
/// unsynced writes in a crash. It does on the simulation's thread what <see cref="LogWriter"/> does on a thread of its own. Whenever the
/// log is opened or read, it must have all the events that it acknowledged (S1).
/// </summary>
/// <param name="acknowledged">The events that it has acknowledged, to compare with.</param>
/// <param name="segmentBytes">The size of a segment.</param>
/// <param name="random">Draws salts, the calls that fail, and the sectors that a failed sync has written.</param>
/// <param name="flaw">Makes a faulty folder out of a good one, for a mutant; null for none.</param>
internal sealed class SimulatedLog(SimulatedDisk acknowledged, long segmentBytes, Random random, Func<ILogFolder, ILogFolder>? flaw)
{
    private SimulatedFolder _folder = new();
    private readonly LogSettings _settings = new(segmentBytes, () => (ulong)random.NextInt64());
    private bool _isFlipped; // whether one of its bits is flipped
    private SegmentedLog? _log; // null while it is closed
    // The operations of a write that failed or was never acknowledged. They may be there or not when the log is opened.
    private IReadOnlyList<IDiskOperation> _open = [];
    private bool _isOpenThere; // whether they must be there
    private int _failsAt; // the number of calls of the disk up to the one that fails; 0 for none
    private bool _powerFails;

    /// <summary>Decides, before each piece of work, whether the disk fails during it.</summary>
    public Func<bool> Fails { get; init; } = () => false;

    /// <summary>Hears at each comparison how the log differs from what it acknowledged; null where it does not.</summary>
    public Action<string?> Compared { get; init; } = _ => { };

    /// <summary>Hears of operations that were never acknowledged and are in the log all the same.</summary>
    public Action<IReadOnlyList<IDiskOperation>> Found { get; init; } = _ => { };

    /// <summary>Hears of each attempt to open the log while a bit is flipped: null where that was noticed, else what was read.</summary>
    public Action<object?> CorruptRead { get; init; } = _ => { };

    /// <summary>Begins with a copy of another log, whose node is down.</summary>
    public void CopyFrom(SimulatedLog other) => (_folder, _open, _isOpenThere) = (other._folder.Copy(), other._open, other._isOpenThere);

    /// <summary>The number of segments that were begun, and of those that were removed.</summary>
    public (long Begun, long Gone) Segments => _log is { Segments: var (first, last) } ? (last, first - 1) : default;

    /// <summary>Whether the log has to mark, while nobody writes, how far it is on disk.</summary>
    public bool IsUnmarked => _log is { IsUnmarked: true, IsUncertain: false };

    /// <summary>Puts writes on disk, all at once or none of them.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="SerializationException">The log is not what was written.</exception>
    public void Commit(IReadOnlyList<IDiskOperation> operations) => Work(() =>
    {
        var log = Opened();
        Commit(log, operations);
        Tend(log, log.NeedsUpkeep ? 1 : 0);
    });

    // Returns whether there was something to write.
    private bool Commit(SegmentedLog log, IReadOnlyList<IDiskOperation> operations)
    {
        var (records, highest) = (new List<LogRecord>(), new Dictionary<string, long>());
        foreach (var operation in operations) Change(operation).Prepare(log.Index, highest, records);
        if (records.Count == 0) return false;
        var (wasUncertain, last) = (log.IsUncertain, log.Segments.Last);
        try
        {
            log.Commit(records);
            _open = [];
            return true;
        }
        catch
        {
            // A new segment settles an earlier write that failed. Only then was this write begun, and is its own outcome in doubt.
            if (log.IsUncertain && (!wasUncertain || log.Segments.Last > last)) _open = operations;
            throw;
        }
    }

    private static LogChange Change(IDiskOperation operation) => operation switch
    {
        AppendEvents a => new LogAppend([.. a.Events.Select(e => EntryOf(e.Event))]),
        DeleteEvents d => new LogDelete(d.PersistenceId, d.To),
        _ => throw new ArgumentException($"not a journal operation: {operation}", nameof(operation)),
    };

    private static LogEntry EntryOf(StoredEvent e) => new(
        e.Envelope.PersistenceId, e.Envelope.SequenceNr, e.Envelope.Timestamp, e.Object.Serializer, e.Object.Manifest,
        e.Envelope.Manifest ?? "",
        e.Envelope.WriterGuid ?? "", e.Object.Bytes);

    private static StoredEvent EventOf(LogEntry e) => new(
        new StoredObject(e.SerializerId, e.Manifest, e.Payload),
        new ReplayedEntry(null!, e.PersistenceId, e.SequenceNr, e.EventManifest, e.Writer, e.Timestamp));

    /// <summary>Does the upkeep that a real node's writer does between two writes.</summary>
    private static void Tend(SegmentedLog log, int steps)
    {
        try
        {
            if (log.WantsSpare) log.Accept(log.MakeSpare());
            for (; steps > 0 && log.NeedsUpkeep; steps--) log.Upkeep();
        }
        catch (IOException)
        {
            // Nothing is lost, and the next write reports the failure.
        }
    }

    /// <summary>Does the upkeep that is due when nobody has written for a while.</summary>
    public void Idle() => Work(() =>
    {
        Tend(_log!, 100);
        if (IsUnmarked) _log!.Mark();
    });

    /// <summary>An actor's events, with the highest number that it ever used.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="SerializationException">The log is not what was written.</exception>
    public (IReadOnlyList<StoredEvent> Events, long Highest) Read(string persistenceId, long from, long to, long max)
    {
        var events = new List<StoredEvent>();
        Work(() =>
        {
            var log = Opened();
            log.Settle();
            _open = [];
            Compared(Difference(log, acknowledged));
            SegmentedLog.Read(log.Index.Find(persistenceId, from, to, max), persistenceId, e => events.Add(EventOf(e)));
        });
        return (events, _log!.Index.Highest(persistenceId));
    }

    private void Work(Action work)
    {
        _folder.Chance = () => random.Next(2) == 0;
        _folder.Fault = Fault;
        (_powerFails, _failsAt) = (false, !Fails() ? 0 : random.Next(2) == 0 ? random.Next(1, 3) : random.Next(1, 10));
        work();
        _failsAt = 0;
    }

    private void Fault(string call)
    {
        if (_failsAt > 0 && --_failsAt == 0)
            throw _powerFails ? new PowerFailedException() : new IOException($"the simulated disk failed at {call}");
    }

    private SegmentedLog Opened()
    {
        if (_log is not null) return _log;
        try
        {
            _log = SegmentedLog.Open(flaw?.Invoke(_folder) ?? _folder, _settings);
        }
        catch (LogCorruptException e)
        {
            if (_isFlipped) CorruptRead(null);
            else Compared(e.Message);
            throw;
        }
        if (_isFlipped) CorruptRead("its journal");
        Compare(_log);
        return _log;
    }

    /// <summary>The node's process ends, or its machine loses power. A power failure may lose what was not synced, or some of it.</summary>
    /// <param name="underWay">The operations that are being committed.</param>
    /// <param name="isTorn">Whether a power failure may keep some unsynced sectors and lose others; if not, it keeps all or none.</param>
    /// <param name="chance">Decides how far the commit came, and what was lost.</param>
    /// <param name="wasTorn">Whether some unsynced sectors were kept and others lost.</param>
    public void Crash(IReadOnlyList<IDiskOperation> underWay, bool isTorn, SeededChance chance, out bool wasTorn)
    {
        if (_log is not null && underWay.Count > 0
            && Commits(_log, underWay, chance.Next(2) == 0 ? 1 + chance.Next(2) : 1 + chance.Next(10)))
            (_open, _isOpenThere) = (underWay, true);
        _log = null;
        var (kept, lost, all) = (0, 0, chance.Next(2) == 0);
        _folder.Chance = () =>
        {
            var isKept = isTorn ? chance.Next(2) == 0 : all;
            if (isKept) kept++;
            else lost++;
            return isKept;
        };
        if (chance.Next(3) == 0) _folder.Kill();
        else _folder.Crash();
        wasTorn = kept > 0 && lost > 0;
    }

    /// <summary>Commits until the power fails at the given call of the disk; returns true where all was on disk before that.</summary>
    private bool Commits(SegmentedLog log, IReadOnlyList<IDiskOperation> operations, int call)
    {
        (_powerFails, _failsAt) = (true, call);
        _folder.Fault = Fault;
        try
        {
            return Commit(log, operations);
        }
        catch (PowerFailedException)
        {
            return false;
        }
        finally
        {
            _failsAt = 0;
        }
    }

    // Somebody has now read the log, so from now on it must stay as it is.
    private void Compare(SegmentedLog log)
    {
        var with = acknowledged.CopyOfJournals();
        foreach (var operation in _open) operation.Apply(with);
        var difference = Difference(log, with);
        if (difference is null) Found(_open);
        else if (!_isOpenThere && _open.Count > 0) difference = Difference(log, acknowledged);
        Compared(difference);
        (_open, _isOpenThere) = ([], false);
    }

    private static string? Difference(SegmentedLog log, SimulatedDisk model)
    {
        foreach (var id in log.Index.PersistenceIds.Union(model.PersistenceIds))
        {
            var kept = model.Journal(id);
            if (log.Index.Highest(id) != kept.Highest) return $"{id} ends at {log.Index.Highest(id)} instead of {kept.Highest}";
            var found = new List<LogEntry>();
            SegmentedLog.Read(log.Index.Find(id, 0, long.MaxValue, long.MaxValue), id, found.Add);
            if (!found.SequenceEqual(kept.Events.Values.Select(EntryOf)))
                return $"{id} has [{string.Join(", ", found.Select(e => e.SequenceNr))}] instead of "
                    + $"[{string.Join(", ", kept.Events.Keys)}], or different events with those numbers";
        }
        return null;
    }

    /// <summary>
    /// Flips one bit of a segment's head or of any frame but the last. A log cannot tell whether the disk has changed the last frame, or a
    /// crash has torn it before it was acknowledged.
    /// </summary>
    /// <returns>An action that flips the bit back; null where there is nothing to flip, or a bit is flipped already.</returns>
    public Action? Corrupt(ref SeededChance chance)
    {
        var names = _folder.Names().Where(n => Segment.NumberOf(n) is not null).ToList();
        if (_isFlipped || names.Count == 0 || _log is { IsUncertain: true }) return null;
        if (_log is not null && Segment.NumberOf(names[^1]) != _log.Segments.Last) return null; // the newest name may not be on disk
        var segments = names.ConvertAll(n => Segment.Read(n, _folder.Open(n), Segment.NumberOf(n)!.Value));
        var parts = new List<(string Name, long At, int Size)>();
        for (var i = 0; i < segments.Count; i++)
        {
            parts.Add((names[i], 0, 64));
            var (scan, at, end) = (new SegmentScan(segments[i]), Segment.FramesAt, i + 1 < segments.Count
                ? segments[i + 1].PreviousEnd : long.MaxValue);
            for (; at < end && scan.TryRead(at, out var body); at += LogFrame.SizeOf(body.Length))
                parts.Add((names[i], at, LogFrame.HeadSize + body.Length));
        }
        parts.RemoveAll(p => !_folder.IsOnDisk(p.Name, p.At, p.Size)); // a crash may take the others, and what is behind them
        if (parts.Count > 0 && parts[^1].At > 0) parts.RemoveAt(parts.Count - 1);
        if (parts.Count == 0) return null;
        var (name, from, size) = parts[chance.Next(parts.Count)];
        var flipBack = _folder.Flip(name, from + chance.Next(size), chance.Next(8));
        _isFlipped = true;
        return () =>
        {
            flipBack();
            _isFlipped = false;
        };
    }
}
