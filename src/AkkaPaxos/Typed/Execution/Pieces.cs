using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Cuts rows into pieces that fit into any request, and orders them by cursors.</summary>
/// <remarks>A cursor is a row's key, a byte 0 and an offset. Keys have no such byte, so cursors have the order of the pieces.</remarks>
internal static class Pieces
{
    /// <summary>The <see cref="Piece.Group"/> of a row that every new group gets.</summary>
    public const int AllGroups = -1;

    private const int MaxBytes = 16 << 10;

    /// <summary>The cursor after all rows.</summary>
    public static ByteString End { get; } = ByteString.CopyFrom(byte.MaxValue);

    public static IEnumerable<Piece> Of(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int group)
    {
        for (var offset = 0; offset < value.Length; offset += MaxBytes)
            yield return new()
            {
                Key = UnsafeByteOperations.UnsafeWrap(key),
                Value = UnsafeByteOperations.UnsafeWrap(value.Slice(offset, Math.Min(MaxBytes, value.Length - offset))),
                Offset = offset,
                HasMore = value.Length - offset > MaxBytes,
                Group = group,
            };
    }

    public static ByteString CursorOf(Piece piece) => CursorOf(piece.Key.Span, piece.Offset);

    public static ByteString CursorOf(ReadOnlySpan<byte> key, int offset) =>
        UnsafeByteOperations.UnsafeWrap(Keys.Join(key, [0], Keys.Number(offset)));

    /// <summary>The key and the offset of a cursor that is neither empty nor <see cref="End"/>.</summary>
    public static (ReadOnlyMemory<byte> Key, long Offset) Parse(ByteString cursor)
    {
        var length = cursor.Span.IndexOf((byte)0);
        var offset = cursor.Span[(length + 1)..];
        return (cursor.Memory[..length], Keys.ReadNumber(ref offset));
    }

    public static int Compare(ByteString cursor, ByteString other) => cursor.Span.SequenceCompareTo(other.Span);
}
