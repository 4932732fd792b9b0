using System.Text;
using Akka.Configuration;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>Where a <see cref="GroupRestorer"/> writes.</summary>
internal interface IRestoreTarget
{
    /// <summary>The full path of the data directory.</summary>
    string Folder { get; }

    OfflineStores Stores { get; }

    /// <summary>The path at which a state machine's own files are built. Nothing exists there.</summary>
    string NewStateFolder();
}

/// <summary>The data directory and the stores that a restore fills. Nothing is written before the first state has proved to load.</summary>
/// <remarks>
/// Invariant: from before the first write until <see cref="Commit"/>, the directory has a mark that keeps every node from starting on it.
/// Only an empty directory gets an empty mark, so the next restore may delete what it finds there. A restore in place deletes nothing, and
/// its mark has the generation that it writes.
/// </remarks>
internal sealed class RestoreTarget : IRestoreTarget, IDisposable
{
    private readonly Config _config;
    private readonly NodeSettings _node;
    private readonly RestoreOptions _options;
    private readonly CancellationToken _cancellationToken;
    private readonly FolderOwner _owner;
    private readonly string _mark;
    private readonly bool _bypassesHostJournal;
    private readonly bool _isExternal;
    private ConfiguredStores? _external;
    private GenerationChange? _change;
    private DataFolder? _lock;
    private OfflineStores? _stores;

