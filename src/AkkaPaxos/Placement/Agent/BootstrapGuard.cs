using Relation = AkkaPaxos.Placement.Proto.Caller.Types.Relation;

namespace AkkaPaxos.Placement;

/// <summary>
/// Keeps a node from serving an empty cluster in place of an existing one (P1). The nodes of a cluster keep probing its members and seed
/// nodes, so an empty node listens for them before it agrees to a bootstrap.
/// </summary>
internal sealed class BootstrapGuard(AgentContext context, TimeSpan startedAt)
{
    /// <summary>Longer than a node of a running cluster takes to notice that it has lost the placement group, and to probe.</summary>
    public static readonly TimeSpan ListenTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ProbeLifetime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PermissionLifetime = TimeSpan.FromSeconds(2);

    // The latest probes from clusters other than this node's.
    private readonly SortedDictionary<ulong, (Proto.Caller Caller, TimeSpan At)> _probes = [];
    private TimeSpan? _allowedAt;

    public void AllowBootstrap(TimeSpan now) => _allowedAt = now;

    public bool AllowsBootstrap(TimeSpan now) => now - _allowedAt < PermissionLifetime;

    /// <summary>A node has probed this one, and has a map of a cluster that this one does not belong to.</summary>
    public void OnProbed(Proto.Caller caller, ulong cluster, TimeSpan now)
    {
        if (caller.Relation != Relation.Stranger) _probes[cluster] = (caller, now);
    }

    /// <summary>Whether a node without a map may take this one. An unrelated cluster may probe an address that has been reused.</summary>
    public bool MayJoin(ClusterMap map, string sender, ClusterMembers members)
    {
        bool IsOtherMember(string address) => address != context.Self.Address && members.All.Any(member => member.Address == address);
        // Restored nodes often have the old cluster's addresses, and one of its nodes may still run.
        if (context.Members.Count > 1 && context.Held.Stored?.Count != 0) return IsOtherMember(sender);
        return _probes.GetValueOrDefault(map.Cluster).Caller?.Relation == Relation.Seed
            || map.Nodes.Values.Select(node => node.Address).Append(sender).Any(one => context.Seeds.Contains(one) || IsOtherMember(one));
    }

    /// <summary>Why no cluster may be bootstrapped yet; null if this node has no objection.</summary>
    public string? Objection(ClusterMembers members, IEnumerable<Located> answers, TimeSpan now)
    {
        if (_probes.Values.FirstOrDefault(probe => now - probe.At < ProbeLifetime).Caller is { } caller)
            return $"{caller.Address} belongs to an existing cluster that expects this node; to join it, make that a seed node, and "
                + "to start a new cluster, stop all its nodes";
        if (context.Held.Stored is not { } stored) return "it has not read its journal yet";
        if (stored.Contains(ClusterMap.PlacementGroup))
            return "it has data of a placement group, and is waiting for a majority of that group; start its other nodes";
        if (!AllowsBootstrap(now) && !answers.Any(answer => answer.Presence?.AllowsBootstrap == true))
        {
            if (context.UnusedDirectory is { } directory)
                return $"its data directory is new, but {directory} has a node of an existing cluster; set akkapaxos.data-directory to "
                    + "this node's old directory, or run `akkapaxos init` to start a new cluster";
            if (!context.Settings.MayBootstrap)
                return "no node has a placement, and akkapaxos.placement.bootstrap is off; start the nodes with the data, or run "
                    + "`akkapaxos init` to start a new cluster";
        }
        if (context.Members.Except([context.Self.Address, .. members.All.Select(member => member.Address)]).FirstOrDefault() is { } absent)
            return $"placement starts once every node of akkapaxos.members has enabled it, and {absent} has not joined the Akka cluster";
        return now - startedAt < ListenTime ? "it is listening for the nodes of an existing cluster" : null;
    }

    /// <summary>The address of a node of an older cluster whose place this node's cluster has taken; null if there is none.</summary>
    /// <remarks>
    /// A restored cluster is not empty, so a leftover node does not stop it. Without seed nodes, the probe may be from an unrelated cluster
    /// whose address has been reused, and so does not overrule <c>akkapaxos init</c>.
    /// </remarks>
    public string? SupersededBy(ClusterMap? map, TimeSpan now) =>
        map is null || map.Sets.Values.Any(set => set.Origin == SetOrigin.Adopted) ? null
        : _probes.Where(probe => ClusterId.IsOlder(probe.Key, map.Cluster) && now - probe.Value.At < ProbeLifetime)
            .Select(probe => probe.Value.Caller)
            .FirstOrDefault(caller => caller.Relation == Relation.Seed
                || context is { Seeds.Count: 0, Settings.MayBootstrap: true })?.Address;
}
