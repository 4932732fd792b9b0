using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.Storage;

/// <summary>File operations that 64-bit Linux offers and .NET does not. Callers fall back to portable ones if they are missing.</summary>
internal static class LinuxFiles
{
    private const int NoMoreData = 6; // ENXIO
    private const int SeekData = 3, SeekHole = 4;
    private const int SetFlags = 4; // F_SETFL

    private static bool IsSupported =>
        OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    private static int DirectFlag => RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 0x4000 : 0x10000; // O_DIRECT

    /// <summary>Extends an empty file with reserved blocks, which read as zeros without having been written.</summary>
    public static bool TryAllocate(SafeFileHandle file, long size) => IsSupported && fallocate(file, 0, 0, size) == 0;

    /// <summary>Makes a handle bypass the page cache. Offsets, sizes and buffers of its writes must then be aligned to blocks.</summary>
    public static bool TryBypassCache(SafeFileHandle file) => IsSupported && fcntl(file, SetFlags, DirectFlag) == 0;

    /// <summary>An offset from which the file has only zeros; its length if the file system cannot tell.</summary>
    public static long EndOfData(SafeFileHandle file, long length)
    {
        for (var end = 0L; IsSupported && end >= 0 && end < length;)
        {
            var data = lseek(file, end, SeekData);
            if (data < 0) return Marshal.GetLastPInvokeError() == NoMoreData ? end : length;
            end = lseek(file, data, SeekHole);
            if (end <= data) break;
        }
        return length;
    }

    [DllImport("libc", ExactSpelling = true)]
    private static extern int fallocate(SafeFileHandle descriptor, int mode, long offset, long length);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int fcntl(SafeFileHandle descriptor, int command, int argument);

    [DllImport("libc", ExactSpelling = true, SetLastError = true)]
    private static extern long lseek(SafeFileHandle descriptor, long offset, int whence);
}
