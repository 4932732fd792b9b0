using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>
/// Makes a <see cref="PlacementStatus"/> from the map and the nodes' answers. The map says which nodes should hold a group, but only they
/// know whether it works: a reachable node may have lost its disk or stopped its replica.
/// </summary>
internal sealed class PlacementSurvey
{
    private readonly AgentState _state;
    private readonly ClusterMap _map;
    private readonly IReadOnlyDictionary<NodeId, LiveReplicas> _answers;
    private readonly Dictionary<(NodeId Node, string Group), LiveReplica> _live;
    private readonly HashSet<NodeId> _reachable;
    private readonly Capacity _capacity;

    /// <param name="state">What the node's agent knows.</param>
    /// <param name="answers">The answers of the nodes that gave one.</param>
    public PlacementSurvey(AgentState state, IReadOnlyDictionary<NodeId, LiveReplicas> answers)
    {
        (_state, _map, _answers) = (state, (state.Map ?? ClusterMap.Empty) with { Nodes = state.Locations.Nodes }, answers);
        _live = answers.SelectMany(answer => answer.Value.All, (answer, replica) => (answer.Key, replica))
            .ToDictionary(held => (held.Key, held.replica.Group), held => held.replica);
        _reachable = [.. answers.Keys, .. state.Locations.Answers.Keys];
        _capacity = new Capacity(_map, node => _reachable.Contains(node) ? NodeHealth.Reachable : NodeHealth.Unreachable);
    }

    /// <summary>The answers to the agent's probes, with the nodes' present releases.</summary>
    public IReadOnlyDictionary<NodeId, Located> Answers => field ??= _state.Locations.Answers.ToDictionary(node => node.Key, node =>
        _answers.GetValueOrDefault(node.Key) is not { Releases.Count: > 0 } live ? node.Value
            : node.Value with { Presence = new() { IsRouter = node.Value.Presence.IsRouter, Releases = { live.Releases } } });

    /// <summary>The highest version among a group's replicas; 0 if none answers.</summary>
    public int VersionOf(GroupRecord group) =>
        group.Members.Union(group.Target).Max(node => _live.GetValueOrDefault((node, group.Name))?.Version) ?? 0;

    public PlacementStatus ToStatus(NodeId self)
    {
        List<PlacedGroupStatus> groups =
            [.. _map.UsedSets.OrderBy(set => set.Name == ClusterMap.PlacementGroup).SelectMany(_map.GroupsOf).Select(Describe)];
        List<PlacedNodeStatus> nodes = [.. _map.Nodes.Values.OrderBy(node => node.Address, StringComparer.Ordinal).Select(node =>
            new PlacedNodeStatus(node.Id.Value, node.Address, node.Zone, StateOf(node), _reachable.Contains(node.Id),
                _map.Groups.Values.Count(group => group.HasMember(node.Id)), groups.Count(group => group.Leader == node.Id.Value))
            {
                IsAkkaMember = _state.Members.All.Any(member => member.Address == node.Address),
            })];
        var routers = _state.Members.All.Where(member => member is { IsHost: false, IsReachable: true }).Select(member => member.Address)
            .Union(_state.Peers.Where(peer => peer.Presence.IsRouter).Select(peer => peer.Node.Address));
        return new(self.Value, _map.Version, nodes, [.. routers.Order(StringComparer.Ordinal)], groups, [.. Problems(groups).Distinct()])
        {
            Master = groups.Find(group => group.Name == ClusterMap.PlacementGroup)?.Leader ?? 0,
            Cluster = _state.Map is null ? null : ClusterInfo.Of(_map),
            ForeignNodes = _state.Foreign,
            IsRefusingCalls = _state.Refusal is not null,
            IsPaused = _map.IsPaused,
            Upgrades = [.. SetUpgrade.All(_map, Answers).Select(Describe).OfType<UpgradeStatus>()],
            Warnings = [.. Warnings(self, nodes), .. VersionWarnings(groups), .. RegroupingWarnings()],
        };
    }

    public RegroupingPlanner ToRegroupingPlanner(NodeId self) => new(_state, ToStatus(self), _answers);

    /// <summary>Whether a group serves on no node and will not do so by itself, while some other group of entities serves.</summary>
    public bool IsOnlyGroupDown(string name) => _map.Groups.GetValueOrDefault(name) is { } group && !Serves(group)
        && 2 * group.Voters.Count(node => _capacity.IsUp(node, group) && _live.GetValueOrDefault((node, name))?.IsBroken != true)
            <= group.Voters.Count
        && _map.Groups.Values.Any(other => other.Name != ClusterMap.PlacementGroup && Serves(other));

