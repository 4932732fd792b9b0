using System.Collections.Immutable;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>How far a node is with running its release of a group's state machine. The numbers are sent in hellos.</summary>
internal enum ReleaseStage
{
    /// <summary>It has executed nothing since it started, and may still be refused.</summary>
    Starting = 0,

    /// <summary>Its replica is loading its state or verifying its log, which may yet fail and need a rollback.</summary>
    Loading = 1,

    /// <summary>Its replica is executing the log.</summary>
    Running = 2,

    /// <summary>It was refused or removed, or its replica has stopped.</summary>
    Stopped = 3,
}

/// <summary>
/// The versions of the state machine that the other members support. The handshake writes them, and the replica reads them to decide on an
/// upgrade. Any thread may call this class.
/// </summary>
/// <remarks>The members of a placed group are only some of the nodes that a rollback concerns, so it follows the placement.</remarks>
internal sealed class MemberVersions
{
    private ImmutableDictionary<NodeId, Report> _reports = ImmutableDictionary<NodeId, Report>.Empty;
    private volatile ReleaseStage _ownStage;
    private volatile bool _hasWaited;

    private readonly record struct Report(int Version, ReleaseStage Stage, bool IsHeld);

    /// <inheritdoc cref="Placement.PlacedGroup.AllowedVersion"/>
    public Func<int?> AllowedVersion { get; init; } = () => null;

    /// <inheritdoc cref="Release.IsHeld"/>
    public bool HoldsUpgrades { get; init; }

    /// <summary>Whether this node or a running member holds upgrades.</summary>
    public bool IsHeld => HoldsUpgrades || Volatile.Read(ref _reports).Values.Any(r => r is { IsHeld: true, Stage: ReleaseStage.Running });

    /// <summary>The version that an operator is finalizing through this node; 0 if none is.</summary>
    public int Finalizing { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>This node's stage.</summary>
    public ReleaseStage OwnStage { get => _ownStage; set => _ownStage = value; }

    /// <summary>Whether the members that are up have had time to report.</summary>
    public bool HasWaited { get => _hasWaited; set => _hasWaited = value; }

    /// <summary>Records that the local replica has verified its log, unless the node has stopped it since.</summary>
    public void MarkRunning()
    {
        if (_ownStage == ReleaseStage.Loading) Interlocked.CompareExchange(ref _ownStage, ReleaseStage.Running, ReleaseStage.Loading);
    }

    /// <summary>Records a node's report. A node that has gone silent counts as stopped: it may come back with another release.</summary>
    /// <returns>Whether the report is news.</returns>
    public bool Set(NodeId node, int version, ReleaseStage stage, bool isHeld = false) =>
        ImmutableInterlocked.Update(ref _reports, reports => reports.SetItem(node, new(version, stage, isHeld)));

    /// <summary>The version that a node reported last; 0 if it has not reported since this node started.</summary>
    public int Of(NodeId node) => Volatile.Read(ref _reports).GetValueOrDefault(node).Version;

    /// <summary>Whether a node's replica is executing the log.</summary>
    public bool IsRunning(NodeId node) => Volatile.Read(ref _reports).GetValueOrDefault(node).Stage == ReleaseStage.Running;

    /// <summary>The highest version that the group may have now.</summary>
    /// <param name="members">The group's members.</param>
    /// <param name="self">This node.</param>
    /// <param name="isNew">Whether no release has run the group yet, so that there is nothing to roll back to.</param>
    /// <returns>The version, and whether it leaves out members whose first report is still expected.</returns>
    public (int Version, bool IsPartial) Common(IReadOnlyList<NodeId> members, NodeId self, bool isNew)
    {
        var allowed = AllowedVersion();
        if (allowed > 0) return (CommonToPresent(allowed.Value), false);
        if (isNew) return CommonToMembers(members, self, isNew);
        if (allowed == 0) return (1, false);
        var common = CommonToMembers(members, self, isNew).Version;
        return (IsHeld ? Math.Min(common, Finalizing) : common, false);
    }

    // A member that is absent has been replaced, or can no longer be rolled back either.
    private int CommonToPresent(int common)
    {
        foreach (var (_, report) in Volatile.Read(ref _reports))
            if (report.Stage != ReleaseStage.Stopped) common = Math.Min(common, report.Version);
        return common;
    }

    // In a new group every report counts, also an old one.
    private (int Version, bool IsPartial) CommonToMembers(IReadOnlyList<NodeId> members, NodeId self, bool isNew)
    {
        var (reports, common, isPartial) = (Volatile.Read(ref _reports), int.MaxValue, false);
        foreach (var member in members)
        {
            if (member == self) continue;
            if (reports.TryGetValue(member, out var report) && (isNew || report.Stage == ReleaseStage.Running))
                common = Math.Min(common, report.Version);
            else if (isNew && !HasWaited) isPartial = true;
            else return (1, false);
        }
        // A removed node executes the log until it is dismissed.
        foreach (var (_, report) in reports)
            if (report.Stage == ReleaseStage.Running) common = Math.Min(common, report.Version);
        return (common, isPartial);
    }
}
