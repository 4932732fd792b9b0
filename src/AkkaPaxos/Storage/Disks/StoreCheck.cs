using System.Data.Common;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Node;

/// <summary>Verifies stores on a database server. A host supplies this, because the library references no server's driver.</summary>
internal interface IDatabaseServer
{
    /// <summary>Verifies that a commit is on the server's disk; null if this is not the server of that linq2db provider.</summary>
    /// <exception cref="DbException">The database cannot be opened.</exception>
    /// <exception cref="ConfigurationException">The database is not durable, and must be.</exception>
    Durability? Verify(string store, string provider, string connectionString, bool isRelaxed);

    /// <summary>Whether an exception from the driver means that the database is corrupt.</summary>
    bool IsCorrupt(Exception failure);
}

/// <summary>
/// Opens the journal and the snapshot store before Akka.Persistence does, verifies that they are intact and durable, and closes them. An
/// acceptor must not forget its promises, and Akka.Persistence verifies nothing.
/// </summary>
/// <param name="config">Names the two plugins, and has their settings.</param>
/// <param name="settings">The node's settings.</param>
/// <param name="server">Verifies stores on a database server; null if the host has no driver.</param>
internal sealed class StoreCheck(Config config, NodeSettings settings, IDatabaseServer? server)
{
    private string? _unreadable;

    // Such a node starts despite a corrupt store, to learn whether the others can do without it. A sole member has no cluster to rejoin.
    private bool MayRejoin =>
        settings.Recovers && settings.Groups.All(group => (group.Placed?.Set.Replicas ?? group.Membership.Members.Count) > 1);

    /// <param name="hasPredecessor">Whether earlier stores were moved aside.</param>
    /// <exception cref="ConfigurationException">A store cannot be opened, or is not durable. The inner exception is the cause.</exception>
    public StoresSetup Run(bool hasPredecessor)
    {
        var durability = Durability.OfBoth(Check("journal"), Check("snapshot-store"));
        return new StoresSetup(durability, IsCorrupt, hasPredecessor, _unreadable);
    }

    private Durability Check(string store)
    {
        var (plugin, name) = (Durability.PluginOf(config, store), Durability.Words(store));
        try
        {
            return Verify(store, plugin);
        }
        catch (Exception e) when (MayRejoin && (e is LogCorruptException { IsNewer: false } or InvalidDataException || IsCorrupt(e)))
        {
            _unreadable ??= $"its {name} cannot be read: {e.OneLine()}";
            return new Durability(DurabilityLevel.Unverified, $"the {name} cannot be read");
        }
        catch (Exception e) when (e is LogCorruptException or InvalidDataException or LogInUseException or DbException or ArgumentException)
        {
            var key = IsInDataDirectory(config, settings, store) ? "akkapaxos.data-directory" : LocationKey(plugin);
            throw new SettingException(key, $"{key}: the {name} cannot be opened: {e.OneLine()}", e);
        }
    }

    /// <summary>Whether the configuration puts a store in the node's data directory, or in one file there.</summary>
    public static bool IsInDataDirectory(Config config, NodeSettings settings, string store, string file = "")
    {
        var location = config.GetString(LocationKey(Durability.PluginOf(config, store))) ?? "";
        var directory = settings.DataDirectory;
        return Has(directory) || Has(Path.GetFullPath(directory));

        bool Has(string folder) => location.Contains(Path.Combine(folder, "x")[..^1] + file, StringComparison.Ordinal);
    }

    /// <summary>The key that sets where a plugin stores its data.</summary>
    public static string LocationKey(string plugin) => $"{plugin}.{(plugin == LogJournal.PluginId ? "directory" : "connection-string")}";

    /// <summary>The connection string of a plugin that is known to use SQLite; otherwise null.</summary>
    public static string? SqliteDatabase(Config config, string plugin) =>
        config.GetString($"{plugin}.class") == SqliteSnapshotStore.Name || SqlProvider(config, plugin) is "SQLite" or "SQLite.MS"
            ? config.GetString(LocationKey(plugin)) : null;

    /// <summary>A pooled connection keeps its file open, and would keep using that file after it was moved.</summary>
    public static void ClosePooledConnections(Config config)
    {
        foreach (var store in (string[])["journal", "snapshot-store"])
        {
            if (SqliteDatabase(config, Durability.PluginOf(config, store)) is not { } database) continue;
            try
            {
                SqliteConnection.ClearPool(new SqliteConnection(database));
            }
            catch (ArgumentException)
            {
                // The connection string is malformed, so it has no pool. Run reports that.
            }
        }
    }

    /// <summary>The linq2db provider of an Akka.Persistence.Sql plugin that has a connection string; otherwise null.</summary>
    public static string? SqlProvider(Config config, string plugin) =>
        config.GetString($"{plugin}.class")?.StartsWith("Akka.Persistence.Sql.", StringComparison.Ordinal) == true
            && config.GetString(LocationKey(plugin)) is { Length: > 0 } ? config.GetString($"{plugin}.provider-name") ?? "" : null;

    private Durability Verify(string store, string plugin) =>
        plugin == LogJournal.PluginId ? StoreFiles.OpenLog(config, settings.IsDurabilityRelaxed)
        : SqliteDatabase(config, plugin) is { Length: > 0 } database ? StoreFiles.OpenSqlite(store, database, settings.IsDurabilityRelaxed)
        : SqlProvider(config, plugin) is not { } provider ? Durability.UnopenedStore(config, store)
        : server?.Verify(store, provider, config.GetString(LocationKey(plugin)), settings.IsDurabilityRelaxed)
            ?? new Durability(DurabilityLevel.Unverified, $"{Durability.Words(store)} in {provider}, whose durability is unknown");

    private bool IsCorrupt(Exception failure) => StoreFiles.IsCorrupt(failure) || server?.IsCorrupt(failure) == true;
}
