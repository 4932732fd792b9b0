using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// The default serializer: System.Text.Json, with <see cref="SinceAttribute"/> and <see cref="UntilAttribute"/>. It stores public fields
/// and properties, also those without a public setter, in the order of their names. It omits computed properties, and
/// converts a local <see cref="DateTime"/> to UTC.
/// </summary>
public sealed class JsonStateSerializer : IStateSerializer
{
    private readonly JsonSerializerOptions _template;
    private readonly ConcurrentDictionary<int, JsonSerializerOptions> _options = new();

    /// <summary>Creates a serializer. It caches metadata, so keep it in a static field.</summary>
    /// <param name="options">Your converters and other options; null for the defaults.</param>
    public JsonStateSerializer(JsonSerializerOptions? options = null)
    {
        _template = options is null ? new() : new(options);
        _template.IncludeFields = true;
        _template.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        _template.Converters.Add(new UtcConverter());
    }

    internal static JsonStateSerializer Default { get; } = new();

    /// <inheritdoc/>
    public byte[] Serialize<T>(T value, int version) => JsonSerializer.SerializeToUtf8Bytes(value, OptionsAt(version));

    /// <inheritdoc/>
    public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) => JsonSerializer.Deserialize<T>(bytes, OptionsAt(version))!;

    /// <inheritdoc/>
    public IEnumerable<string> Describe(Type type, int version) => new JsonShape(OptionsAt(version), version).Of(type);

    private JsonSerializerOptions OptionsAt(int version) => _options.GetOrAdd(version, static (version, template) => new(template)
    {
        TypeInfoResolver = (template.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(type => Adapt(type, version)),
    }, _template);

    private static void Adapt(JsonTypeInfo type, int version)
    {
        // An interface hides the collection's class from the check at startup. Queries, which have no version, may return any order.
        if (type is { Type.IsInterface: true, Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary } && version < int.MaxValue)
            type.OnSerializing += RequireOrder;
        if (type.Kind != JsonTypeInfoKind.Object) return;
        // Sorted, so that moving a declaration does not change the bytes.
        var properties = type.Properties.OrderBy(property => property.Name, StringComparer.Ordinal).ToList();
        type.Properties.Clear();
        foreach (var property in properties)
        {
            if (property is { Get: not null, Set: null, AssociatedParameter: null } && (property.Set = HiddenSetter(property)) is null)
                continue;
            ApplyVersions(property, version);
            type.Properties.Add(property);
        }
    }

    private static void RequireOrder(object collection)
    {
        if (JsonShape.IsUnordered(collection.GetType()))
            throw new NotSupportedException($"{collection.GetType()} cannot be replicated: {JsonShape.UnorderedRemedy}");
    }

    // Without it, System.Text.Json would write such a property and silently skip it when reading.
    private static Action<object, object?>? HiddenSetter(JsonPropertyInfo property) => property.AttributeProvider switch
    {
        FieldInfo field => field.SetValue,
        PropertyInfo { SetMethod: not null } settable => settable.SetValue,
        PropertyInfo getOnly when getOnly.DeclaringType?.GetField($"<{getOnly.Name}>k__BackingField",
            BindingFlags.Instance | BindingFlags.NonPublic) is { } field => field.SetValue,
        _ => null,
    };

    private static void ApplyVersions(JsonPropertyInfo property, int version)
    {
        var range = JsonShape.VersionsOf(property);
        if (range != new VersionRange(1)) property.IsRequired = false;
        if (!range.Contains(version)) property.ShouldSerialize = static (_, _) => false;
        if (version >= range.Since) return;
        // A command from a newer node has the property, and must read as it does on a node that lacks it.
        if (property.Set is not null) property.Set = static (_, _) => { };
        var absent = property.AssociatedParameter is { HasDefaultValue: true } parameter ? parameter.DefaultValue : null;
        property.CustomConverter =
            (JsonConverter)Activator.CreateInstance(typeof(SkippingConverter<>).MakeGenericType(property.PropertyType), [absent])!;
    }

    // By default a local time is read in each node's own time zone.
    private sealed class UtcConverter : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetDateTime();

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Kind == DateTimeKind.Local ? value.ToUniversalTime() : value);
    }

    private sealed class SkippingConverter<T>(object? absent) : JsonConverter<T>
    {
        public override bool HandleNull => true;

        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            reader.Skip();
            return absent is T value ? value : default;
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteNullValue();
    }
}
