using System.Runtime.CompilerServices;
using System.Text;
using AkkaPaxos.Storage;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// One SQLite connection, for one thread at a time, that prepares each statement once. It reports errors as
/// <see cref="InvalidDataException"/> (damage) or <see cref="IOException"/> (anything else).
/// </summary>
/// <remarks>It uses SQLite's C API because ADO.NET retries some errors, converts column types and allocates for every call.</remarks>
internal sealed class StateConnection : IDisposable
{
    private const int NoCheckpointOnClose = 1006; // SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE
    private const int NoTemporaryDirectory = 6410; // SQLITE_IOERR_GETTEMPPATH
    private const int BusyTimeoutMs = 30_000;

    private readonly string _path;
    private readonly sqlite3 _database;
    private readonly Dictionary<string, sqlite3_stmt> _statements = [];

    // Microsoft.Data.Sqlite loads the native library once for the whole process.
    static StateConnection() => RuntimeHelpers.RunClassConstructor(typeof(SqliteConnection).TypeHandle);

    /// <summary>Opens a database, and creates it if it is missing.</summary>
    /// <param name="path">The database file.</param>
    /// <param name="vfs">SQLite's file system layer; null for the default.</param>
    public StateConnection(string path, string? vfs)
    {
        _path = path;
        var opened = raw.sqlite3_open_v2(path, out _database, raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE, vfs);
        try
        {
            Check(opened);
            // After a failed sync, a checkpoint on close could delete the only good copy of a page along with the write-ahead log.
            Check(raw.sqlite3_db_config(_database, NoCheckpointOnClose, 1, out _));
            Check(raw.sqlite3_busy_timeout(_database, BusyTimeoutMs));
            if (IsReadOnly) throw new IOException($"{path} is not writable: check its permissions and its file system");
            // Commits do not wait for the disk and SQLite starts no checkpoint; EntitiesInSqlite does both. Deleted content is zeroed, so
            // that a damaged pointer cannot lead to an old version of a row, whose checksum would be valid.
            Execute($"{DiskSync.SqlitePragmas}; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON; "
                + "PRAGMA cell_size_check = ON");
            if (IsReadOnly) throw Damaged("its header forbids writing");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Raised before anything that may write or end a transaction, so that running statements can be ended.</summary>
    public event Action? Changing;

    private bool IsReadOnly => raw.sqlite3_db_readonly(_database, "main") == 1;

    /// <summary>The exception for damage in this database.</summary>
    public InvalidDataException Damaged(string what) => new($"{_path} is damaged: {what}");

    /// <summary>Runs statements that take no parameters.</summary>
    public void Execute(string sql) => Check(Run(sql));

    /// <summary>Rewrites the database through a copy in the temporary directory.</summary>
    /// <returns>False if there is no room for that copy. The database is then unchanged.</returns>
    public bool TryVacuum()
    {
        var code = Run("VACUUM");
        if (code is raw.SQLITE_FULL or raw.SQLITE_CANTOPEN) return false;
        if (code != raw.SQLITE_OK && raw.sqlite3_extended_errcode(_database) == NoTemporaryDirectory) return false;
        Check(code);
        return true;
    }

    /// <summary>Starts a statement. Dispose of the result before the same statement is started again.</summary>
    public Statement Start(string sql)
    {
        if (_statements.TryGetValue(sql, out var statement)) return new(this, statement);
        Check(raw.sqlite3_prepare_v2(_database, sql, out statement));
        return new(this, _statements[sql] = statement);
    }

    /// <summary>Makes the connection copy the write-ahead log to the database and delete it, if it is the last one to close.</summary>
    public void CheckpointOnClose() => Check(raw.sqlite3_db_config(_database, NoCheckpointOnClose, 0, out _));

    /// <summary>Closes the connection, which rolls back its transaction.</summary>
    public void Dispose()
    {
        foreach (var statement in _statements.Values) statement.Dispose();
        _database.Dispose();
    }

    private int Run(string sql)
    {
        Changing?.Invoke();
        return raw.sqlite3_exec(_database, sql);
    }

    private void Check(int code)
    {
        if (code == raw.SQLITE_OK) return;
        var message = $"SQLite Error {code}: '{raw.sqlite3_errmsg(_database).utf8_to_string()}'".ReplaceLineEndings(" ");
        // The statements are constants, so only a damaged schema or index makes one invalid or violates a constraint.
        throw code is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB or raw.SQLITE_ERROR or raw.SQLITE_CONSTRAINT or raw.SQLITE_MISMATCH
            ? Damaged(message)
            : new IOException($"{_path}: {message}");
    }

    /// <summary>A running statement. Parameters count from 1 and columns from 0.</summary>
    internal readonly struct Statement(StateConnection connection, sqlite3_stmt statement) : IDisposable
    {
        public Statement Bind(int parameter, long value) => Checked(raw.sqlite3_bind_int64(statement, parameter, value));

        public Statement Bind(int parameter, ReadOnlySpan<byte> value) => Checked(value.IsEmpty
            ? raw.sqlite3_bind_zeroblob(statement, parameter, 0)
            : raw.sqlite3_bind_blob(statement, parameter, value));

        public Statement BindText(int parameter, ReadOnlySpan<byte> utf8) => Checked(utf8.IsEmpty
            ? raw.sqlite3_bind_text(statement, parameter, "")
            : raw.sqlite3_bind_text(statement, parameter, utf8));

        /// <summary>Moves to the next row; false if there is none.</summary>
        public bool Step()
        {
            var code = raw.sqlite3_step(statement);
            if (code is not (raw.SQLITE_ROW or raw.SQLITE_DONE)) connection.Check(code);
            return code == raw.SQLITE_ROW;
        }

        /// <summary>Runs an INSERT, UPDATE or DELETE that must change exactly one row.</summary>
        public void ChangeOneRow()
        {
            connection.Changing?.Invoke();
            Step();
            if (raw.sqlite3_changes(connection._database) != 1) throw connection.Damaged("a row that was just read is missing");
        }

        public long Number(int column) => raw.sqlite3_column_int64(statement, column);

        public byte[] Bytes(int column) => raw.sqlite3_column_blob(statement, column).ToArray();

        public string Text(int column) => Encoding.UTF8.GetString(raw.sqlite3_column_blob(statement, column));

        // The result only repeats the error that Step has thrown.
        public void Dispose() => raw.sqlite3_reset(statement);

        private Statement Checked(int code)
        {
            connection.Check(code);
            return this;
        }
    }
}
