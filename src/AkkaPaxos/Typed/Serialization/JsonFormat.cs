using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>System.Text.Json, configured for one set of <see cref="CodecRules"/>.</summary>
internal sealed class JsonFormat
{
    private readonly CodecRules _rules;
    private readonly JsonSerializerOptions _writing;
    private readonly JsonSerializerOptions _readingLong;

    public JsonFormat(JsonSerializerOptions template, CodecRules rules)
    {
        _rules = rules;
        Reading = new(template)
        {
            TypeInfoResolver = (template.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(Adapt),
            Converters = { rules.IsRevised ? new UtcKeyConverter() : new UtcConverter(), new UnionConverter() },
            InferClosedTypePolymorphism = true,
        };
        // A converter would restart the numbering of preserved references.
        _writing = ForLongValues(rules.IsRevised && template.ReferenceHandler != ReferenceHandler.Preserve
            ? new(Reading) { Converters = { new OrdinalOrderWriter() } } : Reading);
        if (rules.Revision >= Revisions.Initializers && template.TypeInfoResolver is { } users)
            Reading = new(Reading) { TypeInfoResolver = new InitializerResolver(users).WithAddedModifier(Adapt) };
        _readingLong = ForLongValues(Reading);
        RoundTrip = new RoundTripCheck(this, rules);
    }

    public JsonSerializerOptions Reading { get; }

    public RoundTripCheck RoundTrip { get; }

    public LaterMembers LaterMembers => field ??= new(Reading, _rules.Version);

    public byte[] Write<T>(T value) => TryWrite(value, int.MaxValue) ?? throw new NotSupportedException($"this {typeof(T)} exceeds 2 GiB");

    /// <inheritdoc cref="JsonOutput.TrySerialize"/>
    public byte[]? TryWrite<T>(T value, int maxBytes) => JsonOutput.TrySerialize(value, _writing, maxBytes);

    public T Read<T>(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<T>(bytes, bytes.Length > LongStringConverter.ShortBytes ? _readingLong : Reading)!;

    // Options with one of these settings treat a custom converter differently from the built-in one.
    private static JsonSerializerOptions ForLongValues(JsonSerializerOptions options) =>
        options is { ReferenceHandler: null, DictionaryKeyPolicy: null }
            ? new(options) { Converters = { new LongStringConverter(), new LongBytesConverter() } } : options;

    private void Adapt(JsonTypeInfo type)
    {
        // An interface hides the collection's class from the check at startup. Queries, which have no version, may return any order.
        if (type is { Type.IsInterface: true, Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary }
            && _rules.Version < int.MaxValue)
            type.OnSerializing += RequireOrder;
        if (type.Kind != JsonTypeInfoKind.Object) return;
        ApplyWireNames(type);
        if (_rules.Revision < Revisions.Initializers) InitializerResolver.IgnoreInitializers(type);
        // Sorted, so that moving a declaration does not change the bytes.
        var properties = type.Properties.OrderBy(property => property.Name, StringComparer.Ordinal).ToList();
        type.Properties.Clear();
        foreach (var property in properties)
        {
            if (property.AttributeProvider is FieldInfo field && JsonShape.IsFSharpBackingField(field)) continue; // public if mutable
            if (property is { Get: not null, Set: null, AssociatedParameter: null } && (property.Set = HiddenSetter(property)) is null)
                continue;
            ApplyVersions(property);
            type.Properties.Add(property);
        }
    }

    // The subclasses of a closed class are stored by name, unless it lists them itself.
    private static void ApplyWireNames(JsonTypeInfo type)
    {
        var isInferred = type.Type.IsDefined(typeof(IsClosedTypeAttribute), inherit: false)
            && !type.Type.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false);
        if (!isInferred || type.PolymorphismOptions?.DerivedTypes is not { } subtypes) return;
        for (var i = 0; i < subtypes.Count; i++)
            if (subtypes[i] is var subtype && Equals(subtype.TypeDiscriminator, subtype.DerivedType.Name.Split('`')[0])
                && subtype.DerivedType.GetCustomAttribute<WireNameAttribute>() is { } renamed)
                subtypes[i] = new(subtype.DerivedType, renamed.Name);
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

    private void ApplyVersions(JsonPropertyInfo property)
    {
        var range = JsonShape.VersionsOf(property);
        if (_rules.IsRevised || range != new VersionRange(1)) property.IsRequired = false; // older values may lack it
        if (_rules.Includes(range)) return;
        property.ShouldSerialize = static (_, _) => false;
        if (!_rules.IsRevised && _rules.Version >= range.Since) return;
        // A command has the properties of all versions, and must read as it does on a node that lacks this one.
        if (property.Set is not null) property.Set = static (_, _) => { };
        var absent = property.AssociatedParameter is { HasDefaultValue: true } parameter ? parameter.DefaultValue : null;
        property.CustomConverter =
            (JsonConverter)Activator.CreateInstance(typeof(SkippingConverter<>).MakeGenericType(property.PropertyType), [absent])!;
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
