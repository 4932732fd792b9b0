using System.Text;
using System.Text.Json.Serialization;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

public sealed class FlatJsonTests
{
    private static readonly JsonFormat General = JsonStateSerializer.Default.FormatFor(CodecRules.AllVersions);
    private static readonly Mixed Sample = new("a-1", true, -10, 105, 1.50m, new Guid("0198c0de-0000-7000-8000-00000000abcd"),
        TimeSpan.FromHours(25.0001), DateTimeOffset.UnixEpoch.AddMilliseconds(120), DayOfWeek.Friday);

    private sealed record Mixed(
        string? Text, bool Flag, int Count, long? Number, decimal Price, Guid Id, TimeSpan Hold, DateTimeOffset? At, DayOfWeek? Day);

    private sealed record Bare;

    private sealed record Added(int Old, [Since(2)] int New);

    private sealed record Renamed([property: JsonPropertyName("n")] int Number);

    private record Parent(int Number);

    private sealed record Child(int Number, int Other) : Parent(Number);

    [Fact]
    public void Values_have_the_bytes_of_the_general_serializer()
    {
        AssertSame<Mixed?>(Sample, null, Sample with { Text = null, Number = null, At = null, Day = null });
        AssertSame(new Bare());
        AssertSame(true, false);
        AssertSame(int.MinValue, 0, int.MaxValue);
        AssertSame(long.MinValue, 0, long.MaxValue);
        AssertSame(decimal.MinValue, 0.00m, decimal.Negate(0.0m), 1e-28m, decimal.MaxValue);
        AssertSame(TimeSpan.MinValue, TimeSpan.Zero, TimeSpan.MaxValue);
        AssertSame(DateTimeOffset.MinValue, DateTimeOffset.MaxValue);
        for (var ticks = 1L; ticks < TimeSpan.TicksPerDay * 1000; ticks *= 10)
        {
            AssertSame(new TimeSpan(ticks), new TimeSpan(-ticks));
            AssertSame(DateTimeOffset.UnixEpoch.AddTicks(ticks).ToOffset(TimeSpan.FromHours(-3.5)));
        }
    }

    [Fact]
    public void Any_character_and_length_is_encoded_as_by_the_general_serializer()
    {
        var codec = new ValueCodec(JsonStateSerializer.Default);
        for (var i = 0; i < 600; i++)
            foreach (var value in new[] { Sample with { Text = $"{(char)i}" }, Sample with { Text = new string('x', i) } })
            {
                Assert.Equal(General.Write(value), codec.Encode(value, CodecRules.AllVersions));
                Assert.Equal(value, codec.Decode<Mixed>(General.Write(value), CodecRules.AllVersions));
            }
    }

    [Fact]
    public void Changed_input_is_declined_or_read_as_by_the_general_serializer()
    {
        var json = Encoding.UTF8.GetString(General.Write(Sample));
        for (var i = 0; i < json.Length; i++)
        {
            Check(json[..i]);
            Check(json.Remove(i, 1));
            foreach (var c in "09+-.:eEZ ,}\"\\\n\u00e9")
            {
                Check(json.Insert(i + 1, $"{c}"));
                Check(json.Remove(i, 1).Insert(i, $"{c}"));
            }
        }

        static void Check(string changed)
        {
            var bytes = Encoding.UTF8.GetBytes(changed);
            if (FlatJson<Mixed>.Instance!.TryRead(bytes, out var read)) Assert.Equal(General.Read<Mixed>(bytes), read);
        }
    }

    [Fact]
    public void Versioned_customized_and_derived_records_are_declined()
    {
        Assert.Null(FlatJson<Added>.Instance);
        Assert.Null(FlatJson<Renamed>.Instance);
        Assert.Null(FlatJson<Parent>.Instance!.TryWrite(new Child(1, 2)));
    }

    private static void AssertSame<T>(params T[] values)
    {
        var flat = FlatJson<T>.Instance!;
        foreach (var value in values)
        {
            var bytes = General.Write(value);
            Assert.Equal(bytes, flat.TryWrite(value));
            Assert.True(flat.TryRead(bytes, out var read));
            Assert.Equal(bytes, General.Write(read));
        }
    }
}
