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
        new EvenSpread<GroupRecord>(led, _ => 0, group => group.Voters).Apply();
        return from node in nodes
               from @group in led[node]
               let next = node == @group.Leader ? NodeId.None : node
               where next != @group.NextLeader
               select new Proto.Change { TransferLeader = Planner.PlanOf(@group, next == NodeId.None ? [] : [next]) };
    }
}
