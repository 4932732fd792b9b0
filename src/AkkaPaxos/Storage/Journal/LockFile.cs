using System.ComponentModel;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Journal;

/// <summary>Somebody else has locked the file.</summary>
/// <param name="path">The file.</param>
internal sealed class FileInUseException(string path) : IOException($"{path} is locked");

/// <summary>
/// Locks files by the operating system, so that one process at a time has them. A lock ends with its process, however that ends. Nobody
/// else can read a locked file.
/// </summary>
/// <remarks>
/// .NET's own lock ignores all errors but one, and can be switched off. Two processes could then write to the same log.
/// </remarks>
internal static class LockFile
{
    private const int Exclusively = 2; // LOCK_EX
    private const int AtOnce = 4; // LOCK_NB
    private const int Interrupted = 4; // EINTR

    // ERROR_SHARING_VIOLATION, EWOULDBLOCK
    private static readonly int Held = OperatingSystem.IsWindows() ? unchecked((int)0x80070020) : OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>Locks a file, and creates it where it is missing.</summary>
    /// <param name="path">The file.</param>
    /// <param name="access"><see cref="FileAccess.Read"/> locks an existing file on a read-only file system, too.</param>
    /// <returns>The open file; to dispose of it ends the lock.</returns>
    /// <exception cref="FileInUseException">Somebody else has locked the file.</exception>
    /// <exception cref="IOException">The file cannot be written, or its file system has no locks.</exception>
    /// <exception cref="UnauthorizedAccessException">The user may not write the file.</exception>
    public static FileStream Take(string path, FileAccess access = FileAccess.ReadWrite)
    {
        FileStream file;
        try
        {
            file = new FileStream(path, access == FileAccess.Read ? FileMode.Open : FileMode.OpenOrCreate, access, FileShare.None);
        }
        catch (IOException e) when (e.HResult == Held)
        {
            throw new FileInUseException(path);
        }
        if (OperatingSystem.IsWindows()) return file; // Windows lets nobody else open it
        int error;
        do error = flock(file.SafeFileHandle, Exclusively | AtOnce) == 0 ? 0 : Marshal.GetLastPInvokeError();
        while (error == Interrupted);
        if (error == 0) return file;
        file.Dispose();
        throw error == Held
            ? new FileInUseException(path)
            : new IOException($"{path} cannot be locked, so a second process could corrupt the data: "
                + $"{new Win32Exception(error).Message}; use a file system that supports locks");
    }

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern int flock(SafeHandle descriptor, int operation);
}
