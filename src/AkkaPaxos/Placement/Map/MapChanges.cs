using System.Collections.Immutable;
using AkkaPaxos.Consensus;
using Kind = AkkaPaxos.Placement.Proto.Change.KindOneofCase;

namespace AkkaPaxos.Placement;

/// <summary>The rules by which the placement group changes the <see cref="ClusterMap"/>.</summary>
/// <remarks>
/// They hold whatever order changes arrive in, and however many nodes believe that they are the master:
/// <list type="bullet">
/// <item>An established group is never created again, unless an operator has dropped or recovered it, or its set has no data (P1).</item>
/// <item>A node gets a <see cref="Departure"/> only if it is no member, and is no target until it has erased its data.</item>
/// <item>The reported configuration of a group only moves forward.</item>
/// </list>
/// Replicas of different releases must agree on every result, including the text of a refusal, so a new rule needs a new version.
/// </remarks>
internal static class MapChanges
{
    public const string OtherCluster = "its saved placement belongs to another cluster; check its data directory";

    private const string UnknownChange = "the placement group does not know this change; upgrade its nodes";

    /// <returns>The new map, and why the change was refused, if its sender needs to know. A stale change is ignored silently.</returns>
    public static (ClusterMap Map, string? Refusal) Apply(ClusterMap before, ulong cluster, Proto.Change change)
    {
        if (before.Cluster == 0)
            return change.KindCase == Kind.Initialize
                ? (change.Initialize.ToMap() with { Version = 1, Rules = before.Rules }, null) : (before, null);
        if (before.Cluster != cluster) return (before, OtherCluster);
        if (WhyRefused(before, change) is { } refusal) return (before, refusal);
        var map = before with { Version = before.Version + 1 };
        var after = change.KindCase switch
        {
            Kind.Register => Register(map, change.Register),
            Kind.Report => Report(map, change.Report),
            Kind.Erased => Erased(map, change.Erased),
            Kind.Create => Plan(map, change.Create, (_, group, nodes) => Create(map, group, nodes, change.Create.Version)),
            Kind.Abandon => Plan(map, change.Abandon, Abandon),
            Kind.Retarget => Plan(map, change.Retarget, Retarget),
            Kind.TransferLeader => Plan(map, change.TransferLeader, TransferLeader),
            Kind.Forget => Forget(map, new NodeId(change.Forget)),
            Kind.Drain => map.With(map.Nodes[new NodeId(change.Drain)] with { IsDraining = true }),
            Kind.Undrain => map.With(map.Nodes[new NodeId(change.Undrain)] with { IsDraining = false }),
            Kind.Moves => OperatorChanges.SetMoves(map, change.Moves),
            Kind.Resize => map.With(map.Sets[change.Resize.Set] with { Replicas = change.Resize.Replicas, IsResized = true }),
            Kind.Drop => OperatorChanges.Drop(map, map.Sets[change.Drop]),
            Kind.Recover => OperatorChanges.Recover(map, change.Recover),
            Kind.Discard => OperatorChanges.Discard(map, new NodeId(change.Discard)),
            Kind.Regroup => RegroupChanges.Apply(map, change.Regroup),
            Kind.Written => DeploymentChanges.MarkWritten(map, change.Written),
            Kind.Reset => Plan(map, change.Reset, (_, group, _) => DeploymentChanges.Reset(map, group)),
            Kind.Upgrade => DeploymentChanges.Upgrade(map, change.Upgrade),
            Kind.Standing => DeploymentChanges.SetStanding(map, change.Standing),
            _ => null,
        };
        return (after ?? before, null);
    }

    public static string? WhyRefused(ClusterMap map, Proto.Change change) => change.KindCase switch
    {
        Kind.Register => WhyNotRegistered(map, change.Register),
        Kind.Drain => WhyUnknown(map, new NodeId(change.Drain))
            ?? new Capacity(map, _ => NodeHealth.Reachable).WhyNotDrained(new NodeId(change.Drain)),
        Kind.Undrain => WhyUnknown(map, new NodeId(change.Undrain)),
        Kind.None => UnknownChange,
        Kind.Moves or Kind.Resize or Kind.Drop when map.HasFirstRules => UnknownChange,
        Kind.Recover or Kind.Discard when map.Rules < ClusterMap.NamingRules => UnknownChange,
        Kind.Written or Kind.Reset or Kind.Upgrade or Kind.Standing when !map.TracksDeployments => UnknownChange,
        Kind.Recover => OperatorChanges.WhyNotRecovered(map, change.Recover),
        Kind.Resize => OperatorChanges.WhyNotResized(map, change.Resize),
        Kind.Drop => OperatorChanges.WhyNotDropped(map, change.Drop),
        Kind.Regroup => map.Rules < ClusterMap.RegroupingRules ? UnknownChange : RegroupChanges.WhyRefused(map, change.Regroup),
        _ => null,
    };