    private bool Serves(GroupRecord group) => Describe(group).State is PlacedGroupState.Healthy or PlacedGroupState.UnderReplicated;

    private UpgradeStatus? Describe(SetUpgrade upgrade) => UpgradeStatus.Of(upgrade.Set.Name,
    [
        .. from record in _map.GroupsOf(upgrade.Set)
           let version = VersionOf(record) is > 0 and var live ? live : record.Version
           where record.Stage == GroupStage.Established && version > 0
           select (version, Math.Max(version, record.Version)),
    ], upgrade.Newest, upgrade.IsHeld, upgrade.Obstacle);

    private IEnumerable<string> VersionWarnings(List<PlacedGroupStatus> groups) =>
        from set in _map.UsedSets
        let own = groups.FindAll(status => _map.Groups[status.Name].Set == set.Name)
        let version = own.Max(status => status.Version)
        let behind = _state.Locations.Answers.Where(node => node.Value.ReleaseOf(set.Name)?.Version < version).Select(node => node.Key)
        where behind.Any()
        let upgraded = own.FindAll(status => status.Version == version).ConvertAll(status => status.Name)
        select $"{Name(upgraded, 3)} {(upgraded.Count > 1 ? "are" : "is")} at version {version}, which the release of node "
            + $"{string.Join(", ", behind.Order())} cannot run; finish the deployment, because it can no longer be rolled back";

    private IEnumerable<string> RegroupingWarnings() =>
        _map.UsedSets.Select(set => RegroupingPlanner.WarnOfLongPause(set, _answers.Values)).OfType<string>();

    private static string Name(List<string> groups, int shown) => $"group{(groups.Count > 1 ? "s" : "")} "
        + $"{string.Join(", ", groups.Take(shown))}{(groups.Count > shown ? $" and {groups.Count - shown} more" : "")}";

    private IEnumerable<string> Warnings(NodeId self, List<PlacedNodeStatus> nodes)
    {
        if (_map.IsPaused) yield return Capacity.Paused;
        foreach (var set in _map.UsedSets.Where(set => set.Regrouping is not null))
            yield return $"{set.Name} is being regrouped; `akkapaxos placement regroup {set.Name}` shows the progress";
        foreach (var set in _map.AbandonedSets)
            yield return $"no node has the {set.Kind} {set.Name}, so its data is kept but not repaired, its messages are not sent, and "
                + "complete backups and new nodes wait; deploy a release that has it under that name, or delete it with its pending "
                + $"timers, messages and effects with `akkapaxos placement drop {set.Name}`";
        if (nodes.FindAll(node => node is { IsReachable: true, IsAkkaMember: false }) is [_, ..] outside)
            yield return (_state.Members.All.IsEmpty
                ? $"node {self} has not joined an Akka cluster (if the actor system is your own, it needs seed nodes, discovery or "
                    + "akkapaxos.join-cluster)"
                : $"the Akka cluster of node {self} lacks {string.Join(", ", outside.Select(node => $"node {node.Id}"))}")
                + "; groups are not affected, and a restarted node joins once all members are reachable or removed";
    }

    // An unreachable node cannot delete anything, so it is enough that its data is no longer needed.
    private PlacedNodeState StateOf(NodeRecord node) => !node.IsDraining ? PlacedNodeState.Active
        : _map.Groups.Values.All(group => !group.Involves(node.Id)
            || (!_reachable.Contains(node.Id) && group.Departures.GetValueOrDefault(node.Id)?.RemovedIn <= group.Settled))
            ? PlacedNodeState.Drained : PlacedNodeState.Draining;

    private PlacedGroupStatus Describe(GroupRecord group)
    {
        var members = group.Members.Union(group.Target);
        // The map lags behind a move, so the members' own word counts for who votes.
        var voters = members.Select(node => (Node: node, Live: _live.GetValueOrDefault((node, group.Name))))
            .Where(member => member.Live is { Votes: true }).ToList();
        var serving = voters.FindAll(voter => voter.Live!.Problem is null);
        var state = group.Stage != GroupStage.Established ? PlacedGroupState.Starting
            : serving.Count >= _map.Sets[group.Set].Replicas ? PlacedGroupState.Healthy
            : serving.Count > 0 ? PlacedGroupState.UnderReplicated
            : 2 * voters.Count(voter => voter.Live!.IsRunning) > group.Voters.Count ? PlacedGroupState.NoLeader
            : PlacedGroupState.NoMajority;
        var leader = serving.OrderBy(voter => voter.Live!.Leader != voter.Node).Select(voter => voter.Live!.Leader).FirstOrDefault();
        return new(group.Name, state, leader.Value, group.IsMoving,
            [.. members.Union(group.Departures.Keys).Select(node => Describe(group, node))])
        {
            Version = VersionOf(group),
        };
    }

