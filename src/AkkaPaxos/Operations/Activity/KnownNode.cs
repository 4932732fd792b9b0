using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>A node of the cluster as this node sees it, with or without placement.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Address">Its Akka address.</param>
/// <param name="Name">Its member name, or else <c>host:port</c>.</param>
/// <param name="IsReachable">Whether it has answered recently.</param>
internal sealed record KnownNode(NodeId Id, string Address, string Name, bool IsReachable)
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    public static List<KnownNode> AllOf(PaxosNode node)
    {
        var (self, locations) = (node.Settings.NodeId, node.Placement?.State.Locations ?? Placement.NodeLocations.None);
        var placed = locations.Nodes.Values.Select(host => Create(host.Id, host.Address, "", locations.Answers.ContainsKey(host.Id)));
        var members = node.Settings.FixedGroups.SelectMany(group => group.Membership.Latest.Members).DistinctBy(member => member.Id)
            .Select(member => Create(member.Id, member.Address, member.Attributes.Name, node.PeerTable.IsReachable(member.Id)));
        return [.. placed.UnionBy(members, known => known.Id).OrderBy(known => known.Name, StringComparer.Ordinal)];

        KnownNode Create(NodeId id, string address, string name, bool isReachable) =>
            new(id, address, name.Length > 0 ? name : address.Split('@') is [_, var host] ? host : $"node {id}", isReachable || id == self);
    }

    /// <summary>The names of some nodes. One that the cluster has forgotten is shown by its id.</summary>
    public static List<string> Names(IEnumerable<KnownNode> all, IEnumerable<NodeId> ids) =>
        [.. ids.Select(id => all.FirstOrDefault(known => known.Id == id)?.Name ?? $"node {id}").Order(StringComparer.Ordinal)];

    /// <summary>Asks its <see cref="ActivityReporter"/>; null if it does not answer.</summary>
    public async Task<ActivityProto.Answer?> AskAsync(PaxosNode asker, ActivityProto.Request body, CancellationToken cancellationToken)
    {
        if (!IsReachable) return null;
        var (isLocal, provider) = (Id == asker.Settings.NodeId, asker.System.Provider);
        var reporter = provider.ResolveActorRef($"{(isLocal ? $"{provider.RootPath.Address}" : Address)}/user/{ActivityReporter.Name}");
        var request = new ActivityRequest(new(body) { Node = Id.Value, Cluster = asker.Placement?.State.Map?.Cluster ?? 0 });
        try
        {
            var timeout = isLocal ? asker.Settings.Groups[0].CallTimeout : AnswerTimeout;
            return (await reporter.Ask<ActivityAnswer>(request, timeout, cancellationToken).ConfigureAwait(false)).Body;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
