using System.Buffers.Binary;
using System.Collections;
using System.IO.Hashing;
using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// All keys with their versions since the last compaction, and all changes by revision. Keys that exist and keys that were deleted have an
/// index each, so that a read of the latest revision costs nothing for the history.
/// </summary>
internal sealed class Keyspace
{
    /// <summary>The bytes of memory that a version takes beside its key and value, about.</summary>
    public const int Overhead = 200;

    private const int DigestedAtOnce = 1024;
    private const int MaxMergedKeys = 1000;
    private const int ChangesPerMergedKey = 4; // finding a key's versions costs about as much as skipping this many changes
    private const long EvacuatedBytesPerChange = 512;

    private KeyIndex _present;
    private KeyIndex _gone;
    private readonly ChangeLog _changes;
    private readonly SharedValues _values; // a frozen copy shares it, only for LendTo
    private readonly XxHash3 _hash = new();
    private byte[]? _digested;
    // How many of the compacted changes Tidy has looked at.
    private int _tidied;
    private bool _isTidy = true;

    /// <summary>A keyspace without keys.</summary>
    public Keyspace() => (_present, _gone, _changes, _values) = (new(), new(isHashed: false), new(), new());

    private Keyspace(Keyspace of)
    {
        (_present, _gone, _changes) = (of._present.Freeze(), of._gone.Freeze(), of._changes.Freeze());
        (Compacted, Size, _values) = (of.Compacted, of.Size, of._values);
        PastCounts = of.PastCounts;
    }

    /// <summary>A copy as it is now, to be read on any thread.</summary>
    public Keyspace Freeze() => new(this);

    /// <inheritdoc cref="SharedValues.LendTo"/>
    public void LendTo(object holder) => _values.LendTo(holder);

    /// <summary>
    /// The lowest revision that can be read, and watched from; -1 where nothing was ever forgotten.
    /// </summary>
    public long Compacted { get; private set; } = -1;

    /// <summary>The remembered counts of ranges at past revisions. A frozen copy shares them.</summary>
    public PastCounts PastCounts { get; private set; } = new();

    /// <summary>Whether the memory of all compacted versions has been given back.</summary>
    public bool IsTidy => _isTidy;

    /// <summary>How many changes are kept.</summary>
    public int Changes => _changes.Count;

    /// <summary>How many keys there are.</summary>
    public int Count => _present.Count;

    /// <summary>The sum of the digests of the keys' latest versions, which does not depend on the order of the writes.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Bytes of all versions, with <see cref="Overhead"/> for each.</summary>
    public long Size { get; private set; }

    /// <summary>Bytes of the latest versions of the keys that exist, with <see cref="Overhead"/> for each.</summary>
    public long SizeOfPresent { get; private set; }

    // Writing ------------------------------------------------------------------------------------------------------------

    /// <summary>Writes a key.</summary>
    /// <returns>The version that it replaces; null if the key did not exist.</returns>
    public KeyValue? Put(KeyValue kv)
    {
        var digest = DigestOf(kv);
        var id = _present.IdOf(kv.Key);
        KeyValue? replaced = null;
        if (id == KeyIndex.NoId) id = _present.Add(_gone.Remove(kv.Key)?.Append(kv, digest) ?? new(kv, digest));
        else
        {
            var known = _present[id];
            Passed(known);
            (replaced, _present[id]) = (known.Kv, known.Append(kv, digest));
        }
        Digest += digest;
        Size += SizeOf(kv);
        SizeOfPresent += SizeOf(kv);
        _values.Add(kv);
        Note(kv, digest, id);
        return replaced;
    }

    /// <summary>Deletes a key.</summary>
    /// <returns>The deleted version; null if the key did not exist.</returns>
    public KeyValue? Delete(ByteString key, long revision)
    {
        if (_present.Remove(key) is not { } item) return null;
        Passed(item);
        Bury(new KeyValue { Key = item.Kv.Key, ModRevision = revision }, item);
        return item.Kv;
    }

    /// <summary>Deletes keys, passes their versions to <paramref name="deleted"/> in key order, and returns how many.</summary>
    public int Delete(KeyRange range, long revision, Action<KeyValue> deleted) => _present.Remove(range, items =>
    {
        // In a short loop of its own, the cache misses of several keys overlap.
        foreach (var item in items) Passed(item);
        foreach (var item in items)
        {
            Bury(new KeyValue { Key = item.Kv.Key, ModRevision = revision }, item);
            deleted(item.Kv);
        }
    });

