using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Keeps a replica's snapshot on disk, so that the log can be truncated (Paxos Made Live 5.5). The replica starts from it, as do peers that
/// are far behind. The local acceptor drops pvalues that the snapshots of a quorum cover.
/// </summary>
/// <remarks>
/// It never holds a state in memory: a <see cref="SnapshotWriter"/> writes it in chunks, and a <see cref="ChunkReader"/> reads each. It
/// serves a snapshot only while the replica that loaded or created it is running, so a state that violated an invariant does not spread. If
/// the application keeps its own files, a snapshot is a checkpoint of them plus a record; a full snapshot is exported when a peer requests
/// one.
/// <para>
/// A state transfer survives new snapshots and restarts at both ends. The sender keeps the transferred snapshot and the log after it on
/// disk (<see cref="Retention"/>), and the receiver keeps the chunks that it has. Both record that in <see cref="SavedTransfers"/>.
/// </para>
/// </remarks>
public class Snapshotter : UntypedPersistentActor, IWithTimers
{
    // A snapshot that could not be saved is tried again after so long, as trying does not empty a full disk.
    private static readonly TimeSpan SaveAgainAfter = TimeSpan.FromSeconds(10);
    // After so long without a chunk from another node, a snapshot of the replica beside it may take the place.
    private static readonly TimeSpan FetchPatience = TimeSpan.FromSeconds(10);
    // For this long after a peer requested a chunk of the latest snapshot, the next one is postponed, up to MostUncaptured times its
    // usual log. A short transfer then needs no retained copy.
    private static readonly TimeSpan InUse = TimeSpan.FromSeconds(3);
    private const int MostUncaptured = 4;
    // Back-to-back snapshots would take most of a node's time under bulk writes, while a log of large values replays quickly.
    private static readonly TimeSpan BulkInterval = TimeSpan.FromSeconds(5);
    private const long BulkBytes = 16 << 20;
    // A state machine whose snapshots are checked saves its first one this early, so that a bug in them shows during development.
    private const long FirstSnapshotSlots = 100;
    private const string Replica = "replica"; // the snapshots' persistence id is the replica's

    private readonly RoleContext _context;
    private readonly ProtocolSettings _settings;
    private readonly RoleLink _link;
    private readonly RoleJournal _store;
    private readonly SortedDictionary<NodeId, long> _peers = []; // every slot below is in that node's snapshot
    private SavedSnapshot _snapshot = SavedSnapshot.None; // the latest that is whole on disk
    private long _number;                    // the record that the store was last asked to save has this number, or the next
    private bool _isUnreadable;              // a chunk of the snapshot is not as it was written
    private IActorRef? _writer;              // of a snapshot that is on its way to the disk
    private Job _job;                        // of that writer
    private IActorRef? _exporter;            // writes the state machine's files to the store for peers, alongside the writer
    private readonly Retention _retention;
    private SavedSnapshot? _partial;         // a peer's snapshot, of which the first chunks are on disk
    private NodeId _source;                  // that peer, until the replica has caught up
    private TimeSpan _fetchedAt;             // when its last chunk came
    private bool _hasTransfers;              // the store may hold data of state transfers
    private bool _mustSweep;                 // some of that data is no longer needed
    private TimeSpan _sweepAgainAt;          // when to retry, if it could not be deleted
    private IActorRef? _replica;             // the replica that runs beside it
    private bool _isTaking;                  // the replica is asked for its state
    private bool _isTakingExport;            // for an export
    private TimeSpan? _saveAgainAt;          // when to retry, if the last snapshot could not be saved
    private bool _hasFiles;                  // the application keeps its state in files of its own
    private readonly List<IActorRef> _waiting = []; // fetchers of other nodes, for a snapshot with the application's part
    private readonly List<(IActorRef Caller, long SlotOut)> _requests = []; // SaveSnapshotNow
    private TimeSpan? _inUseUntil;           // until when another node is assumed to be fetching the snapshot
    private long _lastAt;                    // the replica's slotOut when a snapshot was last tried
    private TimeSpan? _capturedAt;           // when the last snapshot was captured
    private long _headStart;                 // bytes; see Stagger
    private long _executed = 1;              // the highest slotOut of the replica
    private long _truncatedBelow = 1;
    private long _requiredSlot;              // the highest RequireSnapshot

