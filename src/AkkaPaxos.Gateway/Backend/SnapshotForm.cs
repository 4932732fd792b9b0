using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;

namespace AkkaPaxos.Gateway;

/// <summary>The JSON header line of an exported snapshot.</summary>
/// <param name="Format">The format version of the bytes after the line: 2.</param>
/// <param name="Group">The group name.</param>
/// <param name="Slot">The snapshot covers all slots below this one.</param>
internal sealed record SnapshotHead(int Format, string Group, long Slot);

/// <summary>
/// The backup format: a line of JSON, which <c>head -1</c> shows, followed by the state from a replica's snapshot. etcd's Snapshot
/// method returns it with a trailer, which etcdctl verifies. Snapshots are streamed, and never held in memory whole.
/// <see cref="Node.BackupFile"/> reads them.
/// </summary>
internal static class SnapshotForm
{
    private const int Format = 2;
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
}
