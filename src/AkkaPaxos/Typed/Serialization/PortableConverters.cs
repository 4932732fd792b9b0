using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaPaxos.Typed;

/// <summary>Writes a local time as UTC. By default, each node would read it in its own time zone.</summary>
internal class UtcConverter : JsonConverter<DateTime>
{
    public static DateTime Normalize(DateTime time) => time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;

    public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetDateTime();

    public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Normalize(value));
}

/// <summary>Also converts the keys of dictionaries, which release 6e401e89 wrote with their offset.</summary>
internal sealed class UtcKeyConverter : UtcConverter
{
    public override DateTime ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Normalize(JsonMetadataServices.DateTimeConverter.ReadAsPropertyName(ref reader, typeToConvert, options));

    public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        JsonMetadataServices.DateTimeConverter.WriteAsPropertyName(writer, Normalize(value), options);
}

/// <summary>Writes collections that are sorted by string in ordinal order, because their own order depends on the node's ICU.</summary>
internal sealed class OrdinalOrderWriter : JsonConverterFactory
{
    private static readonly HashSet<Type> Sorted =
    [
        typeof(SortedSet<>), typeof(ImmutableSortedSet<>),
        typeof(SortedDictionary<,>), typeof(SortedList<,>), typeof(ImmutableSortedDictionary<,>),
    ];

    public override bool CanConvert(Type typeToConvert) => typeToConvert.GenericTypeArguments is [var key, ..] && key == typeof(string)
        && Sorted.Contains(typeToConvert.GetGenericTypeDefinition());

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeToConvert.GenericTypeArguments is [_, var value]
            ? typeof(MapWriter<,>).MakeGenericType(typeToConvert, value) : typeof(SetWriter<>).MakeGenericType(typeToConvert))!;

    private abstract class Writer<T> : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new InvalidOperationException("these options are only for writing");
    }

    private sealed class SetWriter<T> : Writer<T> where T : IEnumerable<string>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Order(StringComparer.Ordinal).ToList(), options);
    }

    private sealed class MapWriter<T, TValue> : Writer<T> where T : IEnumerable<KeyValuePair<string, TValue>>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.OrderBy(entry => entry.Key, StringComparer.Ordinal).ToDictionary(), options);
    }
}
