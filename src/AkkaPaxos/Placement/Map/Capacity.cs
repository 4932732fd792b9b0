using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Whether a node answers.</summary>
internal enum NodeHealth
{
    Reachable,

    /// <summary>It is unreachable or has left. It keeps its groups, but gets no more.</summary>
    Unreachable,

    /// <summary>It has been unreachable for longer than <c>akkapaxos.placement.repair-after</c>.</summary>
    Lost,
}

/// <summary>Which nodes can hold the groups of a set, and what is wrong if too few can.</summary>
/// <param name="map">The current map.</param>
/// <param name="health">The health of each node in it.</param>
/// <param name="hasLostDisk">Whether a group knows a node by another disk; null if the caller's answers may be outdated.</param>
internal sealed class Capacity(ClusterMap map, Func<NodeId, NodeHealth> health, Func<NodeId, GroupRecord, bool>? hasLostDisk = null)
{
    /// <summary>The step that loses least once a majority is gone.</summary>
    public const string RecoveryAdvice =
        "if that data is lost, run `akkapaxos placement recover`, which first shows what the surviving replicas have";

    /// <summary>An orchestrator may start the next node only once this one is ready, which takes a majority.</summary>
    public const string ParallelStartAdvice =
        "nodes must not wait for each other to start (in a StatefulSet: podManagementPolicy: Parallel)";

    public const string Paused = "moves and repairs are paused; run `akkapaxos placement resume`";

    /// <summary>Takes the nodes that answer as reachable, and none as lost.</summary>
    public static Capacity Of(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers,
        Func<NodeId, GroupRecord, bool>? hasLostDisk = null) =>
        new(map, node => answers.ContainsKey(node) ? NodeHealth.Reachable : NodeHealth.Unreachable, hasLostDisk);

    /// <summary>The nodes that may keep groups of a set, by id.</summary>
    public List<NodeRecord> HostsOf(GroupSet set) =>
        [.. map.Nodes.Values.Where(node => node.Sets.Contains(set.Name) && !node.IsDraining && health(node.Id) != NodeHealth.Lost)];

    /// <summary>Whether a group's replicas must be in different zones. The placement group has to run even if zones are too few.</summary>
    public static bool UsesZones(GroupSet set, IEnumerable<NodeRecord> hosts) =>
        set.Name != ClusterMap.PlacementGroup || hosts.DistinctBy(node => node.FailureDomain).Count() >= set.Replicas;

    public bool HasMajority(GroupRecord group) => 2 * group.Voters.Count(node => CanVote(node, group)) > group.Voters.Count;

    private bool CanVote(NodeId node, GroupRecord group) => IsUp(node, group) && hasLostDisk?.Invoke(node, group) != true;

    /// <summary>Whether a node is reachable, with a release that can run a group.</summary>
    public bool IsUp(NodeId node, GroupRecord group) =>
        health(node) == NodeHealth.Reachable && map.Nodes.GetValueOrDefault(node)?.Omits(group.Set) != true;

    /// <summary>What gives groups of a set their majority back.</summary>
    public string AdviseStart(GroupSet set, IEnumerable<GroupRecord> stalled)
    {
        var down = stalled.SelectMany(group => group.Voters.Where(node => !CanVote(node, group))).Distinct().Order().ToList();
        return down.FindAll(node => map.Nodes[node].Omits(set.Name)) is [_, ..] omitting
            ? $"the release of node {string.Join(", ", omitting)} lacks {set.Name}, so deploy one that has it, or delete its data with "
                + $"`akkapaxos placement drop {set.Name}`"
            : $"start the nodes {string.Join(", ", down)} with their data; {RecoveryAdvice}";
    }

    /// <summary>Why some groups of a node would have nowhere to go; null if all have.</summary>
    public string? WhyNotDrained(NodeId node) =>
        ShortageWithout(node) is { } shortage ? $"node {node} cannot be drained: without it, {shortage}" : null;

    /// <summary>Why neither a drain nor a repair can move all groups off a node now; null if they can.</summary>
    public string? WhyGroupsStayOn(NodeId node) =>
        map.UsedSets.SelectMany(map.GroupsOf).FirstOrDefault(group => (group.Name == ClusterMap.PlacementGroup || group.HasMember(node))
            && group.Stage == GroupStage.Established && !HasMajority(group)) is { } stalled ? $"group {stalled.Name} has no majority"
        : ShortageWithout(node) ?? (map.IsPaused ? "moves are paused; see `akkapaxos placement resume`" : null);

    private string? ShortageWithout(NodeId node) => map.Sets.Values
        .Where(set => map.GroupsOf(set).Any(group => group.HasMember(node) || group.Target.Contains(node)))
        .Where(set => map.HasFirstRules || !IsRemoved(set))
        .OrderBy(set => set.Name == ClusterMap.PlacementGroup)
        .Select(set => Shortage(set, HostsOf(set).FindAll(other => other.Id != node && health(other.Id) == NodeHealth.Reachable)))
        .OfType<string>().FirstOrDefault();

    /// <summary>What an operator has to act on, one line each.</summary>
    public IEnumerable<string> Problems()
    {
        foreach (var set in map.UsedSets)
        {
            if (Shortage(set, HostsOf(set)) is { } shortage) yield return shortage;
            var groups = map.GroupsOf(set).ToList();
            if (groups.FindAll(group => group.Stage == GroupStage.Established && !HasMajority(group)) is [_, ..] stalled)
                yield return $"no majority of the replicas is reachable in {Names(stalled)}; {AdviseStart(set, stalled)}";
            if (groups.FindAll(group => group.Stage == GroupStage.Unplaced && map.OriginOf(group) == SetOrigin.Adopted) is [_, ..] missing)
                yield return $"no leader has reported for {Names(missing)} since placement was enabled; start the nodes that have the data";
        }
    }

    // A lost node never gets the release that leaves a set out, and must be drained before the set can be dropped.
    private bool IsRemoved(GroupSet set)
    {
        var holders = map.GroupsOf(set).SelectMany(group => group.Members).Distinct().Select(node => map.Nodes[node]).ToList();
        return 2 * holders.Count(node => node.IsRegistered && !node.Sets.Contains(set.Name)) > holders.Count;
    }

    private static string Names(List<GroupRecord> groups) =>
        $"group{(groups.Count > 1 ? "s" : "")} {string.Join(", ", groups.Select(group => group.Name))}";

    public static string? Shortage(GroupSet set, List<NodeRecord> hosts)
    {
        if (hosts.Count < set.Replicas)
            return $"{set.Name} needs {set.Replicas} replicas, but only {hosts.Count} node{(hosts.Count == 1 ? "" : "s")} can host it; "
                + "add a node";
        var zones = hosts.Select(node => node.FailureDomain).Distinct().Order(StringComparer.Ordinal).ToList();
        return zones.Count >= set.Replicas || !UsesZones(set, hosts) ? null
            : $"{set.Name} needs {set.Replicas} replicas in different zones, but its nodes are only in {string.Join(", ", zones)}; add a "
                + "node in another zone, or correct akkapaxos.placement.zone";
    }
}
