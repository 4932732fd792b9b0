using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;

namespace AkkaPaxos.Node;

/// <summary>The locks in a data directory. Separate files name their holder, because others cannot read a locked file.</summary>
internal static class FolderLock
{
    /// <summary>The lock of a node whose stores are in the directory.</summary>
    public const string Name = "node.lock";

    private const string ClaimName = "node.claim-", AcknowledgedName = "node.acknowledged-";
    private const string ProcessName = "node.pid", MachineName = "node.host";

    /// <summary>Whether a name in the directory is that of one of these files. They hold no data.</summary>
    public static bool IsEntry(string name) => name is Name or ProcessName or MachineName
        || IsClaim(name) || name.StartsWith(AcknowledgedName, StringComparison.Ordinal);

    /// <summary>Whether a name is that of a <see cref="ClaimOf"/> file.</summary>
    public static bool IsClaim(string name) => name.StartsWith(ClaimName, StringComparison.Ordinal);

    /// <summary>The name of the lock of a node that has a <see cref="JournalClaim"/>. Such nodes may share a directory.</summary>
    public static string ClaimOf(NodeSettings node, string token) => $"{ClaimName}{node.NodeId}-{token}";

    /// <summary>The name of the <see cref="AcknowledgementFile"/> that belongs to a claim.</summary>
    public static string AcknowledgementsOf(NodeSettings node, string token) => $"{AcknowledgedName}{node.NodeId}-{token}";

    /// <summary>The paths of a node's <see cref="ClaimOf"/> files.</summary>
    public static string[] FindClaims(NodeSettings node) => !Directory.Exists(node.DataDirectory) ? []
        : Directory.GetFiles(node.DataDirectory, ClaimOf(node, "*"), new EnumerationOptions { IgnoreInaccessible = true });

    /// <inheritdoc cref="LockFile.Take"/>
    public static FileStream Take(string path)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return LockFile.Take(path);
            }
            // An actor system may have just terminated: WhenTerminated does not wait for the callback that releases the lock.
            catch (FileInUseException) when (attempt < 50 && IsHolder(Path.GetDirectoryName(path)!))
            {
                Thread.Sleep(20);
            }
        }
    }

    /// <summary>Takes a lock, and records this process as its holder.</summary>
    public static FileStream TakeAsHolder(string path)
    {
        var (held, folder) = (Take(path), Path.GetDirectoryName(path)!);
        try
        {
            File.WriteAllText(Path.Combine(folder, ProcessName), $"{Environment.ProcessId}\n");
            RecordMachine(folder);
            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    private static void RecordMachine(string folder)
    {
        try
        {
            if (Read(folder, MachineName) != Environment.MachineName)
                File.WriteAllText(Path.Combine(folder, MachineName), $"{Environment.MachineName}\n");
        }
        catch (IOException)
        {
            // Earlier releases have no such file, and an upgraded node must start on a full disk to free it.
        }
    }

    /// <summary>Whether a running node holds a lock.</summary>
    public static bool IsHeld(string path)
    {
        try
        {
            if (File.Exists(path)) Take(path).Dispose();
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileInUseException;
        }
    }

    /// <summary>Whether another process holds a lock that the node may need.</summary>
    public static bool IsHeldElsewhere(NodeSettings node)
    {
        try
        {
            foreach (var path in FindClaims(node).Append(Path.Combine(node.DataDirectory, Name)).Where(File.Exists))
                LockFile.Take(path).Dispose();
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileInUseException && !IsHolder(node.DataDirectory); // the node's start reports other errors
        }
    }

    public static SettingException InUse(string folder) => new("akkapaxos.data-directory",
        $"akkapaxos.data-directory {Path.GetFullPath(folder)} is in use{Holder(folder)}; each node needs its own data directory");

    /// <summary>The words that follow "in use"; empty if the holder is unknown.</summary>
    public static string Holder(string folder) => !int.TryParse(Read(folder, ProcessName), out var process) ? ""
        : Read(folder, MachineName) is { Length: > 0 } machine && machine != Environment.MachineName
            ? $" by process {process} on {machine}" : $" by process {process}";

    private static bool IsHolder(string folder) => Holder(folder) == $" by process {Environment.ProcessId}";

    private static string? Read(string folder, string name)
    {
        try
        {
            return Path.Combine(folder, name) is var path && File.Exists(path) ? File.ReadAllText(path).Trim() : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
