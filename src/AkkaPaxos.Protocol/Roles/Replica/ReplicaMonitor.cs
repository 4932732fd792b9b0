namespace AkkaPaxos.MultiPaxos;

/// <summary>Reports a replica's condition to its own node: its status and its variables.</summary>
/// <remarks>It only reads the replica's variables.</remarks>
internal sealed class ReplicaMonitor(DecisionLog log, Leadership leadership, Requests requests, Proposals proposals, VersionUpgrade upgrade)
{
    /// <summary>The reply to <see cref="GetReplicaStatus"/>.</summary>
    public ReplicaStatus Status(long slotIn, bool isReplaying) => new(
        slotIn, log.SlotOut, log.Highest, log.DecidedBy, leadership.Ballot, leadership.IsLed, log.State.Checksum, log.SnapshotSlot,
        log.Uncaptured, requests.Queued, proposals.Count, leadership.Via, log.AtAgreedSlot)
    {
        Epoch = log.State.Epoch,
        Time = log.State.Time,
        HasFiles = log.State.HasFiles,
        EntityGroups = log.State.EntityGroups,
        IsRecalling = isReplaying,
        AwaitsDigests = log.AwaitsDigests,
        Digest = log.Checksum.Digest,
        Doubt = log.Doubt,
        LastVerified = log.IsUnverified ? log.Verified : null,
        NeedsSnapshotCheck = log.State.NeedsSnapshotCheck,
        Version = log.State.GroupVersion.Current,
        Warning = upgrade.Warning,
        SkippingSlot = log.State.Skips.Provisional is [.., var last] ? last.Slot : null,
        SnapshotDueAt = log.State.SnapshotDueAt,
    };

    /// <summary>The reply to <see cref="GetVariables"/>.</summary>
    public ReplicaVariables Variables() => new([.. requests.Waiting], [.. proposals.Values], log.Values);
}
