using Relation = AkkaPaxos.Placement.Proto.Caller.Types.Relation;

namespace AkkaPaxos.Placement;

/// <summary>
/// Keeps a node from serving an empty cluster in place of an existing one (P1). A cluster is bootstrapped only on request. Even then an
/// empty node first listens for the nodes of an existing cluster, which keep probing its members and seed nodes.
/// </summary>
internal sealed class BootstrapGuard(AgentContext context, JoinGuard joining, TimeSpan startedAt)
{
    /// <summary>Longer than a node of a running cluster takes to notice that it has lost the placement group, and to probe.</summary>
    public static readonly TimeSpan ListenTime = TimeSpan.FromSeconds(5);

    public const string NotRequested = $"no node has data of a cluster; {Node.BootstrapRequest.Advice}";

    private static readonly TimeSpan ProbeLifetime = TimeSpan.FromSeconds(15);

    // The latest probes from clusters other than this node's.
    private readonly SortedDictionary<ulong, (Proto.Caller Caller, TimeSpan At)> _probes = [];

    /// <summary>Whether an operator has run <c>akkapaxos init</c>. That holds until the node has a map, so it may come early.</summary>
    public bool IsInit { get; private set; }

    /// <summary>Whether this node asks for a bootstrap. Restored data, and data from before placement, need one to be served.</summary>
    public bool RequestsBootstrap => IsInit || context.Settings.MayBootstrap || context.Origin is not null
        || (context.MayAdopt && context.Held.Stored?.Count > 0);

    public void AllowBootstrap() => IsInit = true;

    /// <summary>Takes over an operator's request from the other members, so that it outlasts the node that got it.</summary>
    public void LearnRequest(ClusterMembers members, IEnumerable<Located> answers) =>
        IsInit |= Among(members, answers).Any(answer => answer.Presence.AllowsBootstrap);

    private static IEnumerable<Located> Among(ClusterMembers members, IEnumerable<Located> answers) =>
        answers.Where(answer => answer.Cluster == 0 && members.All.Any(member => member.Address == answer.Node.Address));

    /// <summary>A node has probed this one, and has a map of a cluster that this one does not belong to.</summary>
    public void OnProbed(Proto.Caller caller, ulong cluster, TimeSpan now)
    {
        if (caller.Relation != Relation.Stranger) _probes[cluster] = (caller, now);
    }

    /// <summary>Why this node has declined a cluster that expects it and may be its own; null if there is none.</summary>
    public string? WhyNotJoined(IEnumerable<Located> answers, TimeSpan now) =>
        ExpectingClusters(answers, now).Join(joining.Declined(now), probe => probe.Cluster, offer => offer.Cluster,
            (_, offer) => offer.Reason).FirstOrDefault();

    private IEnumerable<(ulong Cluster, string Address)> ExpectingClusters(IEnumerable<Located> answers, TimeSpan now) =>
        from probe in _probes
        where now - probe.Value.At < ProbeLifetime && MayBeOwnCluster(probe.Value.Caller) && !joining.IsRestored(answers)
        select (probe.Key, probe.Value.Caller.Address);

    /// <summary>Why no cluster may be bootstrapped yet; null if this node has no objection.</summary>
    public string? Objection(ClusterMembers members, IEnumerable<Located> answers, TimeSpan now)
    {
        if (ExpectingClusters(answers, now).FirstOrDefault().Address is { } caller)
            return WhyNotJoined(answers, now) ?? $"{caller} belongs to an existing cluster that expects this node; to join it, make that a "
                + "seed node, and to start a separate cluster, give this one its own akkapaxos.placement.cluster-name";
        if (context.Held.Stored is not { } stored) return "it has not read its journal yet";
        if (stored.Contains(ClusterMap.PlacementGroup))
            return "it has data of a placement group, and is waiting for a majority of that group; start its other nodes";
        if (!IsInit)
        {
            if (context.UnusedDirectory is { } directory)
                return $"its data directory is new, but {directory} has a node of an existing cluster; set akkapaxos.data-directory to "
                    + "this node's old directory, or run `akkapaxos init` to start a new cluster";
            if (context.HasLostDirectory)
                return "it has lost its data directory; start the nodes with the data, restore a backup, or run `akkapaxos init` to start "
                    + "a new cluster";
            if (!RequestsBootstrap && !Among(members, answers).Any(answer => answer.Presence.RequestsBootstrap))
                return NotRequested;
        }
        if (context.Members.Except([context.Self.Address, .. members.All.Select(member => member.Address)]).FirstOrDefault() is { } absent)
            return "placement starts once every node of "
                + $"{(context.Origin is null ? "akkapaxos.members has enabled it" : "the restore runs")}, "
                + $"and {absent} has not joined the Akka cluster" + (context.MayLackAkkaCluster ? " or answered with that list" : "");
        return now - startedAt < ListenTime ? "it is listening for the nodes of an existing cluster" : null;
    }

    // A cluster of another name may still list this address. If it also has the same seed nodes, a name is probably mistyped.
    private bool MayBeOwnCluster(Proto.Caller caller) => caller.Deployment?.ToDeployment() is not { } theirs
        || context.Deployment.MayBeSameService(theirs.Name, theirs.Sets)
        || (!IsInit && !theirs.Seeds.IsEmpty && theirs.HasSameSeeds(context.Deployment));

    /// <summary>The address of a node of an older cluster whose place this node's cluster has taken; null if there is none.</summary>
    /// <remarks>
    /// Only a cluster that empty nodes have formed without init yields, and only to its own past (P3): an older one with the same name and
    /// seed nodes. Without seed nodes, the older one must have had most of its addresses.
    /// </remarks>
    public string? SupersededBy(ClusterMap? map, TimeSpan now) =>
        map?.Lineage?.Kind != Proto.Lineage.Types.Kind.Bootstrap || map.Sets.Values.Any(set => set.Origin == SetOrigin.Adopted) ? null
        : _probes.Where(probe => ClusterId.IsOlder(probe.Key, map.Cluster) && now - probe.Value.At < ProbeLifetime)
            .Select(probe => probe.Value.Caller).FirstOrDefault(caller => IsOwnPast(caller, map))?.Address;

    private bool IsOwnPast(Proto.Caller caller, ClusterMap map) =>
        caller.Deployment?.ToDeployment() is { } theirs && theirs.Name?.Text == context.Deployment.Name?.Text
        && theirs.HasSameSeeds(context.Deployment)
        && (!theirs.Seeds.IsEmpty || 2 * map.Nodes.Values.Count(node => caller.Nodes.Contains(node.Address)) > map.Nodes.Count);
}
