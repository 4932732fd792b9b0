using System.IO.Hashing;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Wire;

/// <summary>Decodes equal large values to one instance, as long as that is in use. Thread-safe.</summary>
/// <remarks>
/// A custom protocol may send a value to each role of a node, and resends it while that node is slow. Without sharing, the copies in its
/// mailboxes and roles would fill the heap (B1).
/// </remarks>
internal sealed class RecentValues
{
    private const int MinSharedBytes = 16 << 10;

    // By the hash of their bytes. A collision only costs a copy.
    private readonly WeakReference<Value>?[] _recent = new WeakReference<Value>?[1024];

    public Value Decode(byte[] encoded)
    {
        var value = Value.Decode(encoded);
        if (encoded.Length < MinSharedBytes) return value;
        ref var entry = ref _recent[XxHash3.HashToUInt64(encoded) % (ulong)_recent.Length];
        if (entry is { } recent && recent.TryGetTarget(out var known) && known == value) return known;
        entry = new(value);
        return value;
    }
}
