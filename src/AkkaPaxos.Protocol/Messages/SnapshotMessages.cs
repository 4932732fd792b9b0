using System.Collections.Immutable;
using System.ComponentModel;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

// The messages of replicas that are behind, and of snapshots; Messages.cs has the others. Each node has a replica, a fetcher and a
// snapshotter. Messages for another node go to its replica, which answers most of them; its fetcher and its snapshotter answer whoever
// asked.
//
//   Fetcher1     Replica2    Fetcher2, Snapshotter2
//     |-Progress--->|-Progress->|                    again and again: the replica compares checksums (R3), the fetcher looks
//     |             |           |                    who is ahead, the snapshotter what the acceptor may forget (Truncate)
//     |-CatchUp---->|           |
//     |<-Decisions--|           |
//     |-Decisions-->Replica1    |                    which answers CaughtUp, with how far they led
//     |             |           |                    or, where replica 2 no longer keeps the decisions:
//     |-CatchUp---->|-CatchUp-->|
//     |<------SnapshotOffer-----|
//     |------FetchSnapshot----->|                    read from the disk there
//     |<------SnapshotChunk-----|
//     |-SnapshotChunk--->Snapshotter1                written to the disk here, and so on with the next chunk
//     |<-SnapshotKept----|
//     |-CatchUp---->|-CatchUp-->|                    once replica 1 has loaded the snapshot
//     |<--------Decisions-------|                    from the log that snapshotter 2 has retained on disk meanwhile
//
//   Replica1   Snapshotter1
//     |-GetState------>|                             when the replica starts, or when a snapshot is on disk that is
//     |<-RestoreFrom---|                             ahead of it (SnapshotSaved)
//     |-FetchSnapshot->|
//     |<-SnapshotChunk-|                             and so on with the next chunk
//     |<-CaptureState--|                             a snapshot is due
//     |-CapturedState->|                             encode a chunk, write, fsync, and so on
//     |<-SnapshotSaved-|                             the replica forgets decisions
//
//   Replica1   Acceptor1
//     |-Decided---->|                                at each tick, where the replica has executed something
//     |-Recall----->|                                after the replica's start, once it has its snapshot
//     |<-Recalled---|                                and so on, until an answer is empty

/// <summary>To a fetcher on the same node: how far are the others? It answers with <see cref="OthersProgress"/>.</summary>
public sealed record GetOthersProgress : INodeMessage
{
    /// <summary>The one there is.</summary>
    public static readonly GetOthersProgress Instance = new();
}

/// <summary>How far the other nodes' replicas are.</summary>
/// <param name="Peers">Each peer's latest report, by node.</param>
public sealed record OthersProgress(IReadOnlyList<Progress> Peers) : INodeMessage;

/// <summary>Fetcher to a replica that is ahead, or a replica to the one that it follows: send me the decisions from this slot on.</summary>
/// <param name="FromSlot">The lowest slot that the sender's replica has not executed.</param>
/// <param name="Waits">
/// Whether the answer waits until there is something to send. So a replica that the active leader does not reach follows another one.
/// </param>
/// <param name="AcceptsSnapshot">Whether the answer may offer a snapshot. Otherwise only decisions are wanted.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CatchUp(long FromSlot, bool Waits = false, bool AcceptsSnapshot = false) : IPaxosMessage;

/// <summary>
/// Replica to a fetcher: the decisions that it asked for, as many as fit in a message. A <see cref="SnapshotOffer"/> comes in their place
/// where they are no longer kept. The fetcher hands them to the replica beside it, which answers with <see cref="CaughtUp"/>.
/// </summary>
/// <param name="Entries">Consecutive slots from the asked one on.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Decisions(IReadOnlyList<Decision> Entries) : IPaxosMessage;

/// <summary>Snapshotter to a fetcher: the decisions are no longer kept here, so fetch my snapshot.</summary>
/// <param name="Slot">The snapshot holds every slot below.</param>
/// <param name="Size">
/// Its size in bytes. 0: the state is in the application's own files; the snapshotter makes a snapshot of them, and offers it then.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotOffer(long Slot, long Size) : IPaxosMessage;

/// <summary>
/// Fetcher to the snapshotter that made an offer, or replica to the one beside it: send me the chunk that begins at this byte.
/// </summary>
internal sealed record FetchSnapshot(long Slot, long Offset) : IPaxosMessage
{
    /// <summary>The fetcher's node; <see cref="NodeId.None"/> from the local replica.</summary>
    internal NodeId From { get; init; }
}

/// <summary>
/// A chunk of a snapshot. The fetcher hands it to the snapshotter beside it, which writes it and answers with <see cref="SnapshotKept"/>.
/// </summary>
internal sealed record SnapshotChunk(long Slot, long Offset, long Size, ReadOnlyMemory<byte> Bytes) : IPaxosMessage
{
    /// <summary>The node that sent it. The fetcher sets this for the local snapshotter; it is not serialized.</summary>
    internal NodeId Source { get; init; }
}

