using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;

namespace AkkaPaxos.Journal;

/// <summary>
/// A segment of the log: a file of a fixed size with a head, a mark and frames. Segments are numbered from 1.
/// </summary>
/// <remarks>
/// <code>
/// 0 "AkkaPxLg" | version (4) | 0 (4) | number (8) | salt (8) | size (8) | first segment (8) | where the one before ends (8) | checksum (8)
/// 4096 end (8) | whether it is closed (8) | checksum (8) 8192 frames, and behind them whatever was there
/// </code>
/// The head is on disk before the file gets its name, and never changes. It says where the segment before ends: bytes behind that are from
/// a write that failed and was never acknowledged, and do not count.
/// <para>
/// The mark says up to where all was synced, and whether there is a next segment. Without it nobody could tell a frame that a power failure
/// tore, before anybody was told of it, from one that the disk has lost since: where the frames end before the mark's <c>end</c>, the disk
/// has lost some. The mark is written when there is time, and synced with the next commit; one that is not whole says nothing. It has a
/// page of its own, so that a write of it risks nothing else.
/// </para>
/// </remarks>
internal sealed class Segment : IDisposable
{
    /// <summary>The offset of the first frame.</summary>
    public const long FramesAt = 8192;

    private const long MarkAt = 4096;
    private const int HeadSize = 64;
    private const int MarkSize = 24;
    private const int Version = 1;
    private const string Ending = ".log";

    private static ReadOnlySpan<byte> Magic => "AkkaPxLg"u8;

    /// <summary>A segment whose file has a head.</summary>
    private Segment(string path, ILogFile file, long number, ulong salt, long first, long previousEnd) =>
        (Path, File, Number, Salt, First, PreviousEnd, End) = (path, file, number, salt, first, previousEnd, FramesAt);

    /// <summary>The path of the file, for messages.</summary>
    public string Path { get; }

    /// <summary>The file.</summary>
    public ILogFile File { get; }

    /// <summary>The number of the segment.</summary>
    public long Number { get; }

    /// <summary>A random number for this use of the file, which all checksums in it cover.</summary>
    public ulong Salt { get; }

    /// <summary>The first segment that the log had when this one was made.</summary>
    public long First { get; }

    /// <summary>The offset where the frames of the segment before end; 0: this is the first one.</summary>
    public long PreviousEnd { get; }

    /// <summary>The offset where the frames end.</summary>
    public long End { get; set; }

    /// <summary>The bytes of those records that are still needed.</summary>
    public long LiveBytes { get; set; }

    /// <summary>The ordinal of an event with tags, by the place where it is first written: higher than any before it in the log.</summary>
    /// <param name="frame">The offset of its frame.</param>
    /// <param name="record">The offset of its record in the frame's body.</param>
    public long OrdinalOf(long frame, int record) => (Number << 32) + frame + record; // no segment has 4 GiB

    /// <summary>A segment's file name.</summary>
    public static string NameOf(long number) => number.ToString("D16", CultureInfo.InvariantCulture) + Ending;

    /// <summary>The number of the segment with a file name; null where the name is not a segment's.</summary>
    public static long? NumberOf(string name) =>
        name.EndsWith(Ending, StringComparison.Ordinal)
            && long.TryParse(name.AsSpan(0, name.Length - Ending.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && name == NameOf(number) ? number : null;

    /// <summary>Makes a file a segment: writes a head and an empty mark, and syncs them. Older bytes in the file stop to count.</summary>
    public static Segment Write(string path, ILogFile file, long number, ulong salt, long first, long previousEnd)
    {
        var page = new byte[FramesAt];
        Magic.CopyTo(page);
        BinaryPrimitives.WriteInt32LittleEndian(page.AsSpan(8), Version);
        BinaryPrimitives.WriteInt64LittleEndian(page.AsSpan(16), number);
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(24), salt);
        BinaryPrimitives.WriteInt64LittleEndian(page.AsSpan(32), file.Length);
        BinaryPrimitives.WriteInt64LittleEndian(page.AsSpan(40), first);
        BinaryPrimitives.WriteInt64LittleEndian(page.AsSpan(48), previousEnd);
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(56), XxHash3.HashToUInt64(page.AsSpan(0, 56)));
        file.Write(page, 0);
        file.Sync();
        return new Segment(path, file, number, salt, first, previousEnd);
    }

    /// <summary>Reads the head of a file that has a segment's name.</summary>
    /// <exception cref="LogCorruptException">The file is not this segment, or not all of it.</exception>
    public static Segment Read(string path, ILogFile file, long number)
    {
        var head = new byte[HeadSize];
        if (file.Length < FramesAt) throw new LogCorruptException(path, file.Length, "the file is truncated");
        file.Read(head, 0);
        if (!head.AsSpan(0, 8).SequenceEqual(Magic)
            || BinaryPrimitives.ReadUInt64LittleEndian(head.AsSpan(56)) != XxHash3.HashToUInt64(head.AsSpan(0, 56)))
            throw new LogCorruptException(path, 0, "checksum mismatch in the header");
        if (BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(8)) is var version and not Version)
            throw new LogCorruptException(path, 8,
                $"unsupported format version {version}: a newer release may have written it", isNewer: true);
        if (BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(16)) is var found && found != number)
            throw new LogCorruptException(path, 16, $"its header is that of segment {found}");
        var size = BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(32));
        if (file.Length != size)
            throw new LogCorruptException(path, Math.Min(file.Length, size), $"expected {size} bytes, found {file.Length}");
        return new Segment(path, file, number, BinaryPrimitives.ReadUInt64LittleEndian(head.AsSpan(24)),
            BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(40)), BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(48)));
    }

    /// <summary>Marks that all frames up to <see cref="End"/> are on disk. The mark itself is not synced.</summary>
    /// <param name="isClosed">Whether there is a next segment.</param>
    public void WriteMark(bool isClosed)
    {
        Span<byte> mark = stackalloc byte[MarkSize];
        BinaryPrimitives.WriteInt64LittleEndian(mark, End);
        BinaryPrimitives.WriteInt64LittleEndian(mark[8..], isClosed ? 1 : 0);
        BinaryPrimitives.WriteUInt64LittleEndian(mark[16..], XxHash3.HashToUInt64(mark[..16], (long)Salt));
        File.Write(mark, MarkAt);
    }

    /// <summary>Reads the mark: up to where all was synced, and whether there was a next segment.</summary>
    public (long End, bool IsClosed) ReadMark()
    {
        Span<byte> mark = stackalloc byte[MarkSize];
        File.Read(mark, MarkAt);
        return BinaryPrimitives.ReadUInt64LittleEndian(mark[16..]) == XxHash3.HashToUInt64(mark[..16], (long)Salt)
            ? (BinaryPrimitives.ReadInt64LittleEndian(mark), mark[8] == 1)
            : (FramesAt, false);
    }

    /// <inheritdoc/>
    public void Dispose() => File.Dispose();
}
