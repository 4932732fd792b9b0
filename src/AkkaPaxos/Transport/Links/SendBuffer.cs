using System.Buffers;

namespace AkkaPaxos.Links;

/// <summary>Frames that wait to be written. They are kept in pooled chunks, so growing copies nothing. Not thread-safe.</summary>
internal sealed class SendBuffer : IBufferWriter<byte>
{
    private const int ChunkBytes = 64 << 10;

    private readonly List<ArraySegment<byte>> _chunks = [];

    /// <summary>The bytes, in order.</summary>
    public IReadOnlyList<ArraySegment<byte>> Chunks => _chunks;

    /// <summary>The number of bytes.</summary>
    public long Length { get; private set; }

    /// <summary>The large values that the frames carry.</summary>
    public List<object> Large { get; } = [];

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_chunks is not [.., var last] || last.Array!.Length - last.Count < Math.Max(sizeHint, 1))
            _chunks.Add(last = new ArraySegment<byte>(LinkBuffers.Rent(Math.Max(sizeHint, ChunkBytes)), 0, 0));
        return last.Array.AsMemory(last.Count);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public void Advance(int count)
    {
        _chunks[^1] = new ArraySegment<byte>(_chunks[^1].Array!, 0, _chunks[^1].Count + count);
        Length += count;
    }

    /// <summary>Empties the buffer, and returns its chunks to the pool.</summary>
    public void Clear()
    {
        foreach (var chunk in _chunks) LinkBuffers.Return(chunk.Array!);
        _chunks.Clear();
        Large.Clear();
        Length = 0;
    }
}