    private void Bury(KeyValue deletion, VersionedKey? before)
    {
        var digest = DigestOf(deletion);
        Size += SizeOf(deletion);
        _gone.Add(before?.Append(deletion, digest) ?? new(deletion, digest));
        Note(deletion, digest, KeyIndex.NoId);
    }

    private void Passed(VersionedKey item)
    {
        Digest -= item.Digest;
        SizeOfPresent -= SizeOf(item.Kv);
    }

    private void Note(KeyValue change, ulong digest, int keyId)
    {
        if (change.ModRevision >= Compacted) _changes.Add(change, digest, keyId);
    }

    // Compaction ---------------------------------------------------------------------------------------------------------

    /// <summary>
    /// Compacts all revisions below <paramref name="revision"/>: they can no longer be read or watched from. <see cref="Tidy"/> gives the
    /// memory back little by little, so that compacting a million changes takes no longer than compacting ten.
    /// </summary>
    public void Compact(long revision) => (Compacted, _tidied, _isTidy) = (revision, 0, false);

    /// <summary>Forgets the history, and begins a new one with the keys as they are.</summary>
    /// <param name="revision">The lowest revision that can be read from now on.</param>
    public void BeginHistory(long revision)
    {
        Compact(revision);
        Tidy(int.MaxValue);
        _changes.Restart(Digest);
    }

    /// <summary>Forgets versions that are compacted.</summary>
    /// <param name="changes">How many changes to look at, at most.</param>
    public void Tidy(int changes)
    {
        if (!_isTidy) ForgetCompacted(changes);
        // This comes last, because the rest of a compaction often empties a slab that it has made sparse.
        if (_isTidy) _values.EvacuateSparse(changes * EvacuatedBytesPerChange);
    }

    private void ForgetCompacted(int changes)
    {
        // A version is forgotten if a later one is compacted, too, or if it is a deletion. Both are among the compacted changes.
        while (changes-- > 0 && !(_isTidy = _tidied == _changes.Count || _changes[_tidied].ModRevision > Compacted))
            Forget(_tidied++);
        var past = Math.Min(_tidied, _changes.From(Compacted));
        if (!_isTidy && past < ChangeLog.ChunkSize) return;
        _changes.Forget(past);
        _tidied -= past;
    }

    private void Forget(int change)
    {
        var (key, index, id) = (_changes[change].Key, _present, _changes.KeyIdAt(change));
        // The versions of a key share its bytes, and it keeps its id until it is deleted. So most changes need no lookup.
        if (id == KeyIndex.NoId || !ReferenceEquals(_present[id].Kv?.Key, key)) id = _present.IdOf(key);
        if (id == KeyIndex.NoId) (index, id) = (_gone, _gone.IdOf(key));
        if (id == KeyIndex.NoId) return; // an earlier change of the same key was its last
        var item = index[id];
        var unseen = item.Unseen(Compacted);
        for (var i = 0; i < unseen; i++)
        {
            var kv = item.Past(i);
            Size -= SizeOf(kv);
            _values.Remove(kv);
        }
        if (index == _gone && item.Kv.ModRevision < Compacted)
        {
            Size -= SizeOf(item.Kv);
            _gone.Remove(key);
        }
        else if (unseen > 0) index[id] = item.Without(unseen);
    }

    /// <summary>What a version adds to <see cref="Size"/>.</summary>
    public static long SizeOf(KeyValue kv) => kv.Key.Length + kv.Value.Length + Overhead;

