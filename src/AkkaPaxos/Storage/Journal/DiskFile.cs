using System.Runtime.InteropServices;
using AkkaPaxos.Storage;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.Journal;

/// <summary>A segment's file on a real disk.</summary>
/// <remarks>
/// Appends that will be synced bypass the page cache if the file system allows it. That takes a half to a third of the CPU time, and the
/// log is rarely read. It does not replace the sync, which also flushes the drive's cache.
/// </remarks>
internal sealed class DiskFile : ILogFile
{
    public const int Block = 4096;
    private const int InvalidArgument = 22; // EINVAL
    private const int PathCheckIntervalMs = 100;

    // The first write to a reserved block changes the file's metadata, which costs the sync a second write. A small append therefore
    // writes zeros ahead for its successors. For large appends, writing every block twice would cost more than it saves.
    private const int SmallAppend = 16 << 10;
    private const int ZeroedAhead = 256 << 10;
    private const int MaxDirectBytes = 1 << 20;

    // Not from the shared pool, which drops its arrays when memory is short, so that a commit would have to allocate them then (B1).
    [ThreadStatic] private static Memory<byte> _alignedBuffer;

    private readonly SafeFileHandle _handle;
    private readonly string _path;
    private readonly bool _sync;
    private SafeFileHandle? _direct;
    private long _nextPathCheckMs;

    /// <summary>Takes ownership of an open file.</summary>
    /// <param name="handle">The file.</param>
    /// <param name="path">Its current path.</param>
    /// <param name="sync">Whether <see cref="Sync"/> waits for the disk.</param>
    public DiskFile(SafeFileHandle handle, string path, bool sync)
    {
        (_handle, _path, _sync, Length) = (handle, path, sync, RandomAccess.GetLength(handle));
        ZerosFrom = LinuxFiles.EndOfData(handle, Length);
        if (!sync || Length % Block != 0) return;
        _direct = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        if (!LinuxFiles.TryBypassCache(_direct)) UseCache();
    }

    /// <inheritdoc/>
    public long Length { get; }

    /// <inheritdoc/>
    public long ZerosFrom { get; private set; }

    /// <inheritdoc/>
    public void Read(Span<byte> into, long at)
    {
        while (into.Length > 0)
        {
            var read = RandomAccess.Read(_handle, into, at);
            if (read == 0) throw new EndOfStreamException($"unexpected end of file at offset {at}: {into.Length} bytes are missing");
            into = into[read..];
            at += read;
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long at)
    {
        ZerosFrom = Math.Max(ZerosFrom, at + bytes.Length);
        RandomAccess.Write(_handle, bytes, at);
    }

    /// <inheritdoc/>
    public void Append(ReadOnlySpan<byte> bytes, long at)
    {
        var end = at + bytes.Length;
        var paddedEnd = _sync && end > ZerosFrom && bytes.Length < SmallAppend ? end + ZeroedAhead : end;
        paddedEnd = Math.Min(Length, (paddedEnd + Block - 1) / Block * Block);
        if (_direct is not null && at % Block == 0)
        {
            try
            {
                AppendBlocks(_direct, bytes, at, paddedEnd);
                return;
            }
            catch (IOException e) when (e.HResult == InvalidArgument)
            {
                UseCache(); // the device needs a larger alignment, and has written nothing
            }
        }
        Write(bytes, at);
        if (paddedEnd - end > Block) Write(new byte[paddedEnd - end], end);
    }

    private void AppendBlocks(SafeFileHandle direct, ReadOnlySpan<byte> bytes, long at, long paddedEnd)
    {
        ZerosFrom = Math.Max(ZerosFrom, paddedEnd);
        for (; at < paddedEnd; at += MaxDirectBytes)
        {
            var blocks = GetAlignedBuffer((int)Math.Min(paddedEnd - at, MaxDirectBytes));
            var taken = Math.Min(bytes.Length, blocks.Length);
            bytes[..taken].CopyTo(blocks);
            blocks[taken..].Clear();
            RandomAccess.Write(direct, blocks, at);
            bytes = bytes[taken..];
        }
    }

    /// <inheritdoc/>
    public bool IsOnDevice(ReadOnlySpan<byte> bytes, long at)
    {
        if (_direct is null) return false;
        try
        {
            while (bytes.Length > 0)
            {
                var skipped = (int)(at % Block);
                var taken = Math.Min(bytes.Length, MaxDirectBytes - skipped);
                var blocks = GetAlignedBuffer((skipped + taken + Block - 1) / Block * Block);
                if (RandomAccess.Read(_direct, blocks, at - skipped) < blocks.Length) return false;
                if (!blocks[skipped..].StartsWith(bytes[..taken])) return false;
                bytes = bytes[taken..];
                at += taken;
            }
            return true;
        }
        catch (IOException e) when (e.HResult == InvalidArgument)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    /// <remarks>.NET exposes no inode numbers, so it compares modification times. Windows updates those of paths late.</remarks>
    public bool IsGoneFrom(string path)
    {
        if (!OperatingSystem.IsLinux() || Environment.TickCount64 < _nextPathCheckMs) return false;
        var own = File.GetLastWriteTimeUtc(_handle);
        if (File.GetLastWriteTimeUtc(path) != own && File.GetLastWriteTimeUtc(_handle) == own) return true;
        _nextPathCheckMs = Environment.TickCount64 + PathCheckIntervalMs;
        return false;
    }

    private void UseCache()
    {
        _direct?.Dispose();
        _direct = null;
    }

    /// <inheritdoc/>
    public void Sync()
    {
        if (_sync) DiskSync.SyncFile(_handle, _path);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _direct?.Dispose();
        _handle.Dispose();
    }

    private static Span<byte> GetAlignedBuffer(int size)
    {
        if (_alignedBuffer.IsEmpty)
        {
            var pinned = GC.AllocateUninitializedArray<byte>(MaxDirectBytes + Block, pinned: true);
            _alignedBuffer = pinned.AsMemory((int)(-Marshal.UnsafeAddrOfPinnedArrayElement(pinned, 0) & (Block - 1)));
        }
        return _alignedBuffer.Span[..size];
    }
}
