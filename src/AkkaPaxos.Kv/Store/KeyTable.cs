namespace AkkaPaxos.Kv;

/// <summary>The keys of a <see cref="KeyIndex"/> by id. A key keeps its id until it is removed; a later key then reuses it.</summary>
/// <remarks>A frozen copy shares the chunks, which are copied before they change. As a comparer, it equates ids with keys.</remarks>
internal sealed class KeyTable : IEqualityComparer<int>, IAlternateEqualityComparer<ReadOnlySpan<byte>, int>
{
    private const int ChunkSize = 128;

    private readonly List<Chunk> _chunks;
    private readonly Stack<int> _freeIds = new();
    private int _nextId;
    private int _epoch; // the number of frozen copies so far; a chunk of an earlier epoch is shared

    private readonly record struct Chunk(VersionedKey[] Items, int Epoch);

    public KeyTable() => _chunks = [];

    private KeyTable(KeyTable of) => _chunks = [.. of._chunks];

    public ref readonly VersionedKey this[int id] => ref _chunks[id / ChunkSize].Items[id % ChunkSize];

    public ReadOnlySpan<byte> KeyOf(int id) => this[id].Kv.Key.Span;

    /// <summary>Returns a copy that any thread may read.</summary>
    public KeyTable Freeze()
    {
        _epoch++;
        return new(this);
    }

    /// <summary>Adds a key, and returns its id.</summary>
    public int Add(in VersionedKey item)
    {
        if (!_freeIds.TryPop(out var id)) id = _nextId++;
        if (id == _chunks.Count * ChunkSize) _chunks.Add(new(new VersionedKey[ChunkSize], _epoch));
        Set(id, item);
        return id;
    }

    public void Set(int id, in VersionedKey item)
    {
        var chunk = _chunks[id / ChunkSize];
        if (chunk.Epoch != _epoch) _chunks[id / ChunkSize] = chunk = new(chunk.Items.AsSpan().ToArray(), _epoch);
        chunk.Items[id % ChunkSize] = item;
    }

    public VersionedKey Remove(int id)
    {
        var item = this[id];
        Set(id, default);
        _freeIds.Push(id);
        return item;
    }

    bool IEqualityComparer<int>.Equals(int x, int y) => x == y;

    int IEqualityComparer<int>.GetHashCode(int id) => GetHashCode(KeyOf(id));

    public bool Equals(ReadOnlySpan<byte> key, int id) => key.SequenceEqual(KeyOf(id));

    public int GetHashCode(ReadOnlySpan<byte> key) => ByteComparer.Instance.GetHashCode(key);

    int IAlternateEqualityComparer<ReadOnlySpan<byte>, int>.Create(ReadOnlySpan<byte> key) =>
        throw new NotSupportedException("ids are assigned by KeyTable.Add");
}
