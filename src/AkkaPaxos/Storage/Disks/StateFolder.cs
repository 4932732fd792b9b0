using AkkaPaxos.Consensus;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>The folder in which a state machine with files of its own keeps them.</summary>
/// <param name="Path">Its full path.</param>
internal readonly record struct StateFolder(string Path)
{
    /// <summary>The folder of a group's disk. An empty disk has another id, so it never has the files of an earlier one.</summary>
    public static StateFolder Of(DiskId disk, Durability durability, string dataDirectory) =>
        new(durability.Level == DurabilityLevel.InMemory ? System.IO.Path.Combine(System.IO.Path.GetTempPath(), $"akkapaxos-{disk}")
            : System.IO.Path.Combine(System.IO.Path.GetFullPath(dataDirectory), $"{DataFolder.StateName}{disk}"));

    /// <summary>Where the files that were last found damaged are kept for inspection.</summary>
    public string Damaged => $"{Path}.damaged";

    /// <summary>The size of the files; null if they cannot be listed right now.</summary>
    public long? MeasureBytes()
    {
        try
        {
            return Directory.Exists(Path) ? new DirectoryInfo(Path).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length) : 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Moves the files to <see cref="Damaged"/>, replacing an earlier copy there.</summary>
    /// <param name="keepsEarlierCopy">Whether these files are an unfinished rebuild, and so hold less than that copy.</param>
    /// <exception cref="IOException">They cannot be moved.</exception>
    public void MoveAside(bool keepsEarlierCopy)
    {
        if (!Directory.Exists(Path)) return;
        if (Directory.Exists(Damaged)) Directory.Delete(keepsEarlierCopy ? Path : Damaged, recursive: true);
        if (Directory.Exists(Path)) Directory.Move(Path, Damaged);
        DiskSync.SyncParent(Path);
    }

    /// <summary>Deletes the files, and any damaged copy.</summary>
    public void Delete()
    {
        foreach (var folder in ((string[])[Path, Damaged]).Where(Directory.Exists)) Directory.Delete(folder, recursive: true);
    }
}
