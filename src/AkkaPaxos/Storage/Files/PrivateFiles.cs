using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace AkkaPaxos.Storage;

/// <summary>
/// Creates files and directories for user data with modes 0600 and 0700, whatever the umask. Existing ones keep their modes. On Windows,
/// data directories and secrets get access rules of their own, and the contents of a data directory inherit its rules.
/// </summary>
internal static class PrivateFiles
{
    /// <summary>The name of the file that keeps a data directory out of Git.</summary>
    public const string GitIgnoreName = ".gitignore";

    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Creates a directory if it is missing. Missing ancestors get the default mode, as other users may share them.</summary>
    public static void CreateDirectory(string path, bool sync = true)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(full)) return;
        if (sync && Path.GetDirectoryName(full) is { } parent) DiskSync.CreateDirectory(parent);
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(full);
        else Directory.CreateDirectory(full, ReadWrite | UnixFileMode.UserExecute);
        if (sync) DiskSync.SyncParent(full);
    }

    /// <summary>Creates a node's data directory if it is missing. Below the working directory, as by default, Git ignores it.</summary>
    public static void CreateDataDirectory(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (OperatingSystem.IsWindows() && !Directory.Exists(full) && Path.GetDirectoryName(full) is { } parent)
        {
            DiskSync.CreateDirectory(parent);
            var inherited = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;
            new DirectoryInfo(full).Create(Restrict(new DirectorySecurity(), inherited));
            DiskSync.SyncParent(full);
        }
        CreateDirectory(full);
        if (IsBelowWorkingDirectory(full)) IgnoreInGit(full, "*");
    }

    private static bool IsBelowWorkingDirectory(string path) =>
        Path.GetRelativePath(".", path) is var relative && !Path.IsPathRooted(relative)
        && relative.Split(Path.DirectorySeparatorChar)[0] is not ("." or "..");

    /// <summary>Gives a directory a <c>.gitignore</c> with a pattern, unless it has one.</summary>
    public static void IgnoreInGit(string directory, string pattern)
    {
        var path = Path.Combine(directory, GitIgnoreName);
        try
        {
            if (new FileInfo(path) is not { Exists: true, Length: > 0 }) File.WriteAllText(path, $"{pattern}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A node must be able to start on a full disk. The next start retries.
        }
    }

    /// <summary>Creates a file for writing.</summary>
    /// <exception cref="IOException">The file exists, or cannot be created.</exception>
    public static FileStream CreateNew(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = ReadWrite;
        return new FileStream(path, options);
    }

    /// <summary>Creates a file in the temporary directory that disappears when it is closed, even if the process is killed.</summary>
    public static FileStream CreateTemporary()
    {
        var path = Path.GetTempFileName(); // only its owner can read it
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 0,
            OperatingSystem.IsWindows() ? FileOptions.DeleteOnClose : FileOptions.None);
        if (!OperatingSystem.IsWindows()) File.Delete(path);
        return file;
    }

    /// <summary>Like <see cref="CreateNew"/>, but on Windows only this user, administrators and the system get access.</summary>
    public static FileStream CreateSecret(string path)
    {
        if (!OperatingSystem.IsWindows()) return CreateNew(path);
        var security = Restrict(new FileSecurity(), InheritanceFlags.None);
        return new FileInfo(path).Create(FileMode.CreateNew, FileSystemRights.Write, FileShare.Read, 1, FileOptions.None, security);
    }

    [SupportedOSPlatform("windows")]
    private static T Restrict<T>(T security, InheritanceFlags inheritance) where T : FileSystemSecurity
    {
        using var self = WindowsIdentity.GetCurrent();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        SecurityIdentifier[] users =
            [self.User!, new(WellKnownSidType.BuiltinAdministratorsSid, null), new(WellKnownSidType.LocalSystemSid, null)];
        foreach (var user in users)
            security.AddAccessRule(new(user, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        return security;
    }

    /// <summary>Creates an empty SQLite database if it is missing. SQLite gives the database's mode to its other files.</summary>
    public static void CreateDatabase(string path)
    {
        try
        {
            if (!File.Exists(path)) CreateNew(path).Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // SQLite fails for the same reason when it opens the file, and callers handle its errors.
        }
    }
}
