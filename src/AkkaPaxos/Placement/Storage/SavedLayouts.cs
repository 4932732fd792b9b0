using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Gives a starting node the groups that its data belongs to, which may differ from those of its settings.</summary>
internal static class SavedLayouts
{
    /// <summary>Reads the settings of a starting node.</summary>
    /// <inheritdoc cref="WithSavedLayouts" path="/exception"/>
    public static NodeSettings Read(Config config, StateMachineSetup? factory)
    {
        var node = new NodeSettings(PaxosSettings.OfGroups(config, factory));
        // A single instance has no placement that could tell it the number.
        if (node.FixedGroups.Any(group => group.PartOf is { } set && GroupSections.HasDefaultCount(config, set)))
            node = new(PaxosSettings.OfGroups(GroupSections.WithCounts(config, CountOf), factory));
        return node.WithSavedLayouts();

        int CountOf(string set)
        {
            if (node.IsInMemory) return DefaultCount.Recommended;
            // A database cannot list its groups. Surplus ones stay unused, because the logs have the number.
            var mayUseDatabase = node.Storage != StorageMode.Own && new StorageChoice(config, node).IsJournalShareable;
            return CountInDirectory(node, set) ?? (mayUseDatabase ? DefaultCount.Assumed : DefaultCount.Recommended);
        }
    }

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

    private static int? CountInDirectory(NodeSettings node, string set)
    {
        try
        {
            return DataFolder.GroupsListedIn(node.DataDirectory)?.Max(group => GroupRange.NumberOf(group, set));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SettingException("akkapaxos.data-directory",
                $"akkapaxos.data-directory {Path.GetFullPath(node.DataDirectory)} cannot be read: {e.Message}", e);
        }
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
