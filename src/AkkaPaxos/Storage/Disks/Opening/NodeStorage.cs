using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// A node's disk: the data directory, the journal and the snapshot store. It locks and verifies them, and replaces them with empty ones
/// when the disk is lost (Paxos Made Live 5.1).
/// </summary>
/// <remarks>
/// A host whose configuration already names the plugins can open this first and pass it in the actor system's setup. It then holds the
/// lock across actor systems, and can wait for a store. Otherwise <see cref="Of"/> opens it.
/// </remarks>
/// <param name="config">Names the two plugins, and has their settings.</param>
/// <param name="settings">The node's settings.</param>
/// <param name="warn">Writes a warning to the node's log.</param>
/// <param name="server">Verifies stores on a database server; null if the host has no driver.</param>
internal sealed class NodeStorage(Config config, NodeSettings settings, Action<string> warn, IDatabaseServer? server = null)
    : Setup, IDisposable
{
    private const string SnapshotPlugin = "akkapaxos.snapshot-store";
    private static readonly string[] BothStores = ["journal", "snapshot-store"];

    private DataFolder? _folder;
    private ExternalStores? _external;
    private string? _whyLost;
    private bool _isManagedByHost;
    private bool _restartsEmpty; // the stores are in memory, and the host restarts its actor system on request

    /// <summary>What is known about the stores. Each <see cref="Open"/> makes a new instance.</summary>
    public StoresSetup Stores { get; private set; } = new(Durability.Unopened(config), _ => false);

    /// <summary>Completes if external stores require the node to stop; null for other storage.</summary>
    public Task<NodeFailedException>? Failed => _external?.Failed;

    /// <summary>Null unless the stores are in a database.</summary>
    public ExternalStores? External => _external;

    /// <summary>For a host that opens the storage first, ends the wait for an external journal.</summary>
    public CancellationToken Stopping { get; set; }

    /// <summary>The groups that may have data in the data directory, although this release omits them.</summary>
    public IReadOnlyList<string> OmittedGroups => _folder?.Unused ?? [];

    /// <summary>Whether the node has lost a data directory that the application's journal knows of.</summary>
    public bool HasLostDirectory { get; private set; }

    /// <summary>Whether this holds the lock of the data directory.</summary>
    public bool HasLockedDirectory => _folder is not null;

    /// <summary>Whether both stores are files in the data directory.</summary>
    public bool IsAllInDataDirectory => BothStores.All(store => StoreCheck.IsInDataDirectory(config, settings, store));

    /// <summary>Whether <see cref="ReopenAsync"/> works. Otherwise a new disk needs a new actor system.</summary>
    public bool CanReplaceInPlace => CanReopen || _external is not null;

    /// <summary>Whether the plugins can close and reopen their files in a running actor system. Only the node's own can.</summary>
    public bool CanReopen => Durability.PluginOf(config, "journal") == LogJournal.PluginId
        && config.GetString($"{Durability.PluginOf(config, "snapshot-store")}.class") == SqliteSnapshotStore.Name;

    /// <summary>Why an operator must replace the disk; null if the node may do it.</summary>
    public string? WhyRecoveryIsManual
    {
        get
        {
            var isManaged = _external is null ? _restartsEmpty || (_folder is not null && IsAllInDataDirectory)
                : !_isManagedByHost;
            if (!isManaged)
                return "it does not manage its journal and snapshots in its data directory, so its data must be moved out of both stores";
            if (!settings.Recovers) return "another of its groups has recover = manual";
            return _external is null ? _folder?.WhyNotSetAside() : _external.WhyNotSetAside;
        }
    }

    /// <summary>The storage of the node in an actor system, opened. It also tells the roles which plugins to use.</summary>
    /// <remarks>
    /// The host's own persistent actors keep their plugins. Akka.Persistence's defaults, a journal in memory and snapshots in files, never
    /// count as the host's choice, because a node with half of its data cannot vote.
    /// </remarks>
    /// <exception cref="ConfigurationException">A store cannot be used, or only one of them outlives the process.</exception>
    public static NodeStorage Of(ExtendedActorSystem system, NodeSettings settings, ILoggingAdapter? logger = null, string? service = null,
        Action<NodeSettings>? checkDirectory = null, CancellationToken stopping = default)
    {
        var log = logger ?? system.Log;
        var journal = new JournalAccess(system, settings, line => log.Warning("{0}", line), stopping);
        if (system.Settings.Setup.Get<NodeStorage>() is { HasValue: true, Value: var opened })
            return opened.GuardIfExternal(journal with { Timeout = null, Stopping = opened.Stopping });
        if (!settings.IsInMemory) DataFolder.RequireNoUnfinishedRestore(settings.DataDirectory);
        var storage = new NodeStorage(system.Settings.Config, settings, journal.Warn);
        if (system.Settings.Setup.Get<StoresSetup>() is { HasValue: true } verified)
        {
            storage.Stores = verified.Value;
            storage._isManagedByHost = true;
            return storage.GuardIfExternal(journal);
        }
        if (settings.IsInMemory)
        {
            UseMemory(system);
            storage.Stores = new StoresSetup(new Durability(DurabilityLevel.InMemory,
                "journal and snapshots in memory, lost with the process (akkapaxos.durability = memory)"), _ => false);
            return storage;
        }
        var choice = new StorageChoice(system.Settings.Config, settings);
        var claim = new JournalClaim(journal, service ?? system.Name);
        var own = new OwnStorageRecord(journal, claim, service ?? system.Name);
        if (choice.IsOwnAtStart(claim.Read))
        {
            checkDirectory?.Invoke(settings);
            return OpenDataDirectory(journal, log, choice.IsJournalShareable && settings.Storage == StorageMode.Auto ? own : null);
        }
        Durability.RequireAlike(system.Settings.Config);
        if (!choice.IsJournalShareable) return storage.GuardIfExternal(journal);
        own.PrepareJournal();
        storage.Use(new ExternalStores(journal, claim));
        storage.HasLostDirectory = claim.HasOwnStorage && storage.Stores.HasPredecessor;
        return storage;
    }

    private static void UseMemory(ActorSystem system)
    {
        var journal = system.Settings.SerializeAllMessages ? DirectMemoryJournal.PluginId : "akka.persistence.journal.inmem";
        PersistencePlugins.Of(system).Are(journal, "akka.persistence.snapshot-store.inmem");
        // The host's actors may still use the durable plugins. The log creates its folder when it is first used.
        var folder = Path.Combine(Path.GetTempPath(), $"akkapaxos-journal-{Guid.NewGuid():N}");
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString($"""
            {DirectMemoryJournal.PluginId}.class = "{typeof(DirectMemoryJournal).FullName}, AkkaPaxos"
            {LogJournal.PluginId}.directory = {HoconText.Quote(folder)}
            {SnapshotPlugin}.connection-string = "Data Source=:memory:"
            """).WithFallback(OwnLocations(folder)));
        system.RegisterOnTermination(() =>
        {
            if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        });
    }

    private NodeStorage GuardIfExternal(JournalAccess journal)
    {
        var isUsable = Stores is { Durability.Level: not DurabilityLevel.InMemory, Unreadable: null };
        if (isUsable && IsExternal(config, settings)) Use(new ExternalStores(journal, new JournalClaim(journal, service: null)));
        return this;
    }

    private void Use(ExternalStores external)
    {
        _external = external;
        var durability = Stores.Durability;
        if (external.HasSnapshotsInJournal && !_isManagedByHost)
            durability = durability with { Detail = $"{durability.Detail.Split("; snapshots in ")[0]}; snapshots in that journal" };
        Stores = new StoresSetup(durability, Stores.IsCorrupt, Stores.HasPredecessor || external.SetAsideGroups.Count > 0)
        {
            Health = external.Health,
        };
    }

    private static NodeStorage OpenDataDirectory(JournalAccess journal, ILoggingAdapter log, OwnStorageRecord? record)
    {
        var (system, settings, warn, _) = journal;
        var folder = Path.GetFullPath(settings.DataDirectory);
        system.Settings.InjectTopLevelFallback(OwnLocations(folder));
        var storage = new NodeStorage(WithOwnStores(system.Settings.Config, folder), settings, warn);
        try
        {
            storage._folder = storage.TakeFolder();
            if (record is not null) record.PrepareDirectory(storage._folder);
            else if (!Durability.IsAkkasDefault(system.Settings.Config)) storage._folder.RecordOwnStorage();
            storage.Open();
        }
        catch
        {
            storage.Dispose();
            throw;
        }
        storage.HasLostDirectory = record is not null && storage.Stores.HasPredecessor;
        system.RegisterOnTermination(storage.Dispose);
        PersistencePlugins.Of(system).Are(LogJournal.PluginId, SnapshotPlugin);
        JournalUsers.Of(system).Recovering = storage._folder.RecordJournalUser;
        log.Info("node {0} stores its journal and snapshots in {1}; to reset the cluster, stop all nodes and move these directories away",
            settings.NodeId, folder);
        return storage;
    }

    /// <summary>A configuration whose default plugins are the node's own, with their files in a folder.</summary>
    public static Config WithOwnStores(Config config, string folder) => ConfigurationFactory.ParseString($"""
        akka.persistence.journal.plugin = "{LogJournal.PluginId}"
        akka.persistence.snapshot-store.plugin = "{SnapshotPlugin}"
        """).WithFallback(config).WithFallback(OwnLocations(folder));

    private static Config OwnLocations(string folder) => ConfigurationFactory.ParseString($"""
        {LogJournal.PluginId}.directory = {HoconText.Quote(StoreFiles.LogIn(folder))}
        {StoreFiles.SnapshotsIn(SnapshotPlugin, folder)}
        """);

    /// <summary>Whether another process can open a store, or a server can replace it with an older copy, while the node runs.</summary>
    public static bool IsExternal(Config config, NodeSettings settings)
    {
        if (Durability.IsVolatile(config, "journal")) return false;
        var snapshots = Durability.PluginOf(config, "snapshot-store");
        var isLocal = Durability.PluginOf(config, "journal") == LogJournal.PluginId
            || StoreCheck.IsInDataDirectory(config, settings, "journal");
        return !isLocal
            || (StoreCheck.SqlProvider(config, snapshots) is not null && StoreCheck.SqliteDatabase(config, snapshots) is null);
    }

    /// <summary>Creates and locks the data directory, if a store is in it.</summary>
    /// <exception cref="ConfigurationException">The directory cannot be written, is in use, or belongs to another node.</exception>
    public void Lock()
    {
        if (BothStores.Any(store => StoreCheck.IsInDataDirectory(config, settings, store))) _folder = TakeFolder();
        else if (!settings.IsInMemory) DataFolder.RequireNoUnfinishedRestore(settings.DataDirectory);
    }

    private DataFolder TakeFolder()
    {
        var folder = DataFolder.Take(settings.DataDirectory, settings.Groups[0]);
        if (folder.Warning is { } warning) warn(warning);
        return folder;
    }

    /// <inheritdoc cref="DataFolder.Bind"/>
    public void BindDirectory() => _folder?.Bind();

    /// <summary>Makes the next <see cref="Open"/> move the data aside, and start with empty stores.</summary>
    public void MarkLost(string reason) => _whyLost = reason;

    /// <summary>Verifies the stores. No plugin may have them open.</summary>
    /// <exception cref="ConfigurationException">A store cannot be opened or is not durable, or lost data cannot be moved aside.</exception>
    public void Open()
    {
        // External stores belong to one actor system, and record their own replacement.
        if (_external is not null) _whyLost = null;
        _external = null;
        if (_whyLost is { } reason && _folder is not null)
        {
            StoreCheck.ClosePooledConnections(config);
            var aside = _folder.SetAside(reason);
            _whyLost = null;
            warn($"node {settings.NodeId} is rejoining with an empty disk, and has moved its old data to {aside}: {reason}");
        }
        Stores = new StoreCheck(config, settings, server).Run(hasPredecessor: _folder?.SetAsideCount > 0);
        _restartsEmpty = Stores.Durability.Level == DurabilityLevel.InMemory;
    }

    /// <summary>Replaces the disk after <see cref="MarkLost"/>. No role may be using it.</summary>
    /// <remarks>Files move within a turn of the calling actor, so the system cannot terminate and unlock the directory halfway.</remarks>
    public async Task ReopenAsync(ActorSystem system, TimeSpan timeout)
    {
        if (_external is { } external)
        {
            await external.SetAsideAsync(_whyLost!, timeout).ConfigureAwait(true);
            Use(external);
            return;
        }
        await AskPlugins(system, new CloseFiles(), timeout).ConfigureAwait(true);
        Open();
        await AskPlugins(system, new ReopenFiles(), timeout).ConfigureAwait(true);
    }

    /// <summary>Whether a group was added after the node last replaced its disk. It has lost no promises, so it may bootstrap.</summary>
    public bool IsNewerThanDisk(PaxosSettings group) => _external?.SetAsideGroups is { Count: > 0 } groups
        ? !groups.Contains(group.PartOf ?? group.Group) : DataFolder.IsAddedAfterSetAside(group);

    private static Task AskPlugins(ActorSystem system, object message, TimeSpan timeout) => Task.WhenAll(
        Persistence.Instance.Apply(system).JournalFor(PersistencePlugins.Of(system).Journal).Ask(message, timeout),
        PersistencePlugins.SnapshotStoreOf(system).Ask(message, timeout));

    /// <summary>Unlocks the data directory.</summary>
    public void Dispose()
    {
        if (_folder is null) return;
        StoreCheck.ClosePooledConnections(config);
        _folder.Dispose();
    }
}