    private enum Job
    {
        Snapshot,
        Download,
        Sweep,
    }

    /// <summary>The snapshotter of a node.</summary>
    public Snapshotter(RoleContext context)
    {
        (_context, _settings) = (context, context.Settings);
        _link = new RoleLink(Context, context, "snapshotter");
        _store = new RoleJournal(Context, context);
        _retention = new Retention(context);
        PersistenceId = context.PersistenceId(Replica);
        var plugins = PersistencePlugins.Of(Context.System);
        (JournalPluginId, SnapshotPluginId) = (plugins.Journal, plugins.Snapshots);
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long SavedSlot => _snapshot.SlotOut;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    private IActorRef OwnReplica => _context.Peers.Replica(_context.Self);

    private IActorRef OwnFetcher => _context.Peers.Fetcher(_context.Self);

    private bool IsDownloading => _writer is not null && _job == Job.Download;

    /// <summary>A writer or reader that fails is a bug, and the snapshotter restarts from what is on disk.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case Akka.Persistence.SnapshotOffer m
                when ReplicaSnapshot.InTodaysForm(m.Snapshot, m.Metadata.SequenceNr) is SavedSnapshot saved:
                (_snapshot, _number) = (saved with { Transfers = null }, m.Metadata.SequenceNr);
                if (saved.Transfers is not { } transfers) break;
                _retention.Restore(transfers, Now);
                (_partial, _source, _hasTransfers, _mustSweep) = (transfers.Partial, transfers.Source, true, true);
                break;
            case ReplicaSnapshotDue: break; // it holds nothing
            case RecoveryCompleted: Started(); break;
            default: Unhandled(message); break;
        }
    }

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null) => _link.TellRecoveryFailed(Log, reason, Replica);

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case GetState: OnGetState(); break;
            case ReplicaStatus m: OnReplicaStatus(m); break;
            case CapturedState m: OnCaptured(m); break;
            case NotCaptured:
                _isTaking = false;
                _waiting.Clear(); // they ask another node
                break;
            case StopExecuting: _truncatedBelow = long.MaxValue; break;
            case SaveSnapshotNow m: OnRequest(m); break;
            case RequireSnapshot m: _requiredSlot = Math.Max(_requiredSlot, m.SlotOut); break;
            case CheckpointLost:
                (_snapshot, _lastAt) = (_snapshot with { SlotOut = 1 }, 1);
                ReleaseRetained();
                break;
            case TransferEnded: _source = NodeId.None; break;
            case SnapshotChunk m: OnSent(m); break;
            case SnapshotWriter.Written m when Sender.Equals(_exporter): OnExported(m.Snapshot); break;
            case SnapshotWriter.Written m: OnWritten(m); break;
            case SnapshotWriter.NotWritten m: OnNotWritten(m); break;
            case CatchUp m: OnCatchUp(m, Sender); break;
            case LogPageReader.Missing m: OnMissing(m); break;
            case FetchSnapshot m: OnFetchSnapshot(m); break;
            case ChunkReader.Unread m: OnUnread(m); break;
            case Progress m: OnProgress(m); break;
            case Terminated m: OnTerminated(m); break;
            case DeleteSnapshotsSuccess: break;
            case DeleteSnapshotsFailure m:
                Log.Warning("node {0} could not delete older snapshots: {1}; it will retry after the next snapshot",
                    _context.Self, m.Cause.OneLine());
                break;
            default: Unhandled(message); break;
        }
    }

    private void Started()
    {
        _store.Recovered();
        Stagger();
        TickLater();
    }

    private void TickLater() =>
        _context.Ticks.ScheduleNext(Timers, Self, _settings.ProgressInterval, _writer is not null || _saveAgainAt is not null);

    // A replica stands still while its state is captured, and its node is busy with the snapshot afterwards. So nodes take turns: each
    // begins as if its last snapshot were a different part of the interval ago.
    private void Stagger()
    {
        var replicas = _context.Membership.Replicas(SavedSlot);
        var share = replicas.Count(n => n.CompareTo(_context.Self) < 0) / (double)replicas.Count;
        _lastAt = SavedSlot - (long)(_settings.SnapshotSlots * share);
        _headStart = (long)(_settings.SnapshotBytes * share);
    }

    // ---- the replica beside it starts and ends ----

    private void OnGetState()
    {
        Attend(Sender);
        _isTaking = false; // a replica that starts has forgotten that it was asked
        StopSavingLog();
        Offer(Sender);
        RemindFetcher();
    }

    // The writer may be waiting for decisions from a replica that has ended.
    private void StopSavingLog()
    {
        if (_job == Job.Snapshot && _hasTransfers) _writer?.Tell(new Decisions([]), Self);
    }

    private void Attend(IActorRef replica)
    {
        if (replica.Equals(_replica)) return;
        _replica = Context.Watch(replica);
        _isTaking = false; // if one was asked, it was the one before
    }

    private void OnTerminated(Terminated ended)
    {
        if (!ended.ActorRef.Equals(_replica)) return;
        _replica = null;
        StopSavingLog();
        _waiting.Clear();
    }

    // ---- a snapshot is due ----

    private void OnTick()
    {
        TickLater();
        if (IsDownloading && Now - _fetchedAt > FetchPatience) StopWriting();
        RemindFetcher();
        _context.Health.IsReceivingState = _source != NodeId.None;
        foreach (var fetcher in _waiting) TellToWait(fetcher);
        OwnReplica.Tell(GetReplicaStatus.Instance, Self);
    }

    private void OnReplicaStatus(ReplicaStatus replica)
    {
        Attend(Sender);
        (_executed, _hasFiles) = (Math.Max(_executed, replica.SlotOut), replica.HasFiles);
        _context.Health.StateBytes = _snapshot.Size + replica.Uncaptured;
        if (_context.Membership.Members.Count == 1) TruncateCovered(); // no peer's report will ever give the occasion
        // This actor may have ended before it told. A change of the members waits until replicas report the snapshot (M3).
        if (replica.SnapshotSlot < SavedSlot) Sender.Tell(new SnapshotSaved(SavedSlot), Self);
        TrimTransfers(replica);
        if (_isTaking || _writer is not null || (Now < _saveAgainAt && _requests.Count == 0)) return;
        var isDue = (IsDue(replica) && !IsInUse(replica)) || IsDueAsOthersVote(replica) || _saveAgainAt is not null || _requests.Count > 0;
        // An export that keeps failing takes turns with the checkpoints.
        _isTakingExport = _waiting.Count > 0 && _exporter is null && (_saveAgainAt is null || replica.SlotOut <= SavedSlot);
        // Once the files hold a peer's snapshot, a checkpoint frees its copy in the store.
        var hasCopy = _hasFiles && _snapshot.Size > 0 && replica.SlotOut >= SavedSlot && !replica.IsRecalling;
        if (!IsBad && !hasCopy && !_isTakingExport && (replica.SlotOut <= SavedSlot || !isDue)) return;
        _isTaking = true;
        var capture = _isTakingExport ? CaptureState.Whole : CaptureState.Instance;
        Sender.Tell(_hasFiles && !_retention.IsEmpty ? capture with { RecordsExecuted = true } : capture, Self);
    }

    private void OnRequest(SaveSnapshotNow request)
    {
        _requests.Add((Sender, request.SlotOut));
        AnswerRequests();
    }

    private void AnswerRequests()
    {
        foreach (var (caller, _) in _requests.Where(r => r.SlotOut <= SavedSlot)) caller.Tell(new SnapshotSaved(SavedSlot), Self);
        _requests.RemoveAll(r => r.SlotOut <= SavedSlot);
        if (_requests.Count > 0) OwnReplica.Tell(GetReplicaStatus.Instance, Self);
    }

    // Other nodes cannot fetch a snapshot that is a single record.
    private bool IsBad => _isUnreadable || (_snapshot is { Place: 0, Size: > 0 });

    private bool IsDue(ReplicaStatus replica)
    {
        if (replica.NeedsSnapshotCheck && SavedSlot == 1 && replica.SlotOut > FirstSnapshotSlots) return true;
        if (replica.SnapshotDueAt > SavedSlot) return true;
        if (_requiredSlot > SavedSlot && replica.SlotOut >= _requiredSlot) return true;
        if (replica.IsRecalling) return false; // a snapshot would slow the restart down
        if (Now - _capturedAt < BulkInterval && replica.Uncaptured >= BulkBytes
            && replica.Uncaptured < Math.Min(MostUncaptured * _settings.SnapshotBytes, Heap.Limit / 8)) return false;
        var bytes = replica.Uncaptured + _headStart;
        return (replica.SlotOut - _lastAt >= _settings.SnapshotSlots || bytes >= _settings.SnapshotBytes)
            // However large the state is, snapshots write at most twice the bytes that are executed between them, unless the heap has no
            // room for so long a log.
            && (_hasFiles || bytes >= Math.Min(_snapshot.Size / 2, Heap.Limit / 8));
    }

    private bool IsInUse(ReplicaStatus replica) =>
        Now <= _inUseUntil && _retention.Snapshot is null && replica.Uncaptured < MostUncaptured * _settings.SnapshotBytes;

    // The disks of today's voters may not hold what earlier voters decided (M3).
    private bool IsDueAsOthersVote(ReplicaStatus replica) =>
        _context.Membership.History.QuorumsFrom is var from && from > SavedSlot && replica.SlotOut >= from;

    private void OnCaptured(CapturedState captured)
    {
        _isTaking = false;
        if (_writer is not null || captured.SlotOut < SavedSlot) return; // another node sends a later snapshot, or has sent one
        _saveAgainAt = null;
        if (_isTakingExport)
        {
            Export(captured);
            return;
        }
        if (_partial is null && !IsBad) _retention.BeginSnapshot(_snapshot);
        else ReleaseRetained();
        // A rejected snapshot is never saved, so a faulty state machine is checked however large its state grows.
        var encode = _snapshot.Size <= SnapshotCheck.MaxBytes ? captured.EncodeChecked : null;
        Write(Job.Snapshot, NewSnapshot(captured.SlotOut), captured with { Encode = encode ?? captured.Encode });
        (_lastAt, _capturedAt, _headStart) = (captured.SlotOut, Now, 0);
    }

    // ---- to the disk ----

    // Records of an earlier attempt, even from before a restart, may still reach the disk.
    private long NextNumber => _number + 2;

    // A node never retains a snapshot while it has a partial one, so a place is always free.
    private SavedSnapshot NewSnapshot(long slotOut) => new(slotOut, 0, Math.Min(_settings.PageBytes, Array.MaxLength),
        Enumerable.Range(1, SavedSnapshot.MaxPlace).First(p => p != _snapshot.Place && p != (_retention.Snapshot ?? _partial)?.Place),
        NextNumber * SnapshotWriter.MaxChunks);

    private void Write(Job job, SavedSnapshot snapshot, object first) =>
        (_writer, _job, _mustSweep) = (StartWriter(snapshot, first), job, false);

    private IActorRef StartWriter(SavedSnapshot snapshot, object first)
    {
        _number = NextNumber;
        _hasTransfers |= !_retention.IsEmpty || _partial is not null;
        var record = _snapshot with { Transfers = _hasTransfers ? _retention.Save() with { Source = _source, Partial = _partial } : null };
        var writer = Context.ActorOf(Props.Create(typeof(SnapshotWriter), PersistenceId, record, snapshot, _number, _context.Store),
            $"writer-{_number}");
        writer.Forward(first);
        return writer;
    }

    private void StopWriting()
    {
        if (_writer is not null) Context.Stop(_writer);
        _writer = null;
    }

    // A chunk that the fetcher has from another node. The replica lacks decisions that are kept nowhere, so this snapshot comes before one
    // of its own.
    private void OnSent(SnapshotChunk chunk)
    {
        _fetchedAt = Now;
        if (chunk.Source != NodeId.None) _source = chunk.Source;
        if (chunk.Slot <= SavedSlot) Sender.Tell(new SnapshotKept(chunk.Slot, chunk.Size), Self);
        else if (_partial is { } partial && (chunk.Slot, chunk.Size) == (partial.SlotOut, partial.Size)
            && (chunk.Offset > 0 || chunk.Bytes.Length == partial.ChunkBytes))
        {
            if (IsDownloading) _writer.Forward(chunk);
            else Download(partial, chunk);
        }
        else if (chunk.Offset > 0) Sender.Tell(new SnapshotKept(chunk.Slot, 0), Self); // the chunks before it were given up
        else if (!(Now < _saveAgainAt))
        {
            ReleaseRetained();
            _partial = null;
            Download(_partial = NewSnapshot(chunk.Slot) with { Size = chunk.Size, ChunkBytes = chunk.Bytes.Length }, chunk);
        }
    }

    private void Download(SavedSnapshot snapshot, SnapshotChunk chunk)
    {
        StopWriting();
        Write(Job.Download, snapshot, chunk);
    }

    // The fetcher keeps nothing on disk, and may have restarted.
    private void RemindFetcher()
    {
        if (_source == NodeId.None) return;
        var snapshot = _partial ?? _snapshot;
        OwnFetcher.Tell(new TransferPending(_source, new SnapshotOffer(snapshot.SlotOut, snapshot.Size), _partial is not null), Self);
    }

    private void OnWritten(SnapshotWriter.Written written)
    {
        if (!Sender.Equals(_writer)) return; // this writer was given up, but had finished
        _writer = null;
        if (_job == Job.Sweep)
        {
            DeleteSnapshots(new SnapshotSelectionCriteria(_number - 1));
            AnswerRequests();
            return;
        }
        var (before, saved) = (_snapshot, written.Snapshot);
        if (_job == Job.Download)
        {
            _partial = null;
            OwnFetcher.Tell(new SnapshotKept(saved.SlotOut, saved.Size), Self);
        }
        if (written.LogBytes is { } logBytes) _retention.EndSnapshot(saved, logBytes);
        else ReleaseRetained();
        (_snapshot, _isUnreadable) = (saved, false);
        (_lastAt, _saveAgainAt) = (Math.Max(_lastAt, saved.SlotOut), null);
        OwnReplica.Tell(new SnapshotSaved(saved.SlotOut), Self);
        _context.Health.SnapshotProblem = null;
        AnswerRequests();
        DeleteSnapshots(new SnapshotSelectionCriteria(_number));
        if (before.Place > 0 && before != _retention.Snapshot)
            SnapshotStore.Tell(new DeleteSnapshots(before.ChunksOf(PersistenceId),
                new SnapshotSelectionCriteria((_number * SnapshotWriter.MaxChunks) - 1)), Self);
    }

    private void OnNotWritten(SnapshotWriter.NotWritten failed)
    {
        if (!Sender.Equals(_writer) && !Sender.Equals(_exporter)) return;
        if (failed.Cause.IsOutOfMemory()) ExceptionDispatchInfo.Throw(failed.Cause);
        if (Sender.Equals(_writer))
        {
            _writer = null;
            if (_job == Job.Download) (_partial, _mustSweep) = (null, true);
            if (_job == Job.Sweep)
            {
                _store.Failed("the data of a state transfer could not be deleted", failed.Cause);
                (_mustSweep, _sweepAgainAt) = (true, Now + SaveAgainAfter);
                AnswerRequests();
                return;
            }
        }
        ReleaseRetained(); // the disk may be full
        if (failed.Cause is FormatException)
        {
            Log.Error("node {0} received a snapshot of slot {1} that it cannot use: {2}", _context.Self,
                failed.SlotOut, failed.Cause.OneLine());
            return;
        }
        _saveAgainAt = Now + SaveAgainAfter;
        var what = $"the snapshot of slot {failed.SlotOut} could not be saved";
        var failure = new SnapshotFailedException($"{what}: {failed.Cause.OneLine()}", failed.Cause);
        foreach (var (caller, _) in _requests) caller.Tell(failure, Self);
        _requests.Clear();
        if (failed.Cause is not SnapshotFailedException)
        {
            _store.Failed(what, failed.Cause);
            return;
        }
        var problem = $"{failure.Message}; the node keeps serving, and its log grows until a release with a fix is deployed";
        if (_context.Health.SnapshotProblem is null) Log.Error(failed.Cause.InnerException, "node {0}: {1}", _context.Self, problem);
        _context.Health.SnapshotProblem = problem;
    }

    // ---- from the disk: to the replica beside it, and to other nodes that are far behind ----

    // What peers fetch. Its size is 0 if the state machine's files must be exported first, or are being exported.
    private SavedSnapshot Served => _retention.Snapshot ?? _snapshot;

    // The replica passes the question on where it no longer keeps the decisions.
    private void OnCatchUp(CatchUp wanted, IActorRef asker)
    {
        if (_retention.HasLogFrom(wanted.FromSlot))
        {
            Context.ActorOf(Props.Create(typeof(LogPageReader), PersistenceId, _context.Peers.Acceptor(_context.Self), wanted, asker));
            return;
        }
        if (Served.SlotOut > wanted.FromSlot && wanted.ReadsParts && !IsBad && Served.Size > 0) Offer(asker);
        else if (CanExport && wanted.ReadsParts) MakeWait(asker);
        else asker.Tell(new Decisions([]), Self);
    }

    private void OnMissing(LogPageReader.Missing missing)
    {
        if (_retention.HasLogFrom(missing.Request.FromSlot))
        {
            Log.Warning("node {0} cannot read slot {1} of the log that it retained for a state transfer; the transfer starts over",
                _context.Self, missing.Request.FromSlot);
            ReleaseRetained();
        }
        OnCatchUp(missing.Request, missing.Asker);
    }

    private void Offer(IActorRef asker)
    {
        if (asker.Equals(_replica))
            asker.Tell(new RestoreFrom(_snapshot.Size > 0 || SavedSlot > 1 ? new SnapshotOffer(SavedSlot, _snapshot.Size) : null), Self);
        else if (Served.Size > 0) asker.Tell(new SnapshotOffer(Served.SlotOut, Served.Size), Self);
        else if (CanExport) MakeWait(asker);
    }

    private bool CanExport => _hasFiles && _partial is null;

    // The application's own files are not to be fetched, so a snapshot of them is made.
    private void MakeWait(IActorRef fetcher)
    {
        if (_waiting.Contains(fetcher)) return;
        _waiting.Add(fetcher);
        TellToWait(fetcher);
    }

    private void TellToWait(IActorRef fetcher) => fetcher.Tell(new SnapshotOffer(SavedSlot, 0), Self);

    private void Export(CapturedState captured)
    {
        if (_partial is not null) return;
        var snapshot = NewSnapshot(captured.SlotOut);
        _retention.OnExport(snapshot, Now);
        _exporter = StartWriter(snapshot, new SnapshotWriter.Export(captured));
    }

    private void OnExported(SavedSnapshot snapshot)
    {
        _retention.OnExport(snapshot, Now);
        (_exporter, _mustSweep, _context.Health.SnapshotProblem) = (null, true, null); // the sweep's record makes it survive a restart
        foreach (var fetcher in _waiting) Offer(fetcher);
        _waiting.Clear();
    }

    private void OnFetchSnapshot(FetchSnapshot fetch)
    {
        if (_replica is null) return;
        var isPeer = !Sender.Equals(_replica);
        var snapshot = isPeer ? Served : _snapshot;
        if (isPeer && snapshot.Size > 0) _retention.OnFetch(fetch, snapshot, Now);
        // Another snapshot has taken the place, so the transfer starts over.
        if (snapshot.SlotOut != fetch.Slot || !snapshot.HasChunkAt(fetch.Offset)) Offer(Sender);
        else
        {
            if (isPeer) _inUseUntil = Now + InUse;
            Context.ActorOf(Props.Create(typeof(ChunkReader), PersistenceId, snapshot, fetch.Offset, Sender));
        }
    }

    private void OnUnread(ChunkReader.Unread unread)
    {
        if (unread.Cause.IsOutOfMemory()) ExceptionDispatchInfo.Throw(unread.Cause);
        if (unread.Of == _retention.Snapshot)
        {
            Log.Warning("node {0} cannot read the snapshot that it retained for a state transfer, so the transfer starts over: {1}",
                _context.Self, unread.Cause.OneLine());
            ReleaseRetained();
        }
        if (unread.Of != _snapshot) Offer(unread.Asker);
        else if (unread.Asker.Equals(_replica)) unread.Asker.Tell(new SnapshotUnread(unread.Cause), Self);
        else if (_replica is not null) // else the chunk was for the replica, which has stopped for want of it
        {
            // The replica has that state and more, so a new snapshot takes the place of the one that cannot be read.
            if (!_isUnreadable)
                Log.Error("node {0} cannot read its snapshot, and will save a new one: {1}", _context.Self, unread.Cause.OneLine());
            _isUnreadable = true;
            unread.Asker.Tell(new Decisions([]), Self);
        }
    }

    // ---- the data of state transfers that have ended ----

    private void TrimTransfers(ReplicaStatus replica)
    {
        _mustSweep |= _retention.Trim(replica.SnapshotDueAt, Now);
        if (_retention.IsOverLimit)
        {
            Log.Warning("node {0} has retained more than {1} bytes of log for a state transfer, and gives it up; if the receiver is "
                + "running, it is slower than the writes, so reduce the write rate until it has caught up", _context.Self,
                _retention.MaxLogBytes);
            ReleaseRetained();
        }
        if (_exporter is not null && _retention.Snapshot is null) ReleaseRetained();
        if (_partial?.SlotOut <= replica.SlotOut && !IsDownloading) (_partial, _mustSweep) = (null, true);
        if (_mustSweep && !_isTaking && _writer is null && Now >= _sweepAgainAt)
            Write(Job.Sweep, NewSnapshot(SavedSlot), new SnapshotWriter.Sweep());
    }

    private void ReleaseRetained()
    {
        _mustSweep |= _retention.Release();
        _waiting.Clear(); // they ask again, or ask another node
        if (_exporter is not null) Context.Stop(_exporter);
        _exporter = null;
    }

    // ---- what the acceptor may forget (A3) ----

    private void OnProgress(Progress peer)
    {
        if (peer.From == _context.Self) return;
        _peers[peer.From] = peer.SnapshotSlot;
        _retention.OnProgress(peer, Math.Max(SavedSlot, _executed - _settings.Window), Now);
        TruncateCovered();
    }

    private void TruncateCovered()
    {
        var covered = Covered();
        if (covered <= _truncatedBelow) return;
        _truncatedBelow = covered;
        _link.Tell(_context.Self, "acceptor", _context.Peers.Acceptor(_context.Self), new Truncate(covered));
    }

    /// <summary>
    /// The local acceptor must keep this slot and later ones. Lower slots are in this node's own snapshot, so this disk still has them if
    /// all others are lost.
    /// </summary>
    protected virtual long Kept => SavedSlot;

    // The highest slot such that the nodes whose snapshots hold every slot below it make up a quorum of both phases, in each configuration
    // from there on. So every later quorum has one of them. The replica has to know who votes there: it does not for a slot that it has not
    // reached, nor for one from before the snapshot that it began with.
    private long Covered()
    {
        var covering = new HashSet<NodeId>();
        foreach (var (node, saved) in _peers.Append(new(_context.Self, SavedSlot)).OrderByDescending(s => s.Value))
        {
            covering.Add(node);
            var slot = Math.Min(saved, Kept);
            if (slot <= _executed && _context.Membership.History.IsWholeFrom(slot)
                && _context.Membership.History.From(slot).All(c => c.IsKeptBy(covering))) return slot;
        }
        return 1;
    }
}
