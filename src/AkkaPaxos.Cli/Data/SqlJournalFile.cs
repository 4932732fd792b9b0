using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cli;

/// <summary>The content of a journal of either kind, to be copied and compared.</summary>
internal interface IJournalContents
{
    /// <summary>The persistence ids that ever had an entry.</summary>
    IReadOnlyList<string> PersistenceIds { get; }

    /// <summary>The highest sequence number that an id ever used.</summary>
    long Highest(string persistenceId);

    /// <summary>The entries of an id that are not deleted, in the order of their numbers.</summary>
    IEnumerable<LogEntry> Entries(string persistenceId);
}

/// <summary>The content of a log.</summary>
internal sealed class LogContents(SegmentedLog log) : IJournalContents
{
    private const int ReadAtOnce = 256;

    /// <inheritdoc/>
    public IReadOnlyList<string> PersistenceIds => log.Index.PersistenceIds;

    /// <inheritdoc/>
    public long Highest(string persistenceId) => log.Index.Highest(persistenceId);

    /// <inheritdoc/>
    public IEnumerable<LogEntry> Entries(string persistenceId)
    {
        var places = log.Index.Find(persistenceId, 0, long.MaxValue, long.MaxValue);
        var entries = new List<LogEntry>();
        foreach (var some in places.Chunk(ReadAtOnce))
        {
            entries.Clear();
            SegmentedLog.Read(some, persistenceId, entries.Add);
            foreach (var entry in entries) yield return entry;
        }
    }
}

/// <summary>A journal of Akka.Persistence.Sql in a file of SQLite, while no node runs on it.</summary>
internal sealed class SqlJournalFile : IJournalContents, IDisposable
{
    private const char TagEnd = '\n';
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly SqliteConnection _connection;

    private SqlJournalFile(string path, SqliteOpenMode mode)
    {
        _connection = new SqliteConnection(new SqliteConnectionStringBuilder
        {
            DataSource = path,
            Mode = mode,
            Pooling = false
        }.ConnectionString);
        _connection.Open();
        Ask(DiskSync.SqlitePragmas);
    }

    /// <summary>Whether the journal ever had an entry.</summary>
    /// <exception cref="SqliteException">The file cannot be read.</exception>
    public static bool HasEntries(string path)
    {
        using var file = new SqlJournalFile(path, SqliteOpenMode.ReadOnly);
        return file.Ask("SELECT COUNT(*) FROM sqlite_master WHERE name = 'journal'") is 1L
            && file.Ask("SELECT EXISTS (SELECT 1 FROM journal)") is 1L;
    }

    /// <summary>Opens an existing journal, and moves the content of its write-ahead log into the one file.</summary>
    /// <exception cref="SqliteException">The file cannot be read and written.</exception>
    /// <exception cref="InvalidOperationException">The write-ahead log is not as it was written.</exception>
    public static SqlJournalFile Open(string path)
    {
        if (SqliteWal.FindBroken($"{path}-wal") is { } offset)
            throw new InvalidOperationException($"{path}-wal is corrupt at offset {offset}");
        var file = new SqlJournalFile(path, SqliteOpenMode.ReadWrite);
        file.Ask("PRAGMA journal_mode = DELETE");
        return file;
    }

    /// <summary>Lets SQLite check the structure of its file.</summary>
    /// <exception cref="InvalidOperationException">The file is damaged; the message has the first error that SQLite found.</exception>
    /// <exception cref="SqliteException">The file cannot be checked.</exception>
    public void Check()
    {
        if (Ask("PRAGMA integrity_check(1)") is not "ok" and var found)
            throw new InvalidOperationException($"SQLite integrity check failed: {found}");
    }

