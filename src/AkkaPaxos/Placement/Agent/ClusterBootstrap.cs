using AkkaPaxos.Consensus;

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
                + "start more nodes");
        List<NodeRecord> nodes = [];
        foreach (var host in hosts)
        {
            if (!_answers.TryGetValue(host.Address, out var latest) || now - latest.At > AnswerLifetime || latest.Answer.Cluster != 0)
                return (null, $"bootstrap is waiting for {host.Address}; if it runs no placed groups, set akkapaxos.placement.role");
            if (latest.Answer.Objection.Length > 0) return (null, $"{host.Address}: {latest.Answer.Objection}");
            if (nodes.Find(node => node.Id == latest.Answer.Node.Id) is { } twin)
                return (null, $"{twin.Address} and {host.Address} both have node id {twin.Id}; give each its own akkapaxos.node-id");
            nodes.Add(latest.Answer.Node with { Sets = [] });
        }
        NodeId[] voters = [.. nodes.DistinctBy(node => node.FailureDomain).Union(nodes).Take(placement.Replicas).Select(node => node.Id)];
        var group = new GroupRecord(placement.Name, placement.Name)
        {
            Stage = GroupStage.Creating,
            Voters = [.. voters],
            Target = [.. voters],
        };
        var map = (ClusterMap.Empty with { Cluster = newId() }).With(placement with { Origin = SetOrigin.Created }).With(group);
        return (nodes.Aggregate(map, (all, node) => all.With(node)), null);
    }
}