    private static string? WhyUnknown(ClusterMap map, NodeId node) => map.Nodes.ContainsKey(node) ? null
        : $"node {node} hosts no groups; the nodes that do are {string.Join(", ", map.Nodes.Keys)}";

    // ---- nodes ----

    private static string? WhyNotRegistered(ClusterMap map, Proto.Register register)
    {
        var node = register.Node.ToRecord();
        var known = map.Nodes.GetValueOrDefault(node.Id);
        if (known is not null && known.Address != node.Address && (map.HasFirstRules || !register.HasRegistered))
            return $"node id {node.Id} belongs to {known.Address}, not to {node.Address}; restore that address, or give this node its own "
                + "akkapaxos.node-id and data directory";
        if (map.HasFirstRules && map.Nodes.Values.FirstOrDefault(peer => peer.Address == node.Address && peer.Id != node.Id) is { } other)
            return $"{node.Address} belongs to node {other.Id}; set akkapaxos.node-id to {other.Id}, or use another address";
        foreach (var own in register.Sets.Select(MapEncoding.ToSet))
            if ((map.Sets.GetValueOrDefault(own.Name) is { } agreed ? agreed.DifferenceOf(own) : WhyNameIsTaken(map, own)) is { } why)
                return why;
        // A release may leave sets out. If it keeps none, a name has probably changed, and the entities would look empty.
        var keepsSome = !map.HasFirstRules && known?.Sets.Intersect(node.Sets).Any(set => set != ClusterMap.PlacementGroup) == true;
        if (!keepsSome && map.Groups.Values.FirstOrDefault(group =>
            group.HasMember(node.Id) && !node.Sets.Contains(group.Set) && !map.Sets[group.Set].IsUnwritten) is { } held)
            return $"it holds group {held.Name}, but has no entities with replicas that are named {held.Set}; restore that name";
        if (register.HasRegistered) return null;
        return Stored(map, register).FirstOrDefault(group => IsStray(map, group, node.Id)) is { } foreign
            ? $"it has data of group {foreign.Name} that this cluster did not give it; keep that data, and check its data directory and "
                + "its seed nodes"
            : null;
    }

    private static string? WhyNameIsTaken(ClusterMap map, GroupSet set) => set.GroupNames.FirstOrDefault(map.Groups.ContainsKey) is { } name
        ? $"group {name} already belongs to {map.Groups[name].Set}; rename {set.Name} in akkapaxos.groups" : null;

    private static IEnumerable<GroupRecord> Stored(ClusterMap map, Proto.Register register) =>
        register.Stored.Select(name => map.Groups.GetValueOrDefault(name)).OfType<GroupRecord>();

    /// <summary>Whether a node's data of a group is left over. That of a group that awaits adoption may be its only copy.</summary>
    public static bool IsStray(ClusterMap map, GroupRecord group, NodeId node) =>
        !group.Involves(node) && (group.Stage != GroupStage.Unplaced || map.OriginOf(group) == SetOrigin.Created);

    private static ClusterMap Register(ClusterMap map, Proto.Register register)
    {
        var node = register.Node.ToRecord();
        if (map.TracksDeployments) (map, node) = DeploymentChanges.OnRegistering(map, node, register);
        map = map.With(node with
        {
            IsDraining = map.Nodes.GetValueOrDefault(node.Id)?.IsDraining == true,
            ClusterName = map.Rules >= ClusterMap.NamingRules ? node.ClusterName : null,
        });
        var added = register.Sets.Where(set => !map.Sets.ContainsKey(set.Name)).Select(set => map.Lineage.AsRestored(set.ToSet())).ToList();
        foreach (var set in added)
            map = set.GroupNames.Aggregate(map.With(set), (next, name) => next.With(new GroupRecord(name, set.Name)));
        foreach (var group in Stored(map, register).ToList())
        {
            if (map.Sets[group.Set] is { Origin: SetOrigin.Undecided } set) map = map.With(set with { Origin = SetOrigin.Adopted });
            if (IsStray(map, group, node.Id)) map = map.With(WithDepartures(group, [node.Id], map.Version));
        }
        return map;
    }

    // If the node returns with data, it registers again and gets new departures.
    private static ClusterMap? Forget(ClusterMap map, NodeId node)
    {
        if (!map.Nodes.ContainsKey(node) || map.Groups.Values.Any(group => group.HasMember(node) || group.Target.Contains(node)))
            return null;
        return map.Groups.Values.Where(group => group.Departures.ContainsKey(node)).Aggregate(map with { Nodes = map.Nodes.Remove(node) },
            (next, group) => next.With(group with { Departures = group.Departures.Remove(node) }));
    }

