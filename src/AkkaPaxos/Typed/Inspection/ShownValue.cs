using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Typed;

/// <summary>A stored value or command for display. Exactly one of its three forms is set.</summary>
/// <param name="Size">Its stored bytes.</param>
/// <param name="IsTruncated">Whether only its start is included.</param>
internal sealed record ShownValue(int Size, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsTruncated)
{
    /// <summary>How much of a value is shown unless all of it is requested.</summary>
    public const int PreviewBytes = 2048;

    private const int MaxDepth = 48; // serializers allow 64 levels, including those of the report

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement Json { get; init; }

    /// <summary>JSON that is truncated, or nested too deeply to embed.</summary>
    public string? Text { get; init; }

    /// <summary>What a custom serializer has written.</summary>
    public string? Base64 { get; init; }

    /// <param name="start">The value, or its start.</param>
    /// <param name="size">The size of all of it.</param>
    /// <param name="isJson">False if a custom serializer has written it.</param>
    /// <param name="format">That of its collection; null for a command or an effect.</param>
    public static ShownValue Of(ReadOnlyMemory<byte> start, int size, bool isJson, CollectionFormat? format = null)
    {
        var shown = new ShownValue(size, start.Length < size);
        if (!isJson) return shown with { Base64 = Convert.ToBase64String(start.Span) };
        using var document = shown.IsTruncated ? null : TryParse(start, MaxDepth);
        if (document?.RootElement is not { } value) return shown with { Text = Encoding.UTF8.GetString(start.Span) };
        return shown with { Json = format is null ? value.Clone() : Build(json => format.WriteValue(json, value)) };
    }

    public static JsonElement Build(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer)) write(json);
        return JsonElement.Parse(buffer.WrittenSpan);
    }

    public static JsonDocument? TryParse(ReadOnlyMemory<byte> bytes, int maxDepth)
    {
        try
        {
            return JsonDocument.Parse(bytes, new() { MaxDepth = maxDepth });
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
