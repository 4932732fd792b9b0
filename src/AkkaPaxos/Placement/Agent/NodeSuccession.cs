using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Tells the absent nodes that a rollout has replaced from those that are restarting, and may return with any release.</summary>
/// <remarks>
/// A rollout on new disks adds one node for each that it removes, in either order. So each <see cref="NodeStanding.Extra"/> node takes the
/// place of one absent node. If none leaves within <c>repair-after</c>, the cluster has grown instead.
/// </remarks>
internal sealed class NodeSuccession(TimeSpan repairAfter)
{
    private readonly Stopwatches<NodeId> _extra = new();

    /// <param name="map">The current map.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    /// <param name="absent">The nodes that most others have not reached for a moment, and for how long.</param>
    /// <param name="now">The time.</param>
    public List<Proto.Change> Plan(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers,
        IReadOnlyDictionary<NodeId, TimeSpan> absent, TimeSpan now)
    {
        List<Proto.Change> changes = [];
        var extra = map.Nodes.Values.Where(node => node.Standing == NodeStanding.Extra && answers.ContainsKey(node.Id)).ToList();
        extra.RemoveAll(node => answers[node.Id].Presence.IsStopping);
        // The node that it replaces stops only once it is ready, which may take long.
        _extra.Keep(extra.Select(node => node.Id).Where(node => !answers[node].Presence.IsNewcomer), now);
        // If a node has also left for another reason, it is probably the one that has been absent for longer.
        foreach (var node in map.Nodes.Values.OrderBy(node => absent.GetValueOrDefault(node.Id)))
        {
            if (answers.ContainsKey(node.Id))
            {
                if (node.Standing is NodeStanding.Replaced or NodeStanding.Lost) Set(node, NodeStanding.Member);
            }
            else if (node.Standing != NodeStanding.Replaced && absent.TryGetValue(node.Id, out var time)) PlanAbsent(node, time);
        }
        foreach (var node in extra.Where(node => _extra.Elapsed(node.Id, now) >= repairAfter)) Set(node, NodeStanding.Member);
        return changes;

        void PlanAbsent(NodeRecord node, TimeSpan time)
        {
            if (node.Standing == NodeStanding.Extra) Set(node, NodeStanding.Replaced); // a canary that was withdrawn
            else if (extra.Find(other => other.Sets.Intersect(node.Sets).Any(GroupSet.IsOfService)) is { } successor)
            {
                extra.Remove(successor);
                Set(successor, NodeStanding.Member);
                Set(node, NodeStanding.Replaced);
            }
            else if (time >= repairAfter && node.Standing != NodeStanding.Lost) Set(node, NodeStanding.Lost);
        }

        void Set(NodeRecord node, NodeStanding standing) =>
            changes.Add(new() { Standing = new() { Node = node.Id.Value, Standing = (int)standing } });
    }
}
