namespace AkkaPaxos.MultiPaxos;

/// <summary>Decides when the <see cref="Snapshotter"/> saves the replica's next snapshot.</summary>
internal sealed class SnapshotSchedule(RoleContext context, StoredSnapshots stored)
{
    // For this long after a peer requested a chunk of the latest snapshot, the next one is postponed, up to MaxUncaptured times its
    // usual log. A short transfer then needs no retained copy.
    private static readonly TimeSpan InUse = TimeSpan.FromSeconds(3);
    private const int MaxUncaptured = 4;
    // Back-to-back snapshots would take most of a node's time under bulk writes, while a log of large values replays quickly.
    private static readonly TimeSpan BulkInterval = TimeSpan.FromSeconds(5);
    private const long BulkBytes = 16 << 20;
    // A state machine whose snapshots are checked saves its first one this early, so that a bug in them shows during development.
    private const long FirstSnapshotSlots = 100;

    private readonly ProtocolSettings _settings = context.Settings;
    private TimeSpan? _inUseUntil;           // until when another node is assumed to be fetching the snapshot
    private long _lastAt;                    // the replica's slotOut when a snapshot was last tried
    private TimeSpan? _capturedAt;           // when the last snapshot was captured
    private long _headStart;                 // bytes; see Stagger
    private long _requiredSlot;              // the highest RequireSnapshot

    /// <summary>
    /// A capture pauses the replica, and saving it loads the node. So nodes take turns: each starts at a different point of the interval.
    /// </summary>
    public void Stagger()
    {
        var replicas = context.Membership.Replicas(stored.Slot);
        var share = replicas.Count(n => n.CompareTo(context.Self) < 0) / (double)replicas.Count;
        _lastAt = stored.Slot - (long)(_settings.SnapshotSlots * share);
        _headStart = (long)(_settings.SnapshotBytes * share);
    }

    public void Require(long slotOut) => _requiredSlot = Math.Max(_requiredSlot, slotOut);

    public void OnCaptured(long slotOut, TimeSpan now) => (_lastAt, _capturedAt, _headStart) = (slotOut, now, 0);

    public void OnSaved(long slotOut) => _lastAt = Math.Max(_lastAt, slotOut);

    public void OnCheckpointLost() => _lastAt = 1;

    public void OnFetched(TimeSpan now) => _inUseUntil = now + InUse;

    /// <summary>Whether <see cref="IsDue"/> may become true only because time passes.</summary>
    public bool MayBePostponed(TimeSpan now) =>
        now <= _inUseUntil || (now - _capturedAt <= BulkInterval && context.Health.StateBytes - stored.Latest.Size >= BulkBytes);

    public bool IsDue(ReplicaStatus replica, TimeSpan now) =>
        (IsWanted(replica, now) && !IsInUse(replica, now)) || HaveVotersChanged(replica);

    private bool IsWanted(ReplicaStatus replica, TimeSpan now)
    {
        if (replica.NeedsSnapshotCheck && stored.Slot == 1 && replica.SlotOut > FirstSnapshotSlots) return true;
        if (replica.SnapshotDueAt > stored.Slot) return true;
        if (_requiredSlot > stored.Slot && replica.SlotOut >= _requiredSlot) return true;
        if (replica.IsRecalling) return false; // a snapshot would slow the restart down
        if (now - _capturedAt < BulkInterval && replica.Uncaptured >= BulkBytes
            && replica.Uncaptured < Math.Min(MaxUncaptured * _settings.SnapshotBytes, _settings.Memory / 8)) return false;
        var bytes = replica.Uncaptured + _headStart;
        return (replica.SlotOut - _lastAt >= _settings.SnapshotSlots || bytes >= _settings.SnapshotBytes)
            // However large the state is, snapshots write at most twice the bytes that are executed between them, unless the heap has no
            // room for so long a log.
            && (replica.HasFiles || bytes >= Math.Min(stored.Latest.Size / 2, _settings.Memory / 8));
    }

    private bool IsInUse(ReplicaStatus replica, TimeSpan now) =>
        now <= _inUseUntil && stored.Retention.Snapshot is null && replica.Uncaptured < MaxUncaptured * _settings.SnapshotBytes;

    // The disks of today's voters may not hold what earlier voters decided (M3).
    private bool HaveVotersChanged(ReplicaStatus replica) =>
        context.Membership.History.QuorumsFrom is var from && from > stored.Slot && replica.SlotOut >= from;
}
