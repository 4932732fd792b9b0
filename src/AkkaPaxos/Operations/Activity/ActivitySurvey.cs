using AkkaPaxos.Node.ActivityProto;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Combines the nodes' reports into a <see cref="ClusterActivity"/>. It needs no majority.</summary>
/// <param name="reports">Each node, with its answer if it gave one.</param>
/// <param name="map">The placement; null if there is none.</param>
/// <param name="now">The time.</param>
internal sealed class ActivitySurvey(IReadOnlyList<(KnownNode Node, Answer? Answer)> reports, ClusterMap? map, DateTimeOffset now)
{
    private static readonly TimeSpan FullSoon = TimeSpan.FromHours(1);

    private IEnumerable<Answer> Answers => reports.Select(report => report.Answer).OfType<Answer>();

    /// <summary>The best informed replica of each group. One that has just started knows neither its leader nor its outbox.</summary>
    public IEnumerable<ReplicaLoad> Groups => Answers.SelectMany(answer => answer.Replicas)
        .GroupBy(replica => replica.Group, (_, replicas) => replicas.MaxBy(replica =>
            (replica.Leader > 0, replica.KnowsOutbox, replica.SlotOut))!);

    public static async Task<ActivitySurvey> TakeAsync(PaxosNode node, CancellationToken cancellationToken)
    {
        var reports = await Task.WhenAll(KnownNode.AllOf(node).Select(async known =>
            (known, await known.AskAsync(node, new(), cancellationToken).ConfigureAwait(false)))).ConfigureAwait(false);
        return new(reports, node.Placement?.State.Map, node.System.Scheduler.Now);
    }

    public ClusterActivity ToActivity()
    {
        List<NodeActivity> nodes = [.. reports.Select(report => Describe(report.Node, report.Answer))];
        var groups = Groups.OrderByDescending(group => group.Rate).ThenByDescending(group => group.Bytes).Select(group =>
            new GroupActivity(group.Group, nodes.Find(node => node.Id == group.Leader)?.Name, group.Bytes, Round(group.Rate), group.Version,
                group.Parked, group.FailingEffects, group.DelayedMessages));
        // The groups of a type of entities are named TYPE-N.
        var busiest = Answers.SelectMany(answer => answer.Busiest).OrderByDescending(entity => entity.Rate)
            .DistinctBy(entity => (entity.Group, entity.Entity)).Take(ClusterActivity.ListedEntities).Select(entity =>
                new BusyEntity(Placement.GroupRange.SetOf(entity.Group) ?? "", entity.Entity, entity.Group,
                    Round(entity.Rate)));
        var events =
            EventHistory.Merge(reports.SelectMany(report => report.Answer?.Events ?? [], (report, seen) => (report.Node.Name, seen)));
        return new(nodes, [.. groups], [.. busiest], events, [.. nodes.Select(WarningOf).OfType<string>()]);
    }

    private NodeActivity Describe(KnownNode node, Answer? answer)
    {
        var (id, replicas) = (node.Id.Value, answer?.Replicas ?? []);
        return new(id, node.Name, answer?.Release, replicas.Count, replicas.Sum(r => r.Bytes), Round(replicas.Sum(r => r.Rate)))
        {
            DataDirectory = answer?.Disk?.Directory,
            DiskFreeBytes = answer?.Disk?.Free,
            DiskTotalBytes = answer?.Disk?.Total,
            DiskGrowthPerMinute = answer?.Disk?.GrowthPerMinute,
            DownSince = node.IsReachable ? null : Earliest(other => other.DownSinceMs) ?? now,
            RepairAt = node.IsReachable || !HasPlacedGroups(id) || WhyNotRepaired(id) is not null
                ? null : Earliest(other => other.RepairAtMs),
        };

        DateTimeOffset? Earliest(Func<Answer, IDictionary<int, long>> times) =>
            Answers.Select(times).Where(byNode => byNode.ContainsKey(id))
                .Min(byNode => (DateTimeOffset?)DateTimeOffset.FromUnixTimeMilliseconds(byNode[id]));
    }

    private string? WarningOf(NodeActivity node) =>
        node.DownSince is { } since ? $"{node.Name} has been unreachable since {since.UtcDateTime:u}{RepairOf(node)}"
        : node.Release is null ? $"{node.Name} did not report its activity: it may be overloaded"
        : DiskWarningOf(node);

    private string RepairOf(NodeActivity node) => !HasPlacedGroups(node.Id) ? ""
        : WhyNotRepaired(node.Id) is { } why ? $"; its groups cannot be repaired, because {why}"
        : node.RepairAt is not { } at ? "; its repair is not scheduled yet"
        : at > now ? $"; the repair of its groups starts at {at.UtcDateTime:u}, in {Units.Duration(at - now)}"
        : $"; the repair of its groups started at {at.UtcDateTime:u}";

    private bool HasPlacedGroups(int node) => map?.Groups.Values.Any(group => group.HasMember(new(node))) == true;

    private string? WhyNotRepaired(int node) => new Capacity(map!, HealthOf).WhyGroupsStayOn(new(node));

    private NodeHealth HealthOf(Consensus.NodeId id) =>
        reports.Any(report => report.Node.Id == id && report.Node.IsReachable) ? NodeHealth.Reachable : NodeHealth.Unreachable;

    private static string? DiskWarningOf(NodeActivity node)
    {
        if (node is not { DiskFreeBytes: { } free, DiskTotalBytes: { } total, DiskGrowthPerMinute: { } growth }) return null;
        var isFilling = growth > 0 && free < growth * FullSoon.TotalMinutes;
        var left = isFilling ? TimeSpan.FromMinutes((double)free / growth) : default;
        return !isFilling && free >= total / 10 ? null
            : $"the disk of {node.Name} has {Units.Bytes(free)} of {Units.Bytes(total)} free"
                + (isFilling ? $", and at {Units.Bytes(growth)} per minute is full in {Units.Duration(left)}" : "")
                + $"; the state of its groups is {Units.Bytes(node.Bytes)}; enlarge the disk, or delete files outside {node.DataDirectory}";
    }

    private static double Round(double rate) => Math.Round(rate, 1);
}
