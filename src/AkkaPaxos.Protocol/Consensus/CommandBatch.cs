using System.Text;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The protobuf encoding of a batch of commands (consensus.proto, Value), which the messages that carry commands share.
/// </summary>
/// <remarks>
/// The encoding is written and read by hand, as every command passes it several times on each node. Generated code would make three objects
/// of each command, and copy its operation. A decoded command is a part of the encoding.
/// </remarks>
internal static class CommandBatch
{
    private const int VarintBits = 7;

    // A tag stands before each field: its number and wire type, in a single byte here.
    private const byte CommandTag = 1 << 3 | Bytes; // of the batch
    private const byte TracedTag = 3 << 3 | Varint; // of the batch
    private const byte ClientTag = 1 << 3 | Varint; // these of a command
    private const byte SequenceTag = 2 << 3 | Varint;
    private const byte OldestTag = 3 << 3 | Varint;
    private const byte OperationTag = 4 << 3 | Bytes;
    private const byte TraceTag = 5 << 3 | Bytes;
    private const byte EpochTag = 6 << 3 | Varint;
    private const byte DistanceTag = 7 << 3 | Varint;
    private const byte ResultLimitTag = 8 << 3 | Varint;

    // Every traceparent of W3C's version 00 has so many characters, all of them ASCII.
    private const int TraceLength = 55;

    // Wire types.
    private const byte Varint = 0;
    private const byte Fixed64 = 1;
    private const byte Bytes = 2;
    private const byte Fixed32 = 5;

    /// <summary>The encoding of <paramref name="commands"/>, in their order.</summary>
    /// <param name="commands">The commands.</param>
    /// <param name="headroom">Bytes to leave uninitialized before the encoding.</param>
    public static byte[] Encode(IReadOnlyList<Command> commands, int headroom = 0)
    {
        var encoded = GC.AllocateUninitializedArray<byte>(checked(headroom + SizeOf(commands)));
        WriteTo(encoded.AsSpan(headroom), commands);
        return encoded;
    }

    /// <summary>The size of the encoding of <paramref name="commands"/>.</summary>
    public static int SizeOf(IReadOnlyList<Command> commands)
    {
        var (size, isTraced) = (0, false);
        for (var i = 0; i < commands.Count; i++)
        {
            var command = commands[i];
            var length = SizeOf(command);
            size = checked(size + 1 + SizeOf((ulong)length) + length);
            isTraced |= command.Trace is not null;
        }
        return isTraced ? checked(size + 2) : size;
    }

    /// <summary>Encodes commands into a buffer of their size.</summary>
    public static void WriteTo(Span<byte> rest, IReadOnlyList<Command> commands)
    {
        if (commands.Any(command => command.Trace is not null)) Write(ref rest, TracedTag, 1);
        for (var i = 0; i < commands.Count; i++) Write(ref rest, commands[i]);
    }

    private static int SizeOf(Command command) => checked(
        SizeOfNumber(command.Client) + SizeOfNumber(command.Sequence) + SizeOfNumber(command.Oldest) + SizeOfNumber(command.Epoch)
        + SizeOfNumber(DistanceOf(command)) + SizeOfNumber(command.ResultLimit)
        + (command.Operation.IsEmpty ? 0 : 1 + SizeOf((ulong)command.Operation.Length) + command.Operation.Length)
        + (command.Trace is null ? 0 : 2 + TraceLength));

    private static long DistanceOf(Command command) => (command.Sequence - command.After) ?? 0;

    // Like protobuf, it leaves out a field that has its default.
    private static int SizeOfNumber(long number) => number == 0 ? 0 : 1 + SizeOf((ulong)number);

    private static int SizeOf(ulong number)
    {
        var size = 1;
        while ((number >>= VarintBits) != 0) size++;
        return size;
    }

    private static void Write(ref Span<byte> rest, Command command)
    {
        Write(ref rest, CommandTag, (ulong)SizeOf(command));
        WriteNumber(ref rest, ClientTag, command.Client);
        WriteNumber(ref rest, SequenceTag, command.Sequence);
        WriteNumber(ref rest, OldestTag, command.Oldest);
        if (!command.Operation.IsEmpty)
        {
            Write(ref rest, OperationTag, (ulong)command.Operation.Length);
            command.Operation.Span.CopyTo(rest);
            rest = rest[command.Operation.Length..];
        }
        WriteNumber(ref rest, EpochTag, command.Epoch);
        WriteNumber(ref rest, DistanceTag, DistanceOf(command));
        WriteNumber(ref rest, ResultLimitTag, command.ResultLimit);
        if (command.Trace is null) return;
        Write(ref rest, TraceTag, TraceLength);
        Encoding.ASCII.GetBytes(command.Trace, rest);
        rest = rest[TraceLength..];
    }

    private static void WriteNumber(ref Span<byte> rest, byte tag, long number)
    {
        if (number != 0) Write(ref rest, tag, (ulong)number);
    }

