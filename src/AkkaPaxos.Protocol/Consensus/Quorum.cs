namespace AkkaPaxos.Consensus;

/// <summary>
/// Which sets of nodes are enough for a phase of Paxos. Every quorum of phase 1 and every quorum of phase 2 have a node in common.
/// </summary>
public sealed class Quorum
{
    private readonly Func<string> _describe;
    private readonly Func<IReadOnlySet<NodeId>, bool> _suffices;

    private Quorum(Func<string> describe, Func<IReadOnlySet<NodeId>, bool> suffices) => (_describe, _suffices) = (describe, suffices);

    /// <summary>A description, for example <c>2 of 1,2,3</c>.</summary>
    public string Name => field ??= _describe();

    /// <summary>More than half of <paramref name="nodes"/>.</summary>
    public static Quorum Majority(IReadOnlyCollection<NodeId> nodes) => Of(nodes.Count / 2 + 1, nodes);

    /// <summary>Any <paramref name="count"/> of <paramref name="nodes"/>.</summary>
    public static Quorum Of(int count, IReadOnlyCollection<NodeId> nodes)
    {
        var voters = nodes.ToHashSet();
        return new Quorum(() => $"{count} of {string.Join(',', voters.Order())}", who => who.Count(voters.Contains) >= count);
    }

    /// <summary>Nodes that weigh more than half of all together.</summary>
    public static Quorum Heavier(IReadOnlyDictionary<NodeId, int> weights)
    {
        var half = weights.Values.Sum(w => (long)w) / 2;
        return new Quorum(() => $"more than {half} of {string.Join(',', weights.OrderBy(w => w.Key).Select(w => $"{w.Key}={w.Value}"))}",
            who => who.Sum(n => (long)weights.GetValueOrDefault(n)) > half);
    }

    /// <summary>All nodes of any one of <paramref name="sets"/>.</summary>
    public static Quorum AnyOf(IReadOnlyList<IReadOnlyList<NodeId>> sets) =>
        new(() => $"one of {string.Join(" | ", sets.Select(s => string.Join(',', s)))}", who => sets.Any(set => set.All(who.Contains)));

    /// <summary>Whether the nodes in <paramref name="who"/> make up a quorum; nodes without a vote do not count.</summary>
    public bool IsMetBy(IReadOnlySet<NodeId> who) => _suffices(who);

    /// <summary>The first of these nodes that form a quorum, without redundant ones; all of them if they form none.</summary>
    /// <param name="nodes">The nodes, in order of preference.</param>
    public IReadOnlyList<NodeId> FirstOf(IEnumerable<NodeId> nodes)
    {
        List<NodeId> few = [];
        foreach (var node in nodes)
        {
            few.Add(node);
            if (IsMetBy(few.ToHashSet())) break;
        }
        for (var at = few.Count - 1; at >= 0; at--)
            if (IsMetBy(few.Where((_, i) => i != at).ToHashSet())) few.RemoveAt(at);
        return few;
    }

    /// <inheritdoc/>
    public override string ToString() => Name;
}
