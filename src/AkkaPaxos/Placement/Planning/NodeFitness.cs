using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Placement;

/// <summary>Which reachable nodes can work in which groups, as far as their faults, releases, disks and memory are known.</summary>
/// <param name="map">The current map.</param>
/// <param name="answers">The latest answers of the reachable nodes.</param>
internal sealed class NodeFitness(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers)
{
    // A replica keeps its last snapshot while it writes the next.
    private const int CopiesOnDisk = 2;

    /// <summary>How full a repair or drain may make a node's memory. At its limit, all its groups would refuse to grow.</summary>
    public const double MaxFillForRepair = 0.9;

    /// <summary>Likewise for balancing, which stops where the node would warn.</summary>
    public const double MaxFillForBalance = 0.75;

    private readonly Dictionary<NodeId, long> _committedMemory = [];

    private readonly Dictionary<(NodeId Node, string Group), Proto.ReplicaCondition> _replicas = answers
        .SelectMany(answer => answer.Value.Presence.Condition?.Replicas ?? [], (answer, replica) => ((answer.Key, replica.Group), replica))
        .ToDictionary();

    private readonly Dictionary<(NodeId Node, string Set), Release?> _releases = answers
        .SelectMany(_ => map.Sets.Keys, (answer, set) => ((answer.Key, set), answer.Value.ReleaseOf(set))).ToDictionary();

    /// <summary>The nodes that get no groups for now, with the reason.</summary>
    public Dictionary<NodeId, string> Suspended { get; } = [];

    /// <summary>The voters to replace.</summary>
    public HashSet<(NodeId Node, string Group)> Broken { get; } = [];

    /// <summary>The absent nodes whose groups are repaired without waiting for them, because a newcomer has arrived.</summary>
    public HashSet<NodeId> Superseded { get; } = [];

    /// <summary>The nodes whose stop is so recent that an absent node may be back, and just not have answered yet.</summary>
    public HashSet<NodeId> JustStopping { get; } = [];

    /// <summary>Whether a node has announced its <see cref="GracefulStop"/>.</summary>
    public bool IsStopping(NodeId node) => answers.GetValueOrDefault(node)?.Presence.IsStopping == true;

    /// <summary>Whether a group can go on counting on a node.</summary>
    public bool Stays(NodeId node, GroupRecord group) => Runs(node, group) && !IsStopping(node) && FaultOf(node, group) is null;

    /// <summary>Whether a node is reachable, and its release has a group, possibly still with a member list.</summary>
    public bool Runs(NodeId node, GroupRecord group) => answers.GetValueOrDefault(node) is { } answer
        && (answer.Node.Sets.Contains(group.Set) || map.Nodes.GetValueOrDefault(node)?.Omits(group.Set) != true);

    /// <summary>The highest version of a set that all its reachable nodes support; 0 if none answers.</summary>
    public int CommonVersionOf(string set) => answers.Keys.Min(node => _releases.GetValueOrDefault((node, set))?.Version) ?? 0;

    public bool KeepsMajority(GroupRecord group, IReadOnlyCollection<NodeId> voters) =>
        2 * voters.Count(node => Stays(node, group)) > voters.Count;

    public Proto.ReplicaCondition? ReplicaOf(NodeId node, GroupRecord group) => _replicas.GetValueOrDefault((node, group.Name));

    /// <summary>Whether a group knows a node by another disk. Only a majority of the other voters can admit the new one.</summary>
    public bool HasLostDisk(NodeId node, GroupRecord group) => ReplicaOf(node, group) is { HasLostDisk: true };

    public string? FaultOf(NodeId node, GroupRecord group) => ReplicaOf(node, group)?.Fault is { Length: > 0 } fault ? fault : null;

    /// <summary>Why a node can start no group; null if it can.</summary>
    public string? FaultOf(NodeId node) => ConditionOf(node)?.Fault is { Length: > 0 } fault ? fault : null;

    /// <summary>The space that a replica of a group needs.</summary>
    public long BytesOf(GroupRecord group) => CopiesOnDisk * (group.Voters.Max(node => ReplicaOf(node, group)?.Bytes) ?? 0);

    public bool HasRoom(NodeId node, long bytes) => ConditionOf(node) is not { HasFreeBytes: true } known || known.FreeBytes >= bytes;

