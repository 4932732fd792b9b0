using System.Security.AccessControl;
using System.Security.Principal;

namespace AkkaPaxos.Storage;

/// <summary>
/// Creates files and directories for user data with modes 0600 and 0700, whatever the umask. Existing ones keep their modes. On Windows
/// they inherit the parent's access rules.
/// </summary>
internal static class PrivateFiles
{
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
        using var self = WindowsIdentity.GetCurrent();
        var security = new FileSecurity();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        SecurityIdentifier[] users =
            [self.User!, new(WellKnownSidType.BuiltinAdministratorsSid, null), new(WellKnownSidType.LocalSystemSid, null)];
        foreach (var user in users) security.AddAccessRule(new(user, FileSystemRights.FullControl, AccessControlType.Allow));
        return new FileInfo(path).Create(FileMode.CreateNew, FileSystemRights.Write, FileShare.Read, 1, FileOptions.None, security);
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
