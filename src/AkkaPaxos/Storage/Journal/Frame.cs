using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaPaxos.Journal;

/// <summary>
/// The format of records in a segment. A frame is what one write and one sync put on disk: after a crash it is there as a whole or not at
/// all. So records that belong together go into one frame.
/// </summary>
/// <remarks>
/// <code>
/// frame  = length of the body (4) | check of the length (4) | checksum of the body (8) | body | zeros up to a multiple of 8
/// body   = record* (3 0)*                                                               padding up to the end of a block
/// record = 1 id number time serializer manifest event-manifest writer length payload    an event
///        | 2 id to highest                                                              a deletion
///        | 3 first                                                                      earlier segments are gone
///        | 4 (as 1) ordinal count tag*                                                  an event with tags; each is a text
/// text   = 0 length UTF-8    one that is new in this frame
///        | n                 the n-th of this frame
/// </code>
/// Numbers in the head are little-endian; those in records are varints, with seven bits a byte.
/// <para>
/// The ordinal of an event with tags is its offset in queries by tag. It is the place where the event was first written
/// (<see cref="Segment.OrdinalOf"/>), so ordinals grow with the log and none is used twice. 0 stands for the place of the record itself; a
/// record that was copied to the end of the log says where it stood first.
/// </para>
/// <para>
/// Both checks cover the segment's salt and the frame's offset. So a frame counts only in its segment and at its place: one that an earlier
/// use of the file left does not count, nor do bytes that a client sent to look like a frame. The checksum is XXH3, which is as fast as
/// memory. It has 64 bits, as behind the end of the log every eighth offset is tried, millions of them, which is too many for 32 bits. A
/// CRC would find every error of a few bits for certain; the records of AkkaPaxos have one of their own.
/// </para>
/// </remarks>
internal static class Frame
{
    /// <summary>The size of a frame's head in bytes.</summary>
    public const int HeadSize = 16;

    /// <summary>Every frame begins at a multiple of this.</summary>
    public const int Alignment = 8;

    /// <summary>The record that pads a frame: no segments are gone.</summary>
    public static ReadOnlySpan<byte> Padding => [3, 0];

    /// <summary>The whole size of a frame.</summary>
    /// <param name="body">The size of its body.</param>
    public static long SizeOf(long body) => (HeadSize + body + Alignment - 1) / Alignment * Alignment;

    /// <summary>Writes a frame's head in front of its body.</summary>
    /// <param name="frame">Room for the head, and then the body.</param>
    /// <param name="salt">The segment's salt.</param>
    /// <param name="at">The offset where the frame will stand.</param>
    public static void Seal(Span<byte> frame, ulong salt, long at)
    {
        var length = frame.Length - HeadSize;
        BinaryPrimitives.WriteInt32LittleEndian(frame, length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], CheckOf(length, salt, at));
        BinaryPrimitives.WriteUInt64LittleEndian(frame[8..], ChecksumOf(frame[HeadSize..], salt, at));
    }

    /// <summary>Whether some bytes are a frame's head, and how long the frame's body is.</summary>
    /// <param name="head">The bytes.</param>
    /// <param name="salt">The segment's salt.</param>
    /// <param name="at">The offset where they stand.</param>
    /// <param name="end">The offset where the file ends.</param>
    /// <param name="length">The size of the body.</param>
    public static bool HasHead(ReadOnlySpan<byte> head, ulong salt, long at, long end, out int length)
    {
        length = BinaryPrimitives.ReadInt32LittleEndian(head);
        return length > 0 && at + HeadSize + length <= end
            && BinaryPrimitives.ReadUInt32LittleEndian(head[4..]) == CheckOf(length, salt, at);
    }

    /// <summary>Whether a body is the one that the frame's head was written for.</summary>
    public static bool HasBody(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, ulong salt, long at) =>
        BinaryPrimitives.ReadUInt64LittleEndian(head[8..]) == ChecksumOf(body, salt, at);

    private static uint CheckOf(int length, ulong salt, long at)
    {
        Span<byte> bytes = stackalloc byte[12];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, at);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], length);
        return (uint)XxHash3.HashToUInt64(bytes, (long)salt);
    }

    private static ulong ChecksumOf(ReadOnlySpan<byte> body, ulong salt, long at) => XxHash3.HashToUInt64(body, unchecked((long)salt + at));
}
