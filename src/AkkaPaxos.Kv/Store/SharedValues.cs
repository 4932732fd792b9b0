using System.Runtime.InteropServices;
using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Tracks the values that are still part of the log slot in which they arrived. The slot's array serves as a slab: the log and the store
/// hold those bytes once, and the garbage collector sees one object.
/// </summary>
/// <remarks>
/// One value keeps its whole slab alive. So if more than an eighth of a slab is unused, it is evacuated: its values are replaced with
/// copies. That is safe for readers on other threads, because they see the same bytes either way. A wholly unused slab is
/// dropped without copying, so a slow reader must <see cref="Detach"/> its versions, or be registered with <see cref="LendTo"/>.
/// </remarks>
internal sealed class SharedValues
{
    /// <summary>The store registers a larger read of events with <see cref="LendTo"/>. The reader of a smaller one detaches it.</summary>
    public const int MaxDetachedEventBytes = 2 << 20;

    private readonly Dictionary<byte[], Slab> _slabs = [];
    private readonly Queue<Slab> _sparse = new();
    private readonly List<WeakReference> _borrowers = []; // guarded by its own lock
    private Slab? _open; // of the latest slot, which may bring more values
    private long _credit; // the bytes that may be evacuated now

    private sealed class Slab(byte[] bytes)
    {
        public byte[] Bytes { get; set; } = bytes;

        // Includes removed versions, which a frozen copy may still hold.
        public List<KeyValue> Versions { get; } = [];

        public int UsedBytes { get; set; }

        public bool IsSparse => !Fills(UsedBytes, Bytes);
    }

    /// <summary>Returns a value that keeps no slab alive, for a holder that may outlast the version.</summary>
    public static ByteString Detached(ByteString value) => SlabOf(value) is null ? value : ByteString.CopyFrom(value.Span);

    /// <summary>Replaces the versions of an event with equal ones that keep no slab alive.</summary>
    public static void Detach(Event change)
    {
        change.Kv = Detached(change.Kv);
        if (change.PrevKv is { } previous) change.PrevKv = Detached(previous);
    }

    private static KeyValue Detached(KeyValue kv)
    {
        if (SlabOf(kv.Value) is null) return kv;
        var copy = kv.Clone();
        copy.Value = Detached(copy.Value);
        return copy;
    }

    /// <summary>Has unused slabs evacuated, too, until a holder of versions is garbage-collected. Any thread may call this.</summary>
    public void LendTo(object holder)
    {
        lock (_borrowers)
        {
            _borrowers.RemoveAll(borrower => !borrower.IsAlive);
            _borrowers.Add(new(holder));
        }
    }

    private bool IsLent()
    {
        lock (_borrowers) return _borrowers.Exists(borrower => borrower.IsAlive);
    }

    /// <summary>Records a new version of the store.</summary>
    public void Add(KeyValue kv)
    {
        if (SlabOf(kv.Value) is not { } bytes) return;
        if (_open?.Bytes != bytes)
        {
            if (_open is { IsSparse: true }) Evacuate(_open);
            _open = CollectionsMarshal.GetValueRefOrAddDefault(_slabs, bytes, out _) ??= new(bytes);
        }
        _open.Versions.Add(kv);
        _open.UsedBytes += kv.Key.Length + kv.Value.Length;
    }

    /// <summary>Records that the store has dropped a version.</summary>
    public void Remove(KeyValue kv)
    {
        if (SlabOf(kv.Value) is not { } bytes) return;
        var slab = _slabs[bytes];
        var wasSparse = slab.IsSparse;
        slab.UsedBytes -= kv.Key.Length + kv.Value.Length;
        if (slab.UsedBytes == 0 && !IsLent()) Release(slab);
        else if (slab.IsSparse && !wasSparse) _sparse.Enqueue(slab);
    }

    /// <summary>Evacuates sparse slabs: on average at most this many bytes per call.</summary>
    public void EvacuateSparse(long bytes)
    {
        _credit = Math.Min(_credit, 0) + bytes;
        while (_credit > 0 && _sparse.TryDequeue(out var slab))
        {
            if (slab.UsedBytes == 0 && !IsLent()) Release(slab);
            _credit -= slab.Bytes.Length;
            Evacuate(slab);
        }
    }

    private void Evacuate(Slab slab)
    {
        foreach (var kv in slab.Versions) kv.Value = ByteString.CopyFrom(kv.Value.Span);
        Release(slab);
    }

    // The slab may still be queued or open, so it is emptied.
    private void Release(Slab slab)
    {
        _slabs.Remove(slab.Bytes);
        slab.Versions.Clear();
        slab.Bytes = [];
    }

    // A value that fills its array by itself needs no tracking.
    private static byte[]? SlabOf(ByteString value) =>
        MemoryMarshal.TryGetArray(value.Memory, out var part) && !Fills(part.Count, part.Array!) ? part.Array : null;

    private static bool Fills(int used, byte[] array) => array.Length - used <= array.Length / 8;
}
