using System.Text.Json.Serialization;

namespace AkkaPaxos;

/// <summary>Which nodes hold which groups, and how well those run, as returned by <see cref="PaxosPlacement.GetStatusAsync"/>.</summary>
/// <param name="Node">The ID of the node that reports.</param>
/// <param name="Version">That of the node's copy of the placement. It grows with every change, and is 0 if there is none yet.</param>
/// <param name="Nodes">The nodes that host groups, ordered by address.</param>
/// <param name="Routers">The addresses of the reachable nodes that lack <c>akkapaxos.placement.role</c>.</param>
/// <param name="Groups">All placed groups. The last is the placement group, <c>paxos-placement</c>.</param>
/// <param name="Problems">What needs attention, one line each; empty if all is well.</param>
public sealed record PlacementStatus(int Node, long Version, IReadOnlyList<PlacedNodeStatus> Nodes, IReadOnlyList<string> Routers,
    IReadOnlyList<PlacedGroupStatus> Groups, IReadOnlyList<string> Problems)
{
    /// <summary>The cluster's name and lineage; null if the node has no placement yet.</summary>
    public ClusterInfo? Cluster { get; init; }

    /// <summary>The addresses at which the node that reports has met nodes that do not belong to its cluster.</summary>
    public IReadOnlyList<string> ForeignNodes { get => field ?? []; init; }

    /// <summary>Whether the node that reports sends no calls until an operator acts, for example because it is fenced.</summary>
    public bool IsRefusingCalls { get; init; }

    /// <summary>The ID of the node that plans moves and repairs; 0 if there is none.</summary>
    public int Master { get; init; }

    /// <summary>Whether moves and repairs are paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The upgrades of placed groups that are held, waiting or in progress.</summary>
    public IReadOnlyList<UpgradeStatus> Upgrades { get => field ?? []; init; }

    /// <summary>What is unusual but keeps no group from serving, one line each.</summary>
    public IReadOnlyList<string> Warnings { get => field ?? []; init; }
}

/// <summary>A node that hosts groups.</summary>
/// <param name="Id">Its ID.</param>
/// <param name="Address">Its Akka address.</param>
/// <param name="Zone">Its zone; empty if it names none.</param>
/// <param name="State">Whether it takes groups.</param>
/// <param name="IsReachable">Whether it answers the node that reports.</param>
/// <param name="Groups">The number of groups of which it is a member, including the placement group.</param>
/// <param name="Leaders">The number of those that it leads.</param>
public sealed record PlacedNodeStatus(int Id, string Address, string Zone, PlacedNodeState State, bool IsReachable, int Groups,
    int Leaders)
{
    /// <summary>Whether it is in the Akka cluster of the node that reports. Groups do not depend on that.</summary>
    public bool IsAkkaMember { get; init; }
}

/// <summary>Whether a node takes groups.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PlacedNodeState>))]
public enum PlacedNodeState
{
    /// <summary>It gets its share of the groups while it is reachable.</summary>
    Active,

    /// <summary>Its groups are moving to other nodes.</summary>
    Draining,

    /// <summary>No group needs it, so it can be removed. If it is reachable, it has deleted their data.</summary>
    Drained,
}

/// <summary>A group whose nodes the placement chooses.</summary>
/// <param name="Name">Its name.</param>
/// <param name="State">How well it runs.</param>
/// <param name="Leader">The ID of its leader; 0 if none is known.</param>
/// <param name="IsMoving">Whether a replica is joining or leaving.</param>
/// <param name="Replicas">The nodes that have its data or are about to get it, ordered by ID.</param>
public sealed record PlacedGroupStatus(string Name, PlacedGroupState State, int Leader, bool IsMoving,
    IReadOnlyList<PlacedReplicaStatus> Replicas)
{
    /// <summary>The version of its state machine; 0 if that is unknown. A release with a lower one cannot run it.</summary>
    public int Version { get; init; }
}

/// <summary>How well a group runs.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PlacedGroupState>))]
public enum PlacedGroupState
{
    /// <summary>It has not been created or adopted yet.</summary>
    Starting,

    /// <summary>It serves, with at least the configured number of working voters.</summary>
    Healthy,

    /// <summary>It serves, with fewer working voters than configured.</summary>
    UnderReplicated,

    /// <summary>A majority of its voters is running, but none of them serves. An election usually ends this.</summary>
    NoLeader,

    /// <summary>No majority of its voters is running with their data. It waits for them, and is never created again.</summary>
    NoMajority,
}

/// <summary>One node's part in a group.</summary>
/// <param name="Node">The node's ID.</param>
/// <param name="Role">Whether it stays in the group.</param>
/// <param name="SlotOut">The lowest slot that it has not executed; 0 if that is unknown.</param>
/// <param name="Problem">Why it cannot serve; null if it can, or if it has been removed.</param>
public sealed record PlacedReplicaStatus(int Node, PlacedReplicaRole Role, long SlotOut, string? Problem);

/// <summary>Whether a node stays in a group.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PlacedReplicaRole>))]
public enum PlacedReplicaRole
{
    /// <summary>It votes, and stays.</summary>
    Voter,

    /// <summary>It will vote once it has caught up.</summary>
    Joining,

    /// <summary>It is a member until a move has finished.</summary>
    Leaving,

    /// <summary>It is no longer a member, but has not deleted its data yet.</summary>
    Removed,
}
