using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence.Sql.Config;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;
using LinqToDB;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace AkkaPaxos.Cli;

/// <summary>
/// Opens a node's <see cref="NodeStorage"/> before its actor system exists. Unlike an embedded node, the program can wait for a store, and
/// can set up the connections of Akka.Persistence.Sql.
/// </summary>
internal static class Stores
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(1);

    /// <summary>The storage that a node's configuration describes, not yet locked or opened.</summary>
    public static NodeStorage Create(Config config, NodeSettings settings, Action<string> warn) =>
        new(config.WithFallback(PaxosSettings.DefaultConfig()), settings, warn,
            RuntimeFeature.IsDynamicCodeSupported ? new PostgresServer() : null);

    /// <summary>Opens the stores for a command that does its own locking.</summary>
    public static Task<ActorSystemSetup> Open(Config config, NodeSettings settings, Action<string> report, CancellationToken cancel) =>
        Open(Create(config, settings, report), config, settings.IsDurabilityRelaxed, report, cancel);

    /// <param name="storage">The storage to open.</param>
    /// <param name="config">The node's configuration.</param>
    /// <param name="isRelaxed">Whether writes need not be synced.</param>
    /// <param name="report">Receives the reason for waiting, once a minute: a locked file, or a server that is not up yet.</param>
    /// <param name="cancel">Stops waiting.</param>
    /// <returns>The setup for the actor system.</returns>
    /// <exception cref="ConfigurationException">A store cannot be used, or is not durable.</exception>
    public static async Task<ActorSystemSetup> Open(NodeStorage storage, Config config, bool isRelaxed, Action<string> report,
        CancellationToken cancel)
    {
        for (Stopwatch? sinceReport = null; ; await Task.Delay(RetryInterval, cancel))
        {
            try
            {
                // Connecting to a server blocks for many seconds if the server drops packets.
                await Task.Run(storage.Open, cancel).WaitAsync(cancel);
                return WithSqlConnections(ActorSystemSetup.Create(storage), config, isRelaxed);
            }
            // SQLite's codes are SQLITE_BUSY and SQLITE_LOCKED.
            catch (ConfigurationException e) when (e.InnerException is SqliteException { SqliteErrorCode: 5 or 6 }
                or NpgsqlException { IsTransient: true } or LogInUseException)
            {
                if (sinceReport?.Elapsed < ReportInterval) continue;
                sinceReport = Stopwatch.StartNew();
                report($"is waiting for its storage: {e.Message}");
            }
        }
    }

    // Whether a commit is synced is a setting of each connection, so the plugins' connections must be like the one that was verified.
    private static ActorSystemSetup WithSqlConnections(ActorSystemSetup others, Config config, bool isRelaxed)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported) return others;
        var setup = new MultiDataOptionsSetup();
        var pragmas = isRelaxed ? StoreFiles.WithoutSync : OperatingSystem.IsMacOS() ? DiskSync.SqlitePragmas : null;
        foreach (var plugin in (string[])[Durability.PluginOf(config, "journal"), Durability.PluginOf(config, "snapshot-store")])
        {
            if (pragmas is null || StoreCheck.SqlProvider(config, plugin) is not { } provider) continue;
            var database = config.GetString(StoreCheck.LocationKey(plugin));
            if (StoreCheck.SqliteDatabase(config, plugin) is not null)
                setup.AddDataOptions(plugin, new DataOptions().UseConnectionString(provider, database)
                    .UseAfterConnectionOpened(connection => StoreFiles.Ask(connection, pragmas)));
            else if (isRelaxed && PostgresServer.IsProvider(provider))
                setup.AddDataOptions(plugin, new DataOptions().UseConnectionString(provider, PostgresServer.WithoutSync(database)));
        }
        return others.And(setup);
    }
}
