using System.Collections.Immutable;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Which nodes hold which group: the state of the placement group. Every node keeps a copy, which may be stale.</summary>
/// <param name="Cluster">Its <see cref="ClusterId"/>; 0 in <see cref="Empty"/>.</param>
/// <param name="Version">Grows with every change. It is 0 in the map that proposes a new cluster.</param>
/// <param name="Nodes">The nodes that host groups.</param>
/// <param name="Sets">The sets of groups.</param>
/// <param name="Groups">The groups of all sets, including the placement group.</param>
internal sealed record ClusterMap(ulong Cluster, long Version, ImmutableSortedDictionary<NodeId, NodeRecord> Nodes,
    ImmutableSortedDictionary<string, GroupSet> Sets, ImmutableSortedDictionary<string, GroupRecord> Groups)
{
    /// <summary>The name of the placement group, and of the set that has only this group.</summary>
    public const string PlacementGroup = "paxos-placement";

    /// <summary>The name of the group that a host adds for the leases of its own Akka cluster.</summary>
    public const string LeaseGroup = "akka-leases";

    /// <summary>The <see cref="Rules"/> that record names, lineages and recovered groups.</summary>
    public const int NamingRules = 3;

    /// <summary>The <see cref="Rules"/> that change the number of a set's groups.</summary>
    public const int RegroupingRules = 4;

    /// <summary>The <see cref="Rules"/> that record which sets have data, the groups' versions, and which nodes were replaced.</summary>
    public const int DeploymentRules = 7;

    /// <summary>
    /// The version of this release. It also marks the nodes that support the records of a higher
    /// <see cref="ClusterVersion"/>. Earlier ones cannot run a group whose log has such a record, so it must not move to them.
    /// </summary>
    public const int LatestRules = DeploymentRules;

    /// <summary>The lowest version that another node may report: that of 1.4.0. A stored map may have any version.</summary>
    public const int MinPeerRules = 6;

    /// <summary>What a recovery of the placement group adds to the version, so that its map is newer than any of the lost nodes'.</summary>
    public const long RecoveryGap = 1_000_000_000;

    public static ClusterMap Empty { get; } = new(0, 0, ImmutableSortedDictionary<NodeId, NodeRecord>.Empty,
        ImmutableSortedDictionary.Create<string, GroupSet>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, GroupRecord>(StringComparer.Ordinal));

    /// <summary>The version of the placement group's rules. Release 6e401e89 has 1, 9942fe50 has 2, and 0efa1ac4 has 3.</summary>
    public int Rules { get; init; } = 1;

    /// <summary>Whether the placement group still follows the rules of release 6e401e89, as when it replays that one's log.</summary>
    public bool HasFirstRules => Rules < 2;

    /// <summary>Whether the placement group follows the <see cref="DeploymentRules"/>.</summary>
    public bool TracksDeployments => Rules >= DeploymentRules;

    /// <summary>Where the cluster came from; null if a node of an earlier release took part in the bootstrap.</summary>
    public Proto.Lineage? Lineage { get; init; }

    /// <summary>The names that the nodes give the cluster, the most common one first. They differ during a rename.</summary>
    public IEnumerable<ClusterName> Names => Nodes.Values.Select(node => node.ClusterName).OfType<ClusterName>().CountBy(name => name)
        .OrderByDescending(name => name.Value).Select(name => name.Key);

    /// <summary>Whether an operator has forbidden new moves.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Whether any group but the placement group is established, and so may have data.</summary>
    public bool HasServed => Groups.Values.Any(group => group is { Stage: GroupStage.Established, Name: not PlacementGroup });

    /// <summary>The sets that some node can run. The others keep their data, but are neither served nor moved.</summary>
    public IEnumerable<GroupSet> UsedSets =>
        Sets.Values.Where(set => set.Name == PlacementGroup
            || Nodes.Values.Any(node => node.Sets.Contains(set.Name) && node.Standing != NodeStanding.Replaced));

    /// <summary>The sets that still have data, although no node can run them.</summary>
    public IEnumerable<GroupSet> AbandonedSets => Sets.Values.Except(UsedSets).Where(HasData);

    /// <summary>Whether a set exists until it is dropped, whatever the nodes' releases declare.</summary>
    public bool HasData(GroupSet set) => GroupSet.IsOfService(set.Name) && !set.IsUnwritten
        && (set.Origin == SetOrigin.Adopted || GroupsOf(set).Any(group => group.Stage == GroupStage.Established));

    /// <summary>Whether a set has no group, and none to adopt: it is new, or was dropped.</summary>
    public bool IsUncreated(GroupSet set) =>
        set.Origin != SetOrigin.Adopted && GroupsOf(set).All(group => group.Stage == GroupStage.Unplaced);

    /// <summary>The highest <see cref="GroupRecord.Version"/> in a set. A release with a lower one cannot run all of it.</summary>
    public int HighestVersionOf(GroupSet set) => GroupsOf(set).Max(group => group.Version);

    public ClusterMap With(NodeRecord node) => this with { Nodes = Nodes.SetItem(node.Id, node) };

    public ClusterMap With(GroupSet set) => this with { Sets = Sets.SetItem(set.Name, set) };

    public ClusterMap With(GroupRecord group) => this with { Groups = Groups.SetItem(group.Name, group with { ChangedAt = Version }) };

    /// <summary>The groups of a set, during a regrouping those of both layouts.</summary>
    public IEnumerable<GroupRecord> GroupsOf(GroupSet set) => set.AllGroupNames.Select(name => Groups[name]);

    /// <summary>The groups whose version an upgrade sets. The others get theirs when they are created.</summary>
    public IEnumerable<GroupRecord> VersionedGroupsOf(GroupSet set) =>
        GroupsOf(set).Where(group => group.Stage != GroupStage.Unplaced || OriginOf(group) == SetOrigin.Adopted);

    /// <summary>Where a group comes from. One that gets no calls is never adopted, so stray data of it is erased.</summary>
    public SetOrigin OriginOf(GroupRecord group) =>
        Sets[group.Set] is var set && set.IsCurrent(group.Name) ? set.Origin : SetOrigin.Created;

    /// <summary>Adds the changes that the placement group has returned for a version up to this one.</summary>
    /// <remarks>A recovered placement group may never have heard of a set or a regrouping. It returns all its groups.</remarks>
    public ClusterMap Merge(ClusterMap changes) => changes with
    {
        Groups = Groups.RemoveRange(Groups.Values.Where(group => IsUnknownTo(changes, group)).Select(group => group.Name))
            .SetItems(changes.Groups),
    };

    private bool IsUnknownTo(ClusterMap changes, GroupRecord group) => !changes.Sets.ContainsKey(group.Set)
        || (changes.Version / RecoveryGap > Version / RecoveryGap && !changes.Groups.ContainsKey(group.Name));
}

