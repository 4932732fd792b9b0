using System.Buffers.Binary;

namespace AkkaPaxos.Node;

/// <summary>
/// Finds damage in SQLite's write-ahead log before SQLite opens it. SQLite takes the first frame with a wrong checksum for the log's end,
/// and silently drops all commits behind it, and with them promises of this node.
/// </summary>
/// <remarks>
/// Frames behind a broken one prove no damage by themselves. Those of one commit may reach the disk in any order, and others may be left
/// from a commit that was never whole. But each commit is synced before the next one begins (<c>synchronous = FULL</c>). So the broken
/// frame was whole once if a commit ends at or behind it and a later frame follows, whose checksum goes on from that commit. The format is
/// that of https://sqlite.org/fileformat2.html, section 4.
/// </remarks>
internal static class SqliteWal
{
    private const int HeadSize = 32, FrameHeadSize = 24;
    // The last bit says whether checksums are of big-endian words.
    private const uint Magic = 0x377f0682;

    /// <summary>Finds the first frame that was synced and has changed since.</summary>
    /// <param name="path">The log, which need not be there.</param>
    /// <returns>The frame's offset in bytes; null where no frame is broken.</returns>
    /// <exception cref="IOException">The log cannot be read.</exception>
    public static long? FindBroken(string path)
    {
        if (!File.Exists(path)) return null;
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 1 << 20);
        var head = new byte[HeadSize];
        // Such a log was never begun.
        if (file.ReadAtLeast(head, HeadSize, throwOnEndOfStream: false) < HeadSize || (Word(head, 0) & ~1u) != Magic) return null;
        var (isBigEndian, pageSize, salt) =
            ((Word(head, 0) & 1) == 1, (int)Word(head, 8), BinaryPrimitives.ReadUInt64BigEndian(head.AsSpan(16)));
        if (pageSize is < 512 or > 65536) return null;
        var sum = Add((0, 0), head.AsSpan(0, 24), isBigEndian);
        // The last of the three says whether the frame before ends a commit.
        var (frame, broken, hasEnded) = (new byte[FrameHeadSize + pageSize], (long?)null, false);
        for (long at = HeadSize; file.ReadAtLeast(frame, frame.Length, throwOnEndOfStream: false) == frame.Length; at += frame.Length)
        {
            // A frame with another salt is left from before the log was begun anew.
            var isOfThisLog = BinaryPrimitives.ReadUInt64BigEndian(frame.AsSpan(8)) == salt;
            var said = (Word(frame, 16), Word(frame, 20));
            var isNext = isOfThisLog && said == Add(Add(sum, frame.AsSpan(0, 8), isBigEndian), frame.AsSpan(FrameHeadSize), isBigEndian);
            if (broken is not null && hasEnded && isNext) return broken;
            if (!isNext) broken ??= at;
            (sum, hasEnded) = (said, isOfThisLog && Word(frame, 4) > 0);
        }
        return null;
    }

    private static uint Word(byte[] bytes, int at) => BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(at));

    private static (uint, uint) Add((uint First, uint Second) sum, ReadOnlySpan<byte> bytes, bool isBigEndian)
    {
        var (first, second) = sum;
        for (; !bytes.IsEmpty; bytes = bytes[8..])
        {
            var (a, b) = isBigEndian
                ? (BinaryPrimitives.ReadUInt32BigEndian(bytes), BinaryPrimitives.ReadUInt32BigEndian(bytes[4..]))
                : (BinaryPrimitives.ReadUInt32LittleEndian(bytes), BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]));
            unchecked
            {
                first += a + second;
                second += b + first;
            }
        }
        return (first, second);
    }
}
