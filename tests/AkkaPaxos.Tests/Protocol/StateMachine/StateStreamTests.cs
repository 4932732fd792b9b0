using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

public sealed class StateStreamTests
{
    [Theory, InlineData(10), InlineData(16_379), InlineData(250_000)]
    public void Chunks_are_full_and_only_a_large_state_allocates_a_whole_one(int size)
    {
        ReadOnlyMemory<byte>[] parts = [Enumerable.Range(0, size).Select(i => (byte)i).ToArray()];
        var chunks = StateStream.Chunks(parts, 100_000).ToList();

        Assert.Equal(StateStream.Chunks(parts, 100).SelectMany(c => c.ToArray()).ToArray(), chunks.SelectMany(c => c.ToArray()).ToArray());
        Assert.All(chunks[..^1], chunk => Assert.Equal(100_000, chunk.Length));
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(chunks[0], out var buffer));
        Assert.Equal(size > 10, buffer.Array!.Length == 100_000);
    }

    [Fact]
    public void A_reused_buffer_carries_the_same_chunks()
    {
        ReadOnlyMemory<byte>[] parts = [Enumerable.Range(0, 250).Select(i => (byte)i).ToArray()];
        var kept = StateStream.Chunks(parts, 100).ToList();
        var reused = StateStream.Chunks(parts, 100, reusesBuffer: true).Select(chunk => (Chunk: chunk, Copy: chunk.ToArray())).ToList();

        Assert.Equal(kept.SelectMany(chunk => chunk.ToArray()), reused.SelectMany(each => each.Copy));
        Assert.True(reused[0].Chunk.Span.Overlaps(reused[^1].Chunk.Span));
    }
}
