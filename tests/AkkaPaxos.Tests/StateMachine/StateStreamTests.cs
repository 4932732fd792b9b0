using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

public sealed class StateStreamTests
{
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
