using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.Storage;

/// <summary>Makes files and directory entries durable. Every failure is an <see cref="IOException"/> that names the path.</summary>
/// <remarks>
/// .NET's own flush ignores errors from fsync on Unix, so all syncs go through this class. After a failed sync the kernel may treat the
/// unwritten pages as clean: a second sync that succeeds proves nothing unless the data was written again.
/// <para>
/// Never open a SQLite database file in order to sync it. Closing any descriptor of a file drops the process's POSIX locks on it.
/// </para>
/// </remarks>
internal static class DiskSync
{
    /// <summary>
    /// Makes a SQLite connection flush the drive's cache on macOS. It also keeps Debian's SQLite, which the native program contains, from
    /// overwriting every deleted page with zeros.
    /// </summary>
    public const string SqlitePragmas = "PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON; PRAGMA secure_delete = OFF";

    private const int Interrupted = 4, AccessDenied = 13, Invalid = 22; // EINTR, EACCES, EINVAL
    private const int MacWrongDevice = 25, MacNotSupported = 45; // ENOTTY, ENOTSUP
    private const int MacFullSync = 51; // F_FULLFSYNC
    private const int WindowsInvalidFunction = 1, WindowsAccessDenied = 5, WindowsNotSupported = 50, WindowsInvalidParameter = 87;
    private const int GenericWrite = 0x40000000, BackupSemantics = 0x02000000; // the latter lets CreateFile open a directory

    /// <summary>Writes out a stream's buffer and syncs its file.</summary>
    public static void SyncFile(FileStream file)
    {
        file.Flush();
        SyncFile(file.SafeFileHandle, file.Name);
    }

    /// <summary>Syncs a file's content and size.</summary>
    /// <param name="file">The open file.</param>
    /// <param name="path">Its path, for the error message.</param>
    public static void SyncFile(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows()) RandomAccess.FlushToDisk(file);
        // fdatasync skips the modification time, which would cost a write to the file system's own log.
        else if ((OperatingSystem.IsLinux() ? ErrorOf(fdatasync, file) : FullSync(file)) is not 0 and var error) throw Failure(path, error);
    }

    /// <summary>
    /// Writes a file's content again and syncs it, so that it is durable even if an earlier sync failed. No one else may be writing it.
    /// SQLite's write-ahead log may be rewritten, because SQLite holds no POSIX lock on it.
    /// </summary>
    public static void Rewrite(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var buffer = new byte[64 << 10];
        for (long offset = 0; RandomAccess.Read(file, buffer, offset) is > 0 and var read; offset += read)
            RandomAccess.Write(file, buffer.AsSpan(0, read), offset);
        SyncFile(file, path);
    }

    /// <summary>Syncs the names in a directory, after a file was created, renamed or deleted there.</summary>
    public static void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) SyncWindowsDirectory(path);
        else SyncUnixDirectory(path);
    }

    // File.Move is not write-through, and Windows caches all metadata. Flushing a directory persists its entries: see "Server Requests
    // Flushing Cached Data" in Microsoft's [MS-FSA].
    private static void SyncWindowsDirectory(string path)
    {
        // The prefix lifts the limit of 260 characters.
        var full = Path.GetFullPath(path);
        var name = full is ['\\', '\\', '?' or '.', ..] ? full : full is ['\\', '\\', .. var share] ? $@"\\?\UNC\{share}" : $@"\\?\{full}";
        using var directory = CreateFileW(name, GenericWrite, FileShare.ReadWrite | FileShare.Delete, 0, FileMode.Open, BackupSemantics, 0);
        var error = !directory.IsInvalid && FlushFileBuffers(directory) ? 0 : Marshal.GetLastPInvokeError();
        // As on Unix: the directory may belong to another user, or be on a file system without this operation.
        if (error is not (0 or WindowsAccessDenied or WindowsInvalidFunction or WindowsNotSupported or WindowsInvalidParameter))
            throw Failure(path, error);
    }

    private static void SyncUnixDirectory(string path)
    {
        int descriptor, error;
        do error = (descriptor = open(path, 0)) < 0 ? Marshal.GetLastPInvokeError() : 0;
        while (error == Interrupted);
        if (error == 0)
        {
            using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
            error = FullSync(directory);
        }
        // A write-only directory cannot be opened, and some network file systems have no directory sync. Neither is a failed write.
        if (error is not (0 or AccessDenied or Invalid)) throw Failure(path, error);
    }

    /// <summary>Syncs the directory that contains a file or directory.</summary>
    public static void SyncParent(string path)
    {
        if (ParentOf(path) is { } parent) SyncDirectory(parent);
    }

    /// <summary>Creates a directory and its missing ancestors, and syncs the parent of each one that it creates.</summary>
    public static void CreateDirectory(string path)
    {
        var missing = new List<string>();
        for (var at = path; at is not null && !Directory.Exists(at); at = ParentOf(at)) missing.Add(at);
        Directory.CreateDirectory(path);
        foreach (var created in missing) SyncParent(created);
    }

    /// <summary>Renames a file that was already synced over another in the same directory, and syncs that directory.</summary>
    public static void Replace(string from, string to)
    {
        File.Move(from, to, overwrite: true);
        SyncParent(to);
    }

    private static string? ParentOf(string path) => Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)));

    // On macOS fsync leaves the data in the drive's cache. It is the fallback only if the file system lacks F_FULLFSYNC.
    private static int FullSync(SafeFileHandle file)
    {
        var error = OperatingSystem.IsMacOS() ? ErrorOf(f => fcntl(f, MacFullSync), file) : Invalid;
        return error is MacNotSupported or MacWrongDevice or Invalid ? ErrorOf(fsync, file) : error;
    }

    private static int ErrorOf(Func<SafeFileHandle, int> call, SafeFileHandle file)
    {
        int error;
        do error = call(file) == -1 ? Marshal.GetLastPInvokeError() : 0;
        while (error == Interrupted);
        return error;
    }

    private static IOException Failure(string path, int error) => new($"{path} cannot be synced: {new Win32Exception(error).Message}");

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int fsync(SafeFileHandle descriptor);

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int fdatasync(SafeFileHandle descriptor);

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int fcntl(SafeFileHandle descriptor, int command);

    [DllImport("kernel32", ExactSpelling = true, SetLastError = true, CharSet = CharSet.Unicode)]
    private static extern SafeFileHandle CreateFileW(
        string path, int access, FileShare share, nint security, FileMode disposition, int flags, nint template);

    [DllImport("kernel32", ExactSpelling = true, SetLastError = true)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
