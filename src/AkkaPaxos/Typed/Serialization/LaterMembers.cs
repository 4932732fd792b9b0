using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaPaxos.Typed;

/// <summary>Finds the enum members and subclasses in a value that a version does not have yet.</summary>
/// <remarks>It lets the serializer walk the value, so it sees exactly what would be written.</remarks>
internal sealed class LaterMembers
{
    private readonly JsonSerializerOptions _options;

    public LaterMembers(JsonSerializerOptions options, int version)
    {
        _options = new(options) { TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(Watch) };
        _options.Converters.Insert(0, new EnumWatchFactory(version));

        void Watch(JsonTypeInfo type)
        {
            if (type.Kind != JsonTypeInfoKind.Object) return;
            if (VersionRange.Of(type.Type).Since > version) type.OnSerializing = static _ => throw new FoundException();
            foreach (var property in type.Properties)
                if ((Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType).IsEnum) property.CustomConverter = null;
        }
    }

    public bool AreIn(object value)
    {
        try
        {
            JsonSerializer.Serialize(Stream.Null, value, value.GetType(), _options);
            return false;
        }
        catch (FoundException)
        {
            return true;
        }
    }

    private sealed class FoundException : Exception;

    private sealed class EnumWatchFactory(int version) : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => typeToConvert.IsEnum;

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(EnumWatch<>).MakeGenericType(typeToConvert), [version])!;
    }

    private sealed class EnumWatch<T>(int version) : JsonConverter<T> where T : struct, Enum
    {
        private static readonly bool IsFlags = typeof(T).IsDefined(typeof(FlagsAttribute));

        // A new name for an old number is no new member.
        private readonly T[] _later = [.. typeof(T).GetFields(BindingFlags.Public | BindingFlags.Static)
            .GroupBy(field => (T)field.GetValue(null)!)
            .Where(names => names.All(field => VersionRange.Of(field).Since > version)).Select(names => names.Key)];

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("this converter only inspects values");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteStringValue(Check(value));

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(Check(value));

        private string Check(T value) =>
            Array.Exists(_later, later => value.Equals(later) || (IsFlags && !later.Equals(default(T)) && value.HasFlag(later)))
                ? throw new FoundException() : "";
    }
}
