using Google.Protobuf;

namespace AkkaPaxos.Kv.Tests;

public sealed class LargePutTests
{
    private static readonly Operation Put = new()
    {
        Put = new() { Key = ByteString.CopyFromUtf8("key"), Value = ByteString.CopyFromUtf8(new string('v', 100_000)), Lease = 7 },
        Rules = 1,
        User = "user",
    };

    [Fact]
    public void A_value_that_fills_its_slot_is_shared()
    {
        var slot = Put.ToByteArray();

        var decoded = LargePut.TryDecode(slot)!;

        Assert.Equal(Put, decoded);
        Assert.True(decoded.Put.Value.Span.Overlaps(slot));
    }

    [Fact]
    public void A_value_in_a_larger_slot_is_not_shared() =>
        Assert.Null(LargePut.TryDecode(Put.ToByteArray().Concat(new byte[50_000]).ToArray().AsMemory(0, Put.CalculateSize())));

    [Fact]
    public void Later_fields_override_earlier_ones_as_in_protobuf()
    {
        byte[] slot = [.. Put.ToByteArray(), .. new Operation { Put = new() { Value = ByteString.CopyFromUtf8("later") } }.ToByteArray()];

        Assert.Equal(Operation.Parser.ParseFrom(slot), LargePut.TryDecode(slot));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void A_truncated_put_is_left_to_the_parser(int missing) => Assert.Null(LargePut.TryDecode(Put.ToByteArray()[..^missing]));
}
