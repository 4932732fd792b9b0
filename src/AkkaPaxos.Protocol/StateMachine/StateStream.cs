using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// The format of a snapshot, on disk, on its way to another node, and in a file: the parts of a state as one stream of bytes, cut into
/// chunks. Neither its writer nor its reader holds more than a part and a chunk.
/// </summary>
/// <remarks>
/// <code>0 | length, part | length, part | ... | -1 | XXH128 of all before it</code>
/// Lengths are 4 bytes, little-endian.
/// </remarks>
internal static class StateStream
{
    /// <summary>Bytes of the checksum at its end.</summary>
    public const int ChecksumSize = 16;

    /// <summary>The first byte of every stream.</summary>
    public const byte Parts = 0;

    /// <summary>Stands behind the last part, in the place of another length.</summary>
    public const int End = -1;

    /// <summary>The bytes of the stream of some parts.</summary>
    public static int SizeOf(IEnumerable<ReadOnlyMemory<byte>> parts) =>
        1 + parts.Sum(part => sizeof(int) + part.Length) + sizeof(int) + ChecksumSize;

    /// <summary>The stream, made while it is read.</summary>
    /// <param name="parts">The parts; each may be overwritten once the next one is asked for.</param>
    /// <param name="chunkBytes">Bytes of each chunk but the last.</param>
    /// <param name="reusesBuffer">Whether each chunk is overwritten by the next one. Otherwise the chunks never change.</param>
    public static IEnumerable<ReadOnlyMemory<byte>> Chunks(IEnumerable<ReadOnlyMemory<byte>> parts, int chunkBytes,
        bool reusesBuffer = false)
    {
        // A whole chunk is a large object, so frequent snapshots of small states would cause full garbage collections.
        var (chunk, used, hash) = (new byte[Math.Min(chunkBytes, 16 << 10)], 0, new XxHash128());
        foreach (var piece in Pieces(parts, hash))
            for (var rest = piece; !rest.IsEmpty;)
            {
                if (used == chunkBytes)
                {
                    yield return chunk;
                    (chunk, used) = (reusesBuffer ? chunk : new byte[chunkBytes], 0);
                }
                var taken = rest[..Math.Min(rest.Length, chunkBytes - used)];
                if (used + taken.Length > chunk.Length) Array.Resize(ref chunk, chunkBytes);
                taken.CopyTo(chunk.AsMemory(used));
                used += taken.Length;
                rest = rest[taken.Length..];
            }
        yield return chunk.AsMemory(0, used);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Pieces(IEnumerable<ReadOnlyMemory<byte>> parts, XxHash128 hash)
    {
        yield return Hashed(new[] { Parts });
        foreach (var part in parts)
        {
            yield return Hashed(Length(part.Length));
            yield return Hashed(part);
        }
        yield return Hashed(Length(End));
        yield return hash.GetCurrentHash();

        ReadOnlyMemory<byte> Hashed(ReadOnlyMemory<byte> bytes)
        {
            hash.Append(bytes.Span);
            return bytes;
        }
    }

    private static byte[] Length(int length)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, length);
        return bytes;
    }
}

/// <summary>Compares a stream with the checksum at its end, while it comes.</summary>
/// <param name="size">Its bytes.</param>
internal sealed class StateStreamCheck(long size)
{
    private readonly XxHash128 _hash = new();
    private readonly List<byte> _end = [];
    private long _read;

    /// <summary>Whether all has come, and is as it was made.</summary>
    public bool IsRight => _read == size && Checksum.AsSpan().SequenceEqual(_end.ToArray());

    /// <summary>XXH128 of what has come, without the checksum at the end.</summary>
    public byte[] Checksum => _hash.GetCurrentHash();

    /// <summary>Takes the next bytes.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        var hashed = (int)Math.Clamp(size - StateStream.ChecksumSize - _read, 0, bytes.Length);
        _hash.Append(bytes[..hashed]);
        if (_end.Count < StateStream.ChecksumSize) _end.AddRange(bytes[hashed..]);
        _read += bytes.Length;
    }
}

/// <summary>Gives back the parts of a stream as its bytes come.</summary>
/// <param name="size">Its bytes.</param>
/// <param name="part">Takes each part, in order; it is overwritten afterwards.</param>
internal sealed class StateStreamReader(long size, Action<ReadOnlyMemory<byte>> part)
{
    private enum Next
    {
        Form,
        Length,
        Part,
        Nothing,
    }

    private Next _next;
    private int _wanted;
    private byte[] _buffer = []; // what has come of what is next
    private int _has;
    private long _left = size;

    /// <summary>Whether the last part has been given.</summary>
    public bool IsWhole => _next == Next.Nothing;

    /// <summary>Takes the next bytes.</summary>
    /// <exception cref="FormatException">They belong to no such stream.</exception>
    public void Add(ReadOnlyMemory<byte> bytes)
    {
        if (_next == Next.Form && !bytes.IsEmpty)
        {
            if (bytes.Span[0] != StateStream.Parts) throw new FormatException("the snapshot has an invalid header");
            (bytes, _left) = (bytes[1..], _left - 1);
            Expect(Next.Length, sizeof(int));
        }
        while (!bytes.IsEmpty && !IsWhole)
        {
            var taken = bytes[..Math.Min(bytes.Length, _wanted - _has)];
            (bytes, _left) = (bytes[taken.Length..], _left - taken.Length);
            if (taken.Length == _wanted) // nothing is copied where all is there
            {
                Take(taken);
                continue;
            }
            if (_buffer.Length < _wanted) _buffer = new byte[_wanted];
            taken.CopyTo(_buffer.AsMemory(_has));
            _has += taken.Length;
            if (_has == _wanted) Take(_buffer.AsMemory(0, _wanted));
        }
    }

    private void Take(ReadOnlyMemory<byte> whole)
    {
        _has = 0;
        if (_next == Next.Length)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(whole.Span);
            if (length > 0) Expect(Next.Part, length);
            else if (length == 0) part(default);
            else if (length == StateStream.End) _next = Next.Nothing;
            else throw new FormatException($"a snapshot part has the invalid length {length}");
            return;
        }
        part(whole);
        Expect(Next.Length, sizeof(int));
    }

    private void Expect(Next next, long bytes)
    {
        if (bytes > Math.Min(_left, Array.MaxLength))
            throw new FormatException($"a snapshot part has {bytes} bytes, but only {_left} remain");
        (_next, _wanted) = (next, (int)bytes);
    }
}