    /// <summary>The XXH3 hash of a version.</summary>
    private ulong DigestOf(KeyValue kv)
    {
        Span<byte> numbers = stackalloc byte[40];
        BinaryPrimitives.WriteInt64LittleEndian(numbers, kv.Key.Length);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], kv.CreateRevision);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[16..], kv.ModRevision);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[24..], kv.Version);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[32..], kv.Lease);
        // a key without a lease has the digest of releases without leases, which compare it
        if (kv.Lease == 0) numbers = numbers[..32];
        ReadOnlySpan<byte> key = kv.Key.Span, value = kv.Value.Span;
        if (numbers.Length + key.Length + value.Length is var size and <= DigestedAtOnce)
        {
            // Copying a small version takes less time than hashing it in parts.
            var whole = (_digested ??= new byte[DigestedAtOnce]).AsSpan(0, size);
            numbers.CopyTo(whole);
            key.CopyTo(whole[numbers.Length..]);
            value.CopyTo(whole[(size - value.Length)..]);
            return XxHash3.HashToUInt64(whole);
        }
        _hash.Append(numbers);
        _hash.Append(key);
        _hash.Append(value);
        var hash = _hash.GetCurrentHashAsUInt64();
        _hash.Reset();
        return hash;
    }

    // Reading ------------------------------------------------------------------------------------------------------------

    /// <summary>The latest version of a key; null where the key does not exist.</summary>
    public KeyValue? Find(ByteString key) => _present.Find(key)?.Kv;

    /// <summary>How many keys are in <paramref name="range"/>.</summary>
    public int CountIn(KeyRange range) => _present.CountIn(range);

    /// <summary>How many deleted keys in <paramref name="range"/> are still in the history.</summary>
    public int CountDeletedIn(KeyRange range) => _gone.CountIn(range);

    /// <summary>How many changes there are from a revision on.</summary>
    public int CountChangesFrom(long revision) => _changes.Count - _changes.From(revision);

    /// <summary>The keys in <paramref name="range"/>, in the order of their bytes. Nothing must be written meanwhile.</summary>
    public IEnumerable<KeyValue> In(KeyRange range) => _present.Range(range).Select(item => item.Kv);

    /// <summary>The keys in <paramref name="range"/>, the highest first. Nothing must be written meanwhile.</summary>
    public IEnumerable<KeyValue> InDown(KeyRange range) => _present.RangeDown(range).Select(item => item.Kv);

    /// <summary>
    /// The keys in <paramref name="range"/> as they were after a revision, in the order of their bytes. Nothing must be written meanwhile.
    /// </summary>
    /// <param name="range">The range.</param>
    /// <param name="revision">Not below <see cref="Compacted"/>.</param>
    public IEnumerable<KeyValue> At(KeyRange range, long revision) => Ever(range).Select(item => item.At(revision)).OfType<KeyValue>();

    /// <summary>Like <see cref="At(KeyRange, long)"/>, but the highest key first.</summary>
    public IEnumerable<KeyValue> AtDown(KeyRange range, long revision) =>
        Merge(_present.RangeDown(range), _gone.RangeDown(range), direction: -1).Select(item => item.At(revision)).OfType<KeyValue>();

    /// <summary>A key as it was after a revision; null where it did not exist, or where the revision is compacted.</summary>
    public KeyValue? At(ByteString key, long revision) =>
        revision < Compacted ? null : (_present.Find(key) ?? _gone.Find(key))?.At(revision);

    private IEnumerable<VersionedKey> Ever(KeyRange range) => Merge(_present.Range(range), _gone.Range(range));

    private static IEnumerable<VersionedKey> Merge(IEnumerable<VersionedKey> present, IEnumerable<VersionedKey> deleted, int direction = 1)
    {
        using var gone = deleted.GetEnumerator();
        var more = gone.MoveNext();
        foreach (var item in present)
        {
            for (; more && direction * gone.Current.Kv.Key.Span.SequenceCompareTo(item.Kv.Key.Span) < 0; more = gone.MoveNext())
                yield return gone.Current;
            yield return item;
        }
        for (; more; more = gone.MoveNext()) yield return gone.Current;
    }

    /// <summary>
    /// The sum of the digests of all changes up to a revision, also of those that were forgotten. Equal nodes have equal sums.
    /// </summary>
    /// <param name="revision">Not below <see cref="Compacted"/>.</param>
    public ulong DigestOfChangesAt(long revision) => _changes.SumBefore(_changes.From(revision + 1));

    /// <summary>The changes from a revision on, in their order.</summary>
    /// <param name="revision">Not below <see cref="Compacted"/>.</param>
    public IEnumerable<KeyValue> ChangesFrom(long revision)
    {
        for (var i = _changes.From(revision); i < _changes.Count; i++) yield return _changes[i];
    }

    /// <summary>
    /// The changes to a range from a revision on, in their order, possibly among those of other keys. The changes to a few keys come from
    /// their own versions, so their cost does not depend on what else was written.
    /// </summary>
    /// <param name="revision">Not below <see cref="Compacted"/>.</param>
    /// <param name="range">The range.</param>
    public IEnumerable<KeyValue> ChangesFrom(long revision, KeyRange range)
    {
        var maxKeys = Math.Min(CountChangesFrom(revision) / ChangesPerMergedKey, MaxMergedKeys);
        // Nested transactions can write a key twice, and a key keeps only its last version of the compacted revision.
        if (maxKeys == 0 || revision <= Compacted) return ChangesFrom(revision);
        var keys = Ever(range).Take(maxKeys + 1).ToList();
        return keys.Count > maxKeys ? ChangesFrom(revision) : MergeVersions(keys, revision);
    }

    private IEnumerable<KeyValue> MergeVersions(List<VersionedKey> keys, long from)
    {
        var byRevision = new PriorityQueue<(int Key, int Version), long>();
        for (var key = 0; key < keys.Count; key++) Enqueue(key, keys[key].IndexFrom(from));
        while (byRevision.TryPeek(out var first, out var revision))
        {
            var versions = 0;
            for (; byRevision.TryPeek(out var next, out var at) && at == revision; versions++)
            {
                byRevision.Dequeue();
                Enqueue(next.Key, next.Version + 1);
            }
            if (versions == 1) yield return keys[first.Key].VersionAt(first.Version)!;
            else // only the change log has the order within a revision
                foreach (var change in ChangesFrom(revision).TakeWhile(kv => kv.ModRevision == revision)) yield return change;
        }

        void Enqueue(int key, int version)
        {
            if (keys[key].VersionAt(version) is { } kv) byRevision.Enqueue((key, version), kv.ModRevision);
        }
    }

    /// <summary>
    /// All versions in the order in which <see cref="Restore"/> takes them: first the keys as they were before <see cref="Compacted"/>,
    /// then the changes since. Each comes with whether it is the key's latest version.
    /// </summary>
    /// <remarks>This uses up a frozen copy: it releases what it has returned, so that overwritten versions can be collected.</remarks>
    public IEnumerable<(KeyValue Kv, bool IsPresent)> Drain()
    {
        var first = _changes.From(Compacted);
        var (older, isLatest) = (VersionsBeforeChanges(), LatestAmongChanges(first));
        (_present, _gone) = (new(), new());
        while (older.TryDequeue(out var version)) yield return version;
        foreach (var (i, kv) in _changes.Drain().Index().Skip(first)) yield return (kv, isLatest[i]);
    }

    private Queue<(KeyValue Kv, bool IsPresent)> VersionsBeforeChanges()
    {
        if (Compacted <= 0) return [];
        var versions = new Queue<(KeyValue, bool)>(_present.Count + _gone.Count);
        foreach (var item in Merge(_present.All(), _gone.All()))
            if (item.At(Compacted) is { } kv && kv.ModRevision < Compacted) versions.Enqueue((kv, ReferenceEquals(kv, item.Kv)));
        return versions;
    }

    private BitArray LatestAmongChanges(int first)
    {
        var isLatest = new BitArray(_changes.Count);
        for (var i = first; i < _changes.Count; i++)
            isLatest[i] = _changes.KeyIdAt(i) is var id and not KeyIndex.NoId && ReferenceEquals(_changes[i], _present[id].Kv);
        return isLatest;
    }

    /// <summary>The sum of the digests of the changes before <see cref="Compacted"/>.</summary>
    public ulong DigestBefore => _changes.SumBefore(_changes.From(Compacted));

    /// <summary>Begins with the <see cref="Compacted"/> and <see cref="DigestBefore"/> of a snapshot.</summary>
    public void RestoreBeginning(long compacted, ulong digestBefore)
    {
        Compacted = compacted;
        PastCounts = new();
        _changes.Restart(digestBefore);
    }

    /// <inheritdoc cref="KeyIndex.DeferOrder"/>
    public void BeginLoading() => _present.DeferOrder();

    /// <inheritdoc cref="KeyIndex.EnsureOrder"/>
    public void EndLoading() => _present.EnsureOrder();

    /// <summary>Adds the next version of a snapshot.</summary>
    /// <returns>The version that it replaces; null if the key did not exist.</returns>
    public KeyValue? Restore(KeyValue kv)
    {
        if (!VersionedKey.IsDeletion(kv))
        {
            var replaced = Put(kv);
            kv.Key = replaced?.Key ?? kv.Key; // the versions of a key share its bytes
            return replaced;
        }
        if (Delete(kv.Key, kv.ModRevision) is { } deleted) return deleted;
        // The first version of a key in a snapshot can be its deletion: the deleted version was forgotten.
        Bury(kv, _gone.Remove(kv.Key));
        return null;
    }
}
