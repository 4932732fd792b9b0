using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// The part of an agent that plans, while its node leads the placement group. It adds time to the <see cref="Planner"/>: how long a node
/// has been unreachable, and how long a creation has been stalled. Two masters at once are harmless, because the log rejects stale plans.
/// </summary>
internal sealed class PlacementMaster(PlacementSettings settings, IPlacementHost host, ILoggingAdapter log)
{
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(30);
    // An unreachable member keeps the Akka cluster from admitting restarted nodes. Akka's split brain resolver waits as long.
    private static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(20);
    // If two members flag each other, removing one clears the other.
    private static readonly TimeSpan DownInterval = TimeSpan.FromSeconds(3);
    // Starting nodes cause problems that pass.
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5);

    private readonly Stopwatches<string> _absent = new();
    private readonly Stopwatches<string> _flagged = new();
    private readonly Stopwatches<string> _problems = new();
    private readonly Stopwatches<(int Count, long Attempt)> _creations = new();
    private readonly HashSet<string> _reported = [];
    private TimeSpan _downsFrom;

    public IReadOnlyList<Proto.Change> Plan(ClusterMap map, ClusterMembers members, TimeSpan now)
    {
        var reachable = members.All.Where(member => member.IsReachable).Select(member => member.Address);
        _absent.Keep(map.Nodes.Values.Select(node => node.Address).Except(reachable), now);
        var health = map.Nodes.Values.ToDictionary(node => node.Id, node => _absent.Elapsed(node.Address, now) switch
        {
            null => NodeHealth.Reachable,
            var time => time < settings.RepairAfter ? NodeHealth.Unreachable : NodeHealth.Lost,
        });
        DownUnreachable(members, now);
        ReportProblems(new Capacity(map, node => health[node]), now);
        List<Proto.Change> changes = [.. Planner.Plan(map, node => health[node], settings.MaxMoves), .. AbandonIfStalled(map, now)];
        foreach (var change in changes) Report(map, change);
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

    private void DownUnreachable(ClusterMembers members, TimeSpan now)
    {
        var flagged = members.All.Where(member => !member.IsReachable).Select(member => member.Address).ToList();
        _flagged.Keep(flagged, now);
        if (now < _downsFrom || flagged.FindLast(address => _flagged.Elapsed(address, now) >= DownAfter) is not { } youngest) return;
        _downsFrom = now + DownInterval;
        log.Warning("removing {0} from the Akka cluster, because it is unreachable; it can join again after a restart", youngest);
        host.Down(youngest);
    }

    private void ReportProblems(Capacity capacity, TimeSpan now)
    {
        var problems = capacity.Problems().ToList();
        _problems.Keep(problems, now);
        _reported.IntersectWith(problems);
        foreach (var problem in problems.Where(problem => _problems.Elapsed(problem, now) >= ReportAfter && _reported.Add(problem)))
            log.Warning("{0}", problem);
    }

    private void Report(ClusterMap map, Proto.Change change)
    {
        if (change.Retarget is { } move)
            log.Info("moving group {0} from nodes {1} to nodes {2}", move.Group, string.Join(", ", map.Groups[move.Group].Voters),
                string.Join(", ", move.Nodes));
        else if (change.Abandon is { } creation)
            log.Warning("group {0} did not start on nodes {1} within {2} s, and will be created again; check the logs of those nodes",
                creation.Group, string.Join(", ", map.Groups[creation.Group].Voters), CreationTimeout.TotalSeconds);
        else if (change.Forget != 0) log.Info("forgetting {0}, which is gone and holds no group", map.Nodes[new NodeId(change.Forget)]);
    }

    /// <summary>Measures for how long each of some conditions has held without interruption.</summary>
    private sealed class Stopwatches<T> where T : notnull
    {
        private Dictionary<T, TimeSpan> _since = [];

        public void Keep(IEnumerable<T> holding, TimeSpan now) =>
            _since = holding.Distinct().ToDictionary(condition => condition, condition => _since.GetValueOrDefault(condition, now));

        public TimeSpan? Elapsed(T condition, TimeSpan now) => _since.TryGetValue(condition, out var since) ? now - since : null;
    }
}
