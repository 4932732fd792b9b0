using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Evens out an assignment of items to nodes, where each item can go to only some of the nodes.</summary>
/// <param name="assigned">The items of each node. <see cref="Apply"/> changes it.</param>
/// <param name="otherLoad">The load that a node has besides its items.</param>
/// <param name="candidates">The nodes that can take an item.</param>
internal sealed class EvenSpread<T>(Dictionary<NodeId, List<T>> assigned, Func<NodeId, int> otherLoad,
    Func<T, IEnumerable<NodeId>> candidates)
{
    public void Apply()
    {
        while (assigned.Keys.OrderByDescending(LoadOf).Any(TryRelieve))
        {
            // Each round takes one item from a node, and gives one to a node whose load is lower by at least two.
        }
    }

    private int LoadOf(NodeId node) => otherLoad(node) + assigned[node].Count;

    // Two nodes may have no item in common, so this searches for the shortest chain of reassignments.
    private bool TryRelieve(NodeId busy)
    {
        if (assigned[busy].Count == 0 || assigned.Keys.All(node => LoadOf(busy) - LoadOf(node) < 2)) return false;
        Dictionary<NodeId, (NodeId From, T Item)> reachedBy = [];
        Queue<NodeId> queue = new([busy]);
        while (queue.TryDequeue(out var from))
            foreach (var item in assigned[from])
                foreach (var to in candidates(item).Where(to => to != busy && assigned.ContainsKey(to) && !reachedBy.ContainsKey(to)))
                {
                    reachedBy.Add(to, (from, item));
                    queue.Enqueue(to);
                    if (LoadOf(busy) - LoadOf(to) < 2) continue;
                    for (var node = to; node != busy; node = reachedBy[node].From)
                    {
                        assigned[reachedBy[node].From].Remove(reachedBy[node].Item);
                        assigned[node].Add(reachedBy[node].Item);
                    }
                    return true;
                }
        return false;
    }
}
