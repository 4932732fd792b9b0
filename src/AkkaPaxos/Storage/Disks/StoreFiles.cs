using System.Data.Common;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.Storage;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Node;

/// <summary>
/// The stores that are files, the append-only journal and SQLite databases: where they are, and how <see cref="StoreCheck"/> verifies them.
/// </summary>
/// <remarks>Akka.Persistence.Sql also leaves SQLite in a mode that syncs four times a write.</remarks>
internal static class StoreFiles
{
    /// <summary>The file of the snapshot store.</summary>
    public const string SnapshotsName = "snapshots.db";

    /// <summary>The path of the log in a node's folder.</summary>
    public static string LogIn(string folder) => Path.Combine(folder, "log");

    /// <summary>The connection string of an SQLite database in a node's folder.</summary>
    // SQLite waits so many seconds for a file that another process has locked. That is less than a plugin's call-timeout, so a failure says
    // "database is locked".
    public static string Sqlite(string folder, string file) =>
        new SqliteConnectionStringBuilder { DataSource = Path.Combine(folder, file), DefaultTimeout = 15 }.ConnectionString;

    /// <summary>The settings of a snapshot store in a node's folder.</summary>
    /// <param name="plugin">The path at which Akka.Persistence is to find the plugin.</param>
    /// <param name="folder">The folder.</param>
    public static string SnapshotsIn(string plugin, string folder) => $$"""
        {{plugin}} {
          class = "{{SqliteSnapshotStore.Name}}"
          connection-string = {{HoconText.Quote(Sqlite(folder, SnapshotsName))}}
          # One breaker serves all actors, and while it is open it refuses every call: it does not open, and only limits one.
          circuit-breaker { max-failures = 1000000, reset-timeout = 1s, call-timeout = 30s }
        }
        """;

    /// <summary>Opens the log that a configuration names, and closes it again.</summary>
    /// <remarks>The plugin opens the log once more, and reads it from the system's cache then.</remarks>
    /// <param name="config">The configuration.</param>
    /// <param name="isRelaxed">Whether a write need not be synced.</param>
    /// <exception cref="ConfigurationException">The log cannot be opened, or is not durable though it must be; one line.</exception>
    /// <exception cref="LogCorruptException">The log is not what was written.</exception>
    /// <exception cref="LogInUseException">Another process has the log open.</exception>
    public static Durability OpenLog(Config config, bool isRelaxed)
    {
        var settings = new LogJournalSettings(config.GetConfig(LogJournal.PluginId));
        try
        {
            settings.Open().Dispose();
        }
        catch (Exception e) when (e is IOException and not LogInUseException or UnauthorizedAccessException)
        {
            throw new SettingException($"{LogJournal.PluginId}.directory",
                $"{LogJournal.PluginId}.directory: the journal cannot be opened: {e.Message}", e);
        }
        var size = settings.SegmentBytes >= 1 << 20 ? $"{settings.SegmentBytes >> 20} MiB" : $"{settings.SegmentBytes >> 10} KiB";
        return VerifiedIn(settings.Directory,
            $"journal in {settings.Directory}: segments of {size}, {(settings.IsSynced ? "fsync at each commit" : "no fsync")}",
            settings.IsSynced, $"{LogJournal.PluginId}.sync must be on", isRelaxed);
    }

