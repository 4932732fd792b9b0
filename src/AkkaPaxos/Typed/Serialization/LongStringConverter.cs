using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Typed;

/// <summary>
/// Gives the bytes and strings of the built-in converter. That one rents up to thirty times the length of a string from the shared pool,
/// which keeps such buffers for every thread (B1).
/// </summary>
internal sealed class LongStringConverter : JsonConverter<string>
{
    /// <summary>A string up to this many bytes is read in the usual way.</summary>
    public const int ShortBytes = 64 << 10;

    private const int SegmentChars = 2 << 10;

    public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader is not { TokenType: JsonTokenType.String, ValueIsEscaped: true, ValueSpan.Length: > ShortBytes })
            return reader.GetString();
        var unescaped = GC.AllocateUninitializedArray<byte>(reader.ValueSpan.Length);
        return Encoding.UTF8.GetString(unescaped, 0, reader.CopyString(unescaped));
    }

    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
    {
        // How an unpaired surrogate is replaced is left to the code that earlier releases ran.
        if (value.Length <= SegmentChars || HasUnpairedSurrogate(value))
        {
            writer.WriteStringValue(value);
            return;
        }
        for (var rest = value.AsSpan(); !rest.IsEmpty;)
        {
            var length = Math.Min(rest.Length, SegmentChars);
            if (char.IsHighSurrogate(rest[length - 1])) length++;
            writer.WriteStringValueSegment(rest[..length], isFinalSegment: length == rest.Length);
            rest = rest[length..];
        }
    }

    private static bool HasUnpairedSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var at)
        {
            if (at + 1 == text.Length || !char.IsSurrogatePair(text[at], text[at + 1])) return true;
            text = text[(at + 2)..];
        }
        return false;
    }
}
