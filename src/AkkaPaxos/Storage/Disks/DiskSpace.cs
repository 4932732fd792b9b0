namespace AkkaPaxos.Node;

/// <summary>The bytes of the file system that has a node's data directory.</summary>
internal sealed record DiskSpace(long Free, long Total)
{
    /// <summary>Null if it is unknown. The call blocks while the disk hangs.</summary>
    public static DiskSpace? Measure(NodeSettings node)
    {
        try
        {
            // With other plugins, the data may be on another disk.
            if (node.IsInMemory || !File.Exists(Path.Combine(node.DataDirectory, StoreFiles.SnapshotsName))) return null;
            var drive = new DriveInfo(Path.GetFullPath(node.DataDirectory));
            return new(drive.AvailableFreeSpace, drive.TotalSize);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }
}
