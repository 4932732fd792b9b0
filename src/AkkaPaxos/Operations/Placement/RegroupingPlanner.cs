using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Decides whether a set can be regrouped now, and estimates what that takes. It changes nothing.</summary>
/// <param name="state">What the node's agent knows.</param>
/// <param name="status">The cluster's status.</param>
/// <param name="answers">The answers of the nodes that gave one.</param>
internal sealed class RegroupingPlanner(AgentState state, PlacementStatus status, IReadOnlyDictionary<NodeId, LiveReplicas> answers)
{
    /// <summary>How far a log's time may be ahead of the clocks. Writes pause until the new groups have caught up with it.</summary>
    public static readonly TimeSpan MaxClockLag = TimeSpan.FromSeconds(5);

    // A new replica has its imports in the log, and again in a snapshot or in its files.
    private const int CopiesOnDisk = 3;
    private const long ReserveBytes = 16 << 20;

    // Three replicas on two cores reach these rates with small entities.
    private const double MemoryBytesPerSecond = 6 << 20, DiskBytesPerSecond = 4 << 20;
    private const double SwitchSeconds = 1, SecondsPerGroup = 0.02;
    private const int LongPauseSeconds = 30;

    /// <summary>Why the cluster cannot regroup any set; null if it can.</summary>
    public static string? WhyOutdated(ClusterMap map) => map.Rules < ClusterMap.RegroupingRules
        ? "the placement group still has the rules of an earlier release of AkkaPaxos; upgrade all its nodes first" : null;

    /// <summary>Why a set's groups cannot be read; null if they can.</summary>
    public string? WhyUnhealthy(GroupSet set) => status.Groups
        .Where(group => set.IsCurrent(group.Name) && group.State != PlacedGroupState.Healthy)
        .Select(group => FindSilentHost(group) is { } host
            ? $"group {group.Name} is not healthy, because {host} does not answer; start or drain that node"
            : $"group {group.Name} is not healthy; wait until `akkapaxos status` shows no problem").FirstOrDefault();

    /// <param name="map">The latest map.</param>
    /// <param name="set">The set.</param>
    /// <param name="count">Its new number of groups.</param>
    /// <param name="groups">Its groups.</param>
    /// <param name="now">The time.</param>
    /// <exception cref="PlacementRefusedException">It cannot be regrouped now.</exception>
    public RegroupingPlan Plan(ClusterMap map, GroupSet set, int count, IReadOnlyList<RegroupedGroup> groups, DateTimeOffset now)
    {
        var hosts = new Capacity(map, node => answers.ContainsKey(node) ? NodeHealth.Reachable : NodeHealth.Lost).HostsOf(set);
        if (Capacity.Shortage(set, hosts) is { } shortage) throw new PlacementRefusedException(shortage);
        var releases = state.Locations.Answers.Values.Select(answer => answer.ReleaseOf(set.Name)?.Version).OfType<int>();
        // Nodes that hold an upgrade all run the groups' version.
        var isHeld = new SetUpgrade(map, set, state.Locations.Answers).IsHeld && releases.Distinct().Count() == 1;
        var versions = groups.Select(group => group.Version).Concat(isHeld ? [] : releases);
        if (versions.Distinct().Order().ToList() is [var lowest, .., var highest])
            throw new PlacementRefusedException($"the upgrade of {set.Name} from version {lowest} to {highest} is not finished; finish "
                + $"the deployment{(isHeld ? " with `akkapaxos finalize`" : "")} first");
        if (groups.Max(group => group.Time) - now > MaxClockLag)
            throw new PlacementRefusedException($"the time of a log of {set.Name} is ahead of this node's clock; correct the clocks, or "
                + "run `akkapaxos reset-time`");

        var (bytes, isInMemory) = SizeOf(set, answers.Values);
        // Entities are spread evenly over the groups, and these over the nodes.
        var share = bytes / count * Math.Min(count, ((count * set.Replicas) + hosts.Count - 1) / hosts.Count);
        var seconds = SwitchSeconds + ((set.Count + count) * SecondsPerGroup) + SecondsToCopy(bytes, isInMemory);
        var plan = new RegroupingPlan(set.Name, set.Count, count, bytes, (CopiesOnDisk * share) + ReserveBytes, isInMemory ? share : 0,
            TimeSpan.FromSeconds(Math.Round(seconds)));
        return hosts.Select(node => WhyNoRoom(node, plan)).FirstOrDefault(why => why is not null) is { } full
            ? throw new PlacementRefusedException(full) : plan;
    }

    /// <summary>A warning for a set with few groups whose regrouping is getting long; null for any other.</summary>
    public static string? WarnOfLongPause(GroupSet set, IEnumerable<LiveReplicas> answers)
    {
        if (set is not { Count: > 0 and < DefaultCount.Recommended, Regrouping: null }) return null;
        var (bytes, isInMemory) = SizeOf(set, answers);
        var seconds = SecondsToCopy(bytes, isInMemory);
        return seconds < LongPauseSeconds ? null
            : $"{set.Name} has {Units.Bytes(bytes)} in {set.Count} group{(set.Count == 1 ? "" : "s")}, so a regrouping would pause its "
                + $"writes for about {seconds:0} s; if it will grow beyond 1 GB per group, run `akkapaxos placement regroup` soon";
    }

    private static (long Bytes, bool IsInMemory) SizeOf(GroupSet set, IEnumerable<LiveReplicas> answers)
    {
        var replicas = answers.SelectMany(answer => answer.All).Where(replica => set.IsCurrent(replica.Group)).ToList();
        return (replicas.GroupBy(replica => replica.Group).Sum(same => same.Min(replica => replica.Bytes)),
            replicas.TrueForAll(replica => !replica.HasFiles));
    }

    private static double SecondsToCopy(long bytes, bool isInMemory) => bytes / (isInMemory ? MemoryBytesPerSecond : DiskBytesPerSecond);

    private NodeRecord? FindSilentHost(PlacedGroupStatus group) => group.Replicas
        .Where(replica => replica.Role == PlacedReplicaRole.Voter && !answers.ContainsKey(new(replica.Node)))
        .Select(replica => state.Map?.Nodes.GetValueOrDefault(new(replica.Node))).FirstOrDefault();

    private string? WhyNoRoom(NodeRecord node, RegroupingPlan plan)
    {
        var answer = answers[node.Id];
        if (answer.FreeBytes < plan.DiskBytesPerNode)
            return $"{node} has {Units.Bytes(answer.FreeBytes.Value)} of free disk space, but needs {Units.Bytes(plan.DiskBytesPerNode)} "
                + $"to regroup {plan.Name}; enlarge its disk, or add nodes";
        return plan.MemoryBytesPerNode > 0 && answer.FreeMemory < plan.MemoryBytesPerNode
            ? $"{node} has {Units.Bytes(Math.Max(0, answer.FreeMemory))} of free memory for state, but needs "
                + $"{Units.Bytes(plan.MemoryBytesPerNode)} to regroup {plan.Name}; add memory or nodes"
            : null;
    }
}
