using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.Placement;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>
/// A node's data directory, locked while the node runs. Two writers would corrupt the journal, and a node that started on another node's
/// data would have forgotten its promises.
/// </summary>
/// <remarks>
/// The lock file names the node and one of its groups. It is written once, so that earlier releases can still read it. A second file lists
/// every group that has data here. Neither is written before <see cref="Bind"/>, so a first start that fails leaves the directory free.
/// </remarks>
internal sealed partial class DataFolder : IDisposable
{
    private const string LockName = FolderLock.Name;
    private const string GroupsName = "node.groups";
    private const string RemovedName = "node.groups.removed"; // those of them that the last start did not configure
    private const string SharedName = "log.shared";
    private const string AsideName = "set-aside-";

    /// <summary>The name of a file that exists while a restore writes the folder, and after one has failed.</summary>
    public const string RestoreMarkName = "restore.unfinished";

    /// <summary>The one subdirectory that a recovery from this folder may fill. Its contents then replace those of the folder.</summary>
    public const string RecoveryName = "recovery.building";

    /// <summary>The name of the file of <see cref="RecordOwnStorage"/>.</summary>
    public const string OwnStorageName = "node.own-storage";

    /// <summary>The prefix of the directories in which state machines keep their own files.</summary>
    public const string StateName = "state-";

    /// <summary>The name of the node's copy of the cluster map.</summary>
    public const string MapName = "node.placement";

    /// <summary>Where release 0efa1ac4 kept a copy of the snapshots in the working directory.</summary>
    public const string SnapshotCopyName = "snapshots.copy";

    /// <summary>A disk that was lost this often will be lost again, and each copy takes as much space as the data.</summary>
    public const int MaxSetAside = 3;

    // SQLite keeps files with longer names beside a database. The application may have files here too, such as logs.
    private static readonly string[] Stores =
        ["journal.db*", "log", "log.ready", "log.building", "log.converted-*", SharedName, "snapshots.db*", $"{StateName}*"];
    private readonly string _folder;
    private readonly FileStream _lock;
    private readonly Lock _binding = new();
    private (NodeId Node, string Group)? _unbound; // the node that has taken a folder without an owner

    private DataFolder(string folder, FileStream held) => (_folder, _lock) = (folder, held);

    /// <summary>The node that the folder belongs to; <see cref="NodeId.None"/> if the folder does not record one.</summary>
    public NodeId Owner { get; private set; }

    /// <summary>The groups that are known to have data in the folder. Earlier releases recorded only the first one.</summary>
    public IReadOnlyList<string> Groups { get; private set; } = [];

    /// <summary>Those of the <see cref="Groups"/> that the node does not configure.</summary>
    public IReadOnlyList<string> Unused { get; private set; } = [];

    /// <summary>A line for the log if there are <see cref="Unused"/> groups; otherwise null.</summary>
    public string? Warning { get; private set; }

    /// <summary>Creates the folder if it is missing, and locks it.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="settings">The node that takes the folder; null: whichever node it belongs to.</param>
    /// <param name="isRestoring">Whether the caller is a restore, which may find its mark there.</param>
    /// <exception cref="ConfigurationException">The folder cannot be written, is in use, or belongs to another node; one line.</exception>
    public static DataFolder Take(string folder, PaxosSettings? settings, bool isRestoring = false)
    {
        var where = $"akkapaxos.data-directory {Path.GetFullPath(folder)}";
        if (!isRestoring) RequireNoUnfinishedRestore(folder);
        FileStream? held = null;
        try
        {
            PrivateFiles.CreateDataDirectory(folder);
            held = FolderLock.TakeAsHolder(Path.Combine(folder, LockName));
            if (!isRestoring) RequireNoUnfinishedRestore(folder); // one may have failed before this process got the lock
            var taken = new DataFolder(folder, held);
            var listsAllGroups = taken.ReadOwner();
            if (settings is not null) taken.Claim(settings, listsAllGroups, where);
            return taken;
        }
        catch (Exception e)
        {
            held?.Dispose();
            if (e is FileInUseException) throw FolderLock.InUse(folder);
            if (e is IOException or UnauthorizedAccessException) throw Unusable($"{where} cannot be written: {e.Message}");
            throw;
        }
    }

