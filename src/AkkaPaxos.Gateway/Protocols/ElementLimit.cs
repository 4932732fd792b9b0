using System.Buffers;
using System.Text.Json;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace AkkaPaxos.Gateway;

/// <summary>
/// Counts the elements of a request's repeated fields before it is decoded, refuses too many, and takes room for the others. An element of
/// two bytes can take a hundred times that as objects, here and then on every replica.
/// </summary>
/// <remarks>Invariant: the count is at least that of the elements which the parser creates, even if the request is malformed.</remarks>
/// <param name="maxTxnOps">The limit of each list of a transaction. It does not bound the total, as nested transactions multiply.</param>
internal sealed class ElementLimit(int maxTxnOps)
{
    public const int MinLimit = KvRules.MaxElements;

    private const int BytesPerElement = 256; // an operation with an empty transaction, which is the largest
    private const int MaxDepth = 100; // of protobuf's parser
    private const int MaxVarintBytes = 10;

    private readonly long _limit = Math.Max(MinLimit, 3L * maxTxnOps);

    /// <summary>Admits a request that is encoded as protobuf.</summary>
    /// <exception cref="RpcException">It has too many elements.</exception>
    /// <exception cref="Node.OverloadedException">There is no room for them.</exception>
    public void AdmitProtobuf(in ReadOnlySequence<byte> request, MessageDescriptor type, CallBudget.Share room)
    {
        if (HasRepeatedField(type)) Admit(CountInProtobuf(request, type, MaxDepth), type, room);
    }

    /// <summary>Admits a request that is encoded as JSON.</summary>
    /// <inheritdoc cref="AdmitProtobuf"/>
    public void AdmitJson(in ReadOnlySequence<byte> request, MessageDescriptor type, CallBudget.Share room)
    {
        if (HasRepeatedField(type)) Admit(CountInJson(request), type, room);
    }

    private void Admit(long elements, MessageDescriptor type, CallBudget.Share room)
    {
        if (elements > _limit)
            throw type == TxnRequest.Descriptor
                ? Refusal.Of(StatusCode.InvalidArgument, KvErrors.TooManyOps().Message, KvRules.DescribeElementLimit(_limit))
                : Refusal.Invalid($"akkapaxos: the lists of a {type.Name} may have {_limit} elements; send fewer");
        if (elements > 0) room.TakeForRequest(elements * BytesPerElement);
    }

    // No unary request has a repeated field only in a nested message.
    private static bool HasRepeatedField(MessageDescriptor type)
    {
        var fields = type.Fields.InFieldNumberOrder();
        for (var i = 0; i < fields.Count; i++)
            if (fields[i].IsRepeated) return true;
        return false;
    }

    private long CountInJson(in ReadOnlySequence<byte> json)
    {
        var reader = new Utf8JsonReader(json, KvJson.ReaderOptions);
        var count = 0L;
        try
        {
            for (var previous = JsonTokenType.None; count <= _limit && reader.Read(); previous = reader.TokenType)
            {
                var beginsValue = reader.TokenType is not (JsonTokenType.PropertyName or JsonTokenType.EndObject or JsonTokenType.EndArray);
                if (beginsValue && previous != JsonTokenType.PropertyName && reader.CurrentDepth > 0) count++;
            }
        }
        catch (JsonException)
        {
            // The parser stops there too, and reports it.
        }
        return count;
    }

    private long CountInProtobuf(in ReadOnlySequence<byte> message, MessageDescriptor type, int depthLeft)
    {
        var reader = new SequenceReader<byte>(message);
        var count = 0L;
        while (count <= _limit && !reader.End)
        {
            var tag = ReadVarint(ref reader);
            var wireType = WireFormat.GetTagWireType(tag);
            if (wireType == WireFormat.WireType.Varint) ReadVarint(ref reader);
            long length = wireType switch
            {
                WireFormat.WireType.LengthDelimited => ReadVarint(ref reader),
                WireFormat.WireType.Fixed64 => sizeof(long),
                WireFormat.WireType.Fixed32 => sizeof(int),
                _ => 0,
            };
            length = Math.Min(length, reader.Remaining); // the parser decodes what there is of a truncated field before it fails
            if (wireType == WireFormat.WireType.LengthDelimited && type.FindFieldByNumber(WireFormat.GetTagFieldNumber(tag)) is { } field)
            {
                if (field.IsRepeated) count++;
                if (field.FieldType == FieldType.Message && depthLeft > 0)
                    count += CountInProtobuf(reader.UnreadSequence.Slice(0, length), field.MessageType, depthLeft - 1);
            }
            reader.Advance(length);
        }
        return count;
    }

    // Like protobuf's parser, this ignores the upper bits of a tag or a length.
    private static uint ReadVarint(ref SequenceReader<byte> reader)
    {
        var number = 0UL;
        for (var i = 0; i < MaxVarintBytes && reader.TryRead(out var next); i++)
        {
            number |= (next & 0x7fUL) << (7 * i);
            if (next < 0x80) break;
        }
        return (uint)number;
    }
}
