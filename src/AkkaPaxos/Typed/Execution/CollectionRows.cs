using System.Buffers.Binary;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>
/// The rows of one collection, for the entity of the running handler. Items have non-empty keys. The row with the empty key is the header,
/// and exists only while the collection has content.
/// </summary>
internal sealed class CollectionRows(
    Transaction transaction, StoredFormats formats, ValueCodec codec, ValueCopies copies, string name, Format format)
{
    private const int MaxRowsRemovedAtOnce = 64;

    private readonly byte[] _name = Keys.Text(name);
    private (byte[]? EntityKey, byte[] HeaderKey) _cached = (null, []);
    private byte[] _itemKey = []; // the last one, because a write usually follows a read of the same item
    private string? _lastWriter;

    public string Name => name;

    public Format Format => format;

    /// <summary>Whether it is one value, which is stored in place of the header.</summary>
    public required bool IsValue { get; init; }

    /// <summary>The keys of a map; null for another collection.</summary>
    public required KeyCodec? MapKeys { get; init; }

    /// <summary>Encodes a value as the declared type.</summary>
    public required Func<object?, CodecRules, byte[]> Encoder { private get; init; }

    /// <summary>Decodes a value as the declared type.</summary>
    public required Func<ReadOnlySpan<byte>, CodecRules, object?> Decoder { private get; init; }

    /// <summary>The commands that have written it in this process, for the report of a divergence.</summary>
    public HashSet<string> Writers { get; } = [];

    /// <summary>The header of a map (0 and the count) or queue (the numbers of the first item, and of the next to be added).</summary>
    public (long Start, long End) Extent
    {
        get => ExtentIn(Find([]).Span);
        set
        {
            var header = new byte[2 * sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(header, value.Start);
            BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(sizeof(long)), value.End);
            Replace([], value.Start == value.End ? [] : header);
        }
    }

    public static (long Start, long End) ExtentIn(ReadOnlySpan<byte> header) => header.IsEmpty ? default
        : (BinaryPrimitives.ReadInt64LittleEndian(header), BinaryPrimitives.ReadInt64LittleEndian(header[sizeof(long)..]));

    /// <summary>The serializer's bytes in a row that <see cref="Store"/> has made.</summary>
    public static ReadOnlyMemory<byte> ContentOf(ReadOnlyMemory<byte> row) => row.Span[0] == 0 ? row[1..] : row;

    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key) => transaction.Find(KeyOf(key));

    /// <summary>Stores a value, or deletes the row if the value is empty. Returns the previous value.</summary>
    public ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value)
    {
        if (_lastWriter != transaction.Command) Writers.Add(_lastWriter = transaction.Command);
        if (value.IsEmpty) return transaction.Replace(KeyOf(key), value);
        if (!format.Versions.Contains(transaction.At.Version))
            throw new InvalidOperationException($"{format.Subject} does not exist at the group's version {transaction.At.Version}; check "
                + "context.Version before you change it");
        formats.Record(format);
        return transaction.Replace(KeyOf(key), value);
    }

    /// <summary>The items after a key. Each step seeks again, so the caller may change the collection meanwhile.</summary>
    public IEnumerable<Row> After(byte[] key)
    {
        var prefix = KeyOf([]);
        for (ReadOnlyMemory<byte> last = KeyOf(key); transaction.After(last.Span, prefix) is { } row; last = row.Key)
            yield return row with { Key = row.Key[prefix.Length..] };
    }

    /// <summary>Like <see cref="After"/>, in descending order.</summary>
    public IEnumerable<Row> Before(byte[] key)
    {
        var prefix = KeyOf([]);
        for (ReadOnlyMemory<byte> last = KeyOf(key); transaction.Before(last.Span, prefix) is { } row; last = row.Key)
            yield return row with { Key = row.Key[prefix.Length..] };
    }

    public void Clear()
    {
        Replace([], default);
        Remove(After([]), [byte.MaxValue]);
    }

    /// <summary>Removes consecutive items. The caller updates the header.</summary>
    /// <param name="items">The items, in ascending order.</param>
    /// <param name="end">A key after the last of them, and not after the next item.</param>
    public void Remove(IEnumerable<Row> items, byte[] end)
    {
        if (transaction.At.Revision >= Revisions.Maintenance)
        {
            items = items.Take(MaxRowsRemovedAtOnce + 1).Select(row => new Row(row.Key.ToArray(), default)).ToList();
            if (items.Count() > MaxRowsRemovedAtOnce)
            {
                transaction.DeleteRange(KeyOf(items.First().Key.Span), KeyOf(Before(end).First().Key.Span));
                return;
            }
        }
        foreach (var row in items) Replace(row.Key.Span, default);
    }

    /// <returns>Whether the key is new.</returns>
    public bool Store<T>(byte[] key, T value)
    {
        var row = RowOf(codec.Encode(value, transaction.Rules, ValueUse.Stored));
        var isNew = Replace(key, row).IsEmpty;
        if (IsWatched(value)) copies.OnStored(this, new(key, row), value!);
        return isNew;
    }

    public T Decode<T>(Row row)
    {
        var value = codec.Decode<T>(ContentOf(row.Value).Span, transaction.Rules.WithRemoved);
        if (IsWatched(value)) copies.OnRead(this, row, value!);
        return value;
    }

    /// <summary>The row that a handler would store if it wrote a value back unchanged.</summary>
    public byte[] Recode(ReadOnlyMemory<byte> row) =>
        RowOf(Encoder(Decoder(ContentOf(row).Span, transaction.Rules.WithRemoved), transaction.Rules));

    /// <summary>Like <see cref="Recode"/>, but unverified, and empty if the value cannot be encoded.</summary>
    public byte[] TryRecode(ReadOnlyMemory<byte> row) => TryEncode(Decoder(ContentOf(row).Span, transaction.Rules.WithRemoved));

    /// <summary>The row that a value would be stored as, unverified; empty if it cannot be encoded.</summary>
    public byte[] TryEncode(object? value)
    {
        try
        {
            return RowOf(Encoder(value, transaction.Rules with { Verifies = false }));
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            return [];
        }
    }

    public void DiscardCopies() => copies.Discard(this);

    /// <summary>Names an item in a message.</summary>
    public string Describe(ReadOnlySpan<byte> key) => MapKeys is null ? format.Subject : $"{format.Subject} at key {MapKeys.Read(ref key)}";

    private bool IsWatched<T>(T value) => !ImmutableTypes.Includes(value) && !transaction.IsReadOnly && transaction.At.IsStrict;

    // A row's value is never empty, so a leading 0 is added to an empty value, and to one that starts with 0.
    private static byte[] RowOf(byte[] content) => content is [not 0, ..] ? content : [0, .. content];

    private byte[] KeyOf(ReadOnlySpan<byte> key)
    {
        if (_cached.EntityKey != transaction.EntityKey)
            _cached = (transaction.EntityKey, Keys.Join(Keys.Collections, transaction.EntityKey, _name));
        var header = _cached.HeaderKey;
        if (key.IsEmpty) return header;
        ReadOnlySpan<byte> last = _itemKey;
        if (!last.StartsWith(header) || !last[header.Length..].SequenceEqual(key)) _itemKey = Keys.Join(header, key);
        return _itemKey;
    }
}
