using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Words a group's state for operators. It advises discarding data only while other nodes can do without it.</summary>
internal sealed class GroupProblems(GroupRuntime group, GroupState state)
{
    // Bulk writes fill the log for a moment at each snapshot.
    private static readonly TimeSpan FullLogWarningAfter = TimeSpan.FromSeconds(5);

    private readonly PaxosSettings _settings = group.Settings;

    public RolesStatus Status() =>
        new([.. state.Roles.Select(StatusOf)], Problem(), state.Gate.Disk, state.RolesAndDisk.Sum(r => r.Journal.Calls),
            state.Dropped.All, state.RolesAndDisk.Any(r => r.Problem is null && r.Journal.IsReading),
            GroupProblems.Join(state.Health.SnapshotProblem, FullLogWarning(), group.Peers.Fence.Warning))
        {
            Versions = state.Versions,
            Skips = state.Skips,
            Failure = state.ApplyFailure,
            SlowCall = state.SlowCall.Problem,
        };

    private string? FullLogWarning() => group.Memory.FullFor(group.Node.System.Scheduler.MonotonicClock) < FullLogWarningAfter ? null
        : "its log is full, so it takes no writes until it and a majority have saved snapshots; check the nodes' disks, or add memory";

    private RoleStatus StatusOf(NodeRole role) =>
        new(role.Name, role.IsRunning, role.ProblemAt(state.Now) ?? role.Problem)
        { Class = _settings.Registry.OtherClass(role.Name) };

    // Nothing runs without the disk, so its problem comes before those of the roles.
    public string? Problem() => state.WhyStopped?.Message ?? DiskProblem() ?? ProblemOf(state.Disk)
        ?? state.Gate.Admissibility.Problem ?? ReplicaProblem()
        ?? state.Roles.Select(ProblemOf).FirstOrDefault(p => p is not null) ?? state.SlowCall.Problem;

    // Unlike Problem, this leaves out recovery from disk and waiting for other nodes.
    public string? LocalFault() => state.WhyStopped?.Message ?? ReplicaProblem() ?? state.RolesAndDisk
        .Where(r => r.Cause is not null || r.HasReadJournal).Select(ProblemOf).FirstOrDefault(problem => problem is not null);

    private string? DiskProblem()
    {
        if (state.Phase == GroupPhase.Detached) return "it is replacing its disk with an empty one";
        if (state.WhyDiskMayGo is not { } why)
            return BlockedRecovery() ?? Rollback() ?? (state.WhyDiskIsLost is { } lost ? $"{lost}; {_settings.RemedyOfLostDisk}" : null);
        var manual = group.Node.WhyRecoveryIsManual;
        if (_settings.Recovers && manual is null) return $"{why}; it is about to rejoin with an empty disk";
        return $"{why}; a majority of the other nodes is serving, so stop this node, move its data directory away and start it again to "
            + "rejoin" + (manual is null ? "" : $" (it cannot do that itself: {manual})")
            + (state.Replica?.Cause is StateDivergedException
                ? "; if it runs another release or configuration, roll it back instead" : "");
    }

    private string? Rollback() => state.Gate.Memory is { Rollback: not null } ? state.Gate.Admissibility.Problem : null;

    // This group can do without the disk, but another cannot.
    private string? BlockedRecovery() =>
        state.ServedChecks >= GroupState.ChecksUntilConfirmed && (state.Gate.Admissibility.Unfit ?? state.WhyDiskIsLost) is { } why
            && group.Node.ServingPeers.FirstUnserved is { } other
            ? $"{why}; keep its data until a majority of the other nodes is also serving group {other}: check their status, or, if this "
                + "node was removed from that group, delete the group from its akkapaxos.groups"
            : null;

    private string? ReplicaProblem() => state.Replica switch
    {
        { IsRunning: false, AfterEnd: AfterEnd.NeedsRebuild } damaged => ProblemOf(damaged) + (
            _settings.Membership.Members.Count == 1 ? "; there is no other node to rebuild them from, so restore the data directory"
            : _settings.Recovers ? "; it will rebuild them once another node is serving"
            : "; restore the latest files, or set akkapaxos.recover = automatic to rebuild them from the other nodes"),
        { IsRunning: false, IsOver: true } stopped => ProblemOf(stopped),
        { Cause: StateFilesException { IsDamage: false } } failed when state.Health.IsFailing =>
            $"replica: {failed.Problem}; it is retrying from its last checkpoint",
        _ => null,
    };

    private string? ProblemOf(NodeRole role) => role.ProblemAt(state.Now) is { } problem ? $"{role.Name}: {problem}" : null;

    /// <summary>Joins the warnings that are not null; null if there is none.</summary>
    public static string? Join(params ReadOnlySpan<string?> warnings)
    {
        string? joined = null;
        foreach (var warning in warnings)
            if (warning is { Length: > 0 }) joined = joined is null ? warning : $"{joined}; {warning}";
        return joined;
    }

    /// <summary>A role's failure, with the remedy if an operation caused it.</summary>
    public string Describe(Exception cause) => cause is not StateMachineException { Command: not null, Slot: var slot } ? cause.OneLine()
        : $"{cause.OneLine()}; deploy a release that can apply the operation, or skip it with `akkapaxos skip {slot}"
            + $"{(_settings.IsNamedGroup ? $" --group {_settings.Group}" : "")}` or Paxos.SkipOperationAsync";
}
