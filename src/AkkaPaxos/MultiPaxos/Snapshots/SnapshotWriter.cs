using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Writes one snapshot to the store: chunk by chunk, and then the record that makes it count. It is either the state of the replica beside
/// it (<see cref="CapturedState"/>), which is encoded meanwhile, or comes from another node (<see cref="SnapshotChunk"/>). Where the
/// application's own files hold the state, there is only the record.
/// </summary>
/// <remarks>
/// At any moment the store holds one whole snapshot that counts. A store may do late what it did not confirm, so an earlier try's record
/// may still appear. Therefore the record that counts is saved once more, under a higher number, before that try's chunks are deleted. The
/// writer tells its parent <see cref="Written"/> or <see cref="NotWritten"/>, and stops.
/// </remarks>
internal sealed class SnapshotWriter : UntypedActor
{
    /// <summary>The snapshot is whole, and on disk.</summary>
    internal sealed record Written(SavedSnapshot Snapshot) : INodeMessage;

    /// <summary>
    /// The disk failed, the state machine did (<see cref="SnapshotFailedException"/>), or another node sent an invalid snapshot
    /// (<see cref="FormatException"/>).
    /// </summary>
    internal sealed record NotWritten(long SlotOut, Exception Cause) : INodeMessage;

    // Longer than a busy disk takes for a chunk.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    // The chunks of a try are numbered from a multiple of this on: a snapshot has fewer.
    private const long MostChunks = 1L << 20;

    private readonly string _replica;
    private readonly SavedSnapshot _counts;
    private readonly long _try;
    private readonly int _chunkBytes;
    private readonly StoreWatch _watch;
    private readonly IActorRef _store = PersistencePlugins.SnapshotStoreOf(Context.System);
    private SavedSnapshot _snapshot = SavedSnapshot.None; // the one that is written
    private IEnumerator<ReadOnlyMemory<byte>>? _own; // the chunks, where the state is its own replica's
    private StateStreamCheck? _sent; // of the chunks, where another node sends them
    private IActorRef _fetcher = ActorRefs.Nobody;
    private ReadOnlyMemory<byte> _chunk; // on its way to the disk
    private long _kept; // bytes that are on disk
    private bool _isBusy; // the store has not answered
    private bool _mayCount; // the record that makes the snapshot count is on its way to the disk

    /// <param name="replica">The persistence id of the replica whose state it is.</param>
    /// <param name="counts">The snapshot that counts meanwhile.</param>
    /// <param name="number">
    /// The number of its first record; the second has the next one. It is at least 2 above the number that the store was last given.
    /// </param>
    /// <param name="chunkBytes">Bytes of a chunk, where the state is its own replica's.</param>
    /// <param name="watch">Is told how the store does.</param>
    public SnapshotWriter(string replica, SavedSnapshot counts, long number, long chunkBytes, StoreWatch watch) =>
        (_replica, _counts, _try, _chunkBytes, _watch) = (replica, counts, number, (int)Math.Min(chunkBytes, Array.MaxLength), watch);

