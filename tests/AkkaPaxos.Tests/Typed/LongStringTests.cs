using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Long strings and byte arrays get the bytes that earlier releases wrote, without large pooled buffers.</summary>
public sealed class LongStringTests
{
    private static readonly string[] Alphabets = ["abc", "a\"\\\n<é漢\u0001", "a\U0001F600", "\U0001F600"];

    private sealed record Document(string Text, object Boxed, Dictionary<string, string> Tags, byte[] Bytes);

    private sealed class Upper : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => reader.GetString();

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteRawValue(new JsonStateSerializer().Serialize(value.ToUpperInvariant(), 1));
    }

    private static string TextOf(string alphabet, int runes) =>
        string.Concat(new Random(runes).GetItems([.. alphabet.EnumerateRunes()], runes));

    private static JsonFormat FormatOf(JsonSerializerOptions options) => new JsonStateSerializer(options).FormatFor(CodecRules.AllVersions);

    [Fact]
    public void The_bytes_are_those_of_the_built_in_serializer_with_any_options()
    {
        JsonSerializerOptions[] all =
        [
            new(), new(JsonSerializerDefaults.Web) { WriteIndented = true, IndentSize = 3, NewLine = "\r\n" },
            new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }, new() { Converters = { new Upper() } },
            new() { ReferenceHandler = ReferenceHandler.Preserve }, new() { DictionaryKeyPolicy = JsonNamingPolicy.SnakeCaseUpper },
        ];
        string[] texts =
        [
            .. from alphabet in Alphabets from runes in new[] { 0, 1024, 2047, 2048, 2049, 4097, 70_000 } select TextOf(alphabet, runes),
            "a" + TextOf(Alphabets[3], 3000), new string('a', 2047) + "\uD83Dx" + new string('a', 3000), new string('a', 3000) + "\uD83D",
        ];
        foreach (var format in all.Select(FormatOf))
            foreach (var text in texts)
            {
                var value = new Document(text, text, new() { ["someKey"] = text, ["none"] = null }, new byte[text.Length]);
                var expected = JsonSerializer.SerializeToUtf8Bytes(value, format.Reading);
                Assert.True(expected.AsSpan().SequenceEqual(format.Write(value)), $"{text.Length} characters");
                var tags = format.Write(value.Tags);
                Assert.Equal(JsonSerializer.Deserialize<Dictionary<string, string>>(tags, format.Reading),
                    format.Read<Dictionary<string, string>>(tags));
            }
    }

    [Fact]
    public void A_thread_allocates_little_more_than_the_value_for_its_first_large_one()
    {
        var (format, text) = (FormatOf(new()), new string('a', 1 << 20) + "\n");
        long written = 0, read = 0;
        var thread = new Thread(() =>
        {
            format.Read<string>(format.Write(text[^70_000..]));
            var start = GC.GetAllocatedBytesForCurrentThread();
            var bytes = format.Write(text);
            written = GC.GetAllocatedBytesForCurrentThread() - start;
            format.Read<string>(bytes);
            read = GC.GetAllocatedBytesForCurrentThread() - start - written;
        });
        thread.Start();
        thread.Join();
        Assert.InRange(written, text.Length, 2.5 * text.Length);
        Assert.InRange(read, text.Length, 3.5 * text.Length);
    }

    [Theory, InlineData(1 << 20), InlineData((1 << 20) + 1), InlineData((1 << 20) + 2)]
    public void A_thread_allocates_only_the_value_for_its_first_large_byte_array(int length)
    {
        var (format, value) = (FormatOf(new()), new byte[length]);
        new Random(length).NextBytes(value);
        var (warm, json) = (format.Write(value[..70_000]), format.Write(value));
        byte[] read = null;
        long allocated = 0;
        var thread = new Thread(() =>
        {
            format.Read<byte[]>(warm);
            var start = GC.GetAllocatedBytesForCurrentThread();
            read = format.Read<byte[]>(json);
            allocated = GC.GetAllocatedBytesForCurrentThread() - start;
        });
        thread.Start();
        thread.Join();
        Assert.Equal(value, read);
        Assert.InRange(allocated, length, 1.1 * length);
    }

    [Theory, InlineData(""), InlineData("\\u002BAAA"), InlineData(" AA=="), InlineData("AB=="), InlineData("A"), InlineData("AA=A")]
    public void Unusual_Base64_is_read_or_refused_as_by_the_built_in_serializer(string end)
    {
        var (format, json) = (FormatOf(new()), Encoding.UTF8.GetBytes($"\"{new string('A', 70_000)}{end}\""));
        byte[] expected = null, actual = null;
        Assert.Equal(Record.Exception(() => expected = JsonSerializer.Deserialize<byte[]>(json))?.GetType(),
            Record.Exception(() => actual = format.Read<byte[]>(json))?.GetType());
        Assert.Equal(expected, actual);
    }

    [Fact]
    public void A_failed_write_leaves_nothing_for_the_next()
    {
        var format = FormatOf(new());
        Assert.Throws<NotSupportedException>(() => format.Write(new Document(TextOf("abc", 70_000), typeof(int), null, null)));
        Assert.Equal("[1]"u8, format.Write(new[] { 1 }));
    }
}
