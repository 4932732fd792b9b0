using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>Decodes a put, or a transaction whose success branch is one put, without copying the value.</summary>
/// <remarks>
/// Invariant: the result equals that of protobuf's parser, which earlier releases use. So this only cuts the value out, and lets that
/// parser decode the rest.
/// </remarks>
internal static class SharingParser
{
    private const int MinValueBytes = 128; // a smaller value is hardly larger than the rest of its command
    private const int MaxOtherBytes = 1 << 10;
    private const int MaxLengthBytes = 4;
    private const int MaxVarintBytes = 10;

    private static readonly int[] InPut = [Operation.PutFieldNumber, PutRequest.ValueFieldNumber];
    private static readonly int[] InTxn =
        [Operation.TxnFieldNumber, TxnRequest.SuccessFieldNumber, RequestOp.RequestPutFieldNumber, PutRequest.ValueFieldNumber];

    /// <summary>The offsets of a length-delimited field's length, and of the start and end of its content.</summary>
    private readonly record struct Field(int LengthAt, int Start, int End);

    /// <summary>The operation; null if it has another form, or is invalid.</summary>
    /// <param name="operation">Bytes that never change.</param>
    public static Operation? TryDecode(ReadOnlyMemory<byte> operation)
    {
        var bytes = operation.Span;
        if (bytes.Length < MinValueBytes) return null;
        var path = WireFormat.GetTagFieldNumber(bytes[0]) == Operation.PutFieldNumber ? InPut : InTxn;
        Span<Field> fields = stackalloc Field[path.Length];
        var value = new Field(0, 0, bytes.Length);
        for (var i = 0; i < path.Length; i++)
        {
            if (FindSingle(bytes[..value.End], value.Start, path[i]) is not { } inner) return null;
            fields[i] = value = inner;
        }
        var length = value.End - value.Start;
        if (length < MinValueBytes || bytes.Length - length > MaxOtherBytes) return null;

        Span<byte> rest = stackalloc byte[bytes.Length - length];
        bytes[..value.Start].CopyTo(rest);
        bytes[value.End..].CopyTo(rest[value.Start..]);
        foreach (var field in fields) WritePaddedVarint(rest[field.LengthAt..field.Start], field.End - field.Start - length);
        try
        {
            var decoded = Operation.Parser.ParseFrom(rest);
            // A later member of a oneof may have replaced it.
            if ((path == InPut ? decoded.Put : decoded.Txn?.Success[0].RequestPut) is not { } put) return null;
            put.Value = UnsafeByteOperations.UnsafeWrap(operation[value.Start..value.End]);
            return decoded;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Finds a field that occurs exactly once, in a message that has only varints and length-delimited fields.</summary>
    private static Field? FindSingle(ReadOnlySpan<byte> message, int at, int number)
    {
        Field? found = null;
        while (at < message.Length)
        {
            if (!TryReadVarint(message, ref at, MaxLengthBytes, out var tag)) return null;
            var (type, lengthAt) = (WireFormat.GetTagWireType((uint)tag), at);
            if (type == WireFormat.WireType.Varint && TryReadVarint(message, ref at, MaxVarintBytes, out _)) continue;
            if (type != WireFormat.WireType.LengthDelimited || !TryReadVarint(message, ref at, MaxLengthBytes, out var length)
                || length > message.Length - at) return null;
            if (WireFormat.GetTagFieldNumber((uint)tag) == number)
            {
                if (found is not null) return null;
                found = new(lengthAt, at, at + (int)length);
            }
            at += (int)length;
        }
        return found;
    }

    private static bool TryReadVarint(ReadOnlySpan<byte> bytes, ref int at, int maxBytes, out long number)
    {
        number = 0;
        for (var i = 0; i < maxBytes && at < bytes.Length; i++)
        {
            number |= (bytes[at] & 0x7fL) << (7 * i);
            if (bytes[at++] < 0x80) return true;
        }
        return false;
    }

    private static void WritePaddedVarint(Span<byte> to, int number)
    {
        for (var i = 0; i < to.Length; i++) to[i] = (byte)((number >> (7 * i)) | 0x80);
        to[^1] &= 0x7f;
    }
}
