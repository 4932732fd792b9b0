using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>The <see cref="ClusterMap.DeploymentRules"/>: which sets have data, the groups' versions, and the nodes' standing.</summary>
/// <remarks>Invariant: until a set is dropped, it stays written once it is, and the version of an established group only grows.</remarks>
internal static class DeploymentChanges
{
    /// <returns>The map, and the node as it is to be recorded.</returns>
    public static (ClusterMap Map, NodeRecord Node) OnRegistering(ClusterMap map, NodeRecord node, Proto.Register register)
    {
        var known = map.Nodes.GetValueOrDefault(node.Id);
        var isExtra = known is null ? map.HasServed && !register.HasRegistered : known.Standing == NodeStanding.Extra;
        // A member has restarted, so this rollout keeps the disks, and the extra nodes are canaries.
        if (known is { IsRegistered: true } && !isExtra && register.HasRegistered)
            foreach (var extra in map.Nodes.Values.Where(other => other.Standing == NodeStanding.Extra))
                map = map.With(extra with { Standing = NodeStanding.Member });
        return (map, node with { Standing = isExtra ? NodeStanding.Extra : NodeStanding.Member, LocalData = register.LocalData });
    }

    /// <returns>The map, and the group as it is to be recorded.</returns>
    public static (ClusterMap Map, GroupRecord Group) OnCreating(ClusterMap map, GroupRecord group, int version)
    {
        var set = map.Sets[group.Set];
        var isNew = GroupSet.IsOfService(set.Name) && map.IsUncreated(set);
        // The plan may be older than an upgrade of the other groups.
        var others = map.GroupsOf(set).Where(other => other.Stage != GroupStage.Unplaced).Min(other => (int?)other.Version);
        return (isNew ? map.With(set with { IsUnwritten = true }) : map, group with { Version = others ?? version });
    }

    public static ClusterMap? MarkWritten(ClusterMap map, string name) =>
        map.Sets.GetValueOrDefault(name) is { IsUnwritten: true } set ? map.With(set with { IsUnwritten = false }) : null;

    /// <summary>Gives up a group of a set that has no data, so that it can be created again.</summary>
    public static ClusterMap? Reset(ClusterMap map, GroupRecord group) =>
        map.Sets[group.Set] is { IsUnwritten: true, Regrouping: null } ? OperatorChanges.Erase(map, [group.Name]) : null;

    public static ClusterMap? Upgrade(ClusterMap map, Proto.Upgrade upgrade)
    {
        if (map.Sets.GetValueOrDefault(upgrade.Set) is not { } set) return null;
        if (upgrade.IsFound && upgrade.Version <= map.HighestVersionOf(set)) return null;
        var groups = map.VersionedGroupsOf(set)
            .Where(group => group.Version < upgrade.Version && (upgrade.Group.Length == 0 || upgrade.Group == group.Name)).ToList();
        return groups.Count == 0 ? null : groups.Aggregate(map, (next, group) => next.With(group with { Version = upgrade.Version }));
    }

    public static ClusterMap? SetStanding(ClusterMap map, Proto.SetStanding change) =>
        map.Nodes.GetValueOrDefault(new NodeId(change.Node)) is { } node && (int)node.Standing != change.Standing
            ? map.With(node with { Standing = (NodeStanding)change.Standing }) : null;
}