/// <summary>A node that hosts groups.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Address">Its Akka address.</param>
/// <param name="Zone">Its failure domain; empty if it shares one with no other node.</param>
/// <param name="Sets">The sets whose groups it can run; empty until it has registered.</param>
/// <param name="IsDraining">Whether an operator wants it to hold nothing.</param>
internal sealed record NodeRecord(NodeId Id, string Address, string Zone, ImmutableArray<string> Sets, bool IsDraining = false)
{
    /// <summary>The lowest id that a node gives itself. The ids of member lists are smaller in practice.</summary>
    public const int MinGeneratedId = 100_000_000;

    public static bool IsGenerated(NodeId id) => id.Value >= MinGeneratedId;

    /// <summary>The name that its settings give the cluster; null if they give none, or if an earlier release has recorded it.</summary>
    public ClusterName? ClusterName { get; init; }

    /// <summary>Whether upgrades wait for it while it is absent.</summary>
    public NodeStanding Standing { get; init; }

    /// <summary>What it had outside the placement when it last registered; null if that was not recorded.</summary>
    public Proto.LocalData? LocalData { get; init; }

    public bool IsRegistered => !Sets.IsEmpty;

    /// <summary>Whether its release is known to leave a set out, so that its replicas of that set do not run.</summary>
    public bool Omits(string set) => !Sets.Contains(set) && LocalData?.Unplaced.Contains(set) == false;

    /// <summary>Whether it has data of a set outside the placement; null if that is unknown.</summary>
    public bool? HasLocalData(string set) => LocalData?.Unplaced.Concat(LocalData.Omitted).Contains(set);

    /// <summary>No two replicas of a group should have the same.</summary>
    public string FailureDomain => Zone.Length > 0 ? Zone : Address;

    public override string ToString() => $"node {Id} at {Address}";
}

