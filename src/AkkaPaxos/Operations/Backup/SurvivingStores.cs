using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>The source of a recovery in place: the disks of all nodes of the old cluster that the configured stores have.</summary>
/// <remarks>A node that was left out would keep its data, and could form the old majority again.</remarks>
internal sealed class SurvivingStores
{
    private readonly ConfiguredStores _stores;
    private readonly NodeSettings _node;
    private readonly List<string> _folders;
    private readonly List<string> _warnings = [];

    private SurvivingStores(ConfiguredStores stores, List<string> folders)
    {
        _stores = stores;
        _node = stores.Node;
        _folders = folders;
    }

    /// <summary>Whether a recovery from these directories reads the configured stores, because none has a journal of its own.</summary>
    public static bool AreSource(IEnumerable<string> folders, Config config, NodeSettings node, RestoreOptions options)
    {
        if (folders.Contains("") || !ConfiguredStores.AreExternal(config, node, options)) return false;
        var own = FullPath(node.DataDirectory);
        var hasLeftStores = HasJournal(own) && !StoreCheck.IsInDataDirectory(config, node, "journal");
        return !hasLeftStores && !folders.Select(FullPath).Except([own]).Any(HasJournal);
    }

    /// <summary>Fences the old nodes, and passes their disks to <paramref name="recover"/>.</summary>
    /// <exception cref="BackupException">A directory is missing or in use, or the stores fail or have no data.</exception>
    public static RestoreResult Use(IEnumerable<string> folders, Config config, NodeSettings node, RestoreOptions options,
        Func<SurvivingDisks, RestoreResult> recover, CancellationToken cancellationToken)
    {
        var own = FullPath(node.DataDirectory);
        List<string> all = [.. folders.Select(FullPath).Prepend(own).Distinct()];
        if (all.Find(folder => folder != own && !Directory.Exists(folder)) is { } missing)
            throw BackupException.Usage($"--from: directory {missing} does not exist; if the node has none, use --from {own}");
        if (StoreCheck.IsInDataDirectory(config, node, "snapshot-store") && !folders.Select(FullPath).Contains(own))
            throw BackupException.Usage($"the snapshot store is configured in {own}: leave the old files there, and use --from {own}");
        if (node.Groups.FirstOrDefault(group => group.Membership.Members.Count > 1 && !NewCluster.AdmitsEmptyDisks(group)) is { } closed)
            throw BackupException.Usage($"the other nodes could not join group {closed.Group} after a recovery in place: use "
                + "recover = automatic, the admission role and majority quorums until they vote");
        try
        {
            all.ForEach(GenerationChange.RequireStopped);
            using var stores = new ConfiguredStores(config, node, ConfiguredStores.Verify(config, node, options), cancellationToken);
            stores.RequireOwner(options.Service);
            using var disks = new SurvivingStores(stores, all).OpenDisks(cancellationToken);
            return recover(disks);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"node {node.NodeId} cannot be recovered from {Durability.PluginOf(config, "journal")}: "
                + $"{e.OneLine()}; fix that, and run the command again");
        }
    }

    /// <summary>The voters of a group that are not known to have lost writes, if they are a majority; null if no group has one.</summary>
    /// <param name="stores">The configured node's stores. Nothing is written.</param>
    /// <param name="reported">The nodes that have lost writes according to the operator. That counts for those in other databases.</param>
    /// <exception cref="IOException">The stores failed.</exception>
    public static IReadOnlyList<NodeId>? FindIntactMajority(ConfiguredStores stores, IEnumerable<NodeId> reported)
    {
        var source = new SurvivingStores(stores, [FullPath(stores.Node.DataDirectory)]);
        var map = source.ReadPlacement();
        var disks = source.FindOwners(map).ConvertAll(source.OpenReplicas);
        HashSet<NodeId> lost = [stores.Node.NodeId];
        lost.UnionWith(disks.Where(disk => disk.Loss is not null).Select(disk => disk.Owner));
        lost.UnionWith(reported.Except(disks.Select(disk => disk.Owner)));
        foreach (var voters in source.ReadVoters(disks, map))
            if (voters.Except(lost).ToList() is var intact && intact.Count * 2 > voters.Count()) return intact;
        return null;
    }

    // The database may predate a change of the members, so the settings and the saved placement count too.
    private IEnumerable<IEnumerable<NodeId>> ReadVoters(List<StoredReplicas> disks, ClusterMap? map)
    {
        foreach (var group in _node.FixedGroups) yield return group.Membership.Latest.Voters;
        foreach (var group in map?.Groups.Values ?? []) yield return group.Voters;
        foreach (var group in map is null ? _node.Groups : _node.FixedGroups)
            if (disks.Select(disk => disk.ReadConfiguration(group.Group)).MaxBy(known => known?.Version ?? -1) is { } latest)
                yield return latest.Voters;
    }

    private static string FullPath(string folder) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));

    private static bool HasJournal(string folder) => DiskFolder.HasSegments(StoreFiles.LogIn(folder))
        || ((string[])["log.ready", "journal.db", "journal.db.ready"]).Any(name => Path.Exists(Path.Combine(folder, name)));

    private SurvivingDisks OpenDisks(CancellationToken cancellationToken)
    {
        var map = ReadPlacement();
        if (map is not null) _node.FollowLayouts(map.Sets, map.Lineage);
        var owners = FindOwners(map);
        if (owners.Count == 0)
            throw new BackupException($"neither {string.Join(", ", _folders)} nor {_stores.Name} has a journal of node {_node.NodeId}; "
                + "check --from, the connection string, the node id and the group names");
        var change = new GenerationChange(_stores, owners, cancellationToken);
        if (change.From == 0) _stores.ImportSnapshotFiles(_folders, _warnings.Add);
        var replicas = owners.ConvertAll(OpenReplicas);
        var groups = FindGroups(replicas).Union(map?.Groups.Keys ?? []).ToList();
        List<string> placed = [.. _node.Groups.Except(_node.FixedGroups).Select(group => group.Group)];
        return new SurvivingDisks(replicas.ConvertAll(disk => SurvivingDisk.InStores(disk, groups, placed, map)), _node, _warnings)
        {
            Location = $"{NodeNames.Of(owners)} in {_stores.Name}",
            Survivor = _node.NodeId,
            Change = change,
        };
    }

    private StoredReplicas OpenReplicas(NodeId owner)
    {
        var records = _stores.ReadRecords(owner);
        var location = $"node {owner} in {_stores.Name}";
        return new StoredReplicas(_stores.Open(owner, records.Generation), owner, location, location)
        {
            Folders = _folders,
            Loss = records.Loss,
        };
    }

    // Akka.Persistence cannot list persistence ids, so this follows the members that each disk has recorded.
    private List<NodeId> FindOwners(ClusterMap? map)
    {
        List<NodeId> candidates = [.. _node.Members.Select(member => member.Id).Union(map?.Nodes.Keys ?? [])];
        var owners = new List<NodeId>();
        for (var next = 0; next < candidates.Count; next++)
        {
            var replicas = OpenReplicas(candidates[next]);
            var groups = _node.Groups.Select(group => group.Group).Where(replicas.Contains).ToList();
            if (groups.Count > 0 || replicas.Loss is not null) owners.Add(candidates[next]);
            candidates = [.. candidates.Union(groups.SelectMany(replicas.ReadMembers))];
        }
        return [.. owners.Order()];
    }

    // Groups beyond the configured count are included, so that the recovery refuses to drop their entities.
    private IEnumerable<string> FindGroups(List<StoredReplicas> disks)
    {
        foreach (var group in _node.Groups) yield return group.Group;
        foreach (var set in _node.Groups.Select(group => group.PartOf).OfType<string>().Distinct())
        {
            var range = GroupRange.Spanning(set, _node.Groups.Where(group => group.PartOf == set).Select(group => group.Group));
            for (; disks.Exists(disk => disk.Contains(range.NextNameIn(set))); range = range with { Count = range.Count + 1 })
                yield return range.NextNameIn(set);
        }
    }

    private ClusterMap? ReadPlacement()
    {
        var generation = _stores.ReadRecords(_node.NodeId).Generation;
        // An interrupted run may have replaced the cluster that these files describe, or have moved its own file aside.
        if (RestoreTarget.WasWriting(_folders[0], generation)) return null;
        var maps = _folders.Append(GenerationChange.AsideFolder(_folders[0], generation))
            .Select(folder => SurvivingDisk.ReadPlacement(folder, folder, _warnings)).OfType<ClusterMap>().ToList();
        return maps.DistinctBy(map => map.Cluster).ToList() is [var one, var other, ..]
            ? throw BackupException.Usage($"{string.Join(", ", _folders)} are from different clusters, {ClusterInfo.Of(one)} and "
                + $"{ClusterInfo.Of(other)}; leave one out")
            : maps.MaxBy(map => map.Version);
    }
}
