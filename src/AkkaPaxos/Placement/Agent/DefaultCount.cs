using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>What one node knows about the number of groups of the entity types whose settings have none.</summary>
/// <remarks>Invariant: a type gets <see cref="Recommended"/> only if no node of the map may have its data.</remarks>
internal sealed class DefaultCount(AgentContext context)
{
    /// <summary>The number for a new type.</summary>
    public const int Recommended = 12;

    /// <summary>The number that a node assumes until it knows better. As the default of 1.3.0, it finds that release's data.</summary>
    public const int Assumed = 64;

    private readonly SortedDictionary<string, int> _known = new(StringComparer.Ordinal);

    public IEnumerable<Proto.Layout> Layouts => _known.Select(set => new Proto.Layout { Set = set.Key, Count = set.Value });

    /// <summary>Takes each number from the map, the restore or the disk, in this order.</summary>
    /// <param name="sets">The node's sets.</param>
    /// <param name="map">Its map; null if it has none.</param>
    /// <param name="lineage">That of the map, or else of the node's restored data.</param>
    public void Learn(IEnumerable<GroupSet> sets, ClusterMap? map, Proto.Lineage? lineage)
    {
        foreach (var set in sets.Where(set => set.HasDefaultCount).Select(set => set.Name))
        {
            var recorded = map?.Sets.GetValueOrDefault(set)?.Count ?? lineage?.Layouts.FirstOrDefault(layout => layout.Set == set)?.Count;
            if (recorded > 0) _known[set] = recorded.Value;
            // A known number stays, because a recovered placement group may have forgotten the set.
            else if (CountOnDisk(set, hasMap: map is not null) is { } stored) _known.TryAdd(set, stored);
        }
    }

    /// <summary>A set with its configured or known number; null if it has neither.</summary>
    public GroupSet? Resolve(GroupSet own) =>
        !own.HasDefaultCount ? own : _known.TryGetValue(own.Name, out var count) ? own with { Count = count } : null;

    /// <summary>Another node that may have data of a set that the map lacks; null if the set is new.</summary>
    /// <param name="set">The set.</param>
    /// <param name="map">A current map.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    public NodeRecord? FindPossibleHolder(string set, ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers)
    {
        return map.Nodes.Values.FirstOrDefault(node => node.Id != context.Self.Id && !IsEmptyByMap(node) && !IsEmptyByAnswer(node));

        // A registration adds the sets whose data the node has, and a member list needs configured ids. A restore records its numbers.
        bool IsEmptyByMap(NodeRecord node) =>
            node.Sets.Contains(set) || node.HasLocalData(set) == false || (node.IsRegistered && NodeRecord.IsGenerated(node.Id));

        bool IsEmptyByAnswer(NodeRecord node) => answers.GetValueOrDefault(node.Id) is { } answer
            && !answer.Node.Sets.Contains(set)
            && !(answer.Presence.Condition is { } known && (known.Unplaced.Contains(set) || known.Omitted.Contains(set)));
    }

    private int? CountOnDisk(string set, bool hasMap)
    {
        List<int> numbers = [.. (context.Held.Stored?.AsEnumerable() ?? []).Select(group => GroupRange.NumberOf(group, set)).OfType<int>()];
        if (numbers.Count == 0) return null;
        // A node that has lost its map has only a share of the groups, which need not have a gap.
        if (numbers.Max() == numbers.Count) return hasMap || context.MayAdopt ? numbers.Count : null;
        // A restore by 1.3.0 gives a node a share too, and records no number.
        return hasMap ? Assumed : null;
    }
}
