using AkkaPaxos.Node;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cli;

/// <summary>
/// A temporary copy of a node's journal and snapshots. Opening them repairs the log's tail and checkpoints SQLite, which must not happen to
/// the last surviving disk, and cannot happen on a read-only mount.
/// </summary>
internal sealed class ScratchCopy : IDisposable
{
    /// <summary>Copies a data directory, which is locked meanwhile.</summary>
    /// <exception cref="CliException">It is in use or unreadable, or there is no room for the copy.</exception>
    public ScratchCopy(string source)
    {
        if (!Directory.Exists(source)) throw new CliException($"--from: directory {source} does not exist", 2);
        Folder = Directory.CreateTempSubdirectory("akkapaxos-recover-").FullName;
        try
        {
            using var held = DataFolder.LockForReading(source);
            foreach (var entry in new DirectoryInfo(source).EnumerateFileSystemInfos().Where(entry => DataFolder.IsOwnEntry(entry.Name)))
                Copy(entry, Folder, held);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Dispose();
            throw new CliException($"--from: cannot copy {source} to the temporary directory (TMPDIR) for reading: {e.Message}", 2);
        }
    }

    /// <summary>The copy.</summary>
    public string Folder { get; }

    // File.Copy would keep a read-only mode, and cannot open the lock file.
    private static void Copy(FileSystemInfo entry, string folder, FileStream? held)
    {
        var target = Path.Combine(folder, entry.Name);
        if (entry is DirectoryInfo directory)
        {
            Directory.CreateDirectory(target);
            foreach (var inner in directory.EnumerateFileSystemInfos()) Copy(inner, target, held);
            return;
        }
        using var to = File.Create(target);
        using var opened = entry.FullName == held?.Name ? null : File.OpenRead(entry.FullName);
        (opened ?? held!).CopyTo(to);
    }

    /// <summary>Deletes the copy.</summary>
    public void Dispose()
    {
        SqliteConnection.ClearAllPools();
        Directory.Delete(Folder, recursive: true);
    }
}
