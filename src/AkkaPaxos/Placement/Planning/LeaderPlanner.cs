using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Spreads the leaders of a set's groups evenly over its nodes, with as few transfers as it can find.</summary>
internal static class LeaderPlanner
{
    /// <param name="groups">Groups that have a majority and are not moving.</param>
    /// <param name="nodes">The nodes that may lead.</param>
    public static IEnumerable<Proto.Change> Plan(IReadOnlyList<GroupRecord> groups, IReadOnlyList<NodeId> nodes)
    {
        var led = nodes.ToDictionary(node => node, _ => new List<GroupRecord>());
        foreach (var group in groups) (led.GetValueOrDefault(group.NextLeader) ?? led.GetValueOrDefault(group.Leader))?.Add(group);
        while (nodes.OrderByDescending(node => led[node].Count).Any(node => TryRelieve(node, led)))
        {
            // Each round takes one group from a node, and gives one to a node that leads at least two fewer.
        }
        return from node in nodes
               from @group in led[node]
               let next = node == @group.Leader ? NodeId.None : node
               where next != @group.NextLeader
               select new Proto.Change { TransferLeader = Planner.PlanOf(@group, next == NodeId.None ? [] : [next]) };
    }

    // Two nodes may share no group, so this searches for the shortest chain of transfers.
    private static bool TryRelieve(NodeId busy, Dictionary<NodeId, List<GroupRecord>> led)
    {
        if (led.Values.All(groups => led[busy].Count - groups.Count < 2)) return false;
        Dictionary<NodeId, (NodeId From, GroupRecord Group)> reachedBy = [];
        Queue<NodeId> queue = new([busy]);
        while (queue.TryDequeue(out var from))
            foreach (var group in led[from])
                foreach (var to in group.Voters.Where(to => to != busy && led.ContainsKey(to) && reachedBy.TryAdd(to, (from, group))))
                {
                    queue.Enqueue(to);
                    if (led[busy].Count - led[to].Count < 2) continue;
                    for (var node = to; node != busy; node = reachedBy[node].From)
                    {
                        led[reachedBy[node].From].Remove(reachedBy[node].Group);
                        led[node].Add(reachedBy[node].Group);
                    }
                    return true;
                }
        return false;
    }
}
