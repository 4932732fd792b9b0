using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Writes one snapshot to the store: chunk by chunk, and then the record that makes it count. Its first message selects the job: the local
/// replica's state (<see cref="CapturedState"/>), a peer's snapshot (<see cref="SnapshotChunk"/>), an <see cref="Export"/> or a
/// <see cref="Sweep"/>. If the state machine's own files hold the state, there is only the record.
/// </summary>
/// <remarks>
/// At any moment the store holds one whole snapshot that counts. A store may do late what it did not confirm, so an earlier attempt's
/// record may still appear. Therefore the record that counts is saved again, under a higher number, before anything is deleted. The writer
/// sends its parent <see cref="Written"/> or <see cref="NotWritten"/>, and stops.
/// </remarks>
/// <param name="replica">The persistence id of the replica whose state it is.</param>
/// <param name="counts">The record of the snapshot that counts meanwhile. Nothing that it refers to is deleted.</param>
/// <param name="snapshot">The snapshot to write. If it is numbered for an earlier attempt, it is a download that is resumed.</param>
/// <param name="number">
/// The number of its first record; the second has the next one. It is at least 2 above the number that the store was last given.
/// </param>
/// <param name="watch">Is notified of the calls to the store.</param>
internal sealed class SnapshotWriter(string replica, SavedSnapshot counts, SavedSnapshot snapshot, long number, StoreWatch watch)
    : UntypedActor
{
    /// <summary>Writes a state for peers only. It gets no record, so the node's own snapshots can be written meanwhile.</summary>
    internal sealed record Export(CapturedState State) : INodeMessage;

    /// <summary>Only saves the record that counts, and deletes what it does not refer to.</summary>
    internal sealed record Sweep : INodeMessage;

    /// <summary>The job is done.</summary>
    /// <param name="Snapshot">The snapshot.</param>
    /// <param name="LogBytes">The size of the log that was retained with it; null if the replica did not have all of that log.</param>
    internal sealed record Written(SavedSnapshot Snapshot, long? LogBytes) : INodeMessage;

    /// <summary>
    /// The disk failed, the state machine did (<see cref="SnapshotFailedException"/>), or another node sent an invalid snapshot
    /// (<see cref="FormatException"/>).
    /// </summary>
    internal sealed record NotWritten(long SlotOut, Exception Cause) : INodeMessage;

    /// <summary>The chunks of an attempt are numbered from its number times this, which exceeds the chunks of any snapshot.</summary>
    public const long MaxChunks = 1L << 20;

    /// <summary>The configured class of the plugin that has finished with a chunk's bytes when it acknowledges them.</summary>
    public const string CopyingStore = "AkkaPaxos.Journal.SqliteSnapshotStore, AkkaPaxos";

    // Longer than a busy disk takes for a chunk.
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(5);

    private readonly IActorRef _store = PersistencePlugins.SnapshotStoreOf(Context.System);
    private readonly SavedSnapshot _snapshot = snapshot;
    private Action<object>? _onReply;                 // continues the job; null unless the store is being waited for
    private IEnumerator<ReadOnlyMemory<byte>>? _own;  // the chunks of the local replica's state
    private Action<Decisions>? _onDecisions;          // null unless the replica is being waited for
    private long? _logBytes = 0;
    private StateStreamCheck? _check;                 // of a peer's chunks
    private IActorRef _fetcher = ActorRefs.Nobody;
    private long _kept;                               // bytes that are on disk
    private bool _mayCount;                           // the record that makes the snapshot count is on its way to the disk

    private DateTimeOffset Now => Context.System.Scheduler.Now;

    private bool IsResumed => _snapshot.FirstChunk != number * MaxChunks;

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CapturedState m: Begin(m, Sender); break;
            case Export m: Prepare(OwnPlace, () => SaveChunks(m.State, Finish)); break;
            case Sweep: Prepare(Unreferenced, Finish); break;
            case SnapshotChunk m: OnSent(m); break;
            case Decisions m when _onDecisions is { } next: next(m); break;
            case Decisions: _logBytes = null; break; // the replica has restarted
            case DeleteSnapshotsFailure m: Fail(m.Cause); break;
            case SaveSnapshotFailure m: Fail(m.Cause); break;
            case DeleteSnapshotsSuccess or SaveSnapshotSuccess or LoadSnapshotResult or LoadSnapshotFailed when _onReply is { } next:
                _onReply = null;
                watch.Answered(Now);
                next(message);
                break;
            default: Unhandled(message); break;
        }
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        if (_onReply is not null) watch.Stops();
        _own?.Dispose();
    }

    // ---- every job: save the record that counts again, then make room ----

    private void Prepare(IEnumerable<DeleteSnapshots> deletions, Action then)
    {
        var left = new Queue<DeleteSnapshots>(deletions);
        Save(replica, number, counts, DeleteNext);

        void DeleteNext()
        {
            if (left.TryDequeue(out var deletion)) Ask(deletion, _ => DeleteNext());
            else then();
        }
    }

    private DeleteSnapshots[] OwnPlace => [new(_snapshot.ChunksOf(replica), new SnapshotSelectionCriteria(_snapshot.FirstChunk - 1))];

    private IEnumerable<DeleteSnapshots> Unreferenced => counts.Transfers is not { } transfers ? OwnPlace :
    [
        .. OwnPlace,
        .. Enumerable.Range(1, SavedSnapshot.MaxPlace)
            .Except([_snapshot.Place, counts.Place, transfers.Retained?.Place ?? 0, transfers.Partial?.Place ?? 0])
            .Select(place => new DeleteSnapshots(
                (counts with { Place = place }).ChunksOf(replica), new SnapshotSelectionCriteria((number * MaxChunks) - 1))),
        new(SavedDecisions.PersistenceId(replica),
            new SnapshotSelectionCriteria(transfers.LogFrom > 0 ? transfers.LogFrom - 1 : long.MaxValue)),
    ];

    // ---- the local replica's state ----

    private void Begin(CapturedState captured, IActorRef from) => Prepare(Unreferenced, () =>
    {
        var first = counts.Transfers is { LogFrom: > 0 } transfers ? Math.Max(transfers.LogFrom, counts.SlotOut) : captured.SlotOut;
        SaveLog(from, first, () => SaveChunks(captured, SaveRecord));
    });

    // The replica forgets these decisions once the snapshot counts, and the receivers of a state transfer still need them.
    private void SaveLog(IActorRef from, long slot, Action then)
    {
        _onDecisions = null;
        if (slot >= _snapshot.SlotOut) _logBytes ??= 0;
        if (slot >= _snapshot.SlotOut || _logBytes is null)
        {
            then();
            return;
        }
        from.Tell(new CatchUp(slot), Self);
        _onDecisions = decisions =>
        {
            _onDecisions = null;
            Decision[] page = [.. decisions.Entries.TakeWhile(d => d.Slot < _snapshot.SlotOut)];
            _logBytes = page.Length == 0 ? null : _logBytes + page.Sum(decision => decision.EncodedSize());
            if (page.Length == 0) then();
            else Save(SavedDecisions.PersistenceId(replica), slot, new SavedDecisions(page), () => SaveLog(from, page[^1].Slot + 1, then));
        };
    }

    private void SaveChunks(CapturedState captured, Action then)
    {
        bool hasNext;
        try
        {
            _own ??= (captured.IsInFiles ? captured.Encode()
                : StateStream.Chunks(captured.Encode(), (int)_snapshot.ChunkBytes, reusesBuffer: StoreCopiesChunks())).GetEnumerator();
            hasNext = _own.MoveNext();
        }
        catch (Exception e) // ReplicatedState has classified it
        {
            Fail(e);
            return;
        }
        if (hasNext) SaveChunk(_own.Current, () => SaveChunks(captured, then));
        else then();
    }

    // Another plugin may keep a chunk that it has acknowledged. A write that fails or times out ends the job, so its chunk stays intact.
    private static bool StoreCopiesChunks()
    {
        var (config, plugin) = (Context.System.Settings.Config, PersistencePlugins.Of(Context.System).Snapshots);
        if (plugin.Length == 0) plugin = config.GetString("akka.persistence.snapshot-store.plugin");
        return !string.IsNullOrEmpty(plugin) && config.GetString($"{plugin}.class") == CopyingStore;
    }

    // ---- a peer's snapshot ----

    private void OnSent(SnapshotChunk sent)
    {
        _fetcher = Sender;
        if (_onReply is not null) return; // a repeated chunk
        if (_check is null)
        {
            _check = new StateStreamCheck(_snapshot.Size);
            Prepare(Unreferenced, IsResumed ? () => FindEnd(() => Receive(sent)) : () => Receive(sent));
        }
        else Receive(sent);
    }

    private void Receive(SnapshotChunk sent)
    {
        if (sent.Offset != _kept) TellKept();
        else if (sent.Bytes.Length != Math.Min(_snapshot.ChunkBytes, _snapshot.Size - _kept))
            Fail(new FormatException($"its chunk at byte {_kept} differs in size from the first"));
        else
            SaveChunk(sent.Bytes, () =>
            {
                if (!IsResumed) _check!.Add(sent.Bytes.Span);
                if (_kept < _snapshot.Size) TellKept();
                else Verify(IsResumed ? 0 : _kept);
            });
    }

    private void TellKept() => _fetcher.Tell(new SnapshotKept(_snapshot.SlotOut, _kept), Context.Parent);

    // Chunks are saved one after the other, so the last one shows how many there are. The final chunk is always received again, because
    // that completes the snapshot.
    private void FindEnd(Action then) => LoadChunk(_snapshot.Size - 1, last =>
    {
        if (last is not null) _kept = last.Offset + (last.Offset + last.Bytes.Length < _snapshot.Size ? last.Bytes.Length : 0);
        then();
    });

    // A resumed download is read back at the end, so that an interruption costs no pass over the earlier chunks.
    private void Verify(long offset)
    {
        if (offset < _snapshot.Size)
            LoadChunk(offset, chunk =>
            {
                if (chunk?.Offset != offset) Fail(new FormatException($"its chunk at byte {offset} is missing from the disk, or damaged"));
                else
                {
                    _check!.Add(chunk.Bytes.Span);
                    Verify(offset + _snapshot.ChunkBytes);
                }
            });
        else if (_check!.IsRight) SaveRecord();
        else Fail(new FormatException("checksum mismatch"));
    }

    // Loads the last chunk of this snapshot that starts at or before a byte; null if there is none, or it cannot be read.
    private void LoadChunk(long offset, Action<SavedChunk?> then)
    {
        var highest = _snapshot.NumberOf(offset);
        Ask(new LoadSnapshot(_snapshot.ChunksOf(replica), new SnapshotSelectionCriteria(highest), highest), reply =>
            then(reply is LoadSnapshotResult { Snapshot: { Snapshot: SavedChunk chunk } found }
                && found.Metadata.SequenceNr >= _snapshot.FirstChunk ? chunk : null));
    }

    // ---- the store ----

    private void SaveChunk(ReadOnlyMemory<byte> chunk, Action then) =>
        Save(_snapshot.ChunksOf(replica), _snapshot.NumberOf(_kept), new SavedChunk(_snapshot.SlotOut, _kept, chunk), () =>
        {
            _kept += chunk.Length;
            then();
        });

    private void SaveRecord()
    {
        var transfers = counts.Transfers is not { } before ? null
            : _check is not null ? before with { Partial = null }
            : _logBytes is { } bytes ? before with { LogBytes = before.LogBytes + bytes }
            : new SavedTransfers { Source = before.Source, Partial = before.Partial };
        _mayCount = true;
        Save(replica, number + 1, _snapshot with { Size = _kept, Transfers = transfers }, Finish);
    }

    private void Save(string persistenceId, long sequenceNr, IPaxosRecord record, Action then) =>
        Ask(new SaveSnapshot(new SnapshotMetadata(persistenceId, sequenceNr, Now.UtcDateTime), record), _ => then());

    private void Ask(object request, Action<object> onReply)
    {
        _onReply = onReply;
        watch.Asked("the snapshot store", StoreTimeout, Now);
        _store.Tell(request, Self);
    }

    private void Finish()
    {
        Context.Parent.Tell(new Written(_snapshot with { Size = _kept }, _logBytes), Self);
        Context.Stop(Self);
    }

    private void Fail(Exception cause)
    {
        // The disk may be full, so the chunks go at once, unless a record may refer to them. A download's record does: if it were resumed
        // after a restart, a late deletion could damage a snapshot that counts. The parent sweeps those.
        if (_kept > 0 && !_mayCount && _check is null)
            _store.Tell(new DeleteSnapshots(_snapshot.ChunksOf(replica), new SnapshotSelectionCriteria(_snapshot.NumberOf(_kept))),
                Context.Parent);
        Context.Parent.Tell(new NotWritten(_snapshot.SlotOut, cause), Self);
        Context.Stop(Self);
    }
}
