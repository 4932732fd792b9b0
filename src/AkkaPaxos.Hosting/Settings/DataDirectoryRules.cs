using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Lets a host create empty state only on purpose. A missing data directory may be a first start or an accident, such as a release that
/// runs in a new folder, and only the user knows which.
/// </summary>
/// <param name="config">The configuration of the node's actor system.</param>
/// <param name="isDevelopment">Whether the host runs in the Development environment.</param>
/// <param name="mayShareState">Whether other members of its Akka cluster may run the same service, and expect the same state.</param>
internal sealed class DataDirectoryRules(Config config, bool isDevelopment, bool mayShareState)
{
    private const string Key = "akkapaxos.data-directory";

    /// <summary>Whether the user wants a cluster of one to have its own state, whatever other instances there are.</summary>
    public static bool HasSeparateState(Config config) =>
        HostKeys.IsOn(config, "akkapaxos.separate-state") || HostKeys.IsOn(config, Sandbox.SingleInstanceKey);

    /// <summary>Refuses a directory that has yielded to another instance. Its state would serve in place of that one.</summary>
    /// <exception cref="SettingException">The directory is marked.</exception>
    public static void RequireNoDuplicate(NodeSettings node, Config config)
    {
        var folder = Path.GetFullPath(node.DataDirectory);
        var marker = Path.Combine(folder, DataFolder.DuplicateName);
        if (node.IsInMemory || (ClusterOfOne.Is(node) && HasSeparateState(config)) || !File.Exists(marker)) return;
        throw new SettingException(Key, $"{folder} has a state that was refused, because another member ran the same group alone; to "
            + $"share that member's state, set Replicas and move this directory aside; to use this state instead, delete {marker}");
    }

    /// <summary>Checks a node that is about to store its journal in its data directory. An existing directory always passes.</summary>
    /// <exception cref="SettingException">The node must not start empty.</exception>
    public void Check(NodeSettings node)
    {
        var isRouter = !node.FixedGroups.Any() && !PlacementSettings.IsHost(config);
        if (isRouter || DataFolder.HasRun(node.DataDirectory)) return;
        var folder = Path.GetFullPath(node.DataDirectory);
        if (FindUnusedDirectory(node) is { } unused)
            throw new SettingException(Key, $"{folder} is new, but {unused.Path} has this service's data as node {unused.Id}; to keep "
                + $"that data, set {Key} to it or move it, and run as that node; to start empty, move it out of "
                + Path.GetDirectoryName(unused.Path));
        if (mayShareState && ClusterOfOne.Is(node) && !HasSeparateState(config))
            throw new SettingException("akkapaxos.members", "each member of this Akka cluster would start with its own empty state; to "
                + "share one, set Replicas in AddStateMachine or AddEntities, or akkapaxos.node-id and akkapaxos.members; to have one per "
                + "member, set akkapaxos.separate-state = on");
        if (!isDevelopment && !node.HasExplicitDirectory)
            throw new SettingException(Key, $"{Key} is not set, and there is no data in {Path.GetDirectoryName(folder)}; set it to the "
                + "node's existing data, or to a new path on a persistent disk (only the Development environment creates the default)");
    }

    private NodeIdentity.Found? FindUnusedDirectory(NodeSettings node)
    {
        // A developer's nodes share a working directory, in which other runs may have left data.
        if (isDevelopment && !ClusterOfOne.Is(node)) return null;
        var parent = Path.GetFullPath(DataLocation.DefaultParent);
        var isInParent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(node.DataDirectory))) == parent;
        return NodeIdentity.DirectoriesIn(parent, [.. node.Groups.Select(group => group.PartOf ?? group.Group)])
            .Find(found => !(isInParent && IsLocalPeer(node, found)));
    }

    // Placed nodes do not list their peers, so any directory of their cluster may be one's.
    private static bool IsLocalPeer(NodeSettings node, NodeIdentity.Found found) => (node.HasPlacement && found.Map is not null)
        || node.Members.Any(member => member.Id == found.Id && member.Id != node.NodeId && HostOf(member.Address) == HostOf(node.Address));

    private static string? HostOf(string address) => Address.Parse(address).Host;
}