    /// <summary>The memory that a replica of a group needs; 0 if its state is on disk or not measured.</summary>
    public long MemoryOf(GroupRecord group) => group.Voters.Max(node => ReplicaOf(node, group)?.Memory) ?? 0;

    /// <summary>Whether a node's memory takes a group, beside the groups that it has or is receiving.</summary>
    /// <param name="node">The node.</param>
    /// <param name="group">The group.</param>
    /// <param name="maxFill">The share of its limit that may be in use afterwards.</param>
    /// <param name="planned">The memory for moves that are not in the map yet.</param>
    public bool HasMemoryFor(NodeId node, GroupRecord group, double maxFill, long planned = 0) =>
        ConditionOf(node) is not { MemoryLimit: > 0 } known || MemoryOf(group) == 0
        || CommittedMemory(node, known) + planned + MemoryOf(group) <= maxFill * known.MemoryLimit;

    // A node's report may be older than the end of a move, so this trusts the map for which groups it has.
    private long CommittedMemory(NodeId node, Proto.Condition known)
    {
        if (_committedMemory.TryGetValue(node, out var bytes)) return bytes;
        return _committedMemory[node] = known.MemoryUsed + map.Groups.Values.Where(group => group.Target.Contains(node))
            .Sum(group => Math.Max(0, MemoryOf(group) - (ReplicaOf(node, group)?.Memory ?? 0)));
    }

    /// <summary>Whether a group may move to a node, if that has room.</summary>
    public bool MayReceive(NodeId node, GroupRecord group) =>
        !Suspended.ContainsKey(node) && !IsStopping(node) && !HasOtherContract(node, group) && !HasOlderRelease(node, group)
        && !Outdated.Contains(node);

    // A release from before an upgrade never gets ready, so its nodes are about to be discarded.
    private HashSet<NodeId> Outdated => field ??=
    [
        .. from set in map.Sets.Values
           let needed = map.HighestVersionOf(set)
           from node in answers.Keys
           where _releases.GetValueOrDefault((node, set.Name))?.Version < needed
           select node,
    ];

    /// <summary>Why a group's data must be adopted, so that it must not be created, and what to do; null if none is known.</summary>
    private string? WhyAwaitsData(GroupRecord group)
    {
        if (NodeThat(known => known.Unplaced) is { } running)
            return $"node {running} runs it with a member list; restart that node with replicas for the group";
        if (map.OriginOf(group) != SetOrigin.Undecided) return null;
        if (NodeThat(known => known.Omitted) is { } omitting)
            return $"node {omitting} may have its data, but its release omits it; restart that node with {group.Set}";
        if (map.Nodes.Values.FirstOrDefault(node => !node.IsDraining && node.HasLocalData(group.Set) == true) is { } holder)
            return $"{holder} has its data; start that node with {group.Set}, or if the data is lost, drain it";
        return map.Lineage?.Layouts.Any(restored => restored.Set == group.Set) == true
            ? $"its data was restored on a node that has not run it yet; start that node with {group.Set}, or if that data is lost, "
                + "remove the type and use `akkapaxos placement drop`"
            : null;

        NodeId? NodeThat(Func<Proto.Condition, IEnumerable<string>> lists) =>
            answers.Keys.Where(node => ConditionOf(node) is { } known && lists(known).Contains(group.Set)).Min(node => (NodeId?)node);
    }

    /// <summary>
    /// Whether a node may have data to adopt that it has not reported: it has never registered, or the map has not recorded its
    /// <see cref="NodeRecord.LocalData"/> while it has a configured id, and so perhaps had a member list.
    /// </summary>
    public bool MayYetRegisterData(NodeRecord node, GroupSet set) => !node.IsRegistered
        || (set.Origin == SetOrigin.Undecided && node.LocalData is null && !NodeRecord.IsGenerated(node.Id) && !node.Sets.Contains(set.Name)
            && answers.GetValueOrDefault(node.Id)?.Node.Sets.Contains(set.Name) != false);

    private string? WhyAwaitsNode(GroupSet set) =>
        map.Nodes.Values.FirstOrDefault(node => node.IsRegistered && !answers.ContainsKey(node.Id) && MayYetRegisterData(node, set))
            is { } down ? $"{down} is down and may have its data; start it, or wait for akkapaxos.placement.repair-after" : null;

