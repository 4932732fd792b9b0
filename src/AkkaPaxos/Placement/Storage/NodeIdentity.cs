using System.Globalization;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Finds the id of a node that has none in its settings. A node is its data directory, whatever its address.</summary>
/// <remarks>Default directories are named by the id, and several nodes may keep theirs in one parent.</remarks>
internal static class NodeIdentity
{
    private const string Prefix = "node-";
    private const int GeneratedIds = 900_000_000;

    /// <summary>The id of a new directory. Another node may have had its address, and may still run elsewhere.</summary>
    public static NodeId Draw() => new(NodeRecord.MinGeneratedId + RandomNumberGenerator.GetInt32(GeneratedIds));

    /// <summary>An id that can be computed without a disk: by other nodes in a restore, or to find a node's rows in a database.</summary>
    public static NodeId OfAddress(string address) =>
        new((int)(NodeRecord.MinGeneratedId + (XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(address)) % GeneratedIds)));

    /// <summary>The id of a node whose data directory is set. While its previous process runs, only the map can be read.</summary>
    /// <returns>Null if the directory records none. It refuses a wrong id, so one that cannot be read counts as new.</returns>
    public static NodeId? InDirectory(string directory, string address)
    {
        try
        {
            if (DataFolder.FindOwner(directory) is { } owner) return owner;
            // If the node has replaced another one at its address, it has taken over the groups.
            return new MapFile(directory).Load() is { } map
                ? map.Nodes.Values.Where(node => node.Address == address).MaxBy(node => GroupsOf(node.Id, map))?.Id : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        static int GroupsOf(NodeId node, ClusterMap map) => map.Groups.Values.Count(group => group.Target.Contains(node));
    }

    /// <summary>The id of a node that uses the default data directory; null if it has none yet.</summary>
    /// <param name="parent">The parent of default directories.</param>
    /// <param name="address">The node's address.</param>
    /// <param name="sets">The names of its groups, which tell its directories from those of another service.</param>
    public static NodeId? InDefaultDirectory(string parent, string address, IReadOnlyList<string> sets)
    {
        // The node may have renamed all its groups, which its map then refuses.
        var all = DirectoriesIn(parent);
        var recorded = all.FindAll(found => found.Map?.Nodes.GetValueOrDefault(found.Id)?.Address == address);
        if (recorded.MaxBy(found => File.GetLastWriteTimeUtc(Path.Combine(found.Path, MapFile.Name))) is { } same) return same.Id;
        // A router saves no map, and its directory is named by its address. So is that of a seed node after a restore.
        if (all.Find(found => found.Id == OfAddress(address) && found.Map is null) is { } named) return named.Id;
        return all.FindAll(found => found.HasDataOf(sets)) is [var only] && DataFolder.FindOwner(only.Path) == only.Id ? only.Id : null;
    }

    /// <summary>The default directories that may have data of a service.</summary>
    /// <param name="parent">Their parent.</param>
    /// <param name="sets">The names of the service's groups.</param>
    public static List<Found> DirectoriesIn(string parent, IReadOnlyList<string> sets) =>
        DirectoriesIn(parent).FindAll(found => found.HasDataOf(sets));

    /// <summary>A default directory.</summary>
    /// <param name="Path">Its full path.</param>
    /// <param name="Id">The id in its name.</param>
    /// <param name="Map">Its map; null if it has none.</param>
    /// <param name="Groups">The groups or sets that have data in it; null if it cannot be read.</param>
    public sealed record Found(string Path, NodeId Id, ClusterMap? Map, IEnumerable<string>? Groups)
    {
        public bool HasDataOf(IEnumerable<string> sets) =>
            Groups?.Any(group => sets.Where(GroupSet.IsOfService).Any(set => set == group || set == GroupRange.SetOf(group))) != false;
    }

    private static List<Found> DirectoriesIn(string parent)
    {
        List<Found> all = [];
        var paths = Directory.Exists(parent) ? Directory.GetDirectories(Path.GetFullPath(parent), $"{Prefix}*") : [];
        foreach (var path in paths.Order(StringComparer.Ordinal))
        {
            if (!int.TryParse(Path.GetFileName(path)[Prefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out var id))
                continue;
            try
            {
                // Without a map, a directory has data only if it is restored, or has had a member list.
                var file = new MapFile(path);
                var map = file.Load();
                var mayHaveData = !NodeRecord.IsGenerated(new(id)) || file.LoadOrigin() is not null;
                all.Add(new(path, new(id), map, map?.Sets.Keys ?? (mayHaveData ? DataFolder.FindGroups(path) : [])));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                all.Add(new(path, new(id), null, null));
            }
        }
        return all;
    }
}
