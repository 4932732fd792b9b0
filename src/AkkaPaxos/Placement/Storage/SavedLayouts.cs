using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Gives a starting node the groups that its data belongs to, which a regrouping may have changed from its settings.</summary>
internal static class SavedLayouts
{
    public static NodeSettings WithSavedLayouts(this NodeSettings node)
    {
        if (!node.HasPlacement || node.IsInMemory) return node;
        try
        {
            var file = new MapFile(node.DataDirectory);
            if (file.Load() is { } map) node.FollowLayouts(map.Sets, map.Lineage);
            else node.FollowLayouts(ClusterMap.Empty.Sets, file.LoadOrigin()?.Lineage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // NodePlacement reports it, and gets the map from other nodes.
        }

        return node;
    }
}
