using System.Buffers;
using System.Buffers.Binary;
using AkkaPaxos.Links;

namespace AkkaPaxos.Tests;

public class LinkBufferTests
{
    private static readonly int[] Sizes = [0, 1, 65_531, 65_532, 65_533, 3, 200_000, 200_000, 0, 9_000_000, 70_000, 5];

    [Theory]
    [InlineData(3)]
    [InlineData(65_536)]
    [InlineData(int.MaxValue)]
    public void Frames_arrive_whole_and_in_order_however_the_reads_split_them(int maxRead)
    {
        var (random, sent) = (new Random(1), new SendBuffer());
        var bodies = Sizes.Select(size => new byte[maxRead < 100 ? Math.Min(size, 70_000) : size]).ToList();
        foreach (var body in bodies)
        {
            random.NextBytes(body);
            BinaryPrimitives.WriteInt32LittleEndian(sent.GetSpan(LinkFrame.LengthBytes), body.Length);
            sent.Advance(LinkFrame.LengthBytes);
            sent.Write(body);
        }
        using var wire = new MemoryStream();
        foreach (var chunk in sent.Chunks) wire.Write(chunk);
        Assert.Equal(sent.Length, wire.Length);

        var (received, taken) = (new ReceiveBuffer(), 0);
        for (wire.Position = 0; wire.Position < wire.Length;)
        {
            var room = received.MakeRoom().Span;
            Assert.False(room.IsEmpty);
            received.Advance(wire.Read(room[..Math.Min(room.Length, maxRead)]));
            while (received.TryTakeFrame(10_000_000, out var body)) Assert.True(body.SequenceEqual(bodies[taken++]));
        }
        Assert.Equal(bodies.Count, taken);
    }

    [Fact]
    public void An_announced_length_reserves_little_memory_until_the_bytes_arrive()
    {
        var received = new ReceiveBuffer();
        BinaryPrimitives.WriteInt32LittleEndian(received.MakeRoom().Span, 1 << 30);
        received.Advance(LinkFrame.LengthBytes);
        Assert.False(received.TryTakeFrame(int.MaxValue, out _));
        Assert.Equal((4 << 20) - LinkFrame.LengthBytes, received.MakeRoom().Length);
    }
}
