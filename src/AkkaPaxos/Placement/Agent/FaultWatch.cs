using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>The master's deadlines for nodes that are reachable but do not work: moves that fail or stall, and failed replicas.</summary>
/// <remarks>
/// Such a node gets no groups for a while, or until it restarts. That time and the deadline double with each failure, so a group that is
/// merely slow to load moves eventually.
/// </remarks>
internal sealed class FaultWatch(TimeSpan repairAfter, ILoggingAdapter log)
{
    public static readonly TimeSpan ProgressTimeout = TimeSpan.FromMinutes(2);

    private const int MaxDoublings = 5;

    // In total, because a full disk fails only some writes.
    private static readonly TimeSpan MaxFaultyTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxTick = TimeSpan.FromSeconds(1);

    private sealed record Suspension(ulong Incarnation, int Failures, TimeSpan Until, string Reason);

    private readonly Dictionary<NodeId, Suspension> _suspensions = [];
    private readonly Stopwatches<(NodeId Node, string Group, long Configuration, long Fetched)> _progress = new();
    private readonly Stopwatches<(NodeId Node, string Group)> _failed = new();
    private Dictionary<(NodeId Node, string Group), TimeSpan> _faultyTime = [];
    private TimeSpan _updatedAt;

    /// <param name="map">The current map.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    /// <param name="now">The time.</param>
    public NodeFitness Update(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers, TimeSpan now)
    {
        var fitness = new NodeFitness(map, answers);
        foreach (var (node, answer) in answers)
            if (_suspensions.GetValueOrDefault(node)?.Incarnation != answer.Presence.Incarnation) _suspensions.Remove(node);
        // Without a working majority no move can finish, and the fault is probably not one node's.
        var groups = map.UsedSets.SelectMany(map.GroupsOf).Where(group => group.Stage == GroupStage.Established
            && 2 * group.Voters.Count(node => Works(node, group)) > group.Voters.Count).ToList();

        foreach (var (node, reason) in CheckMoves(groups, fitness, now).Concat(CheckVoters(groups, fitness, now)))
        {
            var last = _suspensions.GetValueOrDefault(node);
            if (now < last?.Until || !answers.TryGetValue(node, out var answer)) continue;
            log.Warning("{0} gets no groups for {1} minutes, because {2}", map.Nodes[node], TimeoutOf(node).TotalMinutes, reason);
            _suspensions[node] = new(answer.Presence.Incarnation, (last?.Failures ?? 0) + 1, now + TimeoutOf(node), reason);
        }
        foreach (var (node, suspension) in _suspensions.Where(suspension => now < suspension.Value.Until))
            fitness.Suspended[node] = suspension.Reason;
        _updatedAt = now;
        return fitness;

        bool Works(NodeId node, GroupRecord group) =>
            answers.ContainsKey(node) && fitness.FaultOf(node, group) is null && !fitness.HasLostDisk(node, group);
    }

    private TimeSpan TimeoutOf(NodeId node) =>
        ProgressTimeout * (1 << Math.Min(_suspensions.GetValueOrDefault(node)?.Failures ?? 0, MaxDoublings));

    private List<(NodeId Node, string Reason)> CheckMoves(List<GroupRecord> groups, NodeFitness fitness, TimeSpan now)
    {
        var moves = groups.SelectMany(group => group.Target.Except(group.Voters), (group, node) => (Node: node, Group: group,
            State: (node, group.Name, group.Configuration, fitness.ReplicaOf(node, group)?.Fetched ?? 0))).ToList();
        _progress.Keep(moves.Select(move => move.State), now);
        var (before, elapsed) = (_faultyTime, now - _updatedAt < MaxTick ? now - _updatedAt : MaxTick);
        _faultyTime = [];
        List<(NodeId, string)> failures = [];
        foreach (var (node, group, state) in moves)
        {
            var fault = fitness.FaultOf(node, group) ?? fitness.FaultOf(node);
            var faulty = _faultyTime[(node, group.Name)] =
                before.GetValueOrDefault((node, group.Name)) + (fault is null ? default : elapsed);
            if (fault is not null && faulty >= MaxFaultyTime) failures.Add((node, $"the move of group {group.Name} to it failed: {fault}"));
            else if (_progress.Elapsed(state, now) >= TimeoutOf(node))
                failures.Add((node, $"the move of group {group.Name} to it made no progress for {TimeoutOf(node).TotalMinutes} minutes"));
        }
        return failures;
    }

    private List<(NodeId Node, string Reason)> CheckVoters(List<GroupRecord> groups, NodeFitness fitness, TimeSpan now)
    {
        var failed = groups
            .SelectMany(group => group.Voters, (group, node) => (Key: (Node: node, group.Name), Fault: fitness.FaultOf(node, group)))
            .Where(replica => replica.Fault is not null).ToList();
        _failed.Keep(failed.Select(replica => replica.Key), now);
        failed.RemoveAll(replica => _failed.Elapsed(replica.Key, now) < repairAfter);
        fitness.Broken.UnionWith(failed.Select(replica => replica.Key));
        return failed.ConvertAll(replica => (replica.Key.Node, $"its replica of group {replica.Key.Name} has failed: {replica.Fault}"));
    }
}