    private static void Write(ref Span<byte> rest, byte tag, ulong number)
    {
        rest[0] = tag;
        var at = 1;
        for (; number > 0x7f; number >>= VarintBits) rest[at++] = (byte)(number | 0x80);
        rest[at++] = (byte)number;
        rest = rest[at..];
    }

    /// <summary>Whether somebody traces one of the commands that were encoded.</summary>
    public static bool IsTraced(ReadOnlySpan<byte> encoded) => !encoded.IsEmpty && encoded[0] == TracedTag;

    /// <summary>The commands that were encoded; fields of later versions are skipped.</summary>
    /// <param name="encoded">What <see cref="Encode"/> made. It must not change: the commands' operations are parts of it.</param>
    /// <exception cref="FormatException">The bytes are no such encoding.</exception>
    public static Command[] Decode(ReadOnlyMemory<byte> encoded)
    {
        var commands = new Command[Count(encoded.Span)];
        var span = encoded.Span;
        var (at, found) = (0, 0);
        while (at < span.Length)
        {
            if (!IsNext(span, ref at, CommandTag)) continue;
            var length = Length(span, ref at);
            commands[found++] = Command(encoded.Slice(at, length));
            at += length;
        }
        return commands;
    }

    /// <summary>The encoded size of the largest command; 0 if there is none.</summary>
    public static int LargestIn(ReadOnlySpan<byte> encoded)
    {
        var (at, largest) = (0, 0);
        while (at < encoded.Length)
        {
            if (!IsNext(encoded, ref at, CommandTag)) continue;
            var length = Length(encoded, ref at);
            largest = Math.Max(largest, length);
            at += length;
        }
        return largest;
    }

    private static int Count(ReadOnlySpan<byte> span)
    {
        var (at, count) = (0, 0);
        while (at < span.Length)
        {
            if (!IsNext(span, ref at, CommandTag)) continue;
            count++;
            Skip(span, ref at, CommandTag);
        }
        return count;
    }

    private static Command Command(ReadOnlyMemory<byte> encoded)
    {
        var (client, sequence, oldest, epoch, operation) = (0L, 0L, 0L, 0L, ReadOnlyMemory<byte>.Empty);
        var distance = 0L;
        var resultLimit = 0;
        string? trace = null;
        var span = encoded.Span;
        var at = 0;
        while (at < span.Length)
        {
            switch (Number(span, ref at))
            {
                case ClientTag: client = (long)Number(span, ref at); break;
                case SequenceTag: sequence = (long)Number(span, ref at); break;
                case OldestTag: oldest = (long)Number(span, ref at); break;
                case EpochTag: epoch = (long)Number(span, ref at); break;
                case DistanceTag: distance = (long)Number(span, ref at); break;
                case ResultLimitTag: resultLimit = (int)Number(span, ref at); break;
                case OperationTag:
                    var length = Length(span, ref at);
                    operation = encoded.Slice(at, length);
                    at += length;
                    break;
                case TraceTag:
                    var characters = Length(span, ref at);
                    if (characters == TraceLength) trace = Encoding.ASCII.GetString(span.Slice(at, characters));
                    at += characters;
                    break;
                case var tag: Skip(span, ref at, tag); break;
            }
        }
        var after = distance > 0 ? sequence - distance : (long?)null;
        return new Command(client, sequence, oldest, operation) { Epoch = epoch, After = after, ResultLimit = resultLimit, Trace = trace };
    }

    /// <summary>Whether the field that comes is this one; skips it otherwise.</summary>
    private static bool IsNext(ReadOnlySpan<byte> span, ref int at, byte tag)
    {
        var next = Number(span, ref at);
        if (next == tag) return true;
        Skip(span, ref at, next);
        return false;
    }

    private static void Skip(ReadOnlySpan<byte> span, ref int at, ulong tag)
    {
        if (tag >> 3 is 0 or > uint.MaxValue >> 3) throw new FormatException("invalid field number");
        switch ((byte)(tag & 7))
        {
            case Varint: Number(span, ref at); break;
            case Fixed64: at += Within(span, at, sizeof(ulong)); break;
            case Fixed32: at += Within(span, at, sizeof(uint)); break;
            case Bytes:
                var length = Length(span, ref at); // which moves on, too
                at += length;
                break;
            default: throw new FormatException("unknown field type");
        }
    }

    private static int Length(ReadOnlySpan<byte> span, ref int at)
    {
        var length = Number(span, ref at);
        return Within(span, at, length);
    }

    private static int Within(ReadOnlySpan<byte> span, int at, ulong length) =>
        length <= (ulong)(span.Length - at) ? (int)length : throw new FormatException("truncated field");

    private static ulong Number(ReadOnlySpan<byte> span, ref int at)
    {
        var number = 0UL;
        for (var shift = 0; shift < 64; shift += VarintBits)
        {
            if (at == span.Length) throw new FormatException("truncated number");
            var next = span[at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return number;
        }
        throw new FormatException("a number has more than 64 bits");
    }
}