    // ---- facts from the groups ----

    private static ClusterMap? Report(ClusterMap map, Proto.Report report)
    {
        if (map.Groups.GetValueOrDefault(report.Group) is not { } group) return null;
        var (voters, learners) = (report.Voters.Select(node => node.Id).ToNodes(), report.Learners.Select(node => node.Id).ToNodes());
        var isOfThisGroup = group.Stage switch
        {
            GroupStage.Unplaced => map.OriginOf(group) == SetOrigin.Adopted,
            GroupStage.Creating => report.Attempt == group.Attempt && voters.Union(learners).SetEquals(group.Voters),
            _ => report.Identity == group.Identity,
        };
        if (!isOfThisGroup || report.Configuration < group.Configuration) return null;
        var next = group with
        {
            Stage = GroupStage.Established,
            Identity = report.Identity,
            Configuration = report.Configuration,
            Settled = report.IsSettled ? report.Configuration : group.Settled,
            Voters = voters,
            Learners = learners,
            Target = group.Stage == GroupStage.Unplaced ? voters.Union(learners) : group.Target,
            Epoch = Math.Max(group.Epoch, report.Epoch),
            NextLeader = report.Epoch > group.Epoch ? NodeId.None : group.NextLeader,
        };
        if ((next.Stage, next.Configuration, next.Settled, next.Epoch) == (group.Stage, group.Configuration, group.Settled, group.Epoch))
            return null;
        return report.Voters.Concat(report.Learners).Select(MapEncoding.ToRecord).Where(node => !map.Nodes.ContainsKey(node.Id))
            .Aggregate(map.With(WithDepartures(next, group.Members.Except(next.Members), map.Version)), (all, node) => all.With(node));
    }

    public static GroupRecord WithDepartures(GroupRecord group, IEnumerable<NodeId> nodes, long now) => group with
    {
        Departures = group.Departures.SetItems(nodes.Select(node => KeyValuePair.Create(node, new Departure(group.Configuration, now)))),
    };

    private static ClusterMap? Erased(ClusterMap map, Proto.Erased erased) =>
        map.Groups.GetValueOrDefault(erased.Group) is { } group && new NodeId(erased.Node) is var node
        && group.Departures.GetValueOrDefault(node)?.RecordedAt == erased.RecordedAt
            ? map.With(group with { Departures = group.Departures.Remove(node) }) : null;

    // ---- the master's plans ----

    private static ClusterMap? Plan(ClusterMap map, Proto.Plan plan,
        Func<ClusterMap, GroupRecord, ImmutableSortedSet<NodeId>, ClusterMap?> apply) =>
        map.Groups.GetValueOrDefault(plan.Group) is { } group && group.ChangedAt == plan.ChangedAt && plan.Nodes.ToNodes() is var nodes
        && nodes.All(node => map.Nodes.ContainsKey(node) && !group.Departures.ContainsKey(node)) ? apply(map, group, nodes) : null;

    private static ClusterMap? Create(ClusterMap map, GroupRecord group, ImmutableSortedSet<NodeId> nodes, int version)
    {
        if (group.Stage != GroupStage.Unplaced || nodes.IsEmpty || map.OriginOf(group) == SetOrigin.Adopted) return null;
        if (map.TracksDeployments) (map, group) = DeploymentChanges.OnCreating(map, group, version);
        if (map.Sets[group.Set] is { Origin: SetOrigin.Undecided } set) map = map.With(set with { Origin = SetOrigin.Created });
        return map.With(group with { Stage = GroupStage.Creating, Attempt = map.Version, Voters = nodes, Target = nodes });
    }

    private static ClusterMap? Abandon(ClusterMap map, GroupRecord group, ImmutableSortedSet<NodeId> nodes) =>
        group.Stage != GroupStage.Creating || group.Name == ClusterMap.PlacementGroup ? null
        : map.With(WithDepartures(group, group.Voters, map.Version) with { Stage = GroupStage.Unplaced, Voters = [], Target = [] });

    private static ClusterMap? Retarget(ClusterMap map, GroupRecord group, ImmutableSortedSet<NodeId> nodes) =>
        group.Stage != GroupStage.Established || nodes.IsEmpty || (map.IsPaused && !nodes.IsSubsetOf(group.Members)) ? null
        : map.With(group with { Target = nodes, NextLeader = NodeId.None });

    private static ClusterMap? TransferLeader(ClusterMap map, GroupRecord group, ImmutableSortedSet<NodeId> nodes) =>
        nodes.IsSubsetOf(group.Voters) ? map.With(group with { NextLeader = nodes.FirstOrDefault() }) : null;
}
