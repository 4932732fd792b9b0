using AkkaPaxos.Storage;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.Journal;

/// <summary>Another process, or another object of this one, has the log open.</summary>
/// <param name="path">The log's folder.</param>
internal sealed class LogInUseException(string path)
    : IOException($"the journal in {path} is in use: its file '{DiskFolder.LockName}' is locked");

/// <summary>A log's folder on a real disk. One object at a time has the folder, by a lock on a file in it.</summary>
internal sealed class DiskFolder : ILogFolder
{
    internal const string LockName = "lock";
    private const int FillAtOnce = 1 << 20;

    private readonly string _path;
    private readonly bool _sync;
    private readonly FileStream _lock;

    /// <summary>Locks a folder, and creates it where it is missing.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="sync">Whether writes wait for the disk. If not, a power failure takes what was written last.</param>
    /// <exception cref="IOException">The folder cannot be written, or another object has it.</exception>
    public DiskFolder(string path, bool sync)
    {
        (_path, _sync) = (Path.GetFullPath(path), sync);
        PrivateFiles.CreateDirectory(_path, _sync);
        try
        {
            _lock = LockFile.Take(Path.Combine(_path, LockName));
        }
        catch (FileInUseException)
        {
            throw new LogInUseException(_path);
        }
    }

    /// <summary>Whether a folder has segments. This needs no lock.</summary>
    public static bool HasSegments(string path) =>
        Directory.Exists(path) && Directory.EnumerateFiles(path).Any(f => Segment.NumberOf(Path.GetFileName(f)) is not null);

    /// <inheritdoc/>
    public string PathOf(string name) => Path.Combine(_path, name);

    /// <inheritdoc/>
    public IReadOnlyList<string> Names() => [.. Directory.EnumerateFiles(_path).Select(f => Path.GetFileName(f)).Where(n => n != LockName)];

    /// <inheritdoc/>
    public ILogFile Create(string name, long size)
    {
        var path = PathOf(name);
        SafeFileHandle? handle = null;
        try
        {
            File.Delete(path); // to empty it would take the data from somebody who still has it open
            PrivateFiles.CreateNew(path).Dispose(); // OpenHandle cannot set the mode
            // The file is filled with zeros, as a file system marks the first write to a reserved block, which costs each sync a second
            // write. Room is reserved all the same, so that a full disk says so at once. Each step is synced, so that a sync of another
            // file does not wait for all of this one.
            handle = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete,
                FileOptions.None, size);
            var file = new DiskFile(handle, path, size, _sync);
            var zeros = new byte[Math.Min(size, FillAtOnce)];
            for (long at = 0; at < size; at += zeros.Length)
            {
                file.Write(zeros.AsSpan(0, (int)Math.Min(zeros.Length, size - at)), at);
                file.Sync();
            }
            return file;
        }
        catch
        {
            handle?.Dispose();
            File.Delete(path); // others may wait for the room that it takes
            throw;
        }
    }

    /// <inheritdoc/>
    public ILogFile Open(string name)
    {
        var handle = File.OpenHandle(PathOf(name), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        return new DiskFile(handle, PathOf(name), RandomAccess.GetLength(handle), _sync);
    }

    /// <inheritdoc/>
    public void Rename(string from, string to) => File.Move(PathOf(from), PathOf(to), overwrite: true);

    /// <inheritdoc/>
    public void Delete(string name) => File.Delete(PathOf(name));

    /// <inheritdoc/>
    public void Sync()
    {
        if (_sync) DiskSync.SyncDirectory(_path);
    }

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();
}

/// <summary>A segment's file on a real disk.</summary>
internal sealed class DiskFile(SafeFileHandle handle, string path, long length, bool sync) : ILogFile
{
    /// <inheritdoc/>
    public long Length => length;

    /// <inheritdoc/>
    public void Read(Span<byte> into, long at)
    {
        while (into.Length > 0)
        {
            var read = RandomAccess.Read(handle, into, at);
            if (read == 0) throw new EndOfStreamException($"unexpected end of file at offset {at}: {into.Length} bytes are missing");
            into = into[read..];
            at += read;
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long at) => RandomAccess.Write(handle, bytes, at);

    /// <inheritdoc/>
    public void Sync()
    {
        if (sync) DiskSync.SyncFile(handle, path);
    }

    /// <inheritdoc/>
    public void Dispose() => handle.Dispose();
}
