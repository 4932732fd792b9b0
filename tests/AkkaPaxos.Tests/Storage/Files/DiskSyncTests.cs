using System.Text.RegularExpressions;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Tests;

/// <summary>All syncs go through one class, which reports their errors.</summary>
public sealed partial class DiskSyncTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [GeneratedRegex(@"\bFlush\(\s*[^\s)]*(true|flushToDisk)|FlushToDisk|extern int f(data)?sync")]
    private static partial Regex OwnSync();

    [Fact]
    public void No_other_source_file_syncs_by_itself() => Assert.Empty(
        from folder in (string[])["src", "samples"]
        from file in Directory.EnumerateFiles(Repository.PathOf(folder), "*.cs", SearchOption.AllDirectories)
        where Path.GetFileName(file) != "DiskSync.cs" && OwnSync().IsMatch(File.ReadAllText(file))
        select $"{file} must use DiskSync, because .NET's flush ignores errors");

    [FactOnLinux]
    public void A_failed_sync_is_reported_with_its_path()
    {
        // A pipe cannot be synced.
        using var pipe = new System.IO.Pipes.AnonymousPipeServerStream();
        using var handle = new Microsoft.Win32.SafeHandles.SafeFileHandle(pipe.SafePipeHandle.DangerousGetHandle(), ownsHandle: false);
        Assert.StartsWith("backup cannot be synced: ", Assert.Throws<IOException>(() => DiskSync.SyncFile(handle, "backup")).Message);
        var missing = Path.Combine(_folder, "missing");
        Assert.StartsWith($"{missing} cannot be synced: ", Assert.Throws<IOException>(() => DiskSync.SyncDirectory(missing)).Message);
    }

    [Fact]
    public void A_buffered_file_in_a_new_directory_replaces_another()
    {
        var folder = Path.Combine(_folder, "a", "b") + Path.DirectorySeparatorChar;
        DiskSync.CreateDirectory(folder);
        File.WriteAllText($"{folder}file", "old");
        using (var file = File.Create($"{folder}file.part"))
        {
            file.Write("new"u8);
            DiskSync.SyncFile(file);
            Assert.Equal(3, new FileInfo(file.Name).Length);
        }
        DiskSync.Replace($"{folder}file.part", $"{folder}file");
        Assert.Equal("new", File.ReadAllText($"{folder}file"));
    }

    [Fact]
    public void Rewriting_a_file_keeps_its_content()
    {
        var (path, content) = (Path.Combine(_folder, "log"), new byte[200_001]);
        new Random(1).NextBytes(content);
        File.WriteAllBytes(path, content);
        DiskSync.Rewrite(path);
        Assert.Equal(content, File.ReadAllBytes(path));
    }

    [Fact]
    public void The_snapshot_store_asks_for_full_syncs()
    {
        using var connection = SqliteSnapshotStore.Open($"Data Source={Path.Combine(_folder, "s.db")};Pooling=False", isSynced: true);
        Assert.Equal(1L, StoreFiles.Ask(connection, "PRAGMA fullfsync"));
        Assert.Equal(1L, StoreFiles.Ask(connection, "PRAGMA checkpoint_fullfsync"));
    }
}
