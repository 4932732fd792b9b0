using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// The part of an agent that plans, while its node leads the placement group. It adds time to the <see cref="Planner"/>: how long a node
/// has been unreachable, and how long a creation has been stalled. Two masters at once are harmless, because the log rejects stale plans.
/// </summary>
internal sealed class PlacementMaster(PlacementSettings settings, ILoggingAdapter log)
{
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(30);
    // A plan visits every group. While the map and the nodes' health stay the same, only sizes can change its outcome.
    private static readonly TimeSpan SettledInterval = TimeSpan.FromSeconds(15);
    // Two probes. An orchestrator stops a node as soon as another is ready, and the answers here may not show that yet.
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(2);

    private readonly Stopwatches<NodeId> _absent = new();
    private readonly Stopwatches<NodeId> _stopping = new();
    private readonly Stopwatches<(int Count, long Attempt)> _creations = new();
    private readonly FaultWatch _faults = new(settings.RepairAfter, log);
    private readonly NodeSuccession _succession = new(settings.RepairAfter);
    private readonly ProblemLog _problems = new(log, TimeSpan.FromSeconds(5));
    private (ClusterMap? Map, TimeSpan At) _settled;

    /// <summary>Why reachable nodes get no groups, one line each.</summary>
    public IReadOnlyList<string> Alerts { get; private set; } = [];

    /// <summary>When the master starts to repair the groups of each unreachable node, on its monotonic clock.</summary>
    public IReadOnlyList<(NodeId Node, TimeSpan At)> Repairs =>
        [.. _absent.Since.Select(absent => (absent.Key, absent.Value + settings.RepairAfter))];

    /// <summary>Whether the last plan changed something, or found a fault that a later one may act on.</summary>
    public bool HasWork { get; private set; } = true;

    public IReadOnlyList<Proto.Change> Plan(ClusterMap map, NodeLocations locations, TimeSpan now)
    {
        // The master's own links may be the faulty ones.
        var reports = locations.Answers.Values.Select(answer => answer.Presence.Condition).OfType<Proto.Condition>().ToList();
        var hasFaults = reports.Exists(r => r.Unreachable.Count > 0 || r.Replicas.Any(replica => replica.Fault.Length > 0));
        _stopping.Keep(locations.Answers.Where(answer => answer.Value.Presence.IsStopping).Select(answer => answer.Key), now);
        var isHealthy = !hasFaults && locations.Unreachable.IsEmpty && reports.TrueForAll(report => report.Fault.Length == 0)
            && _stopping.Since.Count == 0;
        _absent.Keep(locations.Unreachable.Where(node => 2 * reports.Count(r => r.Unreachable.Contains(node.Value)) > reports.Count), now);
        var gone = _absent.Since.Where(node => now - node.Value >= AnswerTime).ToDictionary(node => node.Key, node => now - node.Value);
        List<SetUpgrade> upgrades = map.TracksDeployments ? [.. SetUpgrade.All(map, locations.Answers)] : [];
        var changes = map.TracksDeployments ? _succession.Plan(map, locations.Answers, gone, now) : [];
        changes.AddRange(upgrades.Select(upgrade => upgrade.Plan()).OfType<Proto.Change>());
        var isDeploying = changes.Count > 0 || upgrades.Exists(upgrade => upgrade.IsImminent);
        if (isHealthy && !isDeploying && ReferenceEquals(map, _settled.Map) && now - _settled.At < SettledInterval) return [];
        NodeHealth HealthOf(NodeId node) => locations.Answers.ContainsKey(node) ? NodeHealth.Reachable
            : _absent.Elapsed(node, now) >= settings.RepairAfter ? NodeHealth.Lost : NodeHealth.Unreachable;

        var fitness = _faults.Update(map, locations.Answers, now);
        var hasNewcomer = locations.Answers.Values.Any(answer => answer.Presence.IsNewcomer);
        // No newcomer follows the last node of a rollout that starts each new node first.
        fitness.Superseded.UnionWith(gone.Keys.Where(node => hasNewcomer || map.Nodes[node].Standing == NodeStanding.Replaced));
        fitness.JustStopping.UnionWith(_stopping.Since.Keys.Where(node => _stopping.Elapsed(node, now) < AnswerTime));
        Alerts = [.. fitness.Problems()];
        List<string> problems = [.. new Capacity(map, HealthOf, fitness.HasLostDisk).Problems(), .. Alerts];
        _problems.Update([.. problems], now);
        // An upgrade changes every group of its set, which voids the plans that follow it.
        changes.InsertRange(0, [.. Planner.Plan(map, HealthOf, fitness, settings.MaxMoves), .. AbandonIfStalled(map, now)]);
        foreach (var change in changes) Report(map, change);
        HasWork = changes.Count > 0 || Alerts.Count > 0 || hasFaults || isDeploying;
        var isSettled = isHealthy && !HasWork && problems.Count == 0
            && map.Groups.Values.All(group => group is { Stage: GroupStage.Established, IsMoving: false });
        _settled = (isSettled ? map : null, now);
        return changes;
    }

    private IEnumerable<Proto.Change> AbandonIfStalled(ClusterMap map, TimeSpan now)
    {
        var creating = map.Groups.Values.Where(group => group.Stage == GroupStage.Creating).ToList();
        var state = (creating.Count, creating.Select(group => group.Attempt).DefaultIfEmpty().Max());
        _creations.Keep([state], now);
        return _creations.Elapsed(state, now) < CreationTimeout ? []
            : creating.Select(group => new Proto.Change { Abandon = Planner.PlanOf(group, []) });
    }

    private void Report(ClusterMap map, Proto.Change change)
    {
        if (change.Retarget is { } cancelled && map.Groups[cancelled.Group].Voters.SetEquals(cancelled.Nodes.ToNodes()))
            log.Info("cancelling the move of group {0}", cancelled.Group);
        else if (change.Retarget is { } move)
            log.Info("moving group {0} from nodes {1} to nodes {2}", move.Group, string.Join(", ", map.Groups[move.Group].Voters),
                string.Join(", ", move.Nodes));
        else if (change.Abandon is { } creation)
            log.Warning("group {0} did not start on nodes {1} within {2} s, and will be created again; check the logs of those nodes",
                creation.Group, string.Join(", ", map.Groups[creation.Group].Voters), CreationTimeout.TotalSeconds);
        else if (change.Upgrade is { IsFound: false, Version: > 1 } upgrade)
            log.Info("upgrading {0} to version {1}, which all its nodes support; older releases can no longer run it", upgrade.Set,
                upgrade.Version);
        else if (change.Reset is { } reset) log.Info("giving up group {0}, which was never written to and has lost its nodes", reset.Group);
        else if (change.Forget != 0) log.Info("forgetting {0}, which is gone and holds no group", map.Nodes[new NodeId(change.Forget)]);
    }
}