    /// <summary>Switches a database to write-ahead logging, and verifies that an acknowledged write is on the disk.</summary>
    /// <remarks>
    /// The journal mode stays in the file. <c>synchronous</c> belongs to each connection, and no connection string can set it; its default
    /// was compiled into the library. The plugin takes its connections from the pool that this one returns to.
    /// </remarks>
    /// <param name="store"><c>journal</c> or <c>snapshot-store</c>.</param>
    /// <param name="connectionString">The database.</param>
    /// <param name="isRelaxed">Whether a write need not be synced.</param>
    /// <exception cref="ConfigurationException">The database is not durable though it must be; one line.</exception>
    /// <exception cref="InvalidDataException">The database is not what was written.</exception>
    /// <exception cref="DbException">The database cannot be opened.</exception>
    public static Durability OpenSqlite(string store, string connectionString, bool isRelaxed)
    {
        using var connection = new SqliteConnection(connectionString);
        var log = $"{connection.DataSource}-wal";
        if (!isRelaxed && SqliteWal.FindBroken(log) is { } offset)
            throw new InvalidDataException($"{log} is corrupt at offset {offset}");
        if (new SqliteConnectionStringBuilder(connectionString) is { Mode: SqliteOpenMode.ReadWriteCreate, DataSource: var file }
            && file is [not (':' or '|'), ..] && !file.StartsWith("file:", StringComparison.OrdinalIgnoreCase))
            PrivateFiles.CreateDatabase(file); // the other forms are not paths
        connection.Open();
        Ask(connection, DiskSync.SqlitePragmas);
        if (store != "journal") Ask(connection, SqliteSnapshotStore.LargePages);
        var mode = $"{Ask(connection, "PRAGMA journal_mode = WAL")}";
        // A lock is better found here than by Akka's plugin, which logs a stack trace at each of its attempts.
        Ask(connection, "BEGIN IMMEDIATE");
        try
        {
            if (!isRelaxed && File.Exists(connection.DataSource)) MakeDurable(connection.DataSource);
        }
        finally
        {
            Ask(connection, "ROLLBACK");
        }
        // A changed page could hide journal entries that nobody would miss. Snapshots need no such check, as their chunks name each other.
        if (store == "journal" && $"{Ask(connection, "PRAGMA quick_check(1)")}" is var found and not "ok")
            throw new InvalidDataException($"{connection.DataSource} is corrupt: {found}");
        if (isRelaxed) Ask(connection, WithoutSync);
        var synchronous = Ask(connection, "PRAGMA synchronous") switch
        {
            0L => "OFF",
            1L => "NORMAL",
            2L => "FULL",
            3L => "EXTRA",
            var other => $"{other}",
        };
        var what = $"{Durability.Words(store)} in {connection.DataSource}";
        if (mode == "memory") return new Durability(DurabilityLevel.InMemory, $"{what}, lost with the process");
        return VerifiedIn(connection.DataSource,
            $"{what}: SQLite {connection.ServerVersion}, journal_mode = {mode}, synchronous = {synchronous}",
            mode == "wal" && synchronous is "FULL" or "EXTRA",
            "journal_mode must be wal, which needs a file system with shared memory, and synchronous must be FULL", isRelaxed);
    }

    // SQLite recovers a commit whose sync failed from the kernel's cache and appends to it, and it ignores a failure of its own directory
    // sync. The caller holds the database's write lock.
    private static void MakeDurable(string database)
    {
        try
        {
            if (File.Exists($"{database}-wal")) DiskSync.Rewrite($"{database}-wal");
            DiskSync.SyncParent(database);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SqliteException(e.Message, SQLitePCL.raw.SQLITE_IOERR); // callers handle it like any other I/O error of the database
        }
    }

    /// <summary>Tells a connection not to wait for the disk.</summary>
    public const string WithoutSync = "PRAGMA synchronous = NORMAL";

    /// <summary>Asks a database for one value.</summary>
    public static object? Ask(DbConnection connection, string sql)
    {
        using var command = connection.CreateCommand();
        // The timeout is for a lock, in seconds.
        (command.CommandText, command.CommandTimeout) = (sql, 1);
        return command.ExecuteScalar();
    }

    /// <summary>Whether a failure of SQLite says that the file is damaged: SQLITE_CORRUPT or SQLITE_NOTADB.</summary>
    public static bool IsCorrupt(Exception failure) => failure is SqliteException { SqliteErrorCode: 11 or 26 };

    // A file system in memory confirms every sync.
    private static Durability VerifiedIn(string path, string found, bool isDurable, string must, bool isRelaxed)
    {
        var durability = Verified(found, isDurable, must, isRelaxed);
        return OperatingSystem.IsLinux() && FileSystemOf(path) is ("tmpfs" or "ramfs") and var system
            ? new Durability(DurabilityLevel.Relaxed, $"{found}, but on {system}, which a reboot erases") : durability;
    }

    private static string? FileSystemOf(string path)
    {
        try
        {
            return Path.Exists(path) ? new DriveInfo(Path.GetFullPath(path)).DriveFormat : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // in a chroot, the table of mounts may have no entry for the path
        }
    }

    /// <summary>The durability of a store that has been looked at.</summary>
    /// <param name="found">What was found, in one line.</param>
    /// <param name="isDurable">Whether an acknowledged write is on the disk.</param>
    /// <param name="must">What would make it so.</param>
    /// <param name="isRelaxed">Whether a write need not be synced.</param>
    /// <exception cref="ConfigurationException">The store is not durable, and must be.</exception>
    public static Durability Verified(string found, bool isDurable, string must, bool isRelaxed) =>
        isRelaxed ? new Durability(DurabilityLevel.Relaxed, found)
        : isDurable ? new Durability(DurabilityLevel.Full, found)
        : throw new SettingException("akkapaxos.durability",
            $"{found}: a power failure could lose acknowledged writes; {must}, or set akkapaxos.durability = relaxed");
}
