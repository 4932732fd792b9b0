using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Derives events from successive observations of the nodes, the placement and the local replicas.</summary>
internal sealed class EventWatch(EventHistory history)
{
    private readonly Dictionary<string, (long Epoch, Configuration Members)> _fixedGroups = [];
    private readonly Dictionary<string, int> _versions = [];
    private readonly HashSet<NodeId> _met = [];
    private readonly HashSet<string> _repairing = [];
    private List<KnownNode> _nodes = [];
    private ClusterMap? _map;

    /// <summary>Since when this node has not reached each node that is down.</summary>
    public Dictionary<NodeId, DateTimeOffset> DownSince { get; } = [];

    /// <summary>Call this first: the other observations use its names.</summary>
    public void ObserveNodes(List<KnownNode> nodes, DateTimeOffset now)
    {
        foreach (var gone in _nodes.ExceptBy(nodes.Select(node => node.Id), node => node.Id))
        {
            history.Add(now, "node", $"{gone.Name} was removed from the cluster");
            DownSince.Remove(gone.Id);
            _met.Remove(gone.Id);
        }
        _nodes = nodes;
        // A node that has just started has no connections yet.
        foreach (var node in nodes)
        {
            var hasChanged = node.IsReachable ? DownSince.Remove(node.Id) : DownSince.TryAdd(node.Id, now);
            if (hasChanged && _met.Contains(node.Id))
                history.Add(now, "node", $"{node.Name} {(node.IsReachable ? "is reachable again" : "became unreachable")}");
            if (node.IsReachable) _met.Add(node.Id);
        }
    }

    /// <param name="map">The placement; null while it may be stale, because the time of the changes since then is unknown.</param>
    /// <param name="now">The time.</param>
    public void ObservePlacement(ClusterMap? map, DateTimeOffset now)
    {
        if (map is null || ReferenceEquals(map, _map)) return;
        foreach (var group in map.Groups.Values)
        {
            if (_map?.Groups.GetValueOrDefault(group.Name) is not { Stage: GroupStage.Established } before) continue;
            if (group.Epoch != before.Epoch) AddElection(group.Name, group.Epoch, now);
            if (!group.Target.SetEquals(before.Target)) AddMove(before, group, now);
            if (!group.Voters.SetEquals(before.Voters))
                history.Add(now, _repairing.Remove(group.Name) ? "repair" : "move",
                    $"moved{Route(before.Voters, group.Voters)}", group.Name);
        }
        _map = map;
    }

    /// <summary>Observes a group that has a member list, while it has a leader.</summary>
    public void ObserveFixedGroup(string group, long epoch, Configuration members, DateTimeOffset now)
    {
        if (_fixedGroups.TryGetValue(group, out var before))
        {
            if (epoch != before.Epoch) AddElection(group, epoch, now);
            if (members.Version != before.Members.Version && !members.Voters.SequenceEqual(before.Members.Voters))
                history.Add(now, "members", $"the voters are {NamesOf(members.Voters)}", group);
        }
        _fixedGroups[group] = (epoch, members);
    }

    /// <summary>Records the first upgrade of a type's groups to each version.</summary>
    public void ObserveUpgrade(string type, int version, DateTimeOffset time)
    {
        if (_versions.GetValueOrDefault(type) >= version) return;
        _versions[type] = version;
        history.Add(time, "upgrade", $"{type} was upgraded to version {version}");
    }

    private void AddElection(string group, long epoch, DateTimeOffset now) =>
        history.Add(now, "election", $"{NamesOf([Ballot.OfEpoch(epoch).Leader])} became the leader", group);

    private void AddMove(GroupRecord before, GroupRecord group, DateTimeOffset now)
    {
        var isRepair = before.Voters.Except(group.Target).Any(DownSince.ContainsKey);
        if (isRepair) _repairing.Add(group.Name);
        else _repairing.Remove(group.Name);
        history.Add(now, isRepair ? "repair" : "move",
            group.Target.SetEquals(before.Voters)
                ? "the move was canceled" : $"started to move{Route(before.Voters, group.Target)}", group.Name);
    }

    private string Route(IReadOnlySet<NodeId> before, IReadOnlySet<NodeId> after) =>
        (NamesOf(before.Except(after)) is [_, ..] from ? $" from {from}" : "")
            + (NamesOf(after.Except(before)) is [_, ..] to ? $" to {to}" : "");

    private string NamesOf(IEnumerable<NodeId> ids) => string.Join(", ", KnownNode.Names(_nodes, ids));
}