    private PlacedReplicaStatus Describe(GroupRecord group, NodeId node)
    {
        var live = _live.GetValueOrDefault((node, group.Name));
        var role = group.Departures.ContainsKey(node) ? PlacedReplicaRole.Removed
            : !group.Target.Contains(node) ? PlacedReplicaRole.Leaving
            : group.Voters.Contains(node) ? PlacedReplicaRole.Voter
            : PlacedReplicaRole.Joining;
        var problem = role == PlacedReplicaRole.Removed ? null
            : live is not null ? live.Problem
            : _reachable.Contains(node) && !_capacity.IsUp(node, group) ? $"its release lacks {group.Set}"
            : _answers.ContainsKey(node) ? "the node has not started the group"
            : _reachable.Contains(node) ? "the node does not answer"
            : "the node is unreachable";
        return new(node.Value, role, live?.SlotOut ?? 0, problem);
    }

    private IEnumerable<string> Problems(List<PlacedGroupStatus> groups)
    {
        // Its view of the groups is that of a cluster which must not serve again.
        if (_state.IsFenced)
        {
            yield return _state.Refusal!;
            yield break;
        }
        if (_state.Problem is { } own) yield return own;
        if (_state.Refusal is { } refusal) yield return refusal;
        foreach (var alert in _answers.Values.SelectMany(answer => answer.Alerts).Concat(_state.Alerts))
            if (_state.Refusal is null || !alert.EndsWith(_state.Refusal, StringComparison.Ordinal)) yield return alert;
        foreach (var problem in _capacity.Problems()) yield return problem;
        // Capacity has named the groups whose nodes are unreachable.
        if (Names(PlacedGroupState.NoMajority, _capacity.HasMajority) is { } broken)
            yield return $"no majority of the replicas is working in {broken}; start their nodes with their data; "
                + Capacity.RecoveryAdvice;
        if (Names(PlacedGroupState.NoLeader, _ => true) is { } unled) yield return $"no replica is serving in {unled}";
        if (Names(PlacedGroupState.Starting, IsAwaited) is { } starting)
            yield return $"{starting} cannot serve until created";
        if (Names(PlacedGroupState.UnderReplicated, _ => true) is { } weak)
            yield return $"too few replicas are working in {weak}; do not stop another node";

        foreach (var node in _map.Nodes.Values.Where(node => !_answers.ContainsKey(node.Id)))
            if (_map.Groups.Values.Any(group => group.HasMember(node.Id)))
                yield return $"{node} {(_reachable.Contains(node.Id) ? "does not answer" : "is unreachable")}; start it"
                    + (_state.Problem is not null || _capacity.WhyGroupsStayOn(node.Id) is not null ? ""
                        : ", or drain it to rebuild its groups elsewhere without waiting for akkapaxos.placement.repair-after");
        // Each group words its problem differently, so one stands for all of a node's.
        var failures = from status in groups
                       where status.State != PlacedGroupState.Starting
                       from replica in status.Replicas
                       where replica is { Role: PlacedReplicaRole.Voter, Problem: not null } && _answers.ContainsKey(new(replica.Node))
                       group (status.Name, replica.Problem) by replica.Node;
        foreach (var node in failures.OrderBy(node => node.Key))
            yield return $"node {node.Key} cannot serve group {node.First().Name}"
                + $"{(node.Count() > 1 ? $" and {node.Count() - 1} more" : "")}: {node.First().Problem}";

        bool IsAwaited(GroupRecord group) => _map.Sets[group.Set] is { Origin: not SetOrigin.Adopted } set && set.IsCurrent(group.Name);

        string? Names(PlacedGroupState state, Func<GroupRecord, bool> isIncluded)
        {
            var names = groups.Where(group => group.State == state && isIncluded(_map.Groups[group.Name])).Select(g => g.Name).ToList();
            // Only groups without a majority need action one by one.
            return names.Count == 0 ? null : Name(names, state == PlacedGroupState.NoMajority ? names.Count : 3);
        }
    }
}
