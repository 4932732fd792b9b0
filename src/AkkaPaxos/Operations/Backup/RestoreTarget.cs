using Akka.Actor.Setup;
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
/// Only an empty directory is marked, so the next restore may delete what it finds in a marked one.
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
    private DataFolder? _lock;
    private OfflineStores? _stores;

    /// <exception cref="BackupException">The node has no disk, or its directory is not empty.</exception>
    public RestoreTarget(Config config, NodeSettings node, RestoreOptions options, bool hadOwnStorage, CancellationToken cancellationToken)
    {
        Folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(node.DataDirectory));
        var isOwn = options.OpenStores is null && new StorageChoice(config, node).IsOwnAtRestore(hadOwnStorage);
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
    public OfflineStores Stores => _stores ?? Begin();

    /// <exception cref="BackupException">The directory has contents other than those of an unfinished restore.</exception>
    public void RequireEmpty()
    {
        if (!File.Exists(_mark) && Contents().Count > 0) throw NotEmpty();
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

    private OfflineStores Begin()
    {
        var wasMarked = MarkAndLock();
        foreach (var entry in Contents().Where(entry => DataFolder.IsOwnEntry(entry.Name)))
        {
            if (entry is DirectoryInfo directory) directory.Delete(recursive: true);
            else entry.Delete();
        }
        _stores = new OfflineStores(_config, _options.OpenStores?.Invoke(_config, _node) ?? VerifyStores(), _cancellationToken);
        if (_node.Groups.FirstOrDefault(HasData) is not { } used) return _stores;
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
            PrivateFiles.CreateDirectory(Folder);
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

    private ActorSystemSetup VerifyStores()
    {
        new NodeStorage(_config, _node, _ => { }).Open();
        return ActorSystemSetup.Empty;
    }

    private bool HasData(PaxosSettings group) => Stores.HasEntries(group)
        || Stores.FindSnapshot(RoleContext.PersistenceId(group.Group, group.NodeId, "replica")) != SavedSnapshot.None;

    // The root of a new ext4 volume has lost+found. The lock's files hold no data.
    private List<FileSystemInfo> Contents() => !Directory.Exists(Folder) ? []
        : [.. new DirectoryInfo(Folder).EnumerateFileSystemInfos()
            .Where(entry => entry.Name is not ("lost+found" or DataFolder.RestoreMarkName) && !FolderLock.IsEntry(entry.Name))];

    /// <summary>Closes the stores and removes the mark, so that the node can start.</summary>
    /// <returns>Lines about what the node needs in order to find and open its data.</returns>
    public IReadOnlyList<string> Commit(IReadOnlyList<string> groups, Placement.Proto.Origin? origin)
    {
        Stores.Dispose();
        if (origin is not null) new MapFile(Folder).Save(origin);
        _lock!.Assign(_node.NodeId, groups);
        if (_bypassesHostJournal) _lock.RecordOwnStorage();
        var ownership = _owner.HandOver();
        _cancellationToken.ThrowIfCancellationRequested();
        File.Delete(_mark);
        DiskSync.SyncDirectory(Folder);
        var setting = _node.DataDirectory;
        var location = Path.IsPathFullyQualified(setting) ? $"start the node with akkapaxos.data-directory = {Folder}"
            : $"warning: the data directory {setting} is relative, so the node finds this data only if it starts in "
                + $"{Environment.CurrentDirectory}; otherwise (under systemd, for example) set akkapaxos.data-directory = {Folder}";
        return ownership is null ? [location] : [location, ownership];
    }

    public void Dispose()
    {
        using var held = _lock;
        _stores?.Dispose();
    }
}
