using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// Keeps a host that has started empty from being ready while a group lacks a voter that could be supplied, because an orchestrator
/// discards the next disk once it is ready. While such a newcomer exists, the master replaces absent voters at once. It also waits while
/// its release lacks a set with data (<see cref="OmittedSets"/>).
/// </summary>
/// <remarks>A node is a newcomer only once, so a later failure of another node leaves it ready. A restart does not end its wait.</remarks>
internal class Arrival(AgentContext context)
{
    private readonly SortedSet<string> _awaited = new(StringComparer.Ordinal);
    private bool _isRecorded;

    /// <summary>Why the node is not ready yet; null unless it is a newcomer.</summary>
    public string? WhyPending { get; private set; }

    /// <summary>The same if it is that the release lacks a set, which only an operator can change; otherwise null.</summary>
    public string? Omission { get; private set; }

    public bool IsPending => WhyPending is not null;

    private NodeRecord Self => context.Self;

    public void Begin(bool hasSavedMap)
    {
        _isRecorded = context.Host.IsNewcomer;
        if (context.IsHost && (_isRecorded || !hasSavedMap)) WhyPending = "this node is joining the cluster";
    }

    /// <summary>The disk has been read. Data from before placement makes the node no newcomer, but restored data does.</summary>
    public void OnStored(bool hasData)
    {
        if (hasData && !_isRecorded && context.Origin is null) WhyPending = null;
    }

    /// <summary>Call this before saving a map, which makes the node's next process look like an established member.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Record()
    {
        if (IsPending && !_isRecorded) context.Host.IsNewcomer = true;
        _isRecorded = IsPending;
    }

    /// <param name="map">A current map that lists this node.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    public void Update(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers)
    {
        Omission = null;
        if (!IsPending || !map.HasServed) return;
        var fitness = new NodeFitness(map, answers);
        var capacity = Capacity.Of(map, answers, fitness.HasLostDisk);
        var recorded = map.Nodes[Self.Id];
        var groups = map.UsedSets.Where(set => Self.Sets.Union(recorded.Sets).Contains(set.Name) && !recorded.IsDraining)
            .SelectMany(map.GroupsOf).ToList();
        List<string> lacking = [.. groups.Where(group => IsAwaited(map, group, fitness, capacity)).Select(group => group.Name)];
        // A repaired group needs its earlier voters until the change has settled (M3).
        _awaited.IntersectWith(groups.Where(group => group.Settled < group.Configuration).Select(group => group.Name));
        _awaited.UnionWith(lacking);
        Omission = recorded.IsDraining ? null : context.NewOmittedSets(map, answers, Self, context.Pool).WhyDataIsAtRisk();
        if (Omission is not null) WhyPending = Omission;
        else if (_awaited.Count > 0) WhyPending = Describe(map, fitness, capacity);
        else End();
    }

    private void End()
    {
        WhyPending = null;
        try
        {
            context.Host.IsNewcomer = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next process merely checks the groups again.
        }
    }

    /// <summary>Whether a group lacks a voter that some host could supply, or would have nowhere to go among nodes like this one.</summary>
    protected virtual bool IsAwaited(ClusterMap map, GroupRecord group, NodeFitness fitness, Capacity capacity)
    {
        if (group.Stage != GroupStage.Established) return map.OriginOf(group) == SetOrigin.Adopted;
        if (IsTooOld(group, fitness) || WhyWritesWait(map, group) is not null) return true;
        var set = map.Sets[group.Set];
        // The rollout itself ends this: those voters get the set again, or they are replaced, and the group is then created again.
        if (set.IsUnwritten && !capacity.HasMajority(group) && group.Voters.Any(node => map.Nodes[node].Omits(set.Name))) return false;
        var hosts = capacity.HostsOf(set);
        var staying = group.Voters.Where(node => fitness.Stays(node, group)).Select(node => map.Nodes[node]).ToList();
        var spare = hosts.Where(node => fitness.Stays(node.Id, group) && !group.Voters.Contains(node.Id));
        if (Capacity.UsesZones(set, hosts)) spare = spare.ExceptBy(staying.Select(node => node.FailureDomain), node => node.FailureDomain);
        return staying.Count < set.Replicas && spare.Any();
    }

    private string? WhyWritesWait(ClusterMap map, GroupRecord group) =>
        context.Groups.FirstOrDefault(own => own.Set.Name == group.Set) is { } local
            ? RestoredGroups.WhyWritesWait(local.Set, map, group) : null;

    private bool IsTooOld(GroupRecord group, NodeFitness fitness) =>
        !group.Voters.Contains(Self.Id) && fitness.HasOlderRelease(Self.Id, group);

    private string Describe(ClusterMap map, NodeFitness fitness, Capacity capacity)
    {
        var groups = _awaited.Select(name => map.Groups[name]).Where(group => group.Stage == GroupStage.Established).ToList();
        if (groups.Find(group => IsTooOld(group, fitness)) is { } upgraded)
            return $"this node has started empty, and cannot take over group {upgraded.Name}, which needs a newer release; deploy that "
                + "release, because an upgraded group cannot be rolled back";
        var next = groups.Find(group => !capacity.HasMajority(group)) is { } stalled
            ? $"group {stalled.Name} has no majority; {capacity.AdviseStart(map.Sets[stalled.Set], [stalled])}"
            : map.IsPaused ? Capacity.Paused
            : groups.Select(group => WhyWritesWait(map, group)).FirstOrDefault(why => why is not null)
                ?? "if this lasts, `akkapaxos status` has the reason";
        return $"this node {(context.Origin is null ? "has started empty" : "is new")}, and is ready once group {_awaited.Min}"
            + $"{(_awaited.Count > 1 ? $" and {_awaited.Count - 1} more have their" : " has its")} voters again; {next}";
    }
}