/// <summary>Snapshotter to the local fetcher, until it answers <see cref="TransferEnded"/>: a state transfer has begun.</summary>
/// <param name="Source">The sending node.</param>
/// <param name="Snapshot">The snapshot that is being received, or else the latest one.</param>
/// <param name="IsPartial">Whether chunks of it are missing.</param>
internal sealed record TransferPending(NodeId Source, SnapshotOffer Snapshot, bool IsPartial) : INodeMessage;

/// <summary>Fetcher to the local snapshotter: the replica has caught up, or the sending node was given up.</summary>
internal sealed record TransferEnded : INodeMessage;

/// <summary>Snapshotter to the local fetcher: this much of a peer's snapshot is on disk.</summary>
/// <param name="Slot">The snapshot's.</param>
/// <param name="Bytes">The bytes saved; the full size only once the snapshot is complete and the replica is notified.</param>
internal sealed record SnapshotKept(long Slot, long Bytes) : INodeMessage;

/// <summary>Replica to the local fetcher: the fetched decisions are executed, as far as possible.</summary>
/// <param name="SlotOut">The lowest slot that is not executed.</param>
internal sealed record CaughtUp(long SlotOut) : INodeMessage;

/// <summary>Replica to the acceptor beside it: these slots are decided.</summary>
/// <param name="Runs">The slots that the replica has executed since it last said so.</param>
internal sealed record Decided(IReadOnlyList<DecidedRun> Runs) : INodeMessage
{
    /// <summary>What executing them produced; null while the replica is still replaying.</summary>
    public RecordedDigest? Digest { get; init; }
}

/// <summary>
/// To the local acceptor: no pvalue is coming that could carry what <see cref="Decided"/> reported, so journal it separately. The acceptor
/// then returns this message to the sender, if there is one.
/// </summary>
/// <param name="ForgetsDigests">Whether all digests so far are void: a majority contradicts them, or the operator overrides them.</param>
internal sealed record RecordExecuted(bool ForgetsDigests = false) : INodeMessage;

/// <summary>To the local acceptor at a clean stop: accept no more pvalues. It answers with <see cref="StoppedAccepting"/>.</summary>
internal sealed record StopAccepting : INodeMessage;

/// <summary>The acceptor has voted for no slot above this one, and will not.</summary>
internal sealed record StoppedAccepting(long HighestSlot) : INodeMessage;

/// <summary>
/// At a clean stop. The local replica executes no more slots, and passes <see cref="RecordExecuted"/> to the acceptor. The snapshotter
/// truncates no more, so that the stopped node's journal can be inspected.
/// </summary>
internal sealed record StopExecuting : INodeMessage;

/// <summary>
/// To the local snapshotter: save the slots below this one now. It answers with <see cref="SnapshotSaved"/> or a
/// <see cref="SnapshotFailedException"/>.
/// </summary>
internal sealed record SaveSnapshotNow(long SlotOut) : INodeMessage;

/// <summary>To the snapshotter: does the store hold only the latest snapshot? The reply is an <see cref="ErasureChecked"/>.</summary>
internal sealed record CheckOldSnapshots : INodeMessage;

/// <summary>
/// To the replica: forget the decisions below a slot that its snapshot covers, and vacuum the state machine's files. The reply is an
/// <see cref="ErasureChecked"/>.
/// </summary>
internal sealed record EraseHistory(long BelowSlot) : INodeMessage;

/// <param name="Problem">Why a role may still have deleted data; null if it has none.</param>
internal sealed record ErasureChecked(string? Problem) : INodeMessage;

/// <summary>
/// Replica to the local acceptor: does the journal have the chosen values of these executed slots (D1)? The reply is
/// <see cref="JournalChecked"/>, unless the journal is not writable or an earlier check is pending.
/// </summary>
/// <param name="FromSlot">The first slot.</param>
/// <param name="BelowSlot">The slot after the last one. <see cref="Decided"/> reported all of them at least a tick ago.</param>
/// <param name="Decisions">Decisions to journal first, as far as they are missing.</param>
internal sealed record CheckJournal(long FromSlot, long BelowSlot, IReadOnlyList<Decision> Decisions) : INodeMessage;

/// <summary>The reply to <see cref="CheckJournal"/>.</summary>
/// <param name="BelowSlot">The journal has the chosen values below this slot.</param>
/// <param name="HasGap">Whether it needs the decision of that slot.</param>
internal sealed record JournalChecked(long BelowSlot, bool HasGap) : INodeMessage, Akka.Event.IDeadLetterSuppression;

