using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>The rules of <see cref="MapChanges"/> for pausing moves, resizing and dropping sets, and recovering groups.</summary>
internal static class OperatorChanges
{
    // A group with too few voters keeps its learner, which is usually a voter that has replaced its disk.
    public static ClusterMap SetMoves(ClusterMap map, Proto.Moves moves) => map.Groups.Values
        .Where(group => moves == Proto.Moves.Cancel && group.IsMoving && group.Voters.Count >= map.Sets[group.Set].Replicas)
        .Aggregate(map with { IsPaused = moves != Proto.Moves.Resume }, (next, group) => next.With(group with { Target = group.Voters }));

    public static string? WhyNotResized(ClusterMap map, Proto.Resize resize)
    {
        if (map.Sets.GetValueOrDefault(resize.Set) is not { } set) return Unknown(map, resize.Set);
        if (set.Name == ClusterMap.PlacementGroup && resize.Replicas is not (1 or 3 or 5)) return $"{set.Name} takes 1, 3 or 5 replicas";
        if (resize.Replicas is < 1 or > GroupSet.MaxReplicas) return $"{set.Name} takes 1 to {GroupSet.MaxReplicas} replicas";
        return Capacity.Shortage(set with { Replicas = resize.Replicas }, new Capacity(map, _ => NodeHealth.Reachable).HostsOf(set));
    }

    /// <remarks>From the <see cref="ClusterMap.DeploymentRules"/> on, the sender checks <see cref="WhyInUse"/>.</remarks>
    public static string? WhyNotDropped(ClusterMap map, string set) =>
        !map.Sets.ContainsKey(set) ? Unknown(map, set)
        : set == ClusterMap.PlacementGroup ? "the placement group cannot be dropped"
        : !map.TracksDeployments && FindUser(map, set) is { } user
        ? $"{user} still has the entity type {set}; first deploy a release without it and without new types on every node, and "
            + "drain those that are lost"
        : null;

    /// <summary>Why a set must not be dropped, because no deployment has begun to remove it; null if it may be.</summary>
    /// <param name="map">The map.</param>
    /// <param name="set">One of its sets.</param>
    /// <param name="answers">The latest answers of its reachable nodes.</param>
    /// <param name="peers">Those of all reachable nodes, including those that wait to register.</param>
    public static string? WhyInUse(ClusterMap map, GroupSet set, IReadOnlyDictionary<NodeId, Located> answers, IEnumerable<Located> peers)
    {
        var isBeingRemoved = GroupSet.IsOfService(set.Name)
            && peers.Any(peer => !peer.Presence.IsRouter && new OmittedSets(map, answers, peer.Node, peer.Deployment?.Pool).LeavesOut(set));
        if (!isBeingRemoved && FindUser(map, set.Name) is { } user)
            return $"{user} still has the {set.Kind} {set.Name}; first deploy a release without it";
        // Nodes that miss the change could serve the group again, and its writes would be deleted later.
        return map.GroupsOf(set).FirstOrDefault(group => 2 * group.Voters.Count(MayReturn) > group.Voters.Count) is { } absent
            ? $"most nodes of group {absent.Name} are unreachable; start them first, with empty disks if theirs are lost" : null;

        bool MayReturn(NodeId node) => !answers.ContainsKey(node) && map.Nodes[node].Standing != NodeStanding.Replaced;
    }

    private static NodeRecord? FindUser(ClusterMap map, string set) =>
        map.Nodes.Values.FirstOrDefault(node => node.Sets.Contains(set) && !node.IsDraining && node.Standing != NodeStanding.Replaced);

    // The nodes that still run the set would have it created again at once. They register it when they next start.
    public static ClusterMap Drop(ClusterMap map, GroupSet set)
    {
        if (map.TracksDeployments)
            map = map.Nodes.Values.Aggregate(map, (next, node) => next.With(node with { Sets = node.Sets.Remove(set.Name) }));
        return Erase(map.With(set with { Origin = SetOrigin.Created, Regrouping = null }), set.AllGroupNames);
    }

    /// <summary>Whether the set that a group belongs or belonged to was dropped, and has not been created again.</summary>
    public static bool IsDropped(ClusterMap map, string group) =>
        (map.Sets.GetValueOrDefault(group) ?? map.Sets.GetValueOrDefault(GroupRange.SetOf(group) ?? "")) is { } set
        && set.Origin == SetOrigin.Created && FindUser(map, set.Name) is null && map.IsUncreated(set);

    // The records stay, so that a node that returns with old data erases it instead of having it adopted.
    public static ClusterMap Erase(ClusterMap map, IEnumerable<string> groups) =>
        groups.Select(name => map.Groups[name]).Aggregate(map, (next, group) => next.With(
            MapChanges.WithDepartures(new GroupRecord(group.Name, group.Set), group.Members.Union(group.Departures.Keys), map.Version)));

    public static string? WhyNotRecovered(ClusterMap map, Proto.Recover recover) =>
        map.Groups.GetValueOrDefault(recover.Group) is not { Stage: GroupStage.Established } group || group.Identity != recover.Replaced
            ? $"group {recover.Group} has been recovered or dropped meanwhile; check the status"
        : !map.Nodes.ContainsKey(new NodeId(recover.Recovery.Node)) ? $"node {recover.Recovery.Node} has left the cluster; try again"
        : null;

    // Nothing has settled until the new leader reports, so no former member erases its replica before then.
    public static ClusterMap Recover(ClusterMap map, Proto.Recover recover)
    {
        var (before, recovery) = (map.Groups[recover.Group], recover.Recovery.ToRecord());
        var after = new GroupRecord(before.Name, before.Set)
        {
            Stage = GroupStage.Established,
            Attempt = before.Attempt,
            Version = before.Version,
            Identity = recover.Identity,
            Settled = -1,
            Voters = [recovery.Node],
            Target = [recovery.Node],
            Epoch = recovery.Epoch,
            Recovery = recovery with { Absent = recovery.Absent.Union(before.Recovery?.Absent ?? []).Remove(recovery.Node) },
        };
        var former = before.Members.Union(before.Target).Union(before.Departures.Keys).Remove(recovery.Node);
        map = DeploymentChanges.MarkWritten(map, before.Set) ?? map; // the state may come from a backup
        // The recovered state may differ from the one that a regrouping has copied.
        return RegroupChanges.Cancel(map.With(MapChanges.WithDepartures(after, former, map.Version)), map.Sets[before.Set],
            $"group {before.Name} was recovered");
    }

    public static ClusterMap Discard(ClusterMap map, NodeId node) => map.Groups.Values
        .Where(group => group.Recovery?.Absent.Contains(node) == true)
        .Aggregate(map, (next, group) =>
            next.With(group with { Recovery = group.Recovery! with { Absent = group.Recovery.Absent.Remove(node) } }));

    /// <summary>The first map of a recovered placement group. All of it counts as changed, because lost nodes may have gone on.</summary>
    public static ClusterMap RecoverPlacement(ClusterMap map, Proto.Recover recover)
    {
        map = map.Sets.Values.Aggregate(map, (next, set) => next.With(set with { IsUnwritten = false }));
        return Recover(
            map.Groups.Values.Aggregate(map with { Version = map.Version + ClusterMap.RecoveryGap }, (next, group) => next.With(group)),
            recover);
    }

    public static string Unknown(ClusterMap map, string set) =>
        $"no entity type is named \"{set}\"; the names are {string.Join(", ", map.Sets.Keys)}";
}
