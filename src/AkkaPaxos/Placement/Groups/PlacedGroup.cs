using System.Collections.Immutable;
using System.IO.Hashing;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>What a node knows about where one group is.</summary>
/// <param name="Record">The group; null if the node has no map that lists it.</param>
/// <param name="Nodes">The nodes that the record refers to, at their current addresses.</param>
/// <param name="Unreachable">The nodes that do not answer this one.</param>
/// <param name="IsUnmanaged">Whether this node runs the group from data that placement has not adopted yet.</param>
internal sealed record GroupView(GroupRecord? Record, ImmutableSortedDictionary<NodeId, NodeRecord> Nodes,
    ImmutableSortedSet<NodeId> Unreachable, bool IsUnmanaged)
{
    /// <summary>The nodes that must get no call, because they are not known to have this node's cluster and contract.</summary>
    public ImmutableSortedSet<NodeId> Excluded { get; init; } = [];

    /// <inheritdoc cref="RestoredGroups.ReplicasOf" path="/summary"/>
    public int RestoredReplicas { get; init; }

    /// <summary>The nodes whose last address another node has taken.</summary>
    public ImmutableSortedSet<NodeId> Displaced { get; init; } = [];
}

/// <summary>A node's replica of a group, as far as deployments depend on it. The default stands for none.</summary>
/// <param name="Version">The version of its state machine; 0 unless it runs.</param>
/// <param name="IsVerified">Whether this release has reproduced its log.</param>
/// <param name="HasData">Whether it has been written to.</param>
internal readonly record struct ReplicaFacts(int Version, bool IsVerified, bool HasData);

/// <summary>
/// Connects one group on one node to the node's <see cref="PlacementAgent"/>. The agent writes the placement here, for the group's route,
/// handshake and <see cref="Mover"/>. Any thread may use it.
/// </summary>
internal class PlacedGroup(string name, GroupSet set)
{
    private const char AddressSuffix = '#';

    private volatile GroupView _view = new(null, ClusterMap.Empty.Nodes, [], false);
    private volatile bool _isConfirmed;
    private volatile Replica _replica = new(0, null, -1);

    /// <param name="Attempt">The attempt for which this node's replica was started.</param>
    /// <param name="Identity">That of the group on its disk; null while the disk has recorded none.</param>
    /// <param name="Recorded">The latest configuration that a majority has on disk.</param>
    internal sealed record Replica(long Attempt, ulong? Identity, long Recorded);

    /// <summary>Raised when <see cref="View"/> has changed.</summary>
    public event Action? Changed;

    /// <summary>Raised before that if the group has been recovered or given up, and so may have forgotten this node's session.</summary>
    public event Action? Recovered;

    public string Name => name;

    /// <summary>The set, as this node's settings have it.</summary>
    public GroupSet Set => set;

    public GroupView View => _view;

    public Replica Local => _replica;

    /// <summary>What the master needs to know about this node's replica; null until its supervisor has checked it.</summary>
    public Proto.ReplicaCondition? Condition { get; set; }

    /// <summary>Reads this node's replica.</summary>
    public Func<ReplicaFacts> Inspect { get; set; } = () => default;

    /// <summary>The version that the group may upgrade to; 0 while the map has none, and null if its members decide alone.</summary>
    public virtual int? AllowedVersion => GroupSet.IsOfService(set.Name) ? _view.Record?.Version ?? 0 : null;

    /// <summary>Where a member is now; null if that is unknown. The group's log has only the address at which the member joined.</summary>
    public string? AddressOf(Member member) => _view is var view && view.Displaced.Contains(member.Id) ? null
        : view.Nodes.TryGetValue(member.Id, out var node) ? node.Address : member.Address.Split(AddressSuffix)[0];

    /// <summary>A node's address for a configuration, in which another member may have joined at the same one.</summary>
    public static string UniqueAddress(NodeRecord node, IEnumerable<Member> others) =>
        others.Any(other => other.Address == node.Address) ? $"{node.Address}{AddressSuffix}{node.Id}" : node.Address;

    /// <summary>Passes the report of this node's leader to the placement group. It may be lost.</summary>
    public Action<Proto.Report> Report { get; set; } = _ => { };

    /// <summary>
    /// Whether an empty disk may bootstrap the group (P1). A saved map is not enough, because the disk may have been erased or lost since
    /// the group was established. The placement group has nobody to confirm its map.
    /// </summary>
    public virtual bool MayBootstrap => _view.Record is { Stage: GroupStage.Creating } record && record.Attempt == _replica.Attempt
        && _replica.Identity is null && (_isConfirmed || name == ClusterMap.PlacementGroup);

    /// <summary>Whether an empty disk may join the cluster with these initial members, which may be an abandoned attempt.</summary>
    public bool MayJoin(Configuration? founding) =>
        _view.Record is { Stage: GroupStage.Established } record && (record.Identity == 0 || record.Identity == IdentityOf(founding));

    /// <summary>Whether the map identifies the group by these initial members.</summary>
    public bool IsOnRecord(Configuration? founding) =>
        _view.Record is { Stage: GroupStage.Established, Identity: not 0 and var identity } && identity == IdentityOf(founding);

    /// <param name="view">The placement.</param>
    /// <param name="isConfirmed">Whether it is at least as new as a linearizable read that this process has made.</param>
    public void Update(GroupView view, bool isConfirmed)
    {
        var before = _view;
        _view = view;
        _isConfirmed = isConfirmed;
        var isRecovered = before.Record is not null && view.Record?.Recovery?.Epoch > (before.Record.Recovery?.Epoch ?? 0);
        var isGivenUp = before.Record is { Stage: GroupStage.Established } established && view.Record is { } now
            && (now.Stage != GroupStage.Established || now.Attempt != established.Attempt);
        if (isRecovered || isGivenUp) Recovered?.Invoke();
        if (!ReferenceEquals(before.Record, view.Record) || before.IsUnmanaged != view.IsUnmanaged
            || view.Record?.Members.Any(node => StateOf(before, node) != StateOf(view, node)) == true) Changed?.Invoke();

        static (string?, bool, bool) StateOf(GroupView view, NodeId node) =>
            (view.Nodes.GetValueOrDefault(node)?.Address, view.Unreachable.Contains(node), view.Excluded.Contains(node));
    }

    /// <summary>Called before the group starts on this node.</summary>
    public void Reset(long attempt) => (_replica, Condition) = (new Replica(attempt, null, -1), null);

    /// <summary>Called by the handshake when the disk belongs, or is about to belong, to a cluster.</summary>
    /// <param name="founding">The initial members; null if the disk is older than that record.</param>
    /// <param name="recorded">See <see cref="Replica.Recorded"/>; null if it has not changed.</param>
    public void OnDiskJudged(Configuration? founding, long? recorded) =>
        _replica = _replica with { Identity = _replica.Identity ?? IdentityOf(founding), Recorded = recorded ?? _replica.Recorded };

    /// <summary>A hash of the initial members. It is 0 for the substitute that nodes record if they join a cluster without any.</summary>
    public static ulong IdentityOf(Configuration? founding) =>
        founding is { Version: 0 } && founding.Members.All(member => member.Disk != DiskId.None)
            ? XxHash3.HashToUInt64(founding.ToProto().ToByteArray()) | 1 : 0;
}
