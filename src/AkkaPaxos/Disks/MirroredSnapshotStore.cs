using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using AkkaPaxos.Hocon;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>
/// Akka's default snapshot store, with a copy of each file in the data directory. It serves a node whose application has configured only a
/// journal. Either of the working directory and the data directory may be temporary, so the snapshots cannot move from one to the other.
/// </summary>
/// <remarks>A group writes only after its disk mark has matched the journal, so an outdated directory never overwrites the copy.</remarks>
internal sealed partial class MirroredSnapshotStore(Config config) : LocalSnapshotStore
{
    public const string PluginId = "akkapaxos.mirrored-snapshots";

    private const string Local = "akka.persistence.snapshot-store.local", DefaultFolder = "snapshots", Mark = "-disk-mark";

    private readonly string _original = Path.GetFullPath(DefaultFolder);
    private readonly string _copy = config.GetString("copy");
    private readonly Lock _lock = new();

    /// <summary>Whether the application has left its snapshots in the working directory.</summary>
    public static bool IsNeeded(Config config) =>
        Durability.PluginOf(config, "snapshot-store") == Local && config.GetString($"{Local}.dir", DefaultFolder) == DefaultFolder;

    /// <summary>Restores the groups that the working directory lacks, and returns the plugin's settings.</summary>
    /// <exception cref="SettingException">The files cannot be copied.</exception>
    public static Config Prepare(NodeSettings node)
    {
        var copy = Path.GetFullPath(Path.Combine(node.DataDirectory, DataFolder.SnapshotCopyName));
        try
        {
            PrivateFiles.CreateDirectory(copy);
            Directory.CreateDirectory(DefaultFolder);
            foreach (var group in node.Groups)
                if (GroupOf(MultiPaxos.RoleContext.PersistenceId(group.Group, node.NodeId, "replica")) is var prefix
                    && FilesOf(prefix + Mark, DefaultFolder) is []) CopyMissing(prefix, copy, Path.GetFullPath(DefaultFolder));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StorageChoice.Refuse($"snapshots cannot be copied between {Path.GetFullPath(DefaultFolder)} and {copy} "
                + $"({e.Message}); make both writable", e);
        }
        return $$"""{{PluginId}} { class = "{{typeof(MirroredSnapshotStore).FullName}}, AkkaPaxos", copy = {{HoconText.Quote(copy)}} }""";
    }

    protected override void Save(SnapshotMetadata metadata, object snapshot)
    {
        base.Save(metadata, snapshot);
        var prefix = GroupOf(metadata.PersistenceId);
        lock (_lock)
        {
            CopyMissing(prefix, _original, _copy);
            // Only at a start is the original known to be complete: a deployment may delete it while the node runs.
            if (!metadata.PersistenceId.EndsWith(Mark, StringComparison.Ordinal)) return;
            foreach (var name in FilesOf(prefix, _copy).Except(FilesOf(prefix, _original))) File.Delete(Path.Combine(_copy, name));
        }
    }

    // Deleting by criteria calls this for each file.
    protected override async Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        var name = GetSnapshotFileForWrite(metadata).Name;
        await base.DeleteAsync(metadata, cancellationToken).ConfigureAwait(false);
        lock (_lock) File.Delete(Path.Combine(_copy, name));
    }

    // The mark goes last, because it shows that a directory is complete.
    private static void CopyMissing(string prefix, string from, string to)
    {
        foreach (var name in FilesOf(prefix, from).Except(FilesOf(prefix, to)).OrderBy(name => name.Contains(Mark)))
        {
            var unfinished = Path.Combine(to, $"unfinished-{Uri.EscapeDataString(prefix)}");
            try
            {
                using var source = File.Open(Path.Combine(from, name), FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
                using var target = File.Create(unfinished);
                source.CopyTo(target);
                DiskSync.SyncFile(target);
            }
            catch (FileNotFoundException)
            {
                continue; // another actor of the group has deleted it
            }
            DiskSync.Replace(unfinished, Path.Combine(to, name));
        }
    }

    // Akka's files are named snapshot-ID-NUMBER-TIME, and end in .tmp while they are written.
    private static List<string> FilesOf(string prefix, string folder) =>
        [.. new DirectoryInfo(folder).EnumerateFiles($"snapshot-{Uri.EscapeDataString(prefix)}-*")
            .Select(file => file.Name).Where(name => char.IsAsciiDigit(name[^1]))];

    private static string GroupOf(string persistenceId) => RoleSuffix().Replace(persistenceId, "");

    [GeneratedRegex(@"(?<=-\d+)-(disk-mark|replica(-[a-z]+(-\d)?)?)$")]
    private static partial Regex RoleSuffix();
}