    /// <summary>Whether no node is known to have a group's data. Answers from before this node became the master do not say.</summary>
    public bool MayCreate(GroupRecord group) =>
        answers.Values.All(answer => answer.Presence.Condition is not null) && WhyAwaitsData(group) is null;

    /// <summary>What an operator has to act on, one line per node or group.</summary>
    public IEnumerable<string> Problems()
    {
        foreach (var group in map.UsedSets.SelectMany(set => map.GroupsOf(set).Where(group => group.Stage == GroupStage.Unplaced).Take(1)))
            if ((WhyAwaitsData(group) ?? WhyAwaitsNode(map.Sets[group.Set])) is { } why)
                yield return $"group {group.Name} is not placed yet, because {why}";
        var largestFirst = map.Groups.Values.OrderByDescending(BytesOf).ToList();
        foreach (var node in map.Nodes.Values.Where(node => !node.IsDraining && answers.ContainsKey(node.Id)))
        {
            var others = largestFirst.Where(group => node.Sets.Contains(group.Set) && !group.Involves(node.Id));
            if (Suspended.TryGetValue(node.Id, out var reason))
                yield return $"{node} gets no groups for now, because {reason}; fix that and restart it{OrDrain(node)}";
            else if (others.FirstOrDefault(group => HasOtherContract(node.Id, group)) is { } other)
                yield return $"{node} gets no groups of {other.Set}, because its commands or stored types differ; roll its release back";
            else if (others.FirstOrDefault() is { } largest && !HasRoom(node.Id, BytesOf(largest)))
                yield return $"{node} has too little disk space for another group of {largest.Set}; enlarge its disk{OrDrain(node)}";
            else if (others.FirstOrDefault(group => !HasMemoryFor(node.Id, group, MaxFillForRepair)
                && (NeedsVoter(group) || !group.Voters.All(answers.ContainsKey)) && IsBlocked(group)) is { } waiting)
                yield return $"group {waiting.Name} cannot move to {node}, because that has too little memory for its state; add a node, "
                    + "give this one more memory, or delete state";
            else if (others.FirstOrDefault(group => HasOlderRelease(node.Id, group) && NeedsVoter(group) && IsBlocked(group)) is { } newer)
                yield return $"group {newer.Name} cannot move to {node}, because that runs an older release than the group needs; "
                    + "finish the deployment";
        }
    }

    private string OrDrain(NodeRecord node) => Capacity.Of(map, answers).WhyGroupsStayOn(node.Id) is null ? ", or drain it" : "";

    // The placement group's version stands for the library's release, whose records a group uses once all its members can execute them.
    // So does a state machine whose version the map has not recorded.
    public bool HasOlderRelease(NodeId node, GroupRecord group)
    {
        return (group.Version > 0 ? VersionOf(node, group.Set) < group.Version : IsOlder(group.Set)) || IsOlder(ClusterMap.PlacementGroup);

        bool IsOlder(string set) => VersionOf(node, set) < group.Voters.Min(voter => VersionOf(voter, set));

        int? VersionOf(NodeId id, string set) => _releases.GetValueOrDefault((id, set))?.Version;
    }

    // No node may receive it.
    private bool IsBlocked(GroupRecord group) => !group.IsMoving
        && !map.Nodes.Values.Any(node => !node.IsDraining && answers.ContainsKey(node.Id) && node.Sets.Contains(group.Set)
            && !group.Involves(node.Id) && MayReceive(node.Id, group) && HasMemoryFor(node.Id, group, MaxFillForRepair));

    private bool NeedsVoter(GroupRecord group) => group.Voters.Count < map.Sets[group.Set].Replicas
        || group.Voters.Any(node => map.Nodes[node].IsDraining);

    private Proto.Condition? ConditionOf(NodeId node) => answers.GetValueOrDefault(node)?.Presence.Condition;

    private bool HasOtherContract(NodeId node, GroupRecord group) => _releases.GetValueOrDefault((node, group.Set)) is { } own
        && _releases.GetValueOrDefault((group.Leader, group.Set))?.ConflictsWith(own) == true;
}
