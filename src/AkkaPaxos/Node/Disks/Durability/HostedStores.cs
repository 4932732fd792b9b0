using System.Data.Common;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Node;

/// <summary>
/// Opens the journal and snapshots of a node in a host's own actor system. An acceptor's promises must outlive the process, so they go to a
/// folder unless the host says otherwise.
/// </summary>
/// <remarks>
/// The host's own persistent actors keep their plugins. The node never takes Akka.Persistence's defaults, a journal in memory and snapshots
/// in files, for the host's choice: with half of its past a node counts for nothing. Once some persistent actor has started, nothing tells
/// a journal in memory that the host has chosen from the default, so that alone is no choice either.
/// </remarks>
internal static class HostedStores
{
    private const string SnapshotPlugin = "akkapaxos.snapshot-store";
    private const string MemoryJournal = "akka.persistence.journal.inmem";
    private const string MemorySnapshots = "akka.persistence.snapshot-store.inmem";

    /// <summary>Opens the stores before any role starts, and tells the roles which plugins to use.</summary>
    /// <param name="system">The host's actor system.</param>
    /// <param name="settings">The node's settings.</param>
    /// <returns>What is known of the stores.</returns>
    /// <exception cref="Akka.Configuration.ConfigurationException">
    /// The stores cannot be used, or only one of them outlives the process; one line that says what to do.
    /// </exception>
    public static StoresSetup Open(ExtendedActorSystem system, PaxosSettings settings)
    {
        if (system.Settings.Setup.Get<StoresSetup>() is { HasValue: true } verified) return verified.Value;
        var config = system.Settings.Config;
        if (settings.IsInMemory)
        {
            PersistencePlugins.Of(system).Are(MemoryJournal, MemorySnapshots);
            return new StoresSetup(new Durability(DurabilityLevel.InMemory,
                "journal and snapshots in memory, lost with the process, as akkapaxos.durability = memory"), _ => false);
        }
        Durability.RequireAlike(config);
        if (!Durability.IsAkkasDefault(config)) return new StoresSetup(Durability.Unopened(config), _ => false);
        var folder = DataFolder.Take(settings.DataDirectory, settings);
        try
        {
            if (folder.Warning is { } warning) system.Log.Warning("{0}", warning);
            var stores = InFolder(system, settings);
            system.RegisterOnTermination(folder.Dispose);
            return stores;
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    private static StoresSetup InFolder(ExtendedActorSystem system, PaxosSettings settings)
    {
        var folder = Path.GetFullPath(settings.DataDirectory);
        system.Settings.InjectTopLevelFallback(Akka.Configuration.ConfigurationFactory.ParseString($"""
            {LogJournal.PluginId}.directory = {HoconText.Quote(StoreFiles.LogIn(folder))}
            {StoreFiles.SnapshotsIn(SnapshotPlugin, folder)}
            """));
        PersistencePlugins.Of(system).Are(LogJournal.PluginId, SnapshotPlugin);
        Logging.GetLogger(system, typeof(Paxos)).Info(
            "node {0} keeps its journal and snapshots in {1}, and goes on from what is there; to begin anew stop all nodes and move "
                + "their folders away, and akkapaxos.durability = memory keeps nothing",
            settings.NodeId, folder);
        // A node that is alone has no cluster to join anew.
        var recovers = settings.Recovers && settings.Membership.Members.Count > 1;
        string? unreadable = null;
        var journal = Opened("journal", () => StoreFiles.OpenLog(system.Settings.Config, settings.IsDurabilityRelaxed));
        var database = system.Settings.Config.GetString($"{SnapshotPlugin}.connection-string");
        // A pooled connection keeps its file open. The next node of this process would use that file, though the host had moved it away.
        system.RegisterOnTermination(() => SqliteConnection.ClearPool(new SqliteConnection(database)));
        var snapshots = Opened("snapshot-store", () => StoreFiles.OpenSqlite("snapshot-store", database, settings.IsDurabilityRelaxed));
        return new StoresSetup(Durability.OfBoth(journal, snapshots), StoreFiles.IsCorrupt, unreadable: unreadable);

        Durability Opened(string store, Func<Durability> open)
        {
            try
            {
                return open();
            }
            catch (Exception e) when (recovers
                && (e is LogCorruptException { IsNewer: false } or InvalidDataException || StoreFiles.IsCorrupt(e)))
            {
                unreadable ??= $"its {Durability.Words(store)} cannot be read: {e.OneLine()}";
                return new Durability(DurabilityLevel.Unverified, $"{Durability.Words(store)} that cannot be read");
            }
            catch (Exception e) when (e is LogCorruptException or InvalidDataException or LogInUseException or DbException)
            {
                throw new SettingException("akkapaxos.data-directory",
                    $"akkapaxos.data-directory {folder}: the {Durability.Words(store)} cannot be opened: {e.OneLine()}", e);
            }
        }
    }
}

/// <summary>
/// What a host knows of a node's journal and snapshots, as a part of the actor system's setup. Without it the node opens its own folder, or
/// takes the stores that the system has.
/// </summary>
/// <param name="durability">The durability that the host has verified.</param>
/// <param name="isCorrupt">Whether a plugin's failure, or one within it, says that the store is damaged.</param>
/// <param name="hasPredecessor">Whether the host has put earlier stores aside, as <see cref="Paxos.DiskLost"/> asked for.</param>
/// <param name="unreadable">
/// Why the stores cannot be read, as they are damaged, in one line; null where nothing is known against them.
/// </param>
public sealed class StoresSetup(Durability durability, Func<Exception, bool> isCorrupt, bool hasPredecessor = false,
    string? unreadable = null) : Setup
{
    /// <summary>The durability that the host has verified.</summary>
    public Durability Durability { get; } = durability;

    /// <summary>Whether the host has put earlier stores aside.</summary>
    public bool HasPredecessor { get; } = hasPredecessor;

    /// <summary>Why the stores cannot be read; null where nothing is known against them.</summary>
    public string? Unreadable { get; } = unreadable;

    /// <summary>Whether a plugin's failure says that the store is damaged.</summary>
    /// <param name="failure">The failure.</param>
    public bool IsCorrupt(Exception failure) => isCorrupt(failure);
}
