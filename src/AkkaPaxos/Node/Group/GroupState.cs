using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

internal enum GroupPhase
{
    /// <summary>The group runs, as far as its disk and its roles allow.</summary>
    Running,

    /// <summary>The node is replacing its disk, so the roles are stopping or have stopped.</summary>
    Detached,

    /// <summary>The placement has put the group on other nodes, so the roles are stopping or have stopped.</summary>
    Released,

    /// <summary>The node needs a new actor system, and transfers leadership first.</summary>
    HandingOver,

    /// <summary>The roles have stopped permanently in this actor system.</summary>
    Stopped,
}

/// <summary>The state of a <see cref="GroupLifecycle"/>: its roles, and what it knows of its disk and of the other nodes.</summary>
internal sealed class GroupState
{
    public const string DiskRole = "disk";

    // The same fault may have hit the other nodes, and their reports of it take up to two checks to arrive.
    public const int ChecksUntilConfirmed = 3;

    // The other nodes may use the same database. They report that they are serving until their audits fail or expire (StoreHealth).
    public const int ChecksAfterRollback = 8;

    private readonly GroupRuntime _group;
    private readonly IGroupHost _host;

    public GroupState(GroupRuntime group, IGroupHost host, ILoggingAdapter log)
    {
        (_group, _host, SlowCall) = (group, host, new SlowCallWatch(group.Settings.Group, log));
        Roles = [.. group.Settings.Roles.Select(name => new NodeRole(name))];
        RolesAndDisk = [Disk, .. Roles];
        Phase = group.Settings.Placed is null ? GroupPhase.Running : GroupPhase.Released;
        UseDisk(group.Node.Stores);
    }

    public GroupPhase Phase { get; set; }
    public NodeFailedException? WhyStopped { get; set; }
    public List<NodeRole> Roles { get; }
    public NodeRole Disk { get; } = new(DiskRole);
    public NodeRole Handshake { get; } = new(Introduction.Name);
    public NodeRole Mover { get; } = new(Placement.Mover.Name);
    public SlowCallWatch SlowCall { get; }
    public DroppedVotes Dropped { get; } = new();

    // These belong to one disk.
    public StoresSetup Stores { get; private set; }
    public DiskGate Gate { get; private set; }
    public ReplicaHealth Health => _group.Health;
    public MemberVersions Versions => _group.Versions;
    public SkipAgreement Skips { get; private set; }

    /// <summary>The consecutive checks, since a role last stopped, at which a majority of the other nodes was serving.</summary>
    public int ServedChecks { get; set; }

    /// <summary>Likewise, those at which at least one other node was serving.</summary>
    public int FetchableChecks { get; set; }

    /// <summary>The consecutive checks at which <see cref="Admissibility.IsNeededDespiteLoss"/> held.</summary>
    public int NeededChecks { get; set; }

    /// <summary>Only for durations, which a step of the wall clock must not change.</summary>
    public DateTimeOffset Now => DateTimeOffset.UnixEpoch + _group.Node.System.Scheduler.MonotonicClock;

    public NodeRole[] RolesAndDisk { get; }

    public IEnumerable<NodeRole> DiskUsers => RolesAndDisk.Append(Handshake).Append(Mover);

    public NodeRole? Replica => field ??= this["replica"];

    public NodeRole? this[string name] => Roles.Find(role => role.Name == name);

    public StateFolder Folder => StateFolder.Of(Gate.Disk, Stores.Durability, _group.Settings.DataDirectory);

    public StateMachineException? ApplyFailure =>
        Replica is { IsRunning: false, IsOver: true, Cause: StateMachineException failure } ? failure : null;

    public string? WhyDiskIsLost =>
        Array.Find(RolesAndDisk, role => role.AfterEnd == AfterEnd.NeedsEmptyDisk) is { } lost ? $"{lost.Name}: {lost.Problem}" : null;

    /// <summary>Null unless the disk is useless to this node and every group can do without it.</summary>
    public string? WhyDiskMayGo
    {
        get
        {
            if (Stores.Health is not null && ServedChecks < ChecksAfterRollback) return null;
            var why = Gate.Admissibility.Unfit ?? (ServedChecks >= ChecksUntilConfirmed ? WhyDiskIsLost : null);
            return why is not null && _group.Node.ServingPeers.InAllGroups ? why : null;
        }
    }

    [MemberNotNull(nameof(Stores), nameof(Gate), nameof(Skips))]
    public void UseDisk(StoresSetup stores)
    {
        (Stores, _group.Health, Skips, ServedChecks, FetchableChecks) = (stores, new(), new(), 0, 0);
        _group.Versions = new() { AllowedVersion = () => _group.Settings.Placed?.AllowedVersion, HoldsUpgrades = _group.Release.IsHeld };
        _group.Peers.Fence.Clear();
        if (Replica is null) Skips.SetExecuted(1, []);
        Gate = new DiskGate(_group.Settings, _group.Settings.Placed is null && stores.HasPredecessor && !_host.IsNewerThanDisk);
    }
}
