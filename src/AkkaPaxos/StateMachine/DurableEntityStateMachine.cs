using Google.Protobuf;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// The entities of one group on disk, in an SQLite database: only those that were asked lately are in memory, and a node that starts reads
/// none. Derive a class without parameters, as from <see cref="EntityStateMachine{T}"/>.
/// </summary>
/// <typeparam name="T">The entity.</typeparam>
public abstract class DurableEntityStateMachine<T> : EntityStateMachine<T>, IDurableStateMachine where T : IEntity, new()
{
    private readonly EntitiesInSqlite _files;

    /// <summary>The files are not open yet.</summary>
    protected DurableEntityStateMachine() : this(new EntitiesInSqlite())
    {
    }

    private DurableEntityStateMachine(EntitiesInSqlite files) : base(files) => _files = files;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte>? Open(string folder)
    {
        if (_files.Open(folder) is not var (replica, totals)) return null;
        try
        {
            Totals = Proto.EntityTotals.Parser.ParseFrom(totals);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"the checkpoint in {folder} is damaged: {e.Message}");
        }
        return replica;
    }

    /// <inheritdoc/>
    public void Clear()
    {
        _files.Clear();
        Totals = new Proto.EntityTotals();
    }

    /// <inheritdoc/>
    public Action Checkpoint(ReadOnlyMemory<byte> replica) => _files.Checkpoint(replica.ToArray(), Totals.ToByteArray());

    /// <summary>Closes the database, which takes back what is behind the last checkpoint.</summary>
    public void Dispose()
    {
        _files.Dispose();
        GC.SuppressFinalize(this);
    }
}

/// <summary>
/// The states of entities in SQLite. One transaction goes from each checkpoint to the next, so a crash takes back what was executed behind
/// the last one.
/// </summary>
internal sealed class EntitiesInSqlite : IEntityStates, IDisposable
{
    private const long LongLog = 256 << 20;
    private string _file = "";
    private SqliteConnection? _database;

    private string Log => $"{_file}-wal";

    /// <summary>Opens the database; returns what the last checkpoint was given, or null where there was none.</summary>
    public (byte[] Replica, byte[] Totals)? Open(string folder)
    {
        Directory.CreateDirectory(folder);
        _file = Path.Combine(folder, "state.db");
        _database = Connect();
        // A commit waits for no disk, and SQLite moves nothing from its log to the database by itself: Sync does both.
        Run("PRAGMA journal_mode = WAL");
        Run("PRAGMA synchronous = NORMAL");
        Run("PRAGMA wal_autocheckpoint = 0");
        Run("""
            CREATE TABLE IF NOT EXISTS entity (id TEXT PRIMARY KEY, state BLOB NOT NULL);
            CREATE TABLE IF NOT EXISTS checkpoint (id INTEGER PRIMARY KEY, replica BLOB NOT NULL, totals BLOB NOT NULL);
            """);
        Run("BEGIN");
        return Ask("SELECT replica FROM checkpoint") is byte[] replica ? (replica, (byte[])Ask("SELECT totals FROM checkpoint")!) : null;
    }

    public ReadOnlyMemory<byte> Find(string id) => (byte[]?)Ask("SELECT state FROM entity WHERE id = $id", ("$id", id));

    public void Keep(string id, ReadOnlyMemory<byte> state)
    {
        if (state.IsEmpty) Run("DELETE FROM entity WHERE id = $id", ("$id", id));
        else
            Run("INSERT INTO entity VALUES ($id, $state) ON CONFLICT DO UPDATE SET state = $state",
                ("$id", id), ("$state", state.ToArray()));
    }

    /// <summary>Deletes all states.</summary>
    public void Clear() => Run("DELETE FROM entity");

    /// <summary>Commits the states together with these bytes; see <see cref="IDurableStateMachine.Checkpoint"/>.</summary>
    public Action Checkpoint(byte[] replica, byte[] totals)
    {
        Run("INSERT OR REPLACE INTO checkpoint VALUES (0, $replica, $totals)", ("$replica", replica), ("$totals", totals));
        Run("COMMIT");
        // SQLite's log begins anew only where all of it is in the database and no transaction is open.
        if (new FileInfo(Log).Length > LongLog) Run("PRAGMA wal_checkpoint(TRUNCATE)");
        Run("BEGIN");
        return Sync;
    }

    private void Sync()
    {
        using (var log = File.OpenHandle(Log, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete))
            RandomAccess.FlushToDisk(log);
        using var database = Connect();
        Ask(database, "PRAGMA wal_checkpoint(PASSIVE)");
    }

    public IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> Freeze()
    {
        // By its first read this connection takes hold of what the last checkpoint has committed.
        var database = Connect();
        Ask(database, "BEGIN; SELECT count(*) FROM checkpoint");
        return All(database);
    }

    private IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> All(SqliteConnection database)
    {
        using (database)
        {
            using var command = database.CreateCommand();
            command.CommandText = "SELECT id, state FROM entity ORDER BY id";
            using var entities = Try(command.ExecuteReader);
            while (Try(entities.Read)) yield return new(entities.GetString(0), entities.GetFieldValue<byte[]>(1));
        }
    }

    public void Dispose() => _database?.Dispose();

    private SqliteConnection Connect()
    {
        // A pool would keep the connection open, with its transaction.
        var database = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = _file, Pooling = false }.ConnectionString);
        Try(() =>
        {
            database.Open();
            return 0;
        });
        return database;
    }

    private void Run(string sql, params (string, object)[] values) => Ask(sql, values);

    private object? Ask(string sql, params (string, object)[] values) => Ask(_database!, sql, values);

    private object? Ask(SqliteConnection database, string sql, params (string Name, object Value)[] values) => Try(() =>
    {
        using var command = database.CreateCommand();
        command.CommandText = sql;
        foreach (var (name, value) in values) command.Parameters.AddWithValue(name, value);
        return command.ExecuteScalar();
    });

    // The node tells a damaged file from a disk that refuses something, and tries the latter again.
    private T Try<T>(Func<T> work)
    {
        const int Corrupt = 11, NoDatabase = 26;
        try
        {
            return work();
        }
        catch (SqliteException e) when (e.SqliteErrorCode is Corrupt or NoDatabase)
        {
            throw new InvalidDataException($"{_file} is damaged: {e.Message}");
        }
        catch (SqliteException e)
        {
            throw new IOException($"{_file}: {e.Message}");
        }
    }
}
