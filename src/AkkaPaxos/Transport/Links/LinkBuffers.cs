using System.Buffers;

namespace AkkaPaxos.Links;

/// <summary>The pooled buffers of all links.</summary>
/// <remarks>
/// The shared pool keeps one array of each size for every thread, and any thread of the pool may serve a link. So large arrays have a pool
/// whose size does not depend on the number of threads (B1).
/// </remarks>
internal static class LinkBuffers
{
    private const int MaxSharedBytes = 64 << 10;

    // It holds up to eight times its largest array, which makes at most 1/32 of the heap.
    private static readonly ArrayPool<byte> Large = ArrayPool<byte>.Create(
        maxArrayLength: (int)Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 512, 2 * MaxSharedBytes, 4 << 20),
        maxArraysPerBucket: 4);

    public static byte[] Rent(int bytes) => PoolFor(bytes).Rent(bytes);

    public static void Return(byte[] buffer) => PoolFor(buffer.Length).Return(buffer);

    private static ArrayPool<byte> PoolFor(int bytes) => bytes > MaxSharedBytes ? Large : ArrayPool<byte>.Shared;
}
