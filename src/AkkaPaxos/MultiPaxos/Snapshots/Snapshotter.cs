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
/// the application keeps its own files, a snapshot is a checkpoint of them plus a record; a full snapshot is created when a peer requests
/// one.
/// </remarks>
public class Snapshotter : UntypedPersistentActor, IWithTimers
{
    // A snapshot that could not be saved is tried again after so long, as trying does not empty a full disk.
    private static readonly TimeSpan SaveAgainAfter = TimeSpan.FromSeconds(10);
    // After so long without a chunk from another node, a snapshot of the replica beside it may take the place.
    private static readonly TimeSpan FetchPatience = TimeSpan.FromSeconds(10);
    // For so long after another node asked for a chunk, the snapshotter takes the snapshot to be in use. The next one waits for that until
    // so many times the bytes are executed after which it is due.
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
    private long _fetchedSlot;               // the slot of that snapshot, where another node sends it; else 0
    private TimeSpan _fetchedAt;             // when its last chunk came
    private IActorRef? _replica;             // the replica that runs beside it
    private bool _isTaking;                  // the replica is asked for its state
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

    /// <summary>The snapshotter of a node.</summary>
    public Snapshotter(RoleContext context)
    {
        (_context, _settings) = (context, context.Settings);
        _link = new RoleLink(Context, context, "snapshotter");
        _store = new RoleJournal(Context, context);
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

    /// <summary>A writer or reader that fails is a bug, and the snapshotter restarts from what is on disk.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case Akka.Persistence.SnapshotOffer m
                when ReplicaSnapshot.InTodaysForm(m.Snapshot, m.Metadata.SequenceNr) is SavedSnapshot saved:
                (_snapshot, _number) = (saved, m.Metadata.SequenceNr);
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
            case CheckpointLost: (_snapshot, _lastAt) = (_snapshot with { SlotOut = 1 }, 1); break;
            case SnapshotChunk m: OnSent(m); break;
            case SnapshotWriter.Written m: OnWritten(m.Snapshot); break;
            case SnapshotWriter.NotWritten m: OnNotWritten(m); break;
            case CatchUp m: OnCatchUp(m); break;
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
        Offer(Sender);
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
        _waiting.Clear();
    }

    // ---- a snapshot is due ----

    private void OnTick()
    {
        TickLater();
        if (_fetchedSlot > 0 && Now - _fetchedAt > FetchPatience) StopWriting();
        foreach (var fetcher in _waiting) TellToWait(fetcher);
        OwnReplica.Tell(GetReplicaStatus.Instance, Self);
    }

