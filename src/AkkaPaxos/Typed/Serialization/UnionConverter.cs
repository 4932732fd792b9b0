using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>
/// Writes a C# union with the name of its case, as in <c>{"Declined":{"Code":"51"}}</c>. System.Text.Json omits that name, and guesses the
/// case when it reads. A union that has a converter keeps it.
/// </summary>
internal sealed class UnionConverter : JsonConverterFactory
{
    /// <summary>Whether this class has created a converter.</summary>
    public static bool HasCreated(JsonConverter converter) => converter.GetType().DeclaringType == typeof(UnionConverter);

    public override bool CanConvert(Type typeToConvert) =>
        UnionCases.Of(typeToConvert) is not null && !typeToConvert.IsDefined(typeof(JsonConverterAttribute));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(ByCase<>).MakeGenericType(typeToConvert))!;

    private sealed class ByCase<T> : JsonConverter<T>
    {
        private readonly UnionCases _union = UnionCases.Of(typeof(T))!;
        private readonly Dictionary<Type, string> _names = UnionCases.Of(typeof(T))!.Types.ToDictionary(type => type, WireNameAttribute.Of);

        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType == JsonTokenType.Null) return default;
            if (reader.TokenType != JsonTokenType.StartObject || !reader.Read() || reader.TokenType != JsonTokenType.PropertyName)
                throw new JsonException($"the JSON of a {typeof(T)} names no case");
            foreach (var (type, name) in _names)
            {
                if (!reader.ValueTextEquals(name)) continue;
                var value = JsonSerializer.Deserialize(ref reader, type, options);
                reader.Read();
                return (T)_union.Create(type, value);
            }
            throw new JsonException($"{typeof(T)} has no case {reader.GetString()}; if it was renamed, mark it [WireName]");
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (_union.Open(value!) is not ({ } type, var content))
            {
                writer.WriteNullValue();
                return;
            }
            writer.WriteStartObject();
            writer.WritePropertyName(_names[type]);
            JsonSerializer.Serialize(writer, content, type, options);
            writer.WriteEndObject();
        }
    }
}
