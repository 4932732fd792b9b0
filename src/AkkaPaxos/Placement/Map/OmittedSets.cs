using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// Applies the rule that a set with data exists until it is dropped, to a host whose release leaves some out. Such a host gets no new set,
/// which may be one of them under another name. And if it has started empty it is not ready, because the disks with their data go next.
/// </summary>
/// <param name="map">The map.</param>
/// <param name="answers">The latest answers of its reachable nodes.</param>
/// <param name="host">The host, with the sets of its release.</param>
/// <param name="pool">Its pool; null if that is unknown.</param>
internal class OmittedSets(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers, NodeRecord host, Pool? pool)
{
    private IEnumerable<GroupSet> LeftBehind => map.Sets.Values.Where(set => LeavesOut(set) && map.HasData(set));

    /// <summary>Whether the host's release lacks a set that it has had, or that the nodes which it may replace hold.</summary>
    public virtual bool LeavesOut(GroupSet set)
    {
        if (host.Sets.Contains(set.Name) || map.Nodes.GetValueOrDefault(host.Id)?.LocalData?.Unplaced.Contains(set.Name) == true)
            return false;
        var holders = map.GroupsOf(set).SelectMany(group => group.Members).Union(
            map.Nodes.Values.Where(node => node.Sets.Contains(set.Name)).Select(node => node.Id)).ToList();
        var known = holders.Select(answers.GetValueOrDefault).OfType<Located>().ToList();
        return holders.Contains(host.Id) || known.Count == 0 || known.Exists(MayReplace);
    }

    /// <summary>Why the host must not be ready if it has started empty; null if no data is at risk.</summary>
    /// <remarks>Whatever the pools seem to be, a group that has lost its majority is about to lose its last copy.</remarks>
    public virtual string? WhyDataIsAtRisk()
    {
        var capacity = Capacity.Of(map, answers);
        var set = LeftBehind.FirstOrDefault() ?? map.Sets.Values.FirstOrDefault(set => !host.Sets.Contains(set.Name) && map.HasData(set)
            && map.GroupsOf(set).Any(group => group.Stage == GroupStage.Established && !capacity.HasMajority(group)));
        return set is null ? null
            : $"this node has started empty, and its release lacks the {set.Kind} {set.Name}, whose data would go with the disks that it "
                + $"replaces; deploy a release with {set.Name}, or delete that data with `akkapaxos placement drop {set.Name}`";
    }

    /// <summary>Why the host must not register its sets, because one would start empty; null if it may.</summary>
    /// <param name="empty">Its sets of which it has no data.</param>
    public virtual string? WhyNewSetWaits(IEnumerable<GroupSet> empty) => (
        from added in empty
        where GroupSet.IsOfService(added.Name) && IsNew(added.Name)
        where map.Nodes.GetValueOrDefault(host.Id)?.Sets.Contains(added.Name) != true
        from old in LeftBehind
        let isSameClass = old.StateMachine == added.StateMachine
        orderby !isSameClass
        select $"the {added.Kind} {added.Name} would start empty, while "
            + (isSameClass ? $"{old.Name} has the data of its class; restore that name"
                : $"this release lacks {old.Name}, which has data; if the class was renamed, set its Name to {old.Name} and mark it "
                    + $"[WireName(\"{old.StateMachine}\")], and otherwise keep {old.Name} in this release")
            + $", or delete its data with `akkapaxos placement drop {old.Name}`").FirstOrDefault();

    private bool IsNew(string name) => map.Sets.GetValueOrDefault(name) is { } set ? map.IsUncreated(set)
        : map.Lineage?.Layouts.Any(restored => restored.Set == name) != true;

    // Without pools, a host is taken for another application's only if it has an existing set, and none of the holder's.
    private bool MayReplace(Located holder)
    {
        if (pool is not null && holder.Deployment?.Pool is { } theirs) return pool.MayBe(theirs);
        var existing = host.Sets.Where(set => GroupSet.IsOfService(set) && !IsNew(set)).ToList();
        return existing.Count == 0 || existing.Exists(holder.Node.Sets.Contains);
    }
}
