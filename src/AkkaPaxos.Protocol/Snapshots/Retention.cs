using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Decides what the sender of a state transfer keeps on disk for its receivers: the snapshot that they fetch, and the log from there to the
/// latest snapshot. The node goes on taking snapshots and truncating its log in memory, so a transfer costs it no memory.
/// </summary>
/// <remarks>
/// Each receiver has a lease, which only its progress renews. The lease ends when the receiver has caught up, is removed from the group, or
/// times out. All receivers share one snapshot and one log, whose size is limited.
/// </remarks>
/// <param name="context">The snapshotter's context.</param>
internal sealed class Retention(RoleContext context)
{
    // How long a receiver may make no progress. It covers a restart of the receiver's machine.
    private static readonly TimeSpan LeaseTime = TimeSpan.FromMinutes(5);
    // The time for a first request after an export, whose receiver is not known before that.
    private static readonly TimeSpan ExportLeaseTime = TimeSpan.FromSeconds(30);
    // A receiver reports nothing while it loads the snapshot, and is expected to be faster than this.
    private const long LoadedBytesPerSecond = 1 << 20;
    // A receiver that is this far behind is slower than the writes, or would be faster with a new snapshot.
    private const long MaxLogPerState = 2;
    private const long MaxLogPerInterval = 16;
    private const long MinLogLimit = 1 << 30;

    // Slot: the receiver needs the log from here, even after a restart. Position: its last offset, or its slot_out once it has the state.
    private sealed record Lease(long Slot, bool NeedsSnapshot, long Position, TimeSpan Until);

    private readonly SortedDictionary<NodeId, Lease> _leases = [];
    private readonly List<(long FromSlot, long Bytes)> _log = []; // one segment per snapshot; no page spans two segments
    private long _stateBytes;
    private Configuration _members = context.Membership.Latest;

    /// <summary>The retained snapshot; null if receivers get the latest one. Its size is 0 while it is being exported.</summary>
    public SavedSnapshot? Snapshot { get; private set; }

    /// <summary>Whether there is no receiver, and nothing is retained.</summary>
    public bool IsEmpty => _leases.Count == 0 && Snapshot is null && _log.Count == 0;

    /// <summary>The size at which the log is given up.</summary>
    public double MaxLogBytes =>
        Math.Max(Math.Max(MinLogLimit, MaxLogPerState * _stateBytes), (double)MaxLogPerInterval * context.Settings.SnapshotBytes);

    /// <summary>Whether the log has outgrown its limit. There is none before the size of the state is known.</summary>
    public bool IsOverLimit => Snapshot is not { Size: 0 } && LogBytes > MaxLogBytes;

    private long LogBytes => _log.Sum(segment => segment.Bytes);

    private TimeSpan LeaseWithLoading => LeaseTime + TimeSpan.FromSeconds(_stateBytes / LoadedBytesPerSecond);

    /// <summary>Whether receivers may need the log from this slot, so that the node should have it.</summary>
    public bool HasLogFrom(long slot) => (_log is [var first, ..] ? first.FromSlot : Snapshot?.SlotOut) <= slot;

    // ---- leases ----

    /// <summary>A receiver has requested a chunk of this snapshot.</summary>
    public void OnFetch(FetchSnapshot fetch, SavedSnapshot snapshot, TimeSpan now)
    {
        _stateBytes = snapshot.Size;
        _leases.Remove(NodeId.None);
        var isLast = fetch.Offset + snapshot.ChunkBytes >= snapshot.Size;
        var lease = new Lease(snapshot.SlotOut, true, fetch.Offset, now + (isLast ? LeaseWithLoading : LeaseTime));
        if (!_leases.TryGetValue(fetch.From, out var held) || held with { Until = lease.Until } != lease) _leases[fetch.From] = lease;
    }

    /// <summary>A peer has reported its progress.</summary>
    /// <param name="peer">The report.</param>
    /// <param name="caughtUpAt">The slot from which the local replica's memory is enough for it.</param>
    /// <param name="now">The time.</param>
    public void OnProgress(Progress peer, long caughtUpAt, TimeSpan now)
    {
        if (!_leases.TryGetValue(peer.From, out var lease) || peer.SlotOut < lease.Slot) return;
        if (peer.SlotOut >= caughtUpAt) _leases.Remove(peer.From);
        else if (lease.NeedsSnapshot || peer.SlotOut != lease.Position)
            _leases[peer.From] = new Lease(Math.Max(lease.Slot, peer.SnapshotSlot), false, peer.SlotOut, now + LeaseWithLoading);
    }