    private void OnReplicaStatus(ReplicaStatus replica)
    {
        Attend(Sender);
        (_executed, _hasFiles) = (Math.Max(_executed, replica.SlotOut), replica.HasFiles);
        if (_context.Membership.Members.Count == 1) TruncateCovered(); // no peer's report will ever give the occasion
        // This actor may have ended before it told. A change of the members waits until replicas report the snapshot (M3).
        if (replica.SnapshotSlot < SavedSlot) Sender.Tell(new SnapshotSaved(SavedSlot), Self);
        if (_isTaking || _writer is not null || (Now < _saveAgainAt && _requests.Count == 0)) return;
        var isDue = (IsDue(replica) && !IsInUse(replica)) || IsDueAsOthersVote(replica) || _saveAgainAt is not null || _requests.Count > 0;
        if (!IsBad && _waiting.Count == 0 && (replica.SlotOut <= SavedSlot || !isDue)) return;
        _isTaking = true;
        Sender.Tell(_waiting.Count > 0 ? CaptureState.Whole : CaptureState.Instance, Self);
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

    // Another node that fetches the snapshot would have to begin anew with a newer one, and under load would never catch up.
    private bool IsInUse(ReplicaStatus replica) => Now <= _inUseUntil && replica.Uncaptured < MostUncaptured * _settings.SnapshotBytes;

    // The disks of today's voters may not hold what earlier voters decided (M3).
    private bool IsDueAsOthersVote(ReplicaStatus replica) =>
        _context.Membership.History.QuorumsFrom is var from && from > SavedSlot && replica.SlotOut >= from;

    private void OnCaptured(CapturedState captured)
    {
        _isTaking = false;
        if (_writer is not null || captured.SlotOut < SavedSlot) return; // another node sends a later snapshot, or has sent one
        // A rejected snapshot is never saved, so a faulty state machine is checked however large its state grows.
        var encode = _snapshot.Size <= SnapshotCheck.MaxBytes ? captured.EncodeChecked : null;
        Write(captured with { Encode = encode ?? captured.Encode });
        (_lastAt, _capturedAt, _headStart, _saveAgainAt) = (captured.SlotOut, Now, 0, null);
    }

    // ---- to the disk ----

    private void Write(object first)
    {
        _number += 2; // records of an earlier try, be it before a restart, may still come to the disk
        _writer = Context.ActorOf(Props.Create(typeof(SnapshotWriter), PersistenceId, _snapshot, _number,
            _settings.PageBytes, _context.Store), $"writer-{_number}");
        _writer.Forward(first);
    }

    private void StopWriting()
    {
        if (_writer is not null) Context.Stop(_writer);
        (_writer, _fetchedSlot) = (null, 0);
    }

    // A chunk that the fetcher has from another node. The replica lacks decisions that are kept nowhere, so this snapshot comes before one
    // of its own.
    private void OnSent(SnapshotChunk chunk)
    {
        if (chunk.Slot <= SavedSlot) Sender.Tell(new SnapshotKept(chunk.Slot, chunk.Size), Self);
        else if (chunk.Slot == _fetchedSlot) _writer.Forward(chunk);
        else if (chunk.Offset > 0) Sender.Tell(new SnapshotKept(chunk.Slot, 0), Self); // the chunks before it were given up
        else if (!(Now < _saveAgainAt))
        {
            StopWriting();
            Write(chunk);
            _fetchedSlot = chunk.Slot;
        }
        _fetchedAt = Now;
    }

    private void OnWritten(SavedSnapshot saved)
    {
        if (!Sender.Equals(_writer)) return; // this writer was given up, but had finished
        if (_fetchedSlot > 0) _context.Peers.Fetcher(_context.Self).Tell(new SnapshotKept(saved.SlotOut, saved.Size), Self);
        var before = _snapshot;
        (_snapshot, _isUnreadable, _writer, _fetchedSlot) = (saved, false, null, 0);
        (_lastAt, _saveAgainAt) = (Math.Max(_lastAt, saved.SlotOut), null);
        OwnReplica.Tell(new SnapshotSaved(saved.SlotOut), Self);
        _context.Health.SnapshotProblem = null;
        AnswerRequests();
        if (saved.Size > 0) OfferToWaiting();
        DeleteSnapshots(new SnapshotSelectionCriteria(_number));
        if (before.Place > 0)
            SnapshotStore.Tell(new DeleteSnapshots(before.ChunksOf(PersistenceId), new SnapshotSelectionCriteria(saved.FirstChunk - 1)),
                Self);
    }

    private void OnNotWritten(SnapshotWriter.NotWritten failed)
    {
        if (!Sender.Equals(_writer)) return;
        if (failed.Cause.IsOutOfMemory()) ExceptionDispatchInfo.Throw(failed.Cause);
        (_writer, _fetchedSlot) = (null, 0);
        _waiting.Clear(); // they ask another node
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

    // The replica passes the question on where it no longer keeps the decisions.
    private void OnCatchUp(CatchUp wanted)
    {
        if (SavedSlot > wanted.FromSlot && wanted.ReadsParts && !IsBad && _snapshot.Size > 0) Offer(Sender);
        else if (_hasFiles && wanted.ReadsParts) MakeWait(Sender);
        else Sender.Tell(new Decisions([]), Self);
    }

    private void Offer(IActorRef asker)
    {
        var offer = _snapshot.Size > 0 || SavedSlot > 1 ? new SnapshotOffer(SavedSlot, _snapshot.Size) : null;
        if (asker.Equals(_replica)) asker.Tell(new RestoreFrom(offer), Self);
        else if (offer is { Size: > 0 }) asker.Tell(offer, Self);
        else if (_hasFiles) MakeWait(asker);
    }

    // The application's own files are not to be fetched, so a snapshot of them is made.
    private void MakeWait(IActorRef fetcher)
    {
        if (_waiting.Contains(fetcher)) return;
        _waiting.Add(fetcher);
        TellToWait(fetcher);
    }

    private void TellToWait(IActorRef fetcher) => fetcher.Tell(new SnapshotOffer(SavedSlot, 0), Self);

    private void OfferToWaiting()
    {
        if (_waiting.Count > 0) _inUseUntil = Now + InUse;
        foreach (var fetcher in _waiting) Offer(fetcher);
        _waiting.Clear();
    }

    private void OnFetchSnapshot(FetchSnapshot fetch)
    {
        if (_replica is null) return;
        // A newer snapshot has taken the place, so whoever fetches has to start anew.
        if (_snapshot.SlotOut != fetch.Slot || !_snapshot.HasChunkAt(fetch.Offset)) Offer(Sender);
        else
        {
            if (!Sender.Equals(_replica)) _inUseUntil = Now + InUse;
            Context.ActorOf(Props.Create(typeof(ChunkReader), PersistenceId, _snapshot, fetch.Offset, Sender));
        }
    }

    private void OnUnread(ChunkReader.Unread unread)
    {
        if (unread.Cause.IsOutOfMemory()) ExceptionDispatchInfo.Throw(unread.Cause);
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

    // ---- what the acceptor may forget (A3) ----

    private void OnProgress(Progress peer)
    {
        if (peer.From == _context.Self) return;
        _peers[peer.From] = peer.SnapshotSlot;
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
