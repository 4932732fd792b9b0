using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaPaxos.Gateway;

/// <summary>
/// The buffers of Kestrel's streams. Kestrel's own pool is internal to its transport, and the shared pool keeps only 32 blocks per core,
/// which one batch of responses exhausts.
/// </summary>
internal sealed class BlockPool : MemoryPool<byte>, IMemoryPoolFeature
{
    private const int BlockBytes = 4 << 10;
    private const int MaxFreeBlocks = 2048;

    private readonly ConcurrentQueue<Block> _free = new();
    private int _freeCount;

    public static BlockPool Instance { get; } = new();

    public MemoryPool<byte> MemoryPool => this;

    // Pipes take larger buffers from the shared pool.
    public override int MaxBufferSize => BlockBytes;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, BlockBytes);
        if (!_free.TryDequeue(out var block)) return new Block(this);
        Interlocked.Decrement(ref _freeCount);
        return block;
    }

    protected override void Dispose(bool disposing)
    {
    }

    private sealed class Block(BlockPool pool) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory { get; } = new byte[BlockBytes];

        public void Dispose()
        {
            if (Volatile.Read(ref pool._freeCount) >= MaxFreeBlocks) return;
            Interlocked.Increment(ref pool._freeCount);
            pool._free.Enqueue(this);
        }
    }
}
