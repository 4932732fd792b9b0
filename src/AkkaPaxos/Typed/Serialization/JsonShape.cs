using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaPaxos.Typed;

/// <summary>
/// Describes the JSON of a type at one version, without the names of user types, which may change. It refuses a type that would lose data
/// or differ between nodes, so that the mistake shows at startup.
/// </summary>
internal sealed class JsonShape(JsonSerializerOptions options, int version)
{
    private const BindingFlags DeclaredMembers =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // String hashes differ between processes, and a stack is reversed each time that it is read.
    private static readonly HashSet<Type> Unordered =
    [
        typeof(ImmutableDictionary<,>), typeof(IImmutableDictionary<,>), typeof(ImmutableHashSet<>), typeof(IImmutableSet<>),
        typeof(ConcurrentDictionary<,>), typeof(ConcurrentBag<>), typeof(FrozenDictionary<,>), typeof(FrozenSet<>),
        typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>),
    ];

    private readonly List<Type> _enclosing = [];

    public static VersionRange VersionsOf(JsonPropertyInfo property) =>
        VersionRange.Of(property.AttributeProvider, property.AssociatedParameter?.AttributeProvider);

    /// <inheritdoc cref="IStateSerializer.Describe"/>
    public string Of(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (_enclosing.IndexOf(type) is >= 0 and var depth) return $"^{depth}";
        if (type == typeof(object)) throw Refuse(type, "it would be read back as a JsonElement; use a specific type");
        if (type.IsGenericType && Unordered.Contains(type.GetGenericTypeDefinition()))
            throw Refuse(type, "its order is not preserved; use a list, a Dictionary, a HashSet or a sorted collection");
        var info = options.GetTypeInfo(type);
        _enclosing.Add(type);
        var shape = info.Kind switch
        {
            JsonTypeInfoKind.Enumerable => $"[{Of(info.ElementType!)}]",
            JsonTypeInfoKind.Dictionary => $"[{Of(info.KeyType!)}:{Of(info.ElementType!)}]",
            JsonTypeInfoKind.Object => OfObject(info),
            _ => type.IsEnum ? "enum" : type.Assembly == typeof(object).Assembly ? type.Name : "converted",
        };
        _enclosing.RemoveAt(_enclosing.Count - 1);
        return shape;
    }

    private string OfObject(JsonTypeInfo info)
    {
        var cases = (info.PolymorphismOptions?.DerivedTypes ?? []).Where(derived => VersionRange.Of(derived.DerivedType).Contains(version))
            .Select(derived => $"|{derived.TypeDiscriminator}={Of(derived.DerivedType)}").Order(StringComparer.Ordinal).ToList();
        if (cases.Count == 0 || !info.Type.IsAbstract) RequireRoundTrip(info);
        var properties = info.Properties.Where(property => property.Get is not null && VersionsOf(property).Contains(version))
            .Select(property => $"{property.Name}:{(property.CustomConverter is null ? Of(property.PropertyType) : "converted")}");
        return $"{{{string.Join(',', properties)}}}{string.Concat(cases)}";
    }

    private void RequireRoundTrip(JsonTypeInfo info)
    {
        if (info.Type.IsAbstract) throw Refuse(info.Type, "it is abstract; list its subtypes with [JsonDerivedType]");
        if (info is { CreateObject: null, ConstructorAttributeProvider: null })
            throw Refuse(info.Type, "it needs one public constructor, a parameterless one, or one with [JsonConstructor]");
        var bound = info.Properties.Select(property => property.AssociatedParameter?.Name).ToHashSet();
        var parameters = (info.ConstructorAttributeProvider as ConstructorInfo)?.GetParameters() ?? [];
        if (parameters.FirstOrDefault(parameter => !bound.Contains(parameter.Name)) is { } free)
            throw Refuse(info.Type, $"its constructor parameter {free.Name} matches no public property");
        // Properties with [JsonIgnore] are listed too, so their fields pass.
        var stored = info.Properties.Select(p => Stem((p.AttributeProvider as MemberInfo)?.Name ?? p.Name)).ToHashSet();
        for (var type = info.Type; type is not null; type = type.BaseType)
            foreach (var field in type.GetFields(DeclaredMembers))
                if (!stored.Contains(Stem(field.Name)) && !field.IsDefined(typeof(NonSerializedAttribute)))
                    throw Refuse(info.Type, $"its field {field.Name} would be lost; expose it as a settable property of the same name, "
                        + "mark it [JsonInclude] or [NonSerialized], or add a converter");
    }

    // The common part of Name, _name, m_Name and the compiler's <Name>k__BackingField.
    private static string Stem(string name) => (name.StartsWith('<') ? name[1..name.IndexOf('>')]
        : name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name.TrimStart('_')).ToUpperInvariant();

    private NotSupportedException Refuse(Type type, string why) =>
        new($"{type}{(_enclosing is [var outer, ..] && outer != type ? $" in {outer}" : "")} cannot be replicated: {why}");
}
