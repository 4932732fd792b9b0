using System.Data.Common;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence.Sql.Config;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;
using LinqToDB;
using LinqToDB.Interceptors;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace AkkaPaxos.Cli;

/// <summary>
/// Opens a node's journal and snapshot store before Akka does, as Akka.Persistence.Sql does not care for durability. SQLite files are
/// brought to write-ahead logging. A connection like the plugin's own verifies that a write is on the disk when the database says so.
/// </summary>
internal sealed class Stores
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SayAgain = TimeSpan.FromMinutes(1);

    private readonly bool _relaxed;
    private readonly Action<string> _say;
    private readonly CancellationToken _cancel;
    private readonly bool _recovers;
    private readonly MultiDataOptionsSetup _options = new();
    private string? _unreadable;

    private Stores(PaxosSettings settings, Action<string> say, CancellationToken cancel) =>
        // A node that is alone has no cluster that it could join anew.
        (_relaxed, _recovers, _say, _cancel) =
            (settings.IsDurabilityRelaxed, settings.Recovers && settings.Membership.Members.Count > 1, say, cancel);

    /// <summary>Opens both stores of a configuration, and closes them again.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="settings">The settings in it.</param>
    /// <param name="say">
    /// Gets a line, at once and then each minute, while a store is waited for: a file that another process has locked, or a server that
    /// does not answer yet.
    /// </param>
    /// <param name="cancel">Ends the waiting.</param>
    /// <param name="hasPredecessor">Whether the node has put earlier stores aside.</param>
    /// <returns>
    /// The setup for the node's actor system: the durability that was verified and, where it is relaxed, connections that do not sync. A
    /// damaged store keeps a node from starting only if it may not recover by itself: it first has to ask the others whether they can do
    /// without it.
    /// </returns>
    /// <exception cref="CliException">A store cannot be used, or is not durable though it must be; the message says what to do.</exception>
    public static async Task<ActorSystemSetup> Open(Config config, PaxosSettings settings, Action<string> say,
        CancellationToken cancel, bool hasPredecessor = false)
    {
        var stores = new Stores(settings, say, cancel);
        var journal = await stores.Open(config, "journal");
        var snapshots = await stores.Open(config, "snapshot-store");
        return ActorSystemSetup.Create(new StoresSetup(Durability.OfBoth(journal, snapshots), IsCorrupt,
            hasPredecessor, stores._unreadable), stores._options);
    }

    private async Task<Durability> Open(Config config, string store)
    {
        var plugin = Durability.PluginOf(config, store);
        if (plugin == LogJournal.PluginId) return await WhenThere(store, () => Task.FromResult(OpenLog(config)));
        var connectionString = config.GetString($"{plugin}.connection-string");
        var provider = config.GetString($"{plugin}.provider-name") ?? "";
        var implementation = config.GetString($"{plugin}.class") ?? "";
        var isSql = implementation.StartsWith("Akka.Persistence.Sql.", StringComparison.Ordinal);
        if (!(isSql || implementation == SqliteSnapshotStore.Name) || string.IsNullOrEmpty(connectionString))
            return Durability.UnopenedStore(config, store);
        try
        {
            // linq2db's names of providers may end in a version of the server.
            if (provider is "SQLite" or "SQLite.MS")
            {
                var pragmas = _relaxed ? StoreFiles.WithoutSync : OperatingSystem.IsMacOS() ? DiskSync.SqlitePragmas : null;
                if (isSql && pragmas is not null) _options.AddDataOptions(plugin, WithPragmas(provider, connectionString, pragmas));
                return await WhenThere(store, () => Task.FromResult(StoreFiles.OpenSqlite(store, connectionString, _relaxed)));
            }
            if (provider.StartsWith("PostgreSQL", StringComparison.Ordinal))
            {
                if (_relaxed)
                {
                    connectionString = WithoutSync(connectionString);
                    _options.AddDataOptions(plugin, new DataOptions().UseConnectionString(provider, connectionString));
                }
                return await WhenThere(store, () => OpenPostgres(store, connectionString));
            }
        }
        catch (Exception e) when (_recovers && (e is InvalidDataException || IsCorrupt(e)))
        {
            return Unreadable(store, $"its {Durability.Words(store)} cannot be read: {Program.OneLine(e.Message)}");
        }
        catch (Exception e) when (e is DbException or ArgumentException or InvalidDataException)
        {
            throw new CliException(
                $"{plugin}.connection-string: the {Durability.Words(store)} cannot be opened: {Program.OneLine(e.Message)}", 2);
        }
        return new Durability(DurabilityLevel.Unverified, $"{Durability.Words(store)} in {provider}, whose durability is not known here");
    }

    // PostgreSQL's errors data_corrupted and index_corrupted.
    private static bool IsCorrupt(Exception failure) =>
        StoreFiles.IsCorrupt(failure) || failure is PostgresException { SqlState: "XX001" or "XX002" };

    private Durability Unreadable(string store, string why)
    {
        _unreadable ??= why;
        return new Durability(DurabilityLevel.Unverified, $"{Durability.Words(store)} that cannot be read");
    }

    private async Task<Durability> WhenThere(string store, Func<Task<Durability>> open)
    {
        var saidAt = TimeSpan.MinValue;
        while (true)
        {
            try
            {
                return await open();
            }
            // These are SQLITE_BUSY and SQLITE_LOCKED, or a PostgreSQL server that is starting or not there yet.
            catch (Exception e) when (e is SqliteException { SqliteErrorCode: 5 or 6 }
                or NpgsqlException { IsTransient: true } or LogInUseException)
            {
                var now = TimeSpan.FromMilliseconds(Environment.TickCount64);
                if (saidAt == TimeSpan.MinValue || now - saidAt > SayAgain)
                {
                    saidAt = now;
                    _say($"waits for its {Durability.Words(store)}: {Program.OneLine(e.Message)}");
                }
                await Task.Delay(Pause, _cancel);
            }
        }
    }

    private Durability OpenLog(Config config)
    {
        try
        {
            return StoreFiles.OpenLog(config.WithFallback(PaxosSettings.DefaultConfig()), _relaxed);
        }
        catch (LogCorruptException e) when (_recovers && !e.IsNewer)
        {
            return Unreadable("journal", e.Message);
        }
        catch (LogCorruptException e)
        {
            throw new CliException(e.Message, NodeCommand.CannotStart);
        }
    }

    private static DataOptions WithPragmas(string provider, string connectionString, string pragmas) => new DataOptions()
        .UseConnectionString(provider, connectionString)
        .UseAfterConnectionOpened(connection => StoreFiles.Ask(connection, pragmas));

    // ---- PostgreSQL ----

    private async Task<Durability> OpenPostgres(string store, string connectionString)
    {
        await using var connection = new NpgsqlConnection(connectionString);
        await connection.OpenAsync(_cancel);
        await using var command = connection.CreateCommand();
        command.CommandText = "SELECT current_setting('synchronous_commit'), current_setting('fsync'), current_setting('full_page_writes')";
        await using var row = await command.ExecuteReaderAsync(_cancel);
        await row.ReadAsync(_cancel);
        var (commit, fsync, pages) = (row.GetString(0), row.GetString(1), row.GetString(2));
        return StoreFiles.Verified(
            $"{Durability.Words(store)} in {connection.Database} at {connection.Host}:{connection.Port}: PostgreSQL "
                + $"{connection.ServerVersion}, synchronous_commit = {commit}, fsync = {fsync}, full_page_writes = {pages}",
            // With `local` a commit waits for this server's disk and not for its standbys, which is all that Paxos needs.
            commit is "on" or "local" or "remote_write" or "remote_apply" && fsync == "on" && pages == "on",
            "synchronous_commit must not be off, fsync and full_page_writes must be on", _relaxed);
    }

    private static string WithoutSync(string connectionString)
    {
        var builder = new NpgsqlConnectionStringBuilder(connectionString);
        builder.Options = $"{builder.Options} -c synchronous_commit=off".Trim();
        return builder.ConnectionString;
    }
}
