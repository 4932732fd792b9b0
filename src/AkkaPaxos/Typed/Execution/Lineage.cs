using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Derives the ids of a command's messages, timers and effects from the command's own.</summary>
/// <remarks>
/// Invariant: work that runs again after a restore gives the same ids, although its slot and time differ. Items are numbered per kind and
/// target, and effects per content, so that one that is now left out does not pass its id on to another (X3).
/// </remarks>
/// <param name="own">The command's id.</param>
/// <param name="runner">The class and entity that execute it.</param>
internal sealed class Lineage(ByteString own, string runner)
{
    private const int Size = 16;
    private const int MaxOnStack = 256;

    // Most commands use one label, and need no dictionary.
    private string? _firstLabel;
    private int _firstCount;
    private Dictionary<string, int>? _otherCounts;

    /// <summary>The id of accepted work; null for a caller's command, and for an onFailure command from revision 1.</summary>
    public static ByteString? Of(Call call, ReadOnlySpan<byte> operation) => call switch
    {
        { Lineage.IsEmpty: false } => call.Lineage,
        { Envelope: { } envelope } => Derive([], FormattableString.Invariant($"{envelope.Source} {envelope.Epoch} {envelope.Sequence}")),
        { Timer.Length: > 0 } => Derive(operation, ""),
        _ => null,
    };

    /// <summary>At most the bytes that an id adds to a call. They do not count towards its limit, which revision 1 has set.</summary>
    public static int StoredSize(Call call) => (call.Lineage.IsEmpty ? 0 : Size + 4) + (call.HasContentIds ? 3 : 0);

    public static ByteString Derive(ReadOnlySpan<byte> parent, string label)
    {
        var length = parent.Length + Encoding.UTF8.GetByteCount(label);
        var input = length <= MaxOnStack ? stackalloc byte[length] : new byte[length];
        parent.CopyTo(input);
        Encoding.UTF8.GetBytes(label, input[parent.Length..]);
        return Bytes(XxHash128.HashToUInt128(input));
    }

    public static ByteString Bytes(UInt128 id)
    {
        Span<byte> bytes = stackalloc byte[Size];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        return ByteString.CopyFrom(bytes);
    }

    /// <summary>An id as a version 8 GUID.</summary>
    public static Guid AsGuid(ByteString id)
    {
        var bytes = id.ToByteArray();
        (bytes[6], bytes[8]) = ((byte)(bytes[6] & 0x0F | 0x80), (byte)(bytes[8] & 0x3F | 0x80));
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>The id of the next item with a label.</summary>
    public ByteString Next(string label)
    {
        var number = label == (_firstLabel ??= label) ? ++_firstCount
            : ++CollectionsMarshal.GetValueRefOrAddDefault(_otherCounts ??= [], label, out _);
        return Derive(own.Span,
            string.Create(CultureInfo.InvariantCulture, stackalloc char[MaxOnStack], $"{number} {runner.Length} {runner} {label}"));
    }
}
