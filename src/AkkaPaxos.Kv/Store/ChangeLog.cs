namespace AkkaPaxos.Kv;

/// <summary>
/// The store's changes by revision, since the last compaction: watches read them. Each change comes with the sum of the digests of all
/// changes up to it, which HashKV compares. A frozen copy shares the chunks, so that a copy of a million changes takes some microseconds.
/// </summary>
internal sealed class ChangeLog
{
    /// <summary>How many changes share an array.</summary>
    public const int ChunkSize = 1024;

    private readonly record struct Change(KeyValue Kv, ulong Sum, int KeyId);

    private readonly List<Change[]> _chunks;
    private int _start; // of the first change in the first chunk
    private ulong _sumBefore;

    /// <summary>A log without changes.</summary>
    public ChangeLog() => _chunks = [];

    private ChangeLog(ChangeLog of) => (_chunks, _start, _sumBefore, Count) = ([.. of._chunks], of._start, of._sumBefore, of.Count);

    /// <summary>How many changes there are.</summary>
    public int Count { get; private set; }

    /// <summary>The change at a place.</summary>
    public KeyValue this[int index] => At(index).Kv;

    /// <summary>The id that the key had after a change; <see cref="KeyIndex.NoId"/> for a deletion.</summary>
    public int KeyIdAt(int index) => At(index).KeyId;

    private ref readonly Change At(int index) => ref _chunks[(_start + index) / ChunkSize][(_start + index) % ChunkSize];

    /// <summary>The sum of the digests of all changes before a place, also of those that were forgotten.</summary>
    public ulong SumBefore(int index) => index == 0 ? _sumBefore : At(index - 1).Sum;

    /// <summary>A copy of the log as it is now, to be read on any thread. Later changes are written behind the copy's count.</summary>
    public ChangeLog Freeze() => new(this);

    /// <summary>All changes of a frozen copy. The copy releases them as it goes, and must not be used afterwards.</summary>
    public IEnumerable<KeyValue> Drain()
    {
        for (var i = 0; i < Count; i++)
        {
            yield return this[i];
            if ((_start + i + 1) % ChunkSize == 0) _chunks[(_start + i) / ChunkSize] = [];
        }
    }

    /// <summary>Forgets all changes, and begins anew with a sum.</summary>
    public void Restart(ulong sumBefore)
    {
        _chunks.Clear();
        (_start, _sumBefore, Count) = (0, sumBefore, 0);
    }

    /// <summary>Adds the latest change.</summary>
    public void Add(KeyValue kv, ulong digest, int keyId)
    {
        var sum = SumBefore(Count) + digest;
        var at = _start + Count++;
        if (at == _chunks.Count * ChunkSize) _chunks.Add(new Change[ChunkSize]);
        _chunks[^1][at % ChunkSize] = new(kv, sum, keyId);
    }

    /// <summary>The place of the first change at <paramref name="revision"/> or later.</summary>
    public int From(long revision)
    {
        int low = 0, high = Count;
        while (low < high)
        {
            var middle = (int)(((uint)low + (uint)high) / 2);
            if (this[middle].ModRevision < revision) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>Forgets the oldest changes.</summary>
    public void Forget(int count)
    {
        if (count == 0) return;
        _sumBefore = SumBefore(count);
        var start = _start + count;
        _chunks.RemoveRange(0, start / ChunkSize);
        (_start, Count) = (start % ChunkSize, Count - count);
        if (_start == 0) return;
        // The rest is copied: a frozen copy may share the chunk, and the forgotten values may be large.
        var rest = new Change[ChunkSize];
        Array.Copy(_chunks[0], _start, rest, _start, ChunkSize - _start);
        _chunks[0] = rest;
    }
}
