using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// The bytes of a store's snapshot, in parts of some 64 KiB, so that the store is never in memory twice. Each part is a store with some of
/// the content: the first has the users, then come the leases, then the keys.
/// </summary>
internal static class StoreSnapshot
{
    private const int PartBytes = 64 << 10; // of keys and values; a larger key is a part of its own
    private const int LeasesInPart = 2000; // of up to 32 bytes

    /// <summary>Encodes a store; a part's bytes are valid until the next one is asked for.</summary>
    /// <param name="keys">The keys, as a frozen copy, which this uses up.</param>
    /// <param name="leases">The leases.</param>
    /// <param name="part">All else, which the first part has.</param>
    public static IEnumerable<ReadOnlyMemory<byte>> Write(Keyspace keys, List<LeaseState> leases, Snapshot part)
    {
        var (bytes, buffer) = (0, Array.Empty<byte>());
        foreach (var some in leases.Chunk(LeasesInPart))
        {
            part.Leases.Add(some);
            yield return Encoded();
            Clear();
        }
        foreach (var (kv, isPresent) in keys.Drain())
        {
            var size = VersionedKey.InAnswer(kv) + 1;
            if (bytes > 0 && bytes + size > PartBytes)
            {
                yield return Encoded();
                Clear();
            }
            (isPresent ? part.Kvs : part.Past).Add(kv);
            part.IsPast.Add(!isPresent);
            bytes += size;
        }
        yield return Encoded();

        void Clear()
        {
            part.Authority = null;
            part.Beginning = null;
            part.Leases.Clear();
            part.Kvs.Clear();
            part.Past.Clear();
            part.IsPast.Clear();
            bytes = 0;
        }

        ReadOnlyMemory<byte> Encoded()
        {
            if (part.Past.Count == 0) part.IsPast.Clear();
            var size = part.CalculateSize();
            if (buffer.Length < size) buffer = new byte[Math.Max(size, PartBytes + 64)]; // 64 for the part's other fields
            part.WriteTo(buffer.AsSpan(0, size));
            return buffer.AsMemory(0, size);
        }
    }

    /// <summary>Decodes a part.</summary>
    /// <exception cref="FormatException">The bytes are no part of a store's snapshot; one line that says why.</exception>
    public static Snapshot Read(ReadOnlyMemory<byte> part)
    {
        Snapshot parsed;
        try
        {
            parsed = Snapshot.Parser.ParseFrom(part.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new FormatException($"not a snapshot of the key-value store ({part.Length} bytes): {e.Message}", e);
        }
        if (parsed.Revision < 1)
            throw new FormatException($"not a snapshot of the key-value store ({part.Length} bytes): it has no revision");
        if (parsed.IsPast.Count > 0
            && (parsed.IsPast.Count != parsed.Kvs.Count + parsed.Past.Count || parsed.IsPast.Count(past => past) != parsed.Past.Count))
            throw new FormatException(
                $"not a snapshot of the key-value store ({part.Length} bytes): it does not specify the order of its versions");
        return parsed;
    }
}
