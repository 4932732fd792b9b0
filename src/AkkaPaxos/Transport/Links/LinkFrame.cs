using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using AkkaPaxos.Wire;
using Google.Protobuf;

namespace AkkaPaxos.Links;

/// <summary>The other side of a link does not keep to the links' protocol, so the connection is closed.</summary>
/// <param name="message">What is wrong, in one line.</param>
internal sealed class LinkProtocolException(string message) : Exception(message);

/// <summary>
/// The format of a direct link. Each side sends the preface and its half of the introduction (links.proto), and then frames with messages.
/// Numbers are little-endian.
/// <code>
///   frame:   length of the body (4 bytes) | body      an empty body says only that the sender is there
///   message: length (1) manifest | length (2) receiver | length (2) sender | the message, as its manifest says
/// </code>
/// A receiver or sender that begins with a slash is a path in the actor system at that end; any other is a whole path. Without a sender the
/// text is empty.
/// </summary>
internal static class LinkFrame
{
    /// <summary>The size of the length in front of a body.</summary>
    public const int LengthBytes = 4;

    /// <summary>The largest body of an introduction.</summary>
    public const int MaxIntroduction = 4096;

    /// <summary>The first bytes of a connection: the protocol's name and version.</summary>
    public static ReadOnlySpan<byte> Preface => "AKPXLNK\u0001"u8;

    /// <summary>The size of a whole frame with a message.</summary>
    /// <param name="size">The size of the message.</param>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="target">The receiver.</param>
    /// <param name="sender">The sender; empty for nobody.</param>
    public static int SizeOf(int size, string manifest, string target, string sender) =>
        LengthBytes + 1 + Encoding.UTF8.GetByteCount(manifest)
            + 2 + Encoding.UTF8.GetByteCount(target) + 2 + Encoding.UTF8.GetByteCount(sender) + size;

    /// <summary>Appends a frame with a message.</summary>
    /// <param name="to">The buffer.</param>
    /// <param name="frame">The frame's size, by <see cref="SizeOf"/>.</param>
    /// <param name="form">The message.</param>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="target">The receiver.</param>
    /// <param name="sender">The sender; empty for nobody.</param>
    public static void Write(IBufferWriter<byte> to, int frame, WireForm form, string manifest, string target, string sender)
    {
        var span = to.GetSpan(frame)[..frame];
        BinaryPrimitives.WriteInt32LittleEndian(span, frame - LengthBytes);
        var rest = span[LengthBytes..];
        var length = Encoding.UTF8.GetBytes(manifest, rest[1..]);
        rest[0] = checked((byte)length);
        rest = rest[(1 + length)..];
        WriteText(ref rest, target);
        WriteText(ref rest, sender);
        form.WriteTo(rest);
        to.Advance(frame);
    }

    /// <summary>Appends the preface and this side's half of the introduction.</summary>
    public static void Introduce(IBufferWriter<byte> to, IMessage form)
    {
        to.Write(Preface);
        var size = form.CalculateSize();
        var span = to.GetSpan(LengthBytes + size)[..(LengthBytes + size)];
        BinaryPrimitives.WriteInt32LittleEndian(span, size);
        form.WriteTo(span[LengthBytes..]);
        to.Advance(span.Length);
    }

    /// <summary>Whether the received bytes start with the whole preface.</summary>
    /// <exception cref="LinkProtocolException">The other side speaks another protocol, or another version of this one.</exception>
    public static bool HasPreface(ReadOnlySpan<byte> received)
    {
        var start = received[..Math.Min(received.Length, Preface.Length)];
        if (!Preface.StartsWith(start))
            throw new LinkProtocolException(start.Length == Preface.Length && start[..^1].SequenceEqual(Preface[..^1])
                ? $"the peer uses link protocol version {start[^1]}, but this node uses version {Preface[^1]}"
                : "the peer does not use the AkkaPaxos link protocol");
        return start.Length == Preface.Length;
    }

    /// <summary>The size of the frame that the received bytes start with, or of its length while that is incomplete.</summary>
    /// <param name="received">The received bytes.</param>
    /// <param name="max">The largest body that is allowed.</param>
    /// <exception cref="LinkProtocolException">The frame's body is larger.</exception>
    public static long SizeOfNext(ReadOnlySpan<byte> received, int max)
    {
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(received, out var length)) return LengthBytes;
        if (length > max) throw new LinkProtocolException($"a frame of {length} bytes exceeds the limit of {max}");
        return LengthBytes + (long)length;
    }

    /// <summary>Takes a whole frame off the received bytes; false while there is none.</summary>
    /// <param name="buffer">The received bytes.</param>
    /// <param name="max">The largest body that is allowed.</param>
    /// <param name="body">The body of the frame.</param>
    /// <exception cref="LinkProtocolException">The frame's body is larger.</exception>
    public static bool TryTake(ref ReadOnlySequence<byte> buffer, int max, out ReadOnlySequence<byte> body)
    {
        body = default;
        if (buffer.Length < LengthBytes) return false;
        Span<byte> number = stackalloc byte[LengthBytes];
        buffer.Slice(0, LengthBytes).CopyTo(number);
        var size = SizeOfNext(number, max);
        if (buffer.Length < size) return false;
        body = buffer.Slice(LengthBytes, size - LengthBytes);
        buffer = buffer.Slice(body.End);
        return true;
    }

    /// <summary>Splits the body of a frame with a message.</summary>
    /// <exception cref="LinkProtocolException">The body ends too soon.</exception>
    public static void Split(
        ReadOnlySpan<byte> body, out ReadOnlySpan<byte> manifest, out ReadOnlySpan<byte> target,
        out ReadOnlySpan<byte> sender, out ReadOnlySpan<byte> message)
    {
        var rest = body;
        manifest = Take(ref rest, Take(ref rest, 1)[0]);
        target = Take(ref rest, BinaryPrimitives.ReadUInt16LittleEndian(Take(ref rest, 2)));
        sender = Take(ref rest, BinaryPrimitives.ReadUInt16LittleEndian(Take(ref rest, 2)));
        message = rest;
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int length)
    {
        if (rest.Length < length) throw new LinkProtocolException("a message is truncated");
        var taken = rest[..length];
        rest = rest[length..];
        return taken;
    }

    private static void WriteText(ref Span<byte> rest, string text)
    {
        var length = Encoding.UTF8.GetBytes(text, rest[2..]);
        BinaryPrimitives.WriteUInt16LittleEndian(rest, checked((ushort)length));
        rest = rest[(2 + length)..];
    }
}