    /// <summary>Retains a snapshot of the state machine's files, which is being exported or has just been.</summary>
    public void OnExport(SavedSnapshot snapshot, TimeSpan now)
    {
        (Snapshot, _stateBytes) = (snapshot, Math.Max(_stateBytes, snapshot.Size));
        _leases[NodeId.None] = new Lease(snapshot.SlotOut, true, 0, now + ExportLeaseTime);
    }

    /// <summary>Ends the leases that are over, and gives up what no receiver needs any more.</summary>
    /// <param name="minSlot">The lowest slot from which a receiver may execute the log (<see cref="ReplicaStatus.SnapshotDueAt"/>).</param>
    /// <param name="now">The time.</param>
    /// <returns>Whether the snapshot or the whole log was given up.</returns>
    public bool Trim(long minSlot, TimeSpan now)
    {
        var before = _members;
        _members = context.Membership.Latest;
        if (IsEmpty) return false;
        if (Snapshot is { Size: 0 } exporting && exporting.SlotOut >= minSlot) OnExport(exporting, now);
        foreach (var (node, lease) in _leases.ToList())
            if (now > lease.Until || lease.Slot < minSlot || (before.Find(node) is not null && _members.Find(node) is null))
                _leases.Remove(node);
        if (_leases.Count == 0) return Release();
        var needed = _leases.Values.Min(lease => lease.Slot);
        while (_log is [_, var next, ..] && next.FromSlot <= needed) _log.RemoveAt(0);
        if (Snapshot is null || _leases.Values.Any(lease => lease.NeedsSnapshot && lease.Slot == Snapshot.SlotOut)) return false;
        Snapshot = null;
        return true;
    }

    /// <summary>Ends all leases; returns whether anything was retained.</summary>
    public bool Release()
    {
        var wasRetaining = Snapshot is not null || _log.Count > 0;
        (Snapshot, _stateBytes) = (null, 0);
        _leases.Clear();
        _log.Clear();
        return wasRetaining;
    }

    // ---- the node's own snapshots ----

    /// <summary>A newer snapshot is about to replace this one: retains what the receivers need of it and of the log after it.</summary>
    public void BeginSnapshot(SavedSnapshot latest)
    {
        if (_leases.Count == 0) return;
        if (latest.Size > 0 && _leases.Values.Any(lease => lease.NeedsSnapshot && lease.Slot == latest.SlotOut)) Snapshot ??= latest;
        _log.Add((_log.Count == 0 && Snapshot is not null ? Snapshot.SlotOut : latest.SlotOut, 0));
    }

    /// <summary>The newer snapshot is on disk.</summary>
    /// <param name="saved">Its record.</param>
    /// <param name="logBytes">The size of the log that was saved with it.</param>
    public void EndSnapshot(SavedSnapshot saved, long logBytes)
    {
        if (_log.Count > 0) _log[^1] = (_log[^1].FromSlot, logBytes);
        // These receivers began while it was being written. They start over with it, and it must not be replaced in turn.
        else
            foreach (var (node, lease) in _leases.Where(l => l.Value.Slot < saved.SlotOut).ToList())
                _leases[node] = lease with { Slot = saved.SlotOut, NeedsSnapshot = true };
    }

    // ---- restarts ----

    /// <summary>What must survive a restart.</summary>
    public SavedTransfers Save() => new()
    {
        Receivers = [.. _leases.Keys],
        Retained = Snapshot,
        StateBytes = _stateBytes,
        LogFrom = _log is [var first, ..] ? first.FromSlot : 0,
        LogBytes = LogBytes,
    };

    /// <summary>Continues after a restart, with new leases. An export that was interrupted cannot be continued.</summary>
    public void Restore(SavedTransfers saved, TimeSpan now)
    {
        if (saved.Retained is { Size: 0 } || (saved.Retained is null && saved.LogFrom == 0)) return;
        (Snapshot, _stateBytes) = (saved.Retained, saved.StateBytes);
        if (saved.LogFrom > 0) _log.Add((saved.LogFrom, saved.LogBytes));
        foreach (var node in saved.Receivers)
            _leases[node] = new Lease(Snapshot?.SlotOut ?? saved.LogFrom, Snapshot is not null, -1,
                now + (node == NodeId.None ? ExportLeaseTime : LeaseWithLoading));
    }
}
