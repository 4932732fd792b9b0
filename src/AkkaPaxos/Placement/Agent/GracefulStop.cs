using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// Decides when a node that is about to stop may do so: once each of its groups keeps a majority without it, or cannot be repaired. Its
/// disk may be discarded next, and nothing tells that from a restart.
/// </summary>
/// <remarks>
/// The node announces its stop in its probes and answers, and relies only on nodes that have answered that announcement. So of two nodes
/// that stop at the same moment, at least one knows of the other. The master's <see cref="Planner"/> does the repair. A host may have
/// become ready just before the stop, so only a later map shows that none can take the groups.
/// </remarks>
internal class GracefulStop(NodeId self)
{
    public bool IsAnnounced { get; private set; }

    /// <summary>Null until the node has found out how its stop affects the groups. Once it may stop, this no longer changes.</summary>
    public StopVerdict? Verdict { get; private set; }

    public void Announce() => IsAnnounced = true;

    /// <param name="map">This node's map; null if it has none, or must not serve by it.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    /// <param name="knowsAllHosts">Whether the map was read after the announcement, and all its nodes have had time to answer.</param>
    public void Update(ClusterMap? map, IReadOnlyDictionary<NodeId, Located> answers, bool knowsAllHosts)
    {
        if (IsAnnounced && Verdict?.MayStop != true) Verdict = map is null ? new(MayStop: true, []) : Judge(map, answers, knowsAllHosts);
    }

    protected virtual StopVerdict Judge(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers, bool knowsAllHosts)
    {
        var informed = answers.Where(answer => answer.Value.Presence is not { HasKnowsOfStop: true, KnowsOfStop: false }).ToDictionary();
        var (certain, likely) = (new NodeFitness(map, informed), new NodeFitness(map, answers));
        var capacity = Capacity.Of(map, answers);
        var endangered = map.UsedSets.Concat(map.AbandonedSets).SelectMany(map.GroupsOf)
            .Where(group => group.Stage == GroupStage.Established && NeedsThisNode(group, certain)).ToList();
        var canChange = capacity.HasMajority(map.Groups[ClusterMap.PlacementGroup]);
        var canMove = canChange && !map.IsPaused;
        var mustWait = endangered.Exists(group => !NeedsThisNode(group, likely) || (canMove && (!knowsAllHosts || CanBeRepaired(group))));
        // Its next release may be unable to tell that a set has data.
        var hasUnreportedData = canChange && answers.GetValueOrDefault(self)?.NewlyWrittenSets(map).Any() == true;
        return new(!mustWait && !hasUnreportedData, [.. endangered.Select(group => group.Name)]);

        bool CanBeRepaired(GroupRecord group)
        {
            var set = map.Sets[group.Set];
            var hosts = capacity.HostsOf(set);
            var staying = hosts.FindAll(node => likely.Stays(node.Id, group)
                && (group.Voters.Contains(node.Id) || likely.MayReceive(node.Id, group)));
            var places = Capacity.UsesZones(set, hosts) ? staying.DistinctBy(node => node.FailureDomain).Count() : staying.Count;
            return capacity.HasMajority(group) && 2 * places > set.Replicas;
        }
    }

    // Until a change has settled, the new voters may lack what the earlier ones have decided (M3).
    private bool NeedsThisNode(GroupRecord group, NodeFitness fitness)
    {
        if (group.Departures.GetValueOrDefault(self) is { } departure) return group.Settled < departure.RemovedIn;
        if (group.Target.Contains(self) && !fitness.KeepsMajority(group, group.Target)) return true;
        return group.Voters.Contains(self) && (group.Settled < group.Configuration || !fitness.KeepsMajority(group, group.Voters));
    }
}

/// <param name="MayStop">Whether there is nothing to wait for.</param>
/// <param name="Endangered">The groups that may lose their majority if the node stops now.</param>
internal sealed record StopVerdict(bool MayStop, IReadOnlyList<string> Endangered);