    /// <summary>Makes an empty journal. Akka.Persistence.Sql itself makes the tables.</summary>
    /// <exception cref="InvalidOperationException">The plugin failed.</exception>
    public static async Task<SqlJournalFile> Create(string path)
    {
        PrivateFiles.CreateDatabase(path);
        var connectionString = new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ConnectionString;
        var config = ConfigurationFactory.ParseString(
            $"akka.persistence.journal.sql.connection-string = {HoconText.Quote(connectionString)}").WithFallback(NodeConfig.Defaults);
        using var system = ActorSystem.Create("convert", NodeConfig.Quiet(config));
        using var inbox = Inbox.Create(system);
        Persistence.Instance.Apply(system).JournalFor("akka.persistence.journal.sql")
            .Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, "none", inbox.Receiver), inbox.Receiver);
        var answer = await inbox.ReceiveAsync(Patience);
        await system.Terminate();
        return answer is RecoverySuccess ? Open(path) : throw new InvalidOperationException($"cannot create the journal {path}: {answer}");
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> PersistenceIds
    {
        get
        {
            using var command = Command("SELECT DISTINCT persistence_id FROM journal");
            using var reader = command.ExecuteReader();
            var ids = new List<string>();
            while (reader.Read()) ids.Add(reader.GetString(0));
            ids.Sort(StringComparer.Ordinal);
            return ids;
        }
    }

    /// <inheritdoc/>
    public long Highest(string persistenceId)
    {
        using var command = Command("SELECT MAX(sequence_number) FROM journal WHERE persistence_id = $id", persistenceId);
        return command.ExecuteScalar() is long highest ? highest : 0;
    }

    /// <inheritdoc/>
    public IEnumerable<LogEntry> Entries(string persistenceId)
    {
        using var command = Command(
            "SELECT sequence_number, created, identifier, manifest, writer_uuid, message, "
            + "(SELECT group_concat(tag, char(10)) FROM tags WHERE ordering_id = ordering) "
            + "FROM journal WHERE persistence_id = $id AND NOT deleted ORDER BY sequence_number",
            persistenceId);
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            if (reader.IsDBNull(2))
                throw new InvalidOperationException(
                    $"entry {reader.GetInt64(0)} of {persistenceId} has no serializer id");
            yield return new LogEntry(
                persistenceId, reader.GetInt64(0), reader.GetInt64(1), reader.GetInt32(2), Text(3), "", Text(4), (byte[])reader[5])
            {
                Tags = [.. Text(6).Split(TagEnd, StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)],
            };
        }

        string Text(int column) => reader.IsDBNull(column) ? "" : reader.GetString(column);
    }

    /// <summary>Adds all entries of another journal, in one transaction.</summary>
    /// <exception cref="InvalidOperationException">An entry has what the tables have no place for.</exception>
    public void Add(IJournalContents contents)
    {
        using var transaction = _connection.BeginTransaction();
        using var insert = Command(
            "INSERT INTO journal (created, deleted, persistence_id, sequence_number, message, manifest, identifier, writer_uuid) "
            + "VALUES ($created, $deleted, $id, $number, $message, $manifest, $serializer, $writer)");
        string[] names = ["$created", "$deleted", "$id", "$number", "$message", "$manifest", "$serializer", "$writer"];
        foreach (var name in names) insert.Parameters.Add(new SqliteParameter { ParameterName = name });
        foreach (var id in contents.PersistenceIds)
        {
            var last = 0L;
            foreach (var e in contents.Entries(id))
            {
                if (e.EventManifest.Length > 0)
                    throw new InvalidOperationException(
                        $"entry {e.SequenceNr} of {id} has an event adapter manifest, which the SQL journal cannot store");
                Insert(e.Timestamp, false, id, last = e.SequenceNr, e.Payload, e.Manifest, e.SerializerId, e.Writer);
                foreach (var tag in e.Tags)
                {
                    using var tagged = Command(
                        "INSERT INTO tags (ordering_id, tag, sequence_nr, persistence_id) "
                        + "SELECT ordering, $tag, sequence_number, persistence_id FROM journal "
                        + "WHERE persistence_id = $id AND sequence_number = $number",
                        id);
                    tagged.Parameters.AddWithValue("$tag", tag);
                    tagged.Parameters.AddWithValue("$number", e.SequenceNr);
                    tagged.ExecuteNonQuery();
                }
            }
            // As in the plugin, the highest of the deleted entries stays, marked as deleted, so that its number is not used again.
            if (contents.Highest(id) is var highest && highest > last) Insert(0L, true, id, highest, Array.Empty<byte>(), "", 0, "");
        }
        transaction.Commit();

        void Insert(params object[] values)
        {
            for (var i = 0; i < values.Length; i++) insert.Parameters[i].Value = values[i];
            insert.ExecuteNonQuery();
        }
    }

    private SqliteCommand Command(string sql, string? persistenceId = null)
    {
        var command = _connection.CreateCommand();
        command.CommandText = sql;
        if (persistenceId is not null) command.Parameters.AddWithValue("$id", persistenceId);
        return command;
    }

    private object? Ask(string sql)
    {
        using var command = Command(sql);
        return command.ExecuteScalar();
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();
}
