using System.Buffers.Binary;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

public sealed class StateStreamReaderTests
{
    [Theory]
    [InlineData(-2, "the invalid length -2")]
    [InlineData(int.MaxValue, "has 2147483647 bytes, but only")]
    public void A_damaged_length_is_refused_before_the_part_is_read(int length, string problem)
    {
        var stream = StateStream.Chunks([new byte[10]], 100).Single().ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(stream.AsSpan(1), length);
        var reader = new StateStreamReader(stream.Length, _ => Assert.Fail("a part was delivered"));

        Assert.Contains(problem, Assert.Throws<FormatException>(() => reader.Add(stream)).Message);
    }
}
