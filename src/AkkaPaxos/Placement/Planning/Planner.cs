using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>Decides where the groups of each set should be. It has no state, so a new master simply continues.</summary>
/// <remarks>
/// It plans all the way to an even spread, always from the fullest node to the emptiest, so no node both gives and takes. Only the moves
/// that fit the throttle are returned. A group changes one replica at a time. Repairs of all sets come before any balancing.
/// </remarks>
internal sealed class Planner
{
    // Small groups move in a few round trips, whose sum would outlast the grace period of a stopping node.
    private const long UrgentBytes = 128 << 20;

    private readonly ClusterMap _map;
    private readonly Func<NodeId, NodeHealth> _health;
    private readonly Capacity _capacity;
    private readonly NodeFitness _fitness;
    private readonly int _maxMoves;
    private readonly Dictionary<NodeId, int> _moves = []; // in progress, to or from each node
    private readonly Dictionary<NodeId, long> _incomingBytes = [];
    private readonly Dictionary<NodeId, long> _plannedMemory = [];
    private readonly HashSet<NodeId> _awaited = []; // by a repair that the throttle holds back
    private readonly List<Proto.Change> _changes = [];

    // These are about the set that is being planned.
    private readonly HashSet<string> _planned = [];
    private Dictionary<NodeId, int> _load = []; // of each node that may keep groups
    private List<NodeId> _receivers = [];
    private bool _usesZones;
    private double _maxFill;

    /// <summary>A change of one replica. It lacks a source or a destination if the number of replicas is wrong.</summary>
    private sealed record Step(GroupRecord Group, NodeId? From, NodeId? To)
    {
        public ImmutableSortedSet<NodeId> Kept => From is { } leaving ? Group.Voters.Remove(leaving) : Group.Voters;
    }

    private Planner(ClusterMap map, Func<NodeId, NodeHealth> health, NodeFitness fitness, int maxMoves) =>
        (_map, _health, _capacity, _fitness, _maxMoves) = (map, health, new Capacity(map, health, fitness.HasLostDisk), fitness, maxMoves);

    /// <param name="map">The current map.</param>
    /// <param name="health">The health of each node in it.</param>
    /// <param name="fitness">What the reachable nodes can do.</param>
    /// <param name="maxMoves">The maximum number of moves in progress to or from one node.</param>
    public static IReadOnlyList<Proto.Change> Plan(ClusterMap map, Func<NodeId, NodeHealth> health, NodeFitness fitness, int maxMoves)
    {
        var planner = new Planner(map, health, fitness, maxMoves);
        foreach (var group in map.UsedSets.SelectMany(map.GroupsOf).Where(group => group.IsMoving && planner._capacity.HasMajority(group)))
            planner.CountMove(group, group.Target);
        var loads = map.UsedSets.ToDictionary(set => set, planner.PlanRepairs);
        if (!map.IsPaused)
            foreach (var set in map.UsedSets.Where(set => set.Regrouping is null)) planner.PlanBalance(set, loads[set]);
        planner.ResetEmptyGroups();
        planner.ForgetLostNodes();
        return planner._changes;
    }

    public static Proto.Plan PlanOf(GroupRecord group, IEnumerable<NodeId> nodes) =>
        new() { Group = group.Name, ChangedAt = group.ChangedAt, Nodes = { nodes.ToProto() } };

    private List<GroupRecord> BeginSet(GroupSet set, Dictionary<NodeId, int> load, double maxFill)
    {
        _maxFill = maxFill;
        var hosts = _capacity.HostsOf(set);
        (_load, _receivers, _usesZones) = (load, [.. hosts.Select(node => node.Id).Where(IsReachable)], Capacity.UsesZones(set, hosts));
        return [.. _map.GroupsOf(set)];
    }

