using System.Buffers.Binary;
using System.Text;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Wire;

/// <summary>
/// Writes a record of a journal with a checksum, as a disk may give back something else than it was given ("Paxos Made Live", 5.1). A
/// flipped bit could read as another ballot or value, and the acceptor would break its promise.
/// </summary>
/// <remarks>
/// <code>protobuf | 0 | CRC-32C of the manifest, the protobuf and the 0, little-endian</code>
/// The checksum covers the manifest, so that no record reads as one of another type.
/// </remarks>
internal sealed record RecordCodec : Codec
{
    private const int ChecksumSize = sizeof(uint);
    private readonly uint _manifestCrc; // every record's checksum goes on from here

    /// <summary>Adds a checksum to what <paramref name="bare"/> writes, under version 2 of its manifest.</summary>
    public RecordCodec(Codec bare) : base(bare)
    {
        Manifest = bare.Manifest.Replace("/1", "/2");
        _manifestCrc = Crc32C.Append(uint.MaxValue, Encoding.UTF8.GetBytes(Manifest));
    }

    /// <inheritdoc/>
    public override IEncoding Prepare(object o) => new Checksummed(this, ToForm(o));

    private sealed class Checksummed(RecordCodec codec, WireForm form) : IEncoding
    {
        public int Size => form.Size + 1 + ChecksumSize;

        public void WriteTo(Span<byte> to)
        {
            form.WriteTo(to[..form.Size]);
            to[form.Size] = 0;
            BinaryPrimitives.WriteUInt32LittleEndian(to[^ChecksumSize..], codec.Checksum(to[..^ChecksumSize]));
        }
    }

    /// <inheritdoc/>
    /// <exception cref="CorruptRecordException">The bytes are not those that were written.</exception>
    public override object Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length <= ChecksumSize
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumSize..]) != Checksum(bytes[..^ChecksumSize]))
            throw new CorruptRecordException(
                $"a record of {bytes.Length} bytes with the manifest '{Manifest}' is corrupt: checksum mismatch");
        return base.Read(bytes[..^(1 + ChecksumSize)]);
    }

    private uint Checksum(ReadOnlySpan<byte> bytes) => ~Crc32C.Append(_manifestCrc, bytes);
}