/// <summary>Replica to the local snapshotter: the state files that held the last checkpoint were moved aside.</summary>
internal sealed record CheckpointLost : INodeMessage;

/// <summary>Replica to the acceptor beside it: which decisions has your journal? It answers with <see cref="Recalled"/>.</summary>
/// <param name="FromSlot">The lowest slot that the replica has not executed.</param>
internal sealed record Recall(long FromSlot) : INodeMessage;

/// <summary>Acceptor to the replica beside it: a page of the pvalues that it knows to have the chosen value.</summary>
/// <param name="FromSlot">The slot that was asked for.</param>
/// <param name="Entries">Consecutive slots from that one on.</param>
internal sealed record Recalled(long FromSlot, IReadOnlyList<Decision> Entries) : INodeMessage
{
    /// <summary>All digests in the journal, by slot.</summary>
    public ImmutableSortedDictionary<long, ExecutionDigest> Digests { get; init; } = ImmutableSortedDictionary<long, ExecutionDigest>.Empty;
}

/// <summary>Replica to the local snapshotter: requests the saved state. The reply is <see cref="RestoreFrom"/>.</summary>
internal sealed record GetState : INodeMessage
{
    /// <summary>The one there is.</summary>
    public static readonly GetState Instance = new();
}

/// <summary>Snapshotter to the local replica: fetch this snapshot, and start from it.</summary>
/// <param name="Snapshot">The latest on disk; null if there is none.</param>
public sealed record RestoreFrom(SnapshotOffer? Snapshot) : INodeMessage;

/// <summary>Snapshotter to the local replica: the requested chunk cannot be read.</summary>
/// <param name="Cause">Why.</param>
internal sealed record SnapshotUnread(Exception Cause) : INodeMessage;

/// <summary>Snapshotter to the local replica: a snapshot is due. The reply is <see cref="CapturedState"/>.</summary>
internal sealed record CaptureState : INodeMessage
{
    /// <summary>For this node: an application with files of its own keeps its part there.</summary>
    public static readonly CaptureState Instance = new();

    /// <summary>For other nodes, with the application's part in any case.</summary>
    internal static readonly CaptureState Whole = new() { IsWhole = true };

    /// <summary>Whether the application's part is wanted in any case.</summary>
    internal bool IsWhole { get; private init; }

    /// <summary>Whether the acceptor first journals which slots were executed, for a <see cref="LogPageReader"/> after a crash.</summary>
    internal bool RecordsExecuted { get; init; }
}

/// <summary>
/// To a replica on the same node: give me your state, to be kept elsewhere. It answers with a <see cref="CapturedState"/>.
/// </summary>
internal sealed record GetSnapshot : INodeMessage
{
    /// <summary>The one there is.</summary>
    public static readonly GetSnapshot Instance = new();
}

/// <summary>Replica to the local snapshotter, instead of a <see cref="CapturedState"/>: the state is in doubt; ask later.</summary>
internal sealed record NotCaptured : INodeMessage;

/// <summary>A replica's state at a slot.</summary>
/// <param name="SlotOut">Every slot below is executed in it.</param>
/// <param name="Encode">
/// Encodes the state in parts (<see cref="StateMachine.ReplicatedState.Snapshot"/>). Call it once, on any thread.
/// </param>
internal sealed record CapturedState(long SlotOut, Func<IEnumerable<ReadOnlyMemory<byte>>> Encode) : INodeMessage
{
    /// <summary>
    /// Whether the application's own files hold the state for good once <see cref="Encode"/> has been called, which then gives nothing.
    /// </summary>
    internal bool IsInFiles { get; init; }

    /// <summary>An alternative to <see cref="Encode"/> that runs a <see cref="SnapshotCheck"/>; null if none applies.</summary>
    internal Func<IEnumerable<ReadOnlyMemory<byte>>>? EncodeChecked { get; init; }
}

/// <summary>
/// Snapshotter to the local replica: a snapshot is on disk. If it is ahead of the replica, it came from a peer, and the replica continues
/// from it.
/// </summary>
/// <param name="SlotOut">Every slot below is in the snapshot.</param>
internal sealed record SnapshotSaved(long SlotOut) : INodeMessage;

/// <summary>Snapshotter to the local acceptor: the snapshots of a quorum cover every lower slot, so those pvalues can be dropped.</summary>
public sealed record Truncate(long BelowSlot) : INodeMessage;

/// <summary>
/// A custom role to the local snapshotter: save a snapshot once the replica has reached a slot, unless there is one already. There is no
/// reply, and a restart forgets the request.
/// </summary>
/// <param name="SlotOut">The snapshot must cover every lower slot.</param>
public sealed record RequireSnapshot(long SlotOut) : INodeMessage;