    /// <returns>The load of each node after the repairs.</returns>
    private Dictionary<NodeId, int> PlanRepairs(GroupSet set)
    {
        var groups = BeginSet(set, _capacity.HostsOf(set).ToDictionary(node => node.Id, _ => 0), NodeFitness.MaxFillForRepair);
        // During a regrouping, only the layout that is meant to stay counts.
        var staying = groups.Where(group => set.IsCurrent(group.Name) != (set.Regrouping?.Stage == RegroupingStage.Copying));
        foreach (var node in staying.SelectMany(group => group.Target)) AddLoad(node, 1);

        if (!_map.Nodes.Values.Any(node => _health(node.Id) != NodeHealth.Lost && _fitness.MayYetRegisterData(node, set)))
            foreach (var group in staying.Where(group => group.Stage == GroupStage.Unplaced && _map.OriginOf(group) != SetOrigin.Adopted))
                Create(group, set.Replicas);
        var movable = groups.FindAll(IsMovable);
        foreach (var group in movable.Where(IsStuck)) Cancel(group);
        // Groups that are closest to losing their majority come first.
        if (!_map.IsPaused) Repair(movable.Where(group => !group.IsMoving).OrderBy(StayingVoters), set.Replicas);
        return _load;
    }

    private void PlanBalance(GroupSet set, Dictionary<NodeId, int> load)
    {
        var groups = BeginSet(set, load, NodeFitness.MaxFillForBalance);
        var movable = groups.FindAll(IsMovable);
        foreach (var group in movable.Where(group => IsBalancing(group) && _awaited.Overlaps(Participants(group, group.Target))))
            Cancel(group);
        // A stopping node has relied on the voters that it knows, and may be back soon.
        if (_awaited.Count > 0 || _map.Nodes.Keys.Any(_fitness.IsStopping)) return;
        var idle = movable.FindAll(group => !group.IsMoving && group.Voters.All(node => _fitness.FaultOf(node, group) is null));
        Balance(idle.FindAll(group => group.Voters.All(IsReachable)));
        if (!groups.Exists(group => group.IsMoving || _planned.Contains(group.Name)))
            _changes.AddRange(LeaderPlanner.Plan(idle, _receivers));
    }

    private bool Works(NodeId node, GroupRecord group) => _capacity.IsUp(node, group) && _fitness.FaultOf(node, group) is null;

    private bool Stays(NodeId node, GroupRecord group) => Works(node, group) && !_fitness.IsStopping(node);

    private int StayingVoters(GroupRecord group) => group.Voters.Count(node => Stays(node, group));

    private bool MustLeave(NodeId node, GroupRecord group) => !_load.ContainsKey(node) || _fitness.Broken.Contains((node, group.Name))
        || _fitness.Superseded.Contains(node) || (IsEndangered(group) && !Stays(node, group));

    // Only as many voters are replaced as the majority needs, and those that are gone come first.
    private bool IsEndangered(GroupRecord group) =>
        group.Voters.Any(_fitness.IsStopping) && 2 * (StayingVoters(group) + ExpectedVoters(group)) <= group.Voters.Count;

    private int ExpectedVoters(GroupRecord group) =>
        _fitness.JustStopping.Overlaps(group.Voters) ? group.Voters.Count(node => _health(node) == NodeHealth.Unreachable) : 0;

    private bool IsBalancing(GroupRecord group) => group.Target.Count == group.Voters.Count
        && group.Voters.Except(group.Target) is [var leaving] && IsReachable(leaving) && !MustLeave(leaving, group)
        && !SharesZone(leaving, group.Voters.Remove(leaving));

    private bool IsReachable(NodeId node) => _health(node) == NodeHealth.Reachable;

    // A member that neither has nor omits the set still runs the group without placement, and would not follow a move.
    private bool IsMovable(GroupRecord group) => group.Stage == GroupStage.Established && _capacity.HasMajority(group)
        && group.Members.Select(node => _map.Nodes[node]).All(node => node.Sets.Contains(group.Set) || node.Omits(group.Set)
            || _health(node.Id) == NodeHealth.Lost || _fitness.Superseded.Contains(node.Id));

    private void Create(GroupRecord group, int replicas)
    {
        if (!_fitness.MayCreate(group)) return;
        ImmutableSortedSet<NodeId> nodes = [];
        while (nodes.Count < replicas)
        {
            if (BestReceiver(group, nodes) is not { } next) return;
            nodes = nodes.Add(next);
        }
        foreach (var node in nodes) AddLoad(node, 1);
        _planned.Add(group.Name);
        var plan = PlanOf(group, nodes);
        plan.Version = GroupSet.IsOfService(group.Set) ? _fitness.CommonVersionOf(group.Set) : 0;
        _changes.Add(new() { Create = plan });
    }

