using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>The state that a <see cref="PlacedCluster"/> must reach once its faults have ended.</summary>
internal static class Convergence
{
    /// <returns>The first thing that is not as it should be; null if the cluster has converged.</returns>
    public static string? Missing(PlacedCluster cluster)
    {
        var map = cluster.Observer.Map;
        var hosts = cluster.Machines.Where(machine => cluster.Shape.IsHost(machine.Id));
        if (hosts.FirstOrDefault(machine => machine.IsDead == IsListed(map, machine)) is { } odd)
            return odd.IsDead ? $"the map still lists {odd}, which is dead" : $"{odd} has not registered";
        return map.Groups.Values
            .Select(group => OfGroup(cluster, group) is { } problem ? $"{problem}: {PlacementObserver.Describe(group)}" : null)
            .Concat(map.Sets.Values.Select(set => OfBalance(map, set)))
            .Concat(cluster.Machines.Where(machine => !machine.IsDead).Select(machine => OfMachine(cluster, machine)))
            .FirstOrDefault(problem => problem is not null);
    }

    private static bool IsListed(ClusterMap map, Machine machine) => map.Nodes.GetValueOrDefault(machine.Id)?.IsRegistered == true;

    private static string? OfGroup(PlacedCluster cluster, GroupRecord group)
    {
        var map = cluster.Observer.Map;
        if (PlacementObserver.IsRemoved(map, group.Name)) return group.Departures.IsEmpty ? null : "a removed group is not erased";
        var nodes = group.Voters.Select(node => map.Nodes[node]).ToList();
        // The placement group may have more replicas than there are zones.
        var domains = cluster.Shape.Zones is > 0 and var zones && zones < nodes.Count ? 1 : nodes.Count;
        return cluster.Observer.LogOf(group.Name) is not { } log ? "a group is not established"
            : group.IsMoving || group.NextLeader != NodeId.None ? "a group is still moving"
            : nodes.Count != map.Sets[group.Set].Replicas ? "a group has the wrong number of replicas"
            : nodes.DistinctBy(node => node.FailureDomain).Count() < domains ? "replicas share a zone"
            : nodes.Exists(node => node.IsDraining || cluster[node.Id].IsDead) ? "a drained or dead node holds a group"
            : !group.Departures.IsEmpty ? "a former member has not erased its replica"
            : log.Members.Version != group.Configuration ? $"the map lacks {log.Members}"
            : !log.Disks.IsWhole ? "a new disk has not been admitted"
            : null;
    }

    // Within a zone every group can move between any two nodes.
    private static string? OfBalance(ClusterMap map, GroupSet set)
    {
        var groups = map.GroupsOf(set).ToList();
        var held = groups.SelectMany(group => group.Voters).CountBy(node => node).ToDictionary();
        var led = groups.CountBy(group => group.Leader).ToDictionary();
        var hosts = map.Nodes.Values.Where(node => !node.IsDraining);
        foreach (var zone in hosts.GroupBy(node => node.Zone, node => held.GetValueOrDefault(node.Id)))
            if (zone.Max() - zone.Min() > 1) return $"the nodes of zone \"{zone.Key}\" hold {string.Join(", ", zone)} groups of {set.Name}";
        return groups.Find(group => group.Voters.Any(node => led[group.Leader] - led.GetValueOrDefault(node) > 1)) is { } uneven
            ? $"node {uneven.Leader} leads {led[uneven.Leader]} groups, and another voter of {uneven.Name} at least two fewer" : null;
    }

    private static string? OfMachine(PlacedCluster cluster, Machine machine)
    {
        var observer = cluster.Observer;
        if (machine.Process is not { } node || node.Map?.Version != observer.Map.Version) return $"{machine} lacks the latest map";
        var wanted = observer.Map.Groups.Values.Where(group => group.HasMember(machine.Id)).Select(group => group.Name).ToHashSet();
        if (!wanted.SetEquals(node.Held))
            return $"{machine} runs {string.Join(", ", node.Held)}, not {string.Join(", ", wanted)}";
        // A replica that never joined its group leaves only the id that it drew.
        return machine.Node.Disk.IdsWithData.FirstOrDefault(id => observer.OwnerOf(id) is var (group, role) && !wanted.Contains(group)
            && (role is not ("disk" or "disk-mark") || observer.DiskOf(machine, group).Founding is not null)) is { } leftover
            ? $"{machine} still stores {leftover}" : null;
    }
}
