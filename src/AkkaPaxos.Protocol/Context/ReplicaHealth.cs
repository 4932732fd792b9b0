using Akka.Actor;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The condition of a node's replica, shared by the node and its roles. It outlives restarts of the replica.</summary>
internal sealed class ReplicaHealth
{
    private volatile bool _isRebuilding;
    private long _busySince = -1; // ticks of the monotonic clock; -1 between messages
    private long _lostSlot;
    private long _peerSlotOut;
    private RecordedDigest? _digest;

    /// <summary>Whether a standard replica has started, possibly as the child of a custom role.</summary>
    public bool HasStandardReplica { get; set; }

    /// <summary>
    /// Whether the replica has stopped, or failed a moment ago and may fail again. The local leader then lets another node lead, and the
    /// local acceptor bounds its log, which no snapshot will truncate.
    /// </summary>
    public bool IsFailing { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the replica has stopped executing, because the node is saving its final snapshot.</summary>
    public bool IsHalted { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>When the replica began its current message, on the monotonic clock; null between messages.</summary>
    public TimeSpan? BusySince
    {
        get => Volatile.Read(ref _busySince) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _busySince, value?.Ticks ?? -1);
    }

    /// <summary>The pending writes of the local acceptor; null if it does not report them.</summary>
    public StoreWatch? AcceptorJournal { get; set; }

    /// <summary>Whether the local acceptor journals digests, so that the replica waits for them. A custom acceptor may not.</summary>
    public bool AcceptorKeepsDigests { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the local acceptor runs or will run again, if need be after its disk is repaired or replaced.</summary>
    public bool ExpectsAcceptor { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The node had executed every slot below this one before its acceptor started, according to the journal.</summary>
    public long PreviouslyExecutedBelow { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Whether the replica has just started and a peer's snapshot is ahead of it. The local leader then does not campaign: it would have
    /// the missing slots decided again, and the replica would execute them with code that may have changed instead of fetching them.
    /// </summary>
    public bool IsBehindSnapshot { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the replica is receiving a peer's state, or the log after it. The local acceptor then bounds its log.</summary>
    public bool IsReceivingState { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the replica's state has had data since this node started.</summary>
    public bool HasData { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The highest slot_out that a peer has reported.</summary>
    public long PeerSlotOut => Volatile.Read(ref _peerSlotOut);

    /// <summary>Whether damaged state files were moved aside, and the replica has not regained what they held.</summary>
    public bool IsRebuilding => _isRebuilding;

    /// <summary>Why the state machine's last snapshot was rejected; null if it was not.</summary>
    public string? SnapshotProblem { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The epoch of the active leader that the replica knows; 0 if there is none.</summary>
    public long LeaderEpoch { get; set; }

    /// <summary>The running replica's state. Other threads may read its slot, its version, and the members that allow it.</summary>
    public WeakReference<ReplicatedState?> State { get; } = new(null);

    /// <summary>The size of the last snapshot and of the log after it. A state machine's own files are not included.</summary>
    public long StateBytes { get; set; }

    /// <summary>The number of pages of a snapshot or of the log that the fetcher has received.</summary>
    public long FetchedPages { get; set; }

    /// <summary>How long the journal or the replica has not responded. Neither raises an error when it hangs.</summary>
    public TimeSpan Delay(ITimeProvider clock) => new(Math.Max(JournalDelay(clock).Ticks, ReplicaDelay(clock).Ticks));

    public TimeSpan ReplicaDelay(ITimeProvider clock) => clock.MonotonicClock - BusySince ?? TimeSpan.Zero;

    public TimeSpan JournalDelay(ITimeProvider clock) => AcceptorJournal?.Waits(clock.Now) ?? TimeSpan.Zero;

    /// <summary>Offers the replica's latest digest to the acceptor's next write, which costs less than a message per slot.</summary>
    public void OfferDigest(RecordedDigest? digest) => Volatile.Write(ref _digest, digest);

    /// <summary>Takes the digest that was offered last; null if there is no new one.</summary>
    public RecordedDigest? TakeDigest() => Interlocked.Exchange(ref _digest, null);

    /// <summary>Raises <see cref="PeerSlotOut"/>. Only the replica calls it.</summary>
    public void ObservePeer(long slotOut)
    {
        if (slotOut > PeerSlotOut) Volatile.Write(ref _peerSlotOut, slotOut);
    }

    /// <summary>The node has moved the state files aside.</summary>
    public void BeginRebuild() => _isRebuilding = true;

    /// <summary>The files that were moved aside held every slot below this one.</summary>
    public void Lost(long slot) => _lostSlot = Math.Max(_lostSlot, slot);

    /// <summary>The replica has executed every slot below this one.</summary>
    public void Reached(long slot)
    {
        if (_isRebuilding && slot >= _lostSlot) _isRebuilding = false;
    }
}