    private DateTimeOffset Now => Context.System.Scheduler.Now;

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CapturedState m: Begin(m); break;
            case SnapshotChunk m: OnSent(m); break;
            case DeleteSnapshotsSuccess: OnCleared(); break;
            case DeleteSnapshotsFailure m: Fail(m.Cause); break;
            case SaveSnapshotSuccess m: OnSaved(m.Metadata); break;
            case SaveSnapshotFailure m: Fail(m.Cause); break;
            default: Unhandled(message); break;
        }
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        if (_isBusy) _watch.Stops();
        _own?.Dispose();
    }

    private void Begin(CapturedState captured)
    {
        _own = Chunks(captured).GetEnumerator();
        Begin(captured.SlotOut, 0, _chunkBytes);
    }

    // As an iterator, so that the state is encoded only once the store has room for the first chunk.
    private IEnumerable<ReadOnlyMemory<byte>> Chunks(CapturedState captured)
    {
        var parts = captured.Encode();
        foreach (var chunk in captured.IsInFiles ? parts : StateStream.Chunks(parts, _chunkBytes)) yield return chunk;
    }

    private void OnSent(SnapshotChunk sent)
    {
        _fetcher = Sender;
        if (_isBusy) return; // the chunk that is being written, repeated
        if (_sent is null)
        {
            (_sent, _chunk) = (new StateStreamCheck(sent.Size), sent.Bytes);
            Begin(sent.Slot, sent.Size, sent.Bytes.Length);
        }
        else if (sent.Offset != _kept) TellKept();
        else if (sent.Bytes.Length != Math.Min(_snapshot.ChunkBytes, _snapshot.Size - _kept))
            Fail(new FormatException($"its chunk at byte {_kept} differs in size from the first"));
        else Save(sent.Bytes);
    }

    private void TellKept() => _fetcher.Tell(new SnapshotKept(_snapshot.SlotOut, _kept), Context.Parent);

    // ---- in turn: the record that counts, once more; clear the place; chunk after chunk; the new record ----

    private void Begin(long slotOut, long size, long chunkBytes)
    {
        _snapshot = new SavedSnapshot(slotOut, size, chunkBytes, _counts.Place == 1 ? 2 : 1, _try * MostChunks);
        SaveRecord(_try, _counts);
    }

    private void OnCleared()
    {
        Answered();
        if (_own is null) Save(_chunk);
        else SaveNext();
    }

    private void SaveNext()
    {
        bool isThere;
        try
        {
            isThere = _own!.MoveNext();
        }
        catch (Exception e) // ReplicatedState has classified it
        {
            Fail(e);
            return;
        }
        if (isThere) Save(_own.Current);
        else SaveWhole();
    }

    private void Save(ReadOnlyMemory<byte> chunk)
    {
        _chunk = chunk;
        var number = _snapshot.NumberOf(_kept);
        Ask(new SaveSnapshot(new SnapshotMetadata(_snapshot.ChunksOf(_replica), number, Now.UtcDateTime),
            new SavedChunk(_snapshot.SlotOut, _kept, chunk)));
    }

    private void SaveWhole()
    {
        _snapshot = _snapshot with { Size = _kept };
        _mayCount = true;
        SaveRecord(_try + 1, _snapshot);
    }

    private void SaveRecord(long number, SavedSnapshot record) =>
        Ask(new SaveSnapshot(new SnapshotMetadata(_replica, number, Now.UtcDateTime), record));

    private void OnSaved(SnapshotMetadata saved)
    {
        Answered();
        if (saved.PersistenceId != _replica) OnChunkSaved();
        else if (saved.SequenceNr == _try)
            Ask(new DeleteSnapshots(_snapshot.ChunksOf(_replica), new SnapshotSelectionCriteria(_snapshot.FirstChunk - 1)));
        else
        {
            Context.Parent.Tell(new Written(_snapshot), Self);
            Context.Stop(Self);
        }
    }

    private void OnChunkSaved()
    {
        _kept += _chunk.Length;
        _sent?.Add(_chunk.Span);
        _chunk = default;
        if (_sent is null) SaveNext();
        else if (_kept < _snapshot.Size) TellKept();
        else if (_sent.IsRight) SaveWhole();
        else Fail(new FormatException("checksum mismatch"));
    }

    private void Ask(object request)
    {
        _isBusy = true;
        _watch.Asked("the snapshot store", Patience, Now);
        _store.Tell(request, Self);
    }

    private void Answered()
    {
        _isBusy = false;
        _watch.Answered(Now);
    }

    private void Fail(Exception cause)
    {
        // The disk may be full, so the chunks go at once, unless their record may have come to the disk.
        if (_kept > 0 && !_mayCount)
            _store.Tell(new DeleteSnapshots(_snapshot.ChunksOf(_replica), new SnapshotSelectionCriteria(_snapshot.NumberOf(_kept))),
                Context.Parent);
        Context.Parent.Tell(new NotWritten(_snapshot.SlotOut, cause), Self);
        Context.Stop(Self);
    }
}