/// <summary>A node's part in the rollouts of its cluster. See <see cref="NodeSuccession"/>. The numbers are stored.</summary>
internal enum NodeStanding
{
    /// <summary>If it is absent, it is expected back.</summary>
    Member,

    /// <summary>It has recently joined a running cluster, and has taken no other node's place yet.</summary>
    Extra,

    /// <summary>It is absent, and a new node has taken its place.</summary>
    Replaced,

    /// <summary>It has been absent for <c>akkapaxos.placement.repair-after</c>.</summary>
    Lost,
}

/// <summary>Where the groups of a set come from. It is decided once, so that no group is both created and adopted.</summary>
internal enum SetOrigin
{
    Undecided,

    /// <summary>The master creates them empty.</summary>
    Created,

    /// <summary>They existed before placement, or were restored from a backup.</summary>
    Adopted,
}

/// <summary>The groups of one name in <c>akkapaxos.groups</c>.</summary>
/// <param name="Name">That name.</param>
/// <param name="Count">The number of groups; 0 for a single one that has the name itself.</param>
/// <param name="Replicas">The number of nodes that should hold each group.</param>
/// <param name="StateMachine">The wire name of the state machine.</param>
/// <param name="Origin">Where the groups come from.</param>
internal sealed record GroupSet(string Name, int Count, int Replicas, string StateMachine, SetOrigin Origin = SetOrigin.Undecided)
{
    public const int MaxReplicas = 9;
    public const int MaxCount = 1024;

    /// <summary>Whether an operator has changed <see cref="Replicas"/>, which then overrides the nodes' settings.</summary>
    public bool IsResized { get; init; }

    /// <summary>Whether the cluster has created it, and no node has reported data in it since.</summary>
    public bool IsUnwritten { get; init; }

    /// <summary>Whether a node's settings leave <see cref="Count"/> to <see cref="DefaultCount"/>. It is false in a map.</summary>
    public bool HasDefaultCount { get; init; }

    /// <inheritdoc cref="GroupRange.Offset"/>
    public int Offset { get; init; }

    /// <summary>Null unless the set is being regrouped.</summary>
    public Regrouping? Regrouping { get; init; }

    /// <summary>Why its latest regrouping was canceled; empty if it was not.</summary>
    public string WhyCanceled { get; init; } = "";

    /// <summary>What messages call the set.</summary>
    public string Kind => Count == 0 ? "state machine" : "entity type";

    /// <summary>The groups that get calls.</summary>
    public GroupRange Range => new(Offset, Count);

    /// <inheritdoc cref="Range"/>
    public IEnumerable<string> GroupNames => Count == 0 ? [Name] : Range.NamesIn(Name);

    /// <summary>Those, and the groups of a regrouping's other layout.</summary>
    public IEnumerable<string> AllGroupNames => Regrouping is null ? GroupNames : GroupNames.Concat(Regrouping.Other.NamesIn(Name));

    /// <summary>Whether a set's name helps to recognize a service, unlike those that the library gives every service.</summary>
    public static bool IsOfService(string name) => name is not (ClusterMap.PlacementGroup or ClusterMap.LeaseGroup);

    /// <summary>Whether one of the set's groups gets calls.</summary>
    public bool IsCurrent(string group) => Count == 0 || new GroupRange(Offset, Count).IndexOf(group, Name) is not null;

    /// <summary>Whether a node takes these groups for its set. After a regrouping, its setting is only the initial number.</summary>
    public bool OverridesCountOf(GroupSet own) => Offset > 0 || (own.HasDefaultCount && Count > 0);

    /// <summary>How a node's settings differ from these; null if they agree.</summary>
    public string? DifferenceOf(GroupSet own)
    {
        var path = $"akkapaxos.{(Name == ClusterMap.PlacementGroup ? "placement" : $"groups.{Name}")}";
        return (OverridesCountOf(own) || own.Offset > 0 ? null : Compare("count", own.Count, Count))
            ?? (IsResized ? null : Compare("replicas", own.Replicas, Replicas))
            ?? Compare("state-machine", own.StateMachine, StateMachine, $", for a typed class with [WireName(\"{StateMachine}\")]");

        string? Compare<T>(string key, T here, T agreed, string how = "") => Equals(here, agreed) ? null
            : $"{path}.{key} is {here} on this node, but {agreed} in the cluster; set it to {agreed}{how}";
    }
}
