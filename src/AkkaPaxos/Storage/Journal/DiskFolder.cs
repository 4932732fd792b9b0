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
    public int BlockBytes => _sync ? DiskFile.Block : Frame.Alignment;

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
            // Reserving the space reports a full disk at once.
            handle = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete,
                FileOptions.None, size);
            if (!LinuxFiles.TryAllocate(handle, size)) FillWithZeros(handle, path, size);
            else if (_sync) DiskSync.SyncFile(handle, path);
            return new DiskFile(handle, path, _sync);
        }
        catch
        {
            handle?.Dispose();
            File.Delete(path); // others may wait for the room that it takes
            throw;
        }
    }

    // Each step is synced, so that a sync of another file does not wait for all of this one.
    private void FillWithZeros(SafeFileHandle handle, string path, long size)
    {
        var zeros = new byte[Math.Min(size, FillAtOnce)];
        for (long at = 0; at < size; at += zeros.Length)
        {
            RandomAccess.Write(handle, zeros.AsSpan(0, (int)Math.Min(zeros.Length, size - at)), at);
            if (_sync) DiskSync.SyncFile(handle, path);
        }
    }

    /// <inheritdoc/>
    public ILogFile Open(string name)
    {
        var handle = File.OpenHandle(PathOf(name), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        try
        {
            return new DiskFile(handle, PathOf(name), _sync);
        }
        catch
        {
            handle.Dispose();
            throw;
        }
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
