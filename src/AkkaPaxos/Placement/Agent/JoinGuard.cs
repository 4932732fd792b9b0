namespace AkkaPaxos.Placement;

/// <summary>
/// Decides whether a node without a map may take one (P3). Addresses get reused, so a cluster that expects a node at this one proves
/// nothing. The node joins a cluster of its name if that has the same seed nodes, or answers at one of its own.
/// </summary>
internal class JoinGuard(AgentContext context, TimeSpan startedAt)
{
    private static readonly TimeSpan OfferLifetime = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<ulong, (string Reason, TimeSpan At)> _declined = [];
    private readonly Deployment _own = context.Deployment;

    /// <summary>The clusters that this node has lately declined to join, each with the reason.</summary>
    public IEnumerable<(ulong Cluster, string Reason)> Declined(TimeSpan now) =>
        _declined.Where(offer => now - offer.Value.At < OfferLifetime).Select(offer => (offer.Key, offer.Value.Reason));

    /// <summary>Why this node must not bootstrap: a cluster that it has declined has its Akka cluster or one of its seed nodes.</summary>
    public string? WhyMisdirected(ClusterMembers members, IEnumerable<Located> answers, TimeSpan now) => (
        from declined in Declined(now)
        from answer in answers
        where answer.Cluster == declined.Cluster && (members.All.Any(member => member.Address == answer.Node.Address)
            || (_own.Seeds.Contains(answer.Node.Address) && !IsRestored(answers)))
        select declined.Reason).FirstOrDefault();

    /// <summary>Whether a cluster that this node bootstraps would start from a backup or from recovered disks, and so not empty.</summary>
    public bool IsRestored(IEnumerable<Located> answers) => context.Origin is not null
        || answers.Any(answer => answer is { Cluster: 0, Presence.Lineage: not null } && context.Members.Contains(answer.Node.Address));

    /// <summary>Judges the map in an answer, and remembers why it was declined.</summary>
    /// <param name="offer">The answer.</param>
    /// <param name="members">This node's Akka cluster.</param>
    /// <param name="answers">The latest answers of all nodes.</param>
    /// <param name="now">The time.</param>
    public bool TryAccept(Located offer, ClusterMembers members, IReadOnlyList<Located> answers, TimeSpan now)
    {
        var isMember = members.All.Any(member => member.Address == offer.Node.Address);
        var why = WhyOtherHistory(offer.Map!, isMember, answers) ?? WhyOtherName(offer) ?? WhyUnproven(offer, isMember, answers)
            ?? (offer.WhyUnsupported is { } unsupported ? $"because {unsupported}" : null);
        // A seed node's address may have been reused, so a cluster with the same seed nodes gets time to make itself known.
        if (why is null) return _own.Seeds.IsEmpty || IsSameDeployment(offer) || now - startedAt >= BootstrapGuard.ListenTime;
        // The text stays the same whichever node has offered the map, because only a lasting problem is logged.
        var earlier = _declined.GetValueOrDefault(offer.Cluster).Reason;
        _declined[offer.Cluster] = (earlier?.EndsWith(why, StringComparison.Ordinal) == true ? earlier
            : $"this node does not join cluster {ClusterId.Format(offer.Cluster)} of {offer.Node.Address}, {why}", now);
        return false;
    }

    private bool IsSameDeployment(Located node) => !_own.Seeds.IsEmpty && node.Deployment?.HasSameSeeds(_own) == true;

    private string? WhyOtherHistory(ClusterMap map, bool isMember, IReadOnlyList<Located> answers)
    {
        const string OtherData = "because it was not started from this node's data; if that cluster is in use, take it out of this node's "
            + "seed nodes, and otherwise stop it";
        // Restored nodes often have the old cluster's addresses, and one of its nodes may still run.
        if (context.Origin is { Lineage: var own })
            return (map.Lineage is { } lineage ? lineage.Source == own.Source : isMember && !own.DescendsFrom(map.Cluster))
                ? null : OtherData;
        if (context.Members.Count > 1 && context.Held.Stored?.Count != 0 && !isMember) return OtherData;
        // The empty members of a trial restore may have production's seed nodes.
        if (context.Members.Count > 1
            && !map.Nodes.Values.Any(node => node.Address != context.Self.Address && context.Members.Contains(node.Address)))
            return "because it has none of this node's akkapaxos.members; correct the seed nodes, or remove that list to join it";
        return answers.FirstOrDefault(answer => context.Members.Contains(answer.Node.Address)
            && answer.Presence.Lineage.DescendsFrom(map.Cluster)) is { } restored
            ? $"because its member {restored.Node.Address} was restored or recovered from that one; stop the old cluster's nodes" : null;
    }

    private string? WhyOtherName(Located offer)
    {
        var map = offer.Map!;
        List<ClusterName> names = [.. map.Names.Append(offer.Deployment?.Name).OfType<ClusterName>()];
        if (names.Count == 0 || names.Exists(name => _own.Name?.Is(name) ?? name.IsDefault)) return null;
        // A router saves no map, so it joins at every start. A known node may return empty with a renamed application.
        var mayDiffer = _own.Name is not null && (!context.IsHost || (IsSameDeployment(offer) && map.Nodes.ContainsKey(context.Self.Id)));
        var sets = map.Sets.Keys.Concat(offer.Deployment?.Sets ?? []);
        return mayDiffer && names.Exists(name => _own.MayBeSameService(name, sets)) ? null
            : $"because that is named {names[0]}, and this node has {(_own.Name is { } own ? $"the name {own}" : "no name")}; check its "
                + $"seed nodes, or set akkapaxos.placement.cluster-name to {names[0]} if it belongs there";
    }

    /// <summary>Why the cluster may be one that merely has an address of this node or of a seed node; null if it is not.</summary>
    protected virtual string? WhyUnproven(Located offer, bool isMember, IReadOnlyList<Located> answers)
    {
        if (IsSameDeployment(offer) || context.Origin is not null) return null;
        if (!isMember && !_own.Seeds.Contains(offer.Node.Address))
            return "which expects a node at this address but has other seed nodes; if this node has lost its disk, give it that "
                + "cluster's seed nodes or end the split of its Akka cluster, and otherwise give the new cluster its own "
                + "akkapaxos.placement.cluster-name";
        return answers.FirstOrDefault(other => other.Cluster != 0 && other.Cluster != offer.Cluster && !other.Presence.IsFenced
            && _own.Seeds.Contains(other.Node.Address) && _own.MayBeSameService(other.Deployment?.Name, other.Node.Sets)) is { } rival
            ? $"because its seed node {rival.Node.Address} belongs to another cluster; correct its seed nodes" : null;
    }
}