    private bool IsStuck(GroupRecord group) => group.Target.Except(group.Voters)
        .Any(node => !_receivers.Contains(node) || group.Departures.ContainsKey(node) || !_fitness.MayReceive(node, group));

    private void Cancel(GroupRecord group)
    {
        if (_planned.Add(group.Name)) _changes.Add(new() { Retarget = PlanOf(group, group.Voters.Except(group.Departures.Keys)) });
    }

    // Choosing each receiver by itself can leave an imbalance that would take further moves.
    private void Repair(IEnumerable<GroupRecord> groups, int replicas)
    {
        List<Step> steps = [];
        var received = _receivers.ToDictionary(node => node, _ => new List<Step>());
        foreach (var step in groups.Select(group => RepairOf(group, replicas)).OfType<Step>())
        {
            steps.Add(step);
            AddLoad(step, 1);
            if (step.To is { } to) received[to].Add(step);
        }
        var otherLoad = _receivers.ToDictionary(node => node, node => _load[node] - received[node].Count);
        new EvenSpread<Step>(received, node => otherLoad[node], step => _receivers.Where(node => Fits(node, step.Group, step.Kept)))
            .Apply();
        var receivers = received.SelectMany(node => node.Value, (node, step) => (step.Group.Name, (NodeId?)node.Key)).ToDictionary();
        foreach (var step in steps)
        {
            AddLoad(step, -1);
            var busy = Move(step with { To = receivers.GetValueOrDefault(step.Group.Name) });
            if (StayingVoters(step.Group) < replicas) _awaited.UnionWith(busy);
        }
    }

    private Step? RepairOf(GroupRecord group, int replicas)
    {
        var voters = group.Voters;
        var worstFirst = voters.OrderByDescending(node => (MustLeave(node, group), !Works(node, group),
            SharesZone(node, voters.Remove(node)), _load.GetValueOrDefault(node), node != group.Leader));
        return voters.Count > replicas ? new Step(group, worstFirst.First(), null)
            : voters.Count < replicas && BestReceiver(group, voters) is { } added ? new Step(group, null, added)
            : worstFirst.Where(node => MustLeave(node, group) || SharesZone(node, voters.Remove(node)))
                .Select(node => new Step(group, node, BestReceiver(group, voters.Remove(node))))
                .FirstOrDefault(step => step.To is not null);
    }

    private void Balance(List<GroupRecord> groups)
    {
        // Moving a follower needs no change of leader.
        var held = _receivers.ToDictionary(node => node, _ => new List<GroupRecord>());
        var replicas = groups.SelectMany(group => group.Voters.Select(node => (Node: node, Group: group)));
        foreach (var (node, group) in replicas.OrderBy(replica => replica.Node == replica.Group.Leader))
            held.GetValueOrDefault(node)?.Add(group);
        while (NextBalancingMove(held) is { } step) Move(step);
    }

    private Step? NextBalancingMove(Dictionary<NodeId, List<GroupRecord>> held)
    {
        var byLoad = _receivers.OrderBy(node => _load[node]).ToList();
        foreach (var from in Enumerable.Reverse(byLoad))
            foreach (var to in byLoad.TakeWhile(to => _load[from] - _load[to] > 1))
                if (held[from].Find(group => !_planned.Contains(group.Name) && Fits(to, group, group.Voters.Remove(from))) is { } group)
                    return new Step(group, from, to);
        return null;
    }

