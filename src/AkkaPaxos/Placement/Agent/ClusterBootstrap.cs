using AkkaPaxos.Consensus;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;

namespace AkkaPaxos.Placement;

/// <summary>
/// Proposes the first map of a new cluster. Only the oldest host in the Akka cluster does, and only if every host has just answered that it
/// has no map. The others get the proposal as they would any newer map.
/// </summary>
/// <param name="placement">The set of the placement group.</param>
/// <param name="newId">Returns a <see cref="ClusterId"/>.</param>
internal sealed class ClusterBootstrap(GroupSet placement, Func<ulong> newId)
{
    private static readonly TimeSpan AnswerLifetime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, (Located Answer, TimeSpan At)> _answers = [];

    public void Add(Located answer, TimeSpan now) => _answers[answer.Node.Address] = (answer, now);

    /// <returns>The proposal, or else what it waits for.</returns>
    public (ClusterMap? Map, string? Problem) TryPropose(IReadOnlyList<ClusterMember> hosts, TimeSpan now)
    {
        if (hosts.Count < placement.Replicas)
            return (null, $"placement needs {placement.Replicas} nodes that host groups, but the Akka cluster has {hosts.Count}; "
                + $"start more nodes; {Capacity.ParallelStartAdvice}");
        List<Located> answers = [];
        foreach (var host in hosts)
        {
            if (!_answers.TryGetValue(host.Address, out var latest) || now - latest.At > AnswerLifetime || latest.Answer.Cluster != 0)
                return (null, $"bootstrap is waiting for {host.Address}; if it runs no placed groups, set akkapaxos.placement.role");
            if (latest.Answer.WhyUnsupported is { } unsupported) return (null, unsupported);
            if (latest.Answer.Objection.Length > 0) return (null, $"{host.Address}: {latest.Answer.Objection}");
            if (answers.Select(other => WhyNotTogether(other, latest.Answer)).FirstOrDefault(why => why is not null) is { } conflict)
                return (null, conflict);
            answers.Add(latest.Answer);
        }
        // The node whose data has asked for the bootstrap must take part, or its groups would be created empty.
        if (!answers.Exists(answer => answer.Presence.RequestsBootstrap)) return (null, BootstrapGuard.NotRequested);
        var nodes = answers.ConvertAll(answer => answer.Node with { Sets = [] });
        NodeId[] voters = [.. nodes.DistinctBy(node => node.FailureDomain).Union(nodes).Take(placement.Replicas).Select(node => node.Id)];
        var group = new GroupRecord(placement.Name, placement.Name)
        {
            Stage = GroupStage.Creating,
            Voters = [.. voters],
            Target = [.. voters],
        };
        var map = (ClusterMap.Empty with { Cluster = newId(), Lineage = LineageOf(answers) })
            .With(placement with { Origin = SetOrigin.Created }).With(group);
        return (nodes.Aggregate(map, (all, node) => all.With(node)), null);
    }

    /// <summary>What a host that does not propose can tell of the reason why there is no cluster; null if nothing.</summary>
    public static string? WhyBlocked(Located own, IEnumerable<Located> hosts) => hosts.Where(host => host.Cluster == 0)
        .Select(host => host is { Presence.Declined.Count: > 0, Objection: not "" } ? $"{host.Node.Address}: {host.Objection}"
            : host.WhyUnsupported ?? WhyNotTogether(own, host))
        .FirstOrDefault(why => why is not null) ?? (own.Objection.Length > 0 ? own.Objection : null);

    private static string? WhyNotTogether(Located one, Located other)
    {
        var both = $"{one.Node.Address} and {other.Node.Address}";
        if (one.Node.Id == other.Node.Id)
            return $"{both} both have node id {one.Node.Id}; give each its own akkapaxos.node-id, or if each was a cluster of one, keep "
                + "the state of one and move the other's data directory aside";
        if ((one.Node.ClusterName, other.Node.ClusterName) is ({ } name, { } otherName) && !name.SharesEnvironmentWith(otherName))
            return $"{both} have the cluster names {name} and {otherName}; correct their seed nodes or akkapaxos.placement.cluster-name, "
                + "or if they are two services, give each its own akkapaxos.placement.role";
        return (one.Presence.Lineage, other.Presence.Lineage) is ({ } lineage, { } otherLineage) && lineage.Source != otherLineage.Source
            ? $"{both} have different sources or options: one was {Describe(lineage)}, and the other {Describe(otherLineage)}; stop all "
                + "nodes, empty their directories, and fill only those that the command names, from one source with the same options"
            : null;

        static string Describe(Proto.Lineage restored) =>
            restored.Describe() + string.Concat(
                from layout in restored.Layouts where layout.Offset > 0 select $" with {layout.Set} regrouped to {layout.Count}");
    }

    private static Proto.Lineage LineageOf(List<Located> answers) =>
        answers.Select(answer => answer.Presence.Lineage).FirstOrDefault(restored => restored is not null)
        ?? new() { Kind = answers.Exists(answer => answer.Presence.AllowsBootstrap) ? Kind.Init : Kind.Bootstrap };
}