    /// <summary>Refuses a folder that a restore has marked, also if the stores that it was writing are elsewhere.</summary>
    /// <exception cref="ConfigurationException">A restore is running, or has failed.</exception>
    public static void RequireNoUnfinishedRestore(string folder)
    {
        if (File.Exists(Path.Combine(folder, RestoreMarkName)))
            throw Unusable($"akkapaxos.data-directory {Path.GetFullPath(folder)} holds an unfinished restore: run the restore or recover "
                + "command again");
    }

    /// <summary>Whether a name in the folder is that of the lock, the placement, the stores or a state machine's files.</summary>
    public static bool IsOwnEntry(string name) =>
        FolderLock.IsEntry(name) || name is OwnStorageName or GroupsName or RemovedName or "log" or "log.ready"
        || name.StartsWith("journal.db", StringComparison.Ordinal) || name.StartsWith("snapshots.db", StringComparison.Ordinal)
        || name.StartsWith(StateName, StringComparison.Ordinal) || name.StartsWith(MapName, StringComparison.Ordinal);

    /// <summary>Marks the directory of a cluster of one that has met another instance with the same groups, and has yielded.</summary>
    public const string DuplicateName = "duplicate-instance";

    /// <summary>Whether a name in the folder is that of a file that never has a state machine's data.</summary>
    public static bool IsMetadata(string name) =>
        FolderLock.IsEntry(name) || name is OwnStorageName or GroupsName or RemovedName or SharedName or DuplicateName
        || name is "admin.token" or "lost+found" or PrivateFiles.GitIgnoreName || name.StartsWith(MapName, StringComparison.Ordinal);

    /// <summary>Whether a node has kept its journal in a folder.</summary>
    public static bool HasRun(string folder) => File.Exists(Path.Combine(folder, LockName))
        || File.Exists(Path.Combine(folder, "journal.db")) || DiskFolder.HasSegments(StoreFiles.LogIn(folder));

    /// <summary>Whether a folder has files that a node writes there whichever plugins it uses.</summary>
    public static bool HasStateOrMap(string folder) => File.Exists(Path.Combine(folder, MapName))
        || (Directory.Exists(folder) && Directory.EnumerateDirectories(folder, $"{StateName}*").Any());

    /// <summary>The paths of earlier copies of a node's data in its folder, which only an operator deletes.</summary>
    public static IEnumerable<string> FindCopies(string folder) =>
        from pattern in (string[])[$"{AsideName}*", "replaced-*", "recovery.*", "*.converted-*", $"{StateName}*.damaged", SnapshotCopyName]
        from path in Directory.GetFileSystemEntries(Path.GetFullPath(folder), pattern).Order(StringComparer.Ordinal)
        select path;

    /// <summary>Whether <see cref="RecordOwnStorage"/> was called for a folder.</summary>
    public static bool HasChosenOwnStorage(string folder) => File.Exists(Path.Combine(folder, OwnStorageName));