    /// <exception cref="BackupException">The node has no disk, or its directory is not empty.</exception>
    public RestoreTarget(Config config, NodeSettings node, RestoreOptions options, IStateSource source, CancellationToken cancellationToken)
    {
        Folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(node.DataDirectory));
        _change = (source as SurvivingDisks)?.Change;
        var hadOwnStorage = source is not BackupFile { HadOwnStorage: false };
        var isOwn = !IsInPlace && options.OpenStores is null && new StorageChoice(config, node).IsOwnAtRestore(hadOwnStorage);
        _isExternal = !isOwn && ConfiguredStores.AreExternal(config, node, options);
        _bypassesHostJournal = isOwn && !Durability.IsAkkasDefault(config);
        _config = isOwn ? NodeStorage.WithOwnStores(config, Folder) : config;
        (_node, _options, _cancellationToken) = (node, options, cancellationToken);
        (_owner, _mark) = (new FolderOwner(Folder), Path.Combine(Folder, DataFolder.RestoreMarkName));
        if (node.IsInMemory || Durability.Unopened(_config).Level == DurabilityLevel.InMemory)
            throw BackupException.Usage(
                "akkapaxos.durability = memory: an in-memory node reads nothing from disk, so it cannot be restored");
    }

    public string Folder { get; }

    /// <summary>The stores. The first use marks the directory.</summary>
    public OfflineStores Stores => _stores ??= _change is null ? Begin() : BeginInPlace(_change);

    /// <summary>Whether it writes a new generation of external stores, next to the node's earlier data.</summary>
    public bool IsInPlace => _change is not null;

    /// <summary>Whether a restore in place was interrupted in a directory while it wrote a generation.</summary>
    public static bool WasWriting(string folder, long generation) =>
        Path.Combine(folder, DataFolder.RestoreMarkName) is var mark && File.Exists(mark) && File.ReadAllText(mark) == $"{generation}";

    /// <summary>Decides whether to restore in place, and if so, fences the node.</summary>
    /// <exception cref="BackupException">The directory is in use, or has contents that may be needed.</exception>
    public void Prepare()
    {
        if (_isExternal && !IsInPlace) _change = FenceIfReplaceable();
        if (!IsInPlace) RequireEmpty();
    }

    private GenerationChange? FenceIfReplaceable()
    {
        GenerationChange.RequireStopped(Folder);
        // Opening such a store would create files in a directory that has no mark yet.
        var hasLocalStore = ((string[])["journal", "snapshot-store"]).Any(store => StoreCheck.IsInDataDirectory(_config, _node, store));
        if (hasLocalStore && IsEmpty()) return null;
        var records = OpenExternal().ReadRecords(_node.NodeId);
        var isReplaceable = records.Loss is not null || WasWriting(Folder, records.Generation)
            || (records.Generation > 0 && FindUsed(OpenExternal().Open(_node.NodeId, records.Generation)) is null);
        return isReplaceable ? Fence() : null;
    }

    private GenerationChange Fence()
    {
        OpenExternal().RequireOwner(_options.Service);
        return new GenerationChange(OpenExternal(), [], _cancellationToken);
    }

    private ConfiguredStores OpenExternal() =>
        _external ??= new ConfiguredStores(_config, _node, ConfiguredStores.Verify(_config, _node, _options), _cancellationToken);

    private bool IsEmpty() => new FileInfo(_mark) is { Exists: true, Length: 0 } || Contents().Count == 0;

    private void RequireEmpty()
    {
        if (!IsEmpty()) throw NotEmpty();
    }

    private BackupException NotEmpty() =>
        BackupException.Usage($"akkapaxos.data-directory {Folder} is not empty: if no node needs its contents any more, move them away");

    public string NewStateFolder()
    {
        _ = Stores;
        var folder = new StateFolder(Path.Combine(Folder, $"{DataFolder.StateName}restoring"));
        folder.Delete();
        return folder.Path;
    }

    private OfflineStores BeginInPlace(GenerationChange change)
    {
        _lock ??= DataFolder.Take(Folder, null, isRestoring: true);
        using (var file = File.Create($"{_mark}.new"))
        {
            file.Write(Encoding.ASCII.GetBytes($"{change.To}"));
            DiskSync.SyncFile(file);
        }
        DiskSync.Replace($"{_mark}.new", _mark);
        return change.OpenTarget();
    }

    private OfflineStores Begin()
    {
        var wasMarked = MarkAndLock();
        foreach (var entry in Contents().Where(entry => DataFolder.IsOwnEntry(entry.Name)))
        {
            if (entry is DirectoryInfo directory) directory.Delete(recursive: true);
            else entry.Delete();
        }
        var records = _isExternal ? OpenExternal().ReadRecords(_node.NodeId) : null;
        if (records?.Loss is not null) return BeginInPlace(_change = Fence());
        _stores = records is not null ? OpenExternal().Open(_node.NodeId, records.Generation)
            : new OfflineStores(_config, ConfiguredStores.Verify(_config, _node, _options), _cancellationToken);
        if (FindUsed(_stores) is not { } used) return _stores;
        // These stores are outside the directory, and their node must still be able to start.
        _stores.Dispose();
        if (!wasMarked) File.Delete(_mark);
        throw BackupException.Usage($"the journal or the snapshot store already has data of node {used.NodeId} in group {used.Group}: "
            + "configure empty stores" + (_options.OpenStores is null ? $", or set {StorageChoice.Key} = own" : ""));
    }

    /// <returns>Whether an earlier restore had left its mark.</returns>
    private bool MarkAndLock()
    {
        RequireEmpty();
        var wasMarked = File.Exists(_mark);
        try
        {
            // The mark precedes the lock's files, because a node would start empty on those.
            PrivateFiles.CreateDataDirectory(Folder);
            if (!wasMarked) File.WriteAllBytes(_mark, []);
            _lock = DataFolder.Take(Folder, null, isRestoring: true);
            // A node or another restore may have filled the directory before this one got the lock.
            if (!(wasMarked && File.Exists(_mark)) && Contents().Count > 0) throw NotEmpty();
        }
        catch (Exception e) when (!wasMarked && e is ConfigurationException or BackupException)
        {
            File.Delete(_mark);
            throw;
        }
        File.WriteAllBytes(_mark, []); // a concurrent restore that failed to get the lock may have removed it
        DiskSync.SyncDirectory(Folder);
        return wasMarked;
    }

    private PaxosSettings? FindUsed(OfflineStores stores) => _node.Groups.FirstOrDefault(group => stores.HasEntries(group)
        || stores.FindSnapshot(RoleContext.PersistenceId(group.Group, group.NodeId, "replica")) != SavedSnapshot.None);

    // The root of a new ext4 volume has lost+found. The lock's files hold no data.
    private List<FileSystemInfo> Contents() => !Directory.Exists(Folder) ? []
        : [.. new DirectoryInfo(Folder).EnumerateFileSystemInfos()
            .Where(entry => entry.Name is not ("lost+found" or PrivateFiles.GitIgnoreName or DataFolder.RestoreMarkName))
            .Where(entry => !FolderLock.IsEntry(entry.Name))];

    /// <summary>Closes the stores and removes the mark, so that the node can start.</summary>
    /// <returns>Lines about what the node needs in order to find and open its data.</returns>
    public IReadOnlyList<string> Commit(IReadOnlyList<string> groups, Placement.Proto.Origin? origin)
    {
        Stores.Dispose();
        if (_change is not null) MovePlacementTo(GenerationChange.AsideFolder(Folder, _change.From));
        if (origin is not null) new MapFile(Folder).Save(origin);
        _lock!.Assign(_node.NodeId, groups);
        if (_bypassesHostJournal) _lock.RecordOwnStorage();
        _cancellationToken.ThrowIfCancellationRequested();
        _change?.Commit();
        _external?.Dispose();
        var ownership = _owner.HandOver();
        File.Delete(_mark);
        DiskSync.SyncDirectory(Folder);
        var setting = _node.DataDirectory;
        var location = Path.IsPathFullyQualified(setting) ? $"start the node with akkapaxos.data-directory = {Folder}"
            : $"warning: the data directory {setting} is relative, so the node finds this data only if it starts in "
                + $"{Environment.CurrentDirectory}; otherwise (under systemd, for example) set akkapaxos.data-directory = {Folder}";
        return [.. new[] { _change?.Summary, location, ownership }.OfType<string>()];
    }

    private void MovePlacementTo(string aside)
    {
        foreach (var file in new DirectoryInfo(Folder).GetFiles($"{MapFile.Name}*"))
        {
            PrivateFiles.CreateDirectory(aside);
            DiskSync.Replace(file.FullName, Path.Combine(aside, file.Name));
        }
    }

    public void Dispose()
    {
        using var held = _lock;
        _stores?.Dispose();
        _external?.Dispose();
    }
}
