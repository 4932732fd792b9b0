using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>A key-value store with files of its own, which tells how much it has executed.</summary>
/// <remarks>
/// A key is a number. An operation is a key and its new value, empty for none, and is answered with the value before. A read is a key, and
/// is answered with its value; a read without a key is answered with the number of operations executed since the files were opened.
/// </remarks>
public sealed class SqliteMachine : IDurableStateMachine
{
    private const int KeySize = sizeof(long);
    private readonly EntitiesInSqlite _files = new();
    private long _executed;
    private EntitySum _sum;

    /// <summary>The sum of all entries' hashes, so it does not depend on their order.</summary>
    public ulong Checksum => _sum.Digest;

    /// <summary>An operation.</summary>
    public static byte[] Put(long key, ReadOnlySpan<byte> value)
    {
        var bytes = new byte[KeySize + value.Length];
        BinaryPrimitives.WriteInt64BigEndian(bytes, key);
        value.CopyTo(bytes.AsSpan(KeySize));
        return bytes;
    }

    public ReadOnlyMemory<byte>? Open(string folder)
    {
        if (_files.Open(folder) is not var (replica, totals)) return null;
        _sum = new(totals.Count, totals.Digest);
        return replica;
    }

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        _executed++;
        return Write(operation);
    }

    private ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> operation)
    {
        var (key, value) = (BinaryPrimitives.ReadInt64BigEndian(operation.Span), operation[KeySize..]);
        var (id, before) = (Encoding.UTF8.GetBytes($"{key}"), _files.Replace($"{key}", value));
        _sum = _sum.Minus(id, before.Span).Plus(id, value.Span);
        return before;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
        query.IsEmpty ? BitConverter.GetBytes(_executed) : _files.Find($"{BinaryPrimitives.ReadInt64BigEndian(query.Span)}");

    public Action Checkpoint(ReadOnlyMemory<byte> replica) =>
        _files.Checkpoint(replica, new() { Count = _sum.Count, Digest = _sum.Digest });

    /// <summary>A part for each entry, behind an empty one.</summary>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var entries = _files.Freeze();
        return () => entries.Select(e => (ReadOnlyMemory<byte>)Put(long.Parse(e.Key, CultureInfo.InvariantCulture), e.Value.Span))
            .Prepend(default);
    }

    public void Clear()
    {
        _files.Clear();
        _sum = default;
    }

    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (!part.IsEmpty) Write(part);
    }

    public void Dispose() => _files.Dispose();
}