    /// <summary>Records that the node uses this folder although its application has a journal, so that later starts ignore that.</summary>
    public void RecordOwnStorage()
    {
        if (HasChosenOwnStorage(_folder)) return;
        try
        {
            File.WriteAllBytes(Path.Combine(_folder, OwnStorageName), []);
            DiskSync.SyncDirectory(_folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unusable($"akkapaxos.data-directory {Path.GetFullPath(_folder)} cannot be written: {e.Message}");
        }
    }

    /// <summary>Makes the folder that of the node which has taken it, unless it is already. No role may run before this.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void Bind()
    {
        lock (_binding)
        {
            if (_unbound is not var (node, group)) return;
            WriteOwner(node, group);
            ListGroupsIn(_folder);
            _unbound = null;
        }
    }

    /// <summary>Records the node and the groups that a restore has written.</summary>
    public void Assign(NodeId owner, IReadOnlyList<string> groups)
    {
        WriteOwner(owner, groups[0]);
        Groups = groups;
        ListGroupsIn(_folder);
    }

    private void WriteOwner(NodeId owner, string group)
    {
        _lock.SetLength(0);
        WriteLines(_lock, [$"node {owner} of group {group}"]);
        Owner = owner;
    }

    /// <summary>Locks a folder without writing to it; null if no node has ever run there.</summary>
    /// <exception cref="IOException">The folder is in use, or cannot be read.</exception>
    public static FileStream? LockForReading(string folder)
    {
        try
        {
            return Path.Combine(folder, LockName) is var path && File.Exists(path) ? LockFile.Take(path, FileAccess.Read) : null;
        }
        catch (FileInUseException)
        {
            throw new IOException($"{Path.GetFullPath(folder)} is in use{FolderLock.Holder(folder)}");
        }
    }

    /// <summary>The node that a folder belongs to; null if there is none, or if the folder is in use or cannot be read.</summary>
    public static NodeId? FindOwner(string folder)
    {
        if (!File.Exists(Path.Combine(folder, LockName))) return null;
        try
        {
            using var locked = new DataFolder(folder, FolderLock.Take(Path.Combine(folder, LockName)));
            locked.ReadOwner();
            return locked.Owner == NodeId.None ? null : locked.Owner;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // Take reports it
        }
    }

    /// <summary>The groups that a folder was used for. Early releases record one in the lock, which a running node holds.</summary>
    public static IReadOnlyList<string> FindGroups(string folder)
    {
        if (GroupsListedIn(folder) is { } listed) return listed;
        if (!File.Exists(Path.Combine(folder, LockName)) || FolderLock.IsHeld(Path.Combine(folder, LockName))) return [];
        using var locked = new DataFolder(folder, FolderLock.Take(Path.Combine(folder, LockName)));
        locked.ReadOwner();
        return locked.Groups;
    }

    /// <returns>Whether <see cref="Groups"/> is complete.</returns>
    private bool ReadOwner()
    {
        using var reader = new StreamReader(_lock, leaveOpen: true);
        if (OwnerForm().Match(reader.ReadToEnd().TrimEnd()) is not { Success: true } owner
            || !int.TryParse(owner.Groups[1].ValueSpan, out var id)) return false;
        var listed = GroupsListedIn(_folder);
        (Owner, Groups) = (new NodeId(id), listed ?? [owner.Groups[2].Value]);
        return listed is not null;
    }

    private void Claim(PaxosSettings settings, bool listsAllGroups, string where)
    {
        var configured = settings.GroupsOfNode();
        if (Owner == NodeId.None)
        {
            _unbound = (settings.NodeId, settings.Group);
            Groups = [.. configured];
            return;
        }
        if (Owner != settings.NodeId)
            throw Unusable($"{where} belongs to node {Owner} of group {string.Join(", ", Groups)}, and this is node {settings.NodeId} of "
                + $"group {string.Join(", ", configured)}: correct akkapaxos.node-id, or set akkapaxos.data-directory to the directory of "
                + $"node {settings.NodeId}; keep this directory, which has the data of node {Owner}");

        List<string> unused = [.. Groups.Except(configured).Where(group => !settings.IsOfPlacedSet(group))];
        Unused = unused;
        var removedBefore = ReadLines(_folder, RemovedName) ?? [];
        // An incomplete list may lack any group of akkapaxos.groups. The group of akkapaxos.state-machine is always the first.
        var knowsAdded = listsAllGroups || (configured is [_] && !settings.IsNamedGroup);
        // A node that has only ever had placed groups applies the same rule to its map, which knows what the cluster has.
        var isPlaced = settings.Placed is not null && NodeRecord.IsGenerated(Owner);
        if (knowsAdded && !isPlaced) RequireNoRename(unused.Except(removedBefore), configured, settings, where);
        if (!unused.SequenceEqual(removedBefore)) ReplaceLines(_folder, RemovedName, unused);
        if (unused.Count > 0)
            Warning = $"{where} has data of group {string.Join(", ", unused)}, which is not configured: the data is kept, and is served "
                + $"again under that name; if the group was removed on purpose, delete its line in {GroupsName} to silence this warning";
        if (listsAllGroups && !configured.Except(Groups).Any()) return;
        Groups = [.. Groups.Union(configured)];
        ListGroupsIn(_folder);
    }

    // Data is stored under the name of its group, so a renamed one would look as if its data were lost.
    private void RequireNoRename(IEnumerable<string> removed, IEnumerable<string> configured, PaxosSettings settings, string where)
    {
        var (before, after) = (NamesOf(Groups), NamesOf(configured));
        if (NamesOf(removed).Except(after).FirstOrDefault() is { } old && after.Except(before).FirstOrDefault() is { } added)
            throw Unusable($"{where}: the group {added} would start empty, while this release removes {old}, which has data; if it was "
                + "renamed, restore that name; if this is the directory of another service, correct the setting, and otherwise add "
                + $"{added} in an earlier release");

        List<string> NamesOf(IEnumerable<string> groups) => [.. groups.Where(GroupSet.IsOfService).Select(settings.SetOf)];
    }

    /// <summary>The groups that a folder lists. The list is replaced as a whole, before any of them runs; null if there is none.</summary>
    public static string[]? GroupsListedIn(string folder) => ReadLines(folder, GroupsName);

    private void ListGroupsIn(string folder) => ReplaceLines(folder, GroupsName, Groups);

    private static string[]? ReadLines(string folder, string name) =>
        Path.Combine(folder, name) is var path && File.Exists(path) ? [.. File.ReadLines(path).Where(line => line != "")] : null;

    private static void ReplaceLines(string folder, string name, IEnumerable<string> lines)
    {
        var path = Path.Combine(folder, name);
        using (var file = File.Create($"{path}.new")) WriteLines(file, lines);
        DiskSync.Replace($"{path}.new", path);
    }

    private static void WriteLines(FileStream file, IEnumerable<string> lines)
    {
        file.Write(Encoding.UTF8.GetBytes(string.Concat(lines.Select(line => $"{line}\n"))));
        DiskSync.SyncFile(file);
    }

    [GeneratedRegex("^node ([0-9]+) of group (.+)$")]
    private static partial Regex OwnerForm();

    /// <summary>
    /// Whether a group was added after the folder's contents were last set aside. It has lost no promises, so it may bootstrap.
    /// </summary>
    public static bool IsAddedAfterSetAside(PaxosSettings group) =>
        Directory.Exists(group.DataDirectory) && Directory.GetDirectories(group.DataDirectory, AsideName + "*") is [_, ..] aside
        && aside.All(folder => GroupsListedIn(folder)?.Contains(group.Group) == false);

    /// <summary>How many set-aside directories there are.</summary>
    public int SetAsideCount => Directory.Exists(_folder) ? Directory.GetDirectories(_folder, AsideName + "*").Length : 0;

    /// <summary>
    /// Records that an actor of the host uses the node's journal. Paxos does not replicate its events, so the node must not move them
    /// aside. This is a file of its own because a corrupt journal cannot list its actors.
    /// </summary>
    public void RecordJournalUser(string persistenceId)
    {
        var path = Path.Combine(_folder, SharedName);
        if (persistenceId.StartsWith("paxos-", StringComparison.Ordinal) || File.Exists(path)) return;
        using (var file = File.Create(path)) WriteLines(file, [persistenceId]);
        DiskSync.SyncDirectory(_folder);
    }

    /// <summary>Why the node must not call <see cref="SetAside"/>; null if it may.</summary>
    public string? WhyNotSetAside() =>
        File.Exists(Path.Combine(_folder, SharedName))
            ? "its journal also has events of your own persistent actors, which no other node has, so save those first"
        : SetAsideCount >= MaxSetAside
            ? $"its data directory already has {SetAsideCount} set-aside directories, so check the hardware and the release first"
        : null;

    /// <summary>
    /// Moves the journal, the snapshots and the state machines' files to a subdirectory for inspection, so that the node starts with an
    /// empty disk. None of them may be open.
    /// </summary>
    /// <param name="why">The reason, which is stored with them.</param>
    /// <returns>The subdirectory.</returns>
    /// <exception cref="ConfigurationException">The files cannot be moved.</exception>
    /// <remarks>A crash halfway leaves half a disk. The next start detects that, and moves the rest aside.</remarks>
    public string SetAside(string why)
    {
        var aside = Path.Combine(_folder, $"{AsideName}{DateTime.UtcNow:yyyyMMddTHHmmssZ}");
        try
        {
            PrivateFiles.CreateDirectory(aside, sync: false);
            File.WriteAllText(Path.Combine(aside, "why.txt"), $"{why}\n");
            if (Groups.Count > 0) ListGroupsIn(aside);
            // A database moves before its write-ahead log, because SQLite ignores the log of a missing database.
            foreach (var entry in Stores.SelectMany(store => Directory.GetFileSystemEntries(_folder, store))
                .Order(StringComparer.Ordinal))
                // Directory.Move moves files as well.
                Directory.Move(entry, Path.Combine(aside, Path.GetFileName(entry)));
            DiskSync.SyncDirectory(aside);
            DiskSync.SyncDirectory(_folder);
            return aside;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unusable($"cannot move the data in {Path.GetFullPath(_folder)} to {Path.GetFileName(aside)}: {e.Message}");
        }
    }

    /// <summary>Unlocks the folder.</summary>
    public void Dispose() => _lock.Dispose();

    private static SettingException Unusable(string why) => new("akkapaxos.data-directory", why);
}
