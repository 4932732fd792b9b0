using System.Buffers.Binary;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The epoch and time that a leader adds to a batch before proposing it. It is stored in the slot's value, so it is the same on every node,
/// after each restart, and under each later ballot.
/// </summary>
/// <param name="Epoch">That leader's ballot, as <see cref="Ballot.Epoch"/> has it.</param>
/// <param name="Time">The time by that leader's clock, to the millisecond.</param>
public readonly record struct Stamp(long Epoch, DateTimeOffset Time)
{
    /// <summary>Its encoding is this long, and begins with this byte: field 4 of consensus.proto, Value.</summary>
    internal const int Size = 2 + BodySize;

    /// <summary>See <see cref="Size"/>.</summary>
    internal const byte Tag = 4 << 3 | 2;

    private const int BodySize = 2 * (1 + sizeof(long));
    private const byte EpochTag = 1 << 3 | 1; // fixed64, so that a stamp can take the place of another one
    private const byte TimeTag = 2 << 3 | 1;

    /// <summary>Writes the encoding.</summary>
    /// <param name="to">Room for <see cref="Size"/> bytes.</param>
    internal void WriteTo(Span<byte> to)
    {
        (to[0], to[1], to[2], to[3 + sizeof(long)]) = (Tag, BodySize, EpochTag, TimeTag);
        BinaryPrimitives.WriteInt64LittleEndian(to[3..], Epoch);
        BinaryPrimitives.WriteInt64LittleEndian(to[(4 + sizeof(long))..], Time.ToUnixTimeMilliseconds());
    }

    /// <summary>The stamp at the beginning of a value's encoding; null where there is none.</summary>
    /// <exception cref="FormatException">It is not one that this release reads.</exception>
    internal static Stamp? Read(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty || value[0] != Tag) return null;
        if (value.Length < Size || value[1] != BodySize || value[2] != EpochTag || value[3 + sizeof(long)] != TimeTag)
            throw new FormatException($"the value of a slot ({value.Length} bytes) has a stamp that this release cannot read");
        return new Stamp(BinaryPrimitives.ReadInt64LittleEndian(value[3..]),
            DateTimeOffset.FromUnixTimeMilliseconds(BinaryPrimitives.ReadInt64LittleEndian(value[(4 + sizeof(long))..])));
    }
}
