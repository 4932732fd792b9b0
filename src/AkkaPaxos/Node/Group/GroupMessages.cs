using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>A role of a node.</summary>
/// <param name="Name">Its name in the registry.</param>
/// <param name="IsRunning">Whether it runs now.</param>
/// <param name="Problem">What blocks the role or, if nothing does, why it last failed; null if it never failed.</param>
public sealed record RoleStatus(string Name, bool IsRunning, string? Problem)
{
    /// <summary>The role's custom class; null if it is the built-in one.</summary>
    public string? Class { get; init; }
}

/// <summary>Asks a group about its roles. The reply is <see cref="RolesStatus"/>.</summary>
internal sealed record GetRoles : INodeMessage;

/// <summary>The state of a group's roles on this node.</summary>
/// <param name="Roles">The roles.</param>
/// <param name="Problem">Why the node cannot work in this group; null if it can.</param>
/// <param name="Disk">The node's disk; <see cref="DiskId.None"/> until it is known.</param>
/// <param name="StoreCalls">The number of pending calls to the journal and the snapshot store.</param>
/// <param name="Dropped">The votes that were dropped.</param>
/// <param name="IsReading">Whether a role is recovering from disk, and has not failed before.</param>
/// <param name="Warning">See <see cref="NodeStatus.Warning"/>.</param>
internal sealed record RolesStatus(
    IReadOnlyList<RoleStatus> Roles, string? Problem, DiskId Disk, int StoreCalls, IReadOnlyList<(DroppedVote Why, long Count)> Dropped,
    bool IsReading, string? Warning) : INodeMessage
{
    /// <summary>The versions that the other members support.</summary>
    public MemberVersions? Versions { get; init; }

    /// <summary>The node's part in skipping operations.</summary>
    public SkipAgreement? Skips { get; init; }

    /// <inheritdoc cref="SlowCallWatch.Problem"/>
    public string? SlowCall { get; init; }

    /// <summary>What the state machine threw, if that has stopped the replica; otherwise null.</summary>
    public StateMachineException? Failure { get; init; }
}

/// <summary>Makes a group stop every actor that uses or describes the disk. The reply is <see cref="Akka.Done"/>, once all have.</summary>
internal sealed record DetachDisk : INodeMessage;

/// <summary>Makes a detached group start over on a new disk.</summary>
internal sealed record AttachDisk(StoresSetup Stores) : INodeMessage;

/// <summary>Makes a group stop its roles permanently, and report the failure.</summary>
internal sealed record StopGroup(NodeFailedException Failure) : INodeMessage;

/// <summary>To the node, and from it to its groups: the stores lack an acknowledged write (<see cref="StoreHealth.Lost"/>).</summary>
internal sealed record StoresRolledBack : INodeMessage;

/// <summary>From a group: a majority has acknowledged this node, so its id is its own.</summary>
internal sealed record NodeAcknowledged : INodeMessage;

/// <summary>From a group, repeatedly: it cannot use this disk, and the other nodes can do without it.</summary>
/// <param name="Stores">Identifies the disk, because a report may arrive after the disk was replaced.</param>
/// <param name="Reason">What is wrong with the disk.</param>
internal sealed record DiskUnusable(StoresSetup Stores, string Reason) : INodeMessage;

/// <summary>From the placement: run a group on this node.</summary>
/// <param name="Group">Its name.</param>
/// <param name="Members">Its members; null for the configured ones.</param>
internal sealed record HoldGroup(string Group, IReadOnlyList<Member>? Members) : INodeMessage;

/// <summary>From the placement: stop running a group. Its supervisor returns this message once the roles have stopped.</summary>
/// <param name="Group">Its name.</param>
/// <param name="ErasesFor">Whom to notify once its data is deleted; null to keep the data.</param>
internal sealed record ReleaseGroup(string Group, IActorRef? ErasesFor) : INodeMessage;
