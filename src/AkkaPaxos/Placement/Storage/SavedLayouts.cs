using AkkaPaxos.Hocon;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Gives a starting node the groups that its data belongs to, which a regrouping may have changed from its settings.</summary>
internal static class SavedLayouts
{
    /// <exception cref="SettingException">A state machine has lost its <c>replicas</c>, and its data is on other nodes.</exception>
    public static NodeSettings WithSavedLayouts(this NodeSettings node)
    {
        if (node.IsInMemory) return node;
        try
        {
            var file = new MapFile(node.DataDirectory);
            if (file.Load() is { } map)
            {
                RequireStillPlaced(node, map);
                node.FollowLayouts(map.Sets, map.Lineage);
                node.FollowLeases(map);
            }
            else if (node.HasPlacement) node.FollowLayouts(ClusterMap.Empty.Sets, file.LoadOrigin()?.Lineage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // NodePlacement reports it, and gets the map from other nodes.
        }

        return node;
    }

    // With a member list again, nodes that have erased a group could bootstrap an empty one (P1).
    private static void RequireStillPlaced(NodeSettings node, ClusterMap map)
    {
        foreach (var name in node.FixedGroups.Select(group => group.Group).Intersect(map.Nodes.GetValueOrDefault(node.NodeId)?.Sets ?? []))
            if (map.Groups.GetValueOrDefault(name) is { Stage: GroupStage.Established } group && !group.HasMember(node.NodeId))
                throw new SettingException("akkapaxos.groups", $"group {name} has no replicas in this node's settings, but the placement "
                    + $"has put its data on nodes {string.Join(", ", group.Voters)}; set its replicas again, or restore a backup into "
                    + "empty data directories");
    }
}
