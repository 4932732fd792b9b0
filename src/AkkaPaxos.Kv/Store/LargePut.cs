using System.Runtime.InteropServices;
using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>Decodes a put whose value fills almost all of its slot, so that the store shares the value with the log.</summary>
/// <remarks>A smaller value is copied, because it would keep the whole slot in memory.</remarks>
internal static class LargePut
{
    private const int MinBytes = 16 << 10;
    private const int MaxOtherBytes = 1 << 10;

    /// <summary>The operation; null if it is not such a put, or is invalid.</summary>
    /// <param name="operation">A part of a slot's value, which never changes.</param>
    public static Operation? TryDecode(ReadOnlyMemory<byte> operation)
    {
        if (operation.Length < MinBytes || !MemoryMarshal.TryGetArray(operation, out var slot)) return null;
        if (!TryTake(ref operation, Operation.PutFieldNumber, out var put) || !TryTake(ref put, PutRequest.KeyFieldNumber, out var key)
            || !TryTake(ref put, PutRequest.ValueFieldNumber, out var value) || slot.Array!.Length - value.Length > MaxOtherBytes)
            return null;
        var decoded = new Operation { Put = new() { Key = ByteString.CopyFrom(key.Span), Value = UnsafeByteOperations.UnsafeWrap(value) } };
        try
        {
            decoded.Put.MergeFrom(put.Span);
            decoded.MergeFrom(operation.Span);
            return decoded;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Removes the first field from a message, if it has this number and a length below 256 MiB.</summary>
    private static bool TryTake(ref ReadOnlyMemory<byte> message, int number, out ReadOnlyMemory<byte> field)
    {
        field = default;
        var bytes = message.Span;
        if (bytes.IsEmpty || bytes[0] != WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited)) return false;
        for (int at = 1, length = 0; at <= 4 && at < bytes.Length; at++)
        {
            length |= (bytes[at] & 0x7f) << (7 * (at - 1));
            if (bytes[at] >= 0x80) continue;
            if (length > bytes.Length - at - 1) return false;
            field = message.Slice(at + 1, length);
            message = message[(at + 1 + length)..];
            return true;
        }
        return false;
    }
}