    // Ties are broken differently for each group, so that the groups of a lost node are rebuilt from many others.
    private NodeId? BestReceiver(GroupRecord group, ImmutableSortedSet<NodeId> beside) => _receivers
        .Where(node => Fits(node, group, beside))
        .OrderBy(node => (_load[node], XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(group.Name), node.Value)))
        .Cast<NodeId?>().FirstOrDefault();

    private bool Fits(NodeId node, GroupRecord group, ImmutableSortedSet<NodeId> beside) =>
        !group.Involves(node) && !beside.Contains(node) && !SharesZone(node, beside) && _fitness.FaultOf(node) is null
        && _fitness.MayReceive(node, group) && HasRoom(node, group);

    private bool HasRoom(NodeId node, GroupRecord group) =>
        _fitness.HasRoom(node, _incomingBytes.GetValueOrDefault(node) + _fitness.BytesOf(group))
        && _fitness.HasMemoryFor(node, group, _maxFill, _plannedMemory.GetValueOrDefault(node));

    private bool SharesZone(NodeId node, ImmutableSortedSet<NodeId> others) =>
        _usesZones && _map.Nodes[node].Zone is { Length: > 0 } zone && others.Any(other => _map.Nodes[other].Zone == zone);

    /// <returns>The nodes whose other moves hold this one back.</returns>
    private List<NodeId> Move(Step step)
    {
        var (group, target) = (step.Group, step.To is { } joining ? step.Kept.Add(joining) : step.Kept);
        AddLoad(step, 1);
        _planned.Add(group.Name);
        var isThrottled = !IsUrgent(step);
        var busy = Participants(group, target).Where(node =>
            (isThrottled && _moves.GetValueOrDefault(node) >= _maxMoves) || (node == step.To && !HasRoom(node, group))).ToList();
        if (busy.Count > 0) return busy;
        CountMove(group, target);
        if (step.To is { } to) _plannedMemory[to] = _plannedMemory.GetValueOrDefault(to) + _fitness.MemoryOf(group);
        _changes.Add(new() { Retarget = PlanOf(group, target) });
        return [];
    }

    private bool IsUrgent(Step step) => step.To is { } to && IsEndangered(step.Group)
        && _incomingBytes.GetValueOrDefault(to) + _fitness.BytesOf(step.Group) <= UrgentBytes;

    private void AddLoad(Step step, int sign)
    {
        AddLoad(step.From, -sign);
        AddLoad(step.To, sign);
    }

    private void AddLoad(NodeId? node, int groups)
    {
        if (node is { } id && _load.TryGetValue(id, out var load)) _load[id] = load + groups;
    }

    private IEnumerable<NodeId> Participants(GroupRecord group, ImmutableSortedSet<NodeId> target) =>
        group.Voters.SymmetricExcept(target).Where(IsReachable);

    private void CountMove(GroupRecord group, ImmutableSortedSet<NodeId> target)
    {
        foreach (var node in Participants(group, target)) _moves[node] = _moves.GetValueOrDefault(node) + 1;
        foreach (var node in target.Except(group.Voters))
            _incomingBytes[node] = _incomingBytes.GetValueOrDefault(node) + _fitness.BytesOf(group);
    }

    // Nothing protects a set without data, so a rollout may take a group's majority. Nodes that are merely unreachable may be writing.
    private void ResetEmptyGroups()
    {
        foreach (var group in _map.Sets.Values.Where(set => set is { IsUnwritten: true, Regrouping: null }).SelectMany(_map.GroupsOf))
        {
            var left = group.Voters.Select(node => _map.Nodes[node]).Where(node => IsLost(node, group) || node.Omits(group.Set)).ToList();
            if (2 * left.Count >= group.Voters.Count && left.Exists(node => IsLost(node, group) || node.IsDraining))
                _changes.Add(new() { Reset = PlanOf(group, []) });
        }

        bool IsLost(NodeRecord node, GroupRecord group) =>
            IsReachable(node.Id) ? _fitness.HasLostDisk(node.Id, group) : node.Standing == NodeStanding.Replaced;
    }

    private void ForgetLostNodes()
    {
        foreach (var node in _map.Nodes.Values.Where(node => _health(node.Id) == NodeHealth.Lost && !HasOnlyRecordOfData(node)))
            if (!_map.Groups.Values.Any(group => group.HasMember(node.Id) || group.Target.Contains(node.Id)))
                _changes.Add(new() { Forget = node.Id.Value });
    }

    // Its record keeps a set that no release has placed yet from being created empty.
    private bool HasOnlyRecordOfData(NodeRecord node) => node is { IsDraining: false, LocalData: { } data }
        && data.Unplaced.Concat(data.Omitted).Any(name =>
            GroupRange.PossibleSetsOf(name).All(set => _map.Sets.GetValueOrDefault(set)?.Origin is null or SetOrigin.Undecided)
            && !_map.Nodes.Values.Any(other => _health(other.Id) != NodeHealth.Lost && other.HasLocalData(name) == true));
}
