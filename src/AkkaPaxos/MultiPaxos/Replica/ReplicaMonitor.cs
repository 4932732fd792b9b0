using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Reports a replica's condition to its own node: its status, its variables, and whether the group is idle.</summary>
/// <remarks>It only reads the replica's variables.</remarks>
internal sealed class ReplicaMonitor(
    RoleContext context, DecisionLog log, Leadership leadership, Requests requests, Proposals proposals, VersionUpgrade upgrade)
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

    /// <summary>Enters or leaves idle mode (<see cref="TickSource"/>) after the replica has handled a message.</summary>
    public void UpdateIdleMode(object message, ITimeProvider clock, bool isRecovering)
    {
        context.Ticks.SlotOut = log.SlotOut;
        var isRoutine = message is Tick or GetReplicaStatus or LeaderChanged or ReadLog or JournalChecked { HasGap: false }
            || (message as Progress)?.SlotOut == log.SlotOut;
        if (!isRoutine || isRecovering || HasWork || !context.Membership.Version.HasIdleMode) context.Ticks.Wake();
        else if (message is Tick) context.Ticks.EnterIdleIfQuiet(clock.MonotonicClock);
    }

    // Each of these states has a timeout that is counted in ticks.
    private bool HasWork =>
        !leadership.IsLed || leadership.IsRelayed || requests.HasPending || proposals.Count > 0 || log.Highest >= log.SlotOut
        || upgrade.IsAwaited || log.State.FinalBelow < log.SlotOut;
}
