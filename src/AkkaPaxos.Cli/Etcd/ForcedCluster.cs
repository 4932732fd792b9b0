using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Cli;

/// <summary><c>--force-new-cluster</c>: recovers a member as a cluster of one, and swaps the result into its folder.</summary>
/// <remarks>
/// Invariant: no old file is deleted, and nothing opens a mixture of old and new files. The name of the subdirectory with the new files
/// records the progress, and the mark of an unfinished restore exists while files move.
/// </remarks>
internal static class ForcedCluster
{
    /// <summary>The new files are complete, and the old ones are moving out.</summary>
    internal const string Ready = "recovery.ready";

    /// <summary>The old files are out, and the new ones are moving in.</summary>
    internal const string Moving = "recovery.moving";

    private const string Old = "old";

    /// <summary>Recovers the member unless it is the only one already, so that the flag may stay set for a restart.</summary>
    /// <exception cref="CliException">The data cannot be recovered. It is unchanged.</exception>
    public static async Task RunAsync(EtcdSettings etcd, EtcdValue flag, Action<string> warn, CancellationToken cancellationToken)
    {
        var folder = Path.GetFullPath(etcd.Folder);
        if (FolderLock.IsHeld(Path.Combine(folder, FolderLock.Name))) throw FolderLock.InUse(folder);
        var (self, history) = etcd.Stored.Value
            ?? throw flag.Error($"{folder} has no readable journal of a member; correct --data-dir, or see `akkapaxos recover --help`");
        if (history.Latest.Find(self.Id) is not { Votes: true })
            throw flag.Error($"{folder} is of a learner or a removed member, which may lack writes; use a voter, or `akkapaxos recover`");
        warn($"remove {flag.Source} before you add members, or the next start drops them again");
        if (history.Latest.Members.Count == 1) return;

        var building = Path.Combine(folder, DataFolder.RecoveryName);
        if (Directory.Exists(building)) Directory.Delete(building, recursive: true);
        var config = NodeConfig.Read(null,
        [
            .. etcd.Settings, $"akkapaxos.data-directory={HoconText.Quote(building)}",
            EtcdMembers.SettingOf(etcd.Members.Members.Where(member => member.Id == self.Id)),
            $"akkapaxos.journal={JournalFiles.Word(!new JournalFiles(folder).IsInSqlite)}",
        ], (read, _) => read);
        var options = new RestoreOptions
        {
            DropsMembers = true,
            RevisionIncrement = 0, // as in etcd, watchers continue
            OpenStores = (stores, node) => Stores.Open(stores, node, warn, cancellationToken).GetAwaiter().GetResult(),
        };
        var result = await SnapshotCommand.Call(() => PaxosBackup.RecoverAsync(folder, config, options, cancellationToken));
        foreach (var warning in result.Warnings) warn(warning);
        Move(building, Path.Combine(folder, Ready));
        FinishSwap(folder, warn);
    }

    /// <summary>Swaps in the files of a complete recovery, if there are any. It continues after a crash.</summary>
    public static void FinishSwap(string folder, Action<string> warn)
    {
        var (ready, moving) = (Path.Combine(folder, Ready), Path.Combine(folder, Moving));
        if (!Directory.Exists(ready) && !Directory.Exists(moving)) return;
        using var held = DataFolder.Take(folder, null, isRestoring: true);
        var mark = Path.Combine(folder, DataFolder.RestoreMarkName);
        // An empty mark would allow a restore to delete the files.
        using (var file = File.Create($"{mark}.new"))
        {
            file.Write("force-new-cluster"u8);
            DiskSync.SyncFile(file);
        }
        DiskSync.Replace($"{mark}.new", mark);
        if (Directory.Exists(ready))
        {
            PrivateFiles.CreateDirectory(Path.Combine(ready, Old));
            MoveData(folder, Path.Combine(ready, Old));
            Move(ready, moving);
        }
        MoveData(moving, folder);
        File.Delete(mark);
        // The lock file stayed behind, so this is a complete data directory.
        var kept = Path.GetFullPath(Path.Combine(folder, $"replaced-{DateTime.UtcNow:yyyyMMddTHHmmssfffZ}"));
        Move(moving, kept);
        MoveData(Path.Combine(kept, Old), kept);
        Directory.Delete(Path.Combine(kept, Old));
        warn($"this member is now a new cluster of one, and its old data is in {kept}; never start the other members on their old data");
    }

    private static void MoveData(string from, string to)
    {
        foreach (var entry in new DirectoryInfo(from).GetFileSystemInfos())
            if (DataFolder.IsOwnEntry(entry.Name) && !FolderLock.IsEntry(entry.Name)) Move(entry.FullName, Path.Combine(to, entry.Name));
        DiskSync.SyncDirectory(from);
    }

    private static void Move(string from, string to)
    {
        Directory.Move(from, to); // moves a file as well
        DiskSync.SyncParent(to);
    }
}
