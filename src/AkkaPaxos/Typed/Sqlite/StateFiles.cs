using System.Buffers.Binary;
using AkkaPaxos.Storage;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.StateMachine;

/// <summary>The writes and syncs of <see cref="StateFiles"/>, and SQLite's VFS. Tests override them to inject faults.</summary>
internal class StateDisk
{
    public virtual string? Vfs => null;

    public virtual void Write(SafeFileHandle file, string path, ReadOnlySpan<byte> bytes, long offset) =>
        RandomAccess.Write(file, bytes, offset);

    public virtual void Rewrite(string path) => DiskSync.Rewrite(path);

    public virtual void SyncFile(SafeFileHandle file, string path) => DiskSync.SyncFile(file, path);

    public virtual void SyncDirectory(string path) => DiskSync.SyncDirectory(path);
}

/// <summary>Makes the commits in <c>state.db</c> durable. One thread at a time may use it.</summary>
/// <remarks>
/// A failed sync can leave pages that are clean in the kernel's cache but absent from the disk. Nothing may rest on them afterwards, in
/// this process or the next. So the write-ahead log is written again when it is opened, and the owner closes all connections after a
/// failure, which makes SQLite copy the whole log to the database again before it discards the log.
/// <para>
/// SQLite takes a damaged frame for the end of its log and silently drops the commits after it. <c>state.db-synced</c> holds the number of
/// the last durable checkpoint to detect that. It is only a lower bound, so it needs no sync and is ignored if it is unreadable.
/// </para>
/// </remarks>
internal sealed class StateFiles(string path, StateDisk disk) : IDisposable
{
    private const int MarkBytes = 16; // the number and its complement

    private readonly string _logPath = $"{path}-wal", _markPath = $"{path}-synced";
    // These stay open because a descriptor is told only of the write errors that happen while it is open.
    private StateConnection? _connection;
    private SafeFileHandle? _log, _mark;

    /// <summary>The size of the write-ahead log.</summary>
    public long LogBytes => RandomAccess.GetLength(_log!);

    /// <summary>Opens or creates the files.</summary>
    /// <returns>The number of a checkpoint that is known to have been durable.</returns>
    public long Open()
    {
        var folder = Path.GetDirectoryName(path)!;
        PrivateFiles.CreateDirectory(folder);
        if (!File.Exists(path)) File.Delete(_markPath);
        PrivateFiles.CreateDatabase(path);
        if (File.Exists(_logPath)) disk.Rewrite(_logPath);
        _connection = Connect();
        using (var mode = _connection.Start("PRAGMA journal_mode = WAL"))
        {
            // The second step commits the change, which can fail.
            if (!mode.Step() || mode.Text(0) != "wal" || mode.Step())
                throw new IOException($"{path} cannot use a write-ahead log: use a file system that supports shared memory");
        }
        // The read creates the log. Without a timeout, truncating the log never waits for a snapshot's reader.
        _connection.Execute("SELECT count(*) FROM sqlite_master; PRAGMA busy_timeout = 0");
        _log = OpenHandle(_logPath, FileMode.Open);
        _mark = OpenHandle(_markPath, FileMode.OpenOrCreate);
        disk.SyncDirectory(folder);
        disk.SyncDirectory(Path.GetDirectoryName(folder)!); // an earlier attempt may have created the folder and then failed
        Span<byte> mark = stackalloc byte[MarkBytes];
        var isWhole = RandomAccess.Read(_mark, mark, 0) == MarkBytes;
        var number = BinaryPrimitives.ReadInt64LittleEndian(mark);
        return isWhole && number == ~BinaryPrimitives.ReadInt64LittleEndian(mark[8..]) ? number : CheckpointRow.None;
    }

    /// <summary>Opens another connection to the database.</summary>
    public StateConnection Connect() => new(path, disk.Vfs);

    /// <summary>Makes all commits so far durable.</summary>
    /// <param name="checkpoint">The number of the last one.</param>
    public void Sync(long checkpoint)
    {
        disk.SyncFile(_log!, _logPath);
        Span<byte> mark = stackalloc byte[MarkBytes];
        BinaryPrimitives.WriteInt64LittleEndian(mark, checkpoint);
        BinaryPrimitives.WriteInt64LittleEndian(mark[8..], ~checkpoint);
        disk.Write(_mark!, _markPath, mark, 0);
    }

    /// <summary>Copies the log to the database, as far as open transactions allow.</summary>
    public void CopyLog() => _connection!.Execute("PRAGMA wal_checkpoint(PASSIVE)");

    /// <summary>Copies the log to the database and empties it, unless a transaction is open.</summary>
    public void TruncateLog() => _connection!.Execute("PRAGMA wal_checkpoint(TRUNCATE)");

    /// <summary>Makes <see cref="Dispose"/> move the log into the database. Only for files that have seen no error.</summary>
    public void RemoveLogOnClose() => _connection!.CheckpointOnClose();

    public void Dispose()
    {
        _log?.Dispose();
        _mark?.Dispose();
        _connection?.Dispose();
    }

    private static SafeFileHandle OpenHandle(string file, FileMode mode) =>
        File.OpenHandle(file, mode, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
}
