using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Gateway;

/// <summary>The JSON header line of an exported snapshot.</summary>
/// <param name="Format">The format version of the bytes after the line: 2.</param>
/// <param name="Group">The group name.</param>
/// <param name="Slot">The snapshot covers all slots below this one.</param>
/// <param name="Bytes">Always null.</param>
/// <param name="Checksum">Always null: the state is streamed, so its checksum follows it.</param>
public sealed record SnapshotHead(
    int Format,
    string Group,
    long Slot,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Bytes = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Checksum = null);

/// <summary>A snapshot with a valid checksum.</summary>
/// <param name="Head">The first line.</param>
/// <param name="Start">The offset of the state, after the first line.</param>
/// <param name="Bytes">Bytes of the state.</param>
/// <param name="Checksum">The state's checksum, 32 hexadecimal digits.</param>
public sealed record VerifiedSnapshot(SnapshotHead Head, long Start, long Bytes, string Checksum);

/// <summary>
/// The backup format: a line of JSON, which <c>head -1</c> shows, followed by the state from a replica's snapshot. <c>GET /snapshot</c>
/// returns it. etcd's Snapshot method adds a trailer, which etcdctl verifies. Snapshots are streamed, and never held in memory whole.
/// </summary>
public static class SnapshotForm
{
    private const int Format = 2;
    private const int MostHeadBytes = 4096;
    private const int Buffer = 64 << 10;
    private const int Page = 512; // etcd's clients expect whole pages, and the SHA-256 of these behind them

    /// <summary>The first line, with its line break.</summary>
    /// <param name="group">The group name.</param>
    /// <param name="slot">The snapshot covers all slots below this one.</param>
    public static byte[] Head(string group, long slot) =>
        [.. JsonSerializer.SerializeToUtf8Bytes(new SnapshotHead(Format, group, slot), GatewayJson.Default.SnapshotHead), (byte)'\n'];

    /// <summary>Appends the trailer: zero padding and its length, which fill the last page, then the SHA-256 of everything.</summary>
    /// <param name="snapshot">The snapshot's bytes, which must not change.</param>
    public static IEnumerable<ReadOnlyMemory<byte>> Sealed(IEnumerable<ReadOnlyMemory<byte>> snapshot)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var size = 0L;
        foreach (var piece in snapshot)
        {
            hash.AppendData(piece.Span);
            size += piece.Length;
            yield return piece;
        }
        var fill = new byte[Page - ((size + sizeof(short)) % Page) + sizeof(short)];
        BinaryPrimitives.WriteInt16LittleEndian(fill.AsSpan(fill.Length - sizeof(short)), (short)fill.Length);
        hash.AppendData(fill);
        yield return fill.Concat(hash.GetHashAndReset()).ToArray();
    }

    /// <summary>Where a snapshot ends, without its seal.</summary>
    private static long End(Stream snapshot)
    {
        if (snapshot.Length % Page != SHA256.HashSizeInBytes || snapshot.Length < Page) return snapshot.Length;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var end = snapshot.Length - SHA256.HashSizeInBytes;
        Read(snapshot, 0, end, bytes => hash.AppendData(bytes.Span));
        var last = new byte[sizeof(short) + SHA256.HashSizeInBytes];
        snapshot.Position = end - sizeof(short);
        snapshot.ReadExactly(last);
        return hash.GetHashAndReset().AsSpan().SequenceEqual(last.AsSpan(sizeof(short)))
            ? end - BinaryPrimitives.ReadInt16LittleEndian(last) : snapshot.Length;
    }

    /// <summary>Reads a whole snapshot and verifies its checksum.</summary>
    /// <exception cref="FormatException">
    /// The stream is not a snapshot, or is truncated or corrupt. The message is meant to follow the file name.
    /// </exception>
    public static VerifiedSnapshot Verify(Stream snapshot)
    {
        var (head, start) = ReadHead(snapshot);
        var size = End(snapshot) - start;
        var check = new StateStreamCheck(size);
        Read(snapshot, start, size, bytes => check.Add(bytes.Span));
        if (!check.IsRight)
            throw new FormatException("is truncated or corrupt: checksum mismatch");
        return new VerifiedSnapshot(head, start, size, Convert.ToHexStringLower(check.Checksum));
    }

    /// <summary>Reads the parts of a snapshot's state, for <see cref="ReplicatedState.Restore"/>.</summary>
    /// <exception cref="FormatException">The snapshot has changed since it was verified.</exception>
    public static void ReadParts(Stream snapshot, VerifiedSnapshot verified, Action<ReadOnlyMemory<byte>> part)
    {
        var reader = new StateStreamReader(verified.Bytes, part);
        Read(snapshot, verified.Start, verified.Bytes, reader.Add);
        if (!reader.IsWhole) throw new FormatException("its last part is truncated");
    }

    private static void Read(Stream snapshot, long from, long size, Action<ReadOnlyMemory<byte>> take)
    {
        var buffer = new byte[Buffer];
        snapshot.Position = from;
        for (int read; (read = snapshot.Read(buffer, 0, (int)Math.Min(buffer.Length, size))) > 0; size -= read)
            take(buffer.AsMemory(0, read));
    }

    private static (SnapshotHead Head, long Start) ReadHead(Stream snapshot)
    {
        var bytes = new byte[Math.Min(snapshot.Length, MostHeadBytes)];
        snapshot.Position = 0;
        snapshot.ReadExactly(bytes);
        var end = Array.IndexOf(bytes, (byte)'\n');
        var head = end < 0 ? null : ParseHead(bytes.AsSpan(0, end));
        if (head is null) throw new FormatException("is not a snapshot: the header line is missing or invalid");
        if (head.Format != Format) throw new FormatException($"has unsupported snapshot format {head.Format}; expected format {Format}");
        return (head, end + 1);
    }

    private static SnapshotHead? ParseHead(ReadOnlySpan<byte> line)
    {
        try
        {
            return JsonSerializer.Deserialize(line, GatewayJson.Default.SnapshotHead) is { Format: > 0, Group: not null } head
                ? head : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
