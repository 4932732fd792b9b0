using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// A key with all of its versions since the last compaction. A <see cref="KeyValue"/> here never changes, so that responses can carry it.
/// One with version 0 is a deletion, and has only the key and the revision, as with etcd.
/// </summary>
internal readonly struct VersionedKey
{
    // Oldest first. Copies share the array, and each has a count of its own. Only the latest copy writes, behind the counts of all others.
    // A single version, which is all that most deleted keys have, needs no array.
    private readonly object? _past;
    private readonly int _pastCount;

    /// <summary>A key with one version.</summary>
    public VersionedKey(KeyValue kv, ulong digest) => (Kv, Digest) = (kv, digest);

    private VersionedKey(KeyValue kv, ulong digest, object? past, int pastCount) : this(kv, digest) =>
        (_past, _pastCount) = (past, pastCount);

    /// <summary>The latest version.</summary>
    public KeyValue Kv { get; }

    /// <summary>The latest version's part of the store's checksum.</summary>
    public ulong Digest { get; }

    /// <summary>A version before the latest one; 0 is the oldest.</summary>
    public KeyValue Past(int index) => _past as KeyValue ?? ((KeyValue[])_past!)[index];

    /// <summary>A version, counted as by <see cref="Past"/>; null after the latest one.</summary>
    public KeyValue? VersionAt(int index) => index < _pastCount ? Past(index) : index == _pastCount ? Kv : null;

    /// <summary>The index of the first version at <paramref name="revision"/> or later.</summary>
    public int IndexFrom(long revision) => Kv.ModRevision < revision ? _pastCount + 1 : LastUpTo(revision - 1) + 1;

    /// <summary>Returns the key with one more version. Call it only on the latest copy.</summary>
    public VersionedKey Append(KeyValue kv, ulong digest)
    {
        if (_past is null) return new(kv, digest, Kv, 1);
        KeyValue[] past = _past is KeyValue only ? [only, Kv] : (KeyValue[])_past;
        if (_pastCount == past.Length) Array.Resize(ref past, 2 * _pastCount);
        past[_pastCount] = Kv;
        return new(kv, digest, past, _pastCount + 1);
    }

    /// <summary>The key as it was after a revision; null where it did not exist then.</summary>
    public KeyValue? At(long revision)
    {
        var kv = Kv.ModRevision <= revision ? Kv : LastUpTo(revision) is >= 0 and var i ? Past(i) : null;
        return kv is null || IsDeletion(kv) ? null : kv;
    }

    /// <summary>
    /// How many versions no client can see once <paramref name="revision"/> is compacted.
    /// </summary>
    public int Unseen(long revision)
    {
        if (Kv.ModRevision <= revision) return _pastCount;
        var last = LastUpTo(revision);
        return last < 0 ? 0 : IsDeletion(Past(last)) && Past(last).ModRevision < revision ? last + 1 : last;
    }

    /// <summary>Returns the key without its oldest versions.</summary>
    public VersionedKey Without(int count) => (_pastCount - count) switch
    {
        0 => new(Kv, Digest),
        1 => new(Kv, Digest, Past(count), 1),
        var left => new(Kv, Digest, ((KeyValue[])_past!)[count.._pastCount], left),
    };

    private int LastUpTo(long revision)
    {
        int low = 0, high = _pastCount;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Past(middle).ModRevision <= revision) low = middle + 1;
            else high = middle;
        }
        return low - 1;
    }

    /// <summary>Whether a version says that the key was deleted.</summary>
    public static bool IsDeletion(KeyValue kv) => kv.Version == 0;

    /// <summary>Bytes of a version in an answer: its encoding, and the tag and length before it.</summary>
    public static int InAnswer(KeyValue kv)
    {
        var size = kv.CalculateSize();
        return 1 + CodedOutputStream.ComputeLengthSize(size) + size;
    }
}
