using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>
/// Describes the JSON of a type at one version, as lines such as <c>$.Items[].Count: integer</c>. They omit the names of user types, which
/// may change. It refuses a type that would lose data or differ between nodes, so that the mistake shows at startup.
/// </summary>
internal sealed class JsonShape(JsonSerializerOptions options, int version)
{
    public const string UnorderedRemedy = "its order is not preserved; use a list, a Dictionary, a HashSet or a sorted collection";

    public const string EnumName = "may be written as";

    public const BindingFlags DeclaredMembers =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // String hashes differ between processes, and a stack is reversed each time that it is read.
    private static readonly HashSet<Type> Unordered =
    [
        typeof(ImmutableDictionary<,>), typeof(IImmutableDictionary<,>), typeof(ImmutableHashSet<>), typeof(IImmutableSet<>),
        typeof(ConcurrentDictionary<,>), typeof(ConcurrentBag<>), typeof(FrozenDictionary<,>), typeof(FrozenSet<>),
        typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>),
    ];

    private static readonly Type[] Integers =
        [typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long), typeof(ulong)];

    private readonly List<Type> _enclosing = [];
    private readonly List<string> _lines = [];
    private List<string>? _details;
    private List<string>? _optional;

    public static VersionRange VersionsOf(JsonPropertyInfo property) =>
        VersionRange.Of(property.AttributeProvider, property.AssociatedParameter?.AttributeProvider);

    public static bool IsUnordered(Type? type) =>
        type is not null && ((type.IsGenericType && Unordered.Contains(type.GetGenericTypeDefinition())) || IsUnordered(type.BaseType));

    /// <inheritdoc cref="IStateSerializer.Describe"/>
    public List<string> Of(Type type)
    {
        Add("$", type);
        _lines.Sort(StringComparer.Ordinal);
        return _lines;
    }

    /// <summary>
    /// Further lines, for what a later release may extend without a new version but never take back, such as the range of an integer.
    /// </summary>
    public List<string> DetailsOf(Type type)
    {
        _details = [];
        Add("$", type);
        _details.Sort(StringComparer.Ordinal);
        return _details;
    }

    /// <summary>
    /// The paths of the properties that are declared nullable. Releases may differ in that, so no state may depend on it.
    /// </summary>
    public List<string> OptionalPathsOf(Type type)
    {
        _optional = [];
        Add("$", type);
        return _optional;
    }

    private IEnumerable<string> Details(Type declared)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (type != declared || !type.IsValueType) yield return "may be null";
        // The names of its items are not stored, so an inserted item would take the value of the next.
        if (type.IsAssignableTo(typeof(ITuple))) yield return $"tuple of {type.GenericTypeArguments.Length} items";
        if (type.IsEnum)
        {
            foreach (var member in MembersOf(type))
                if (JsonOf(member) is ['"', ..] name) yield return $"{EnumName} {name}";
        }
        else if (Array.IndexOf(Integers, type) is >= 0 and var rank)
        {
            if (rank % 2 == 0) yield return "may be negative";
            foreach (var narrower in Integers[..(rank + 1)]) yield return $"up to {narrower.Name}.MaxValue";
        }
    }

    private string? JsonOf(FieldInfo enumMember)
    {
        try
        {
            return JsonSerializer.Serialize(enumMember.GetValue(null), enumMember.FieldType, options);
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            return null; // a custom converter rejects this member, so it is never stored
        }
    }

    private void Add(string path, Type type)
    {
        _details?.AddRange(Details(type).Select(detail => $"{path}: {detail}"));
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (_enclosing.IndexOf(type) is >= 0 and var depth)
        {
            _lines.Add($"{path}: as at depth {depth}");
            return;
        }
        if (type == typeof(object)) throw Refuse(type, "it would be read back as a JsonElement; use a specific type");
        if (type.IsVariableBoundArray) throw Refuse(type, "it has several dimensions; use an array of arrays");
        if (IsUnordered(type)) throw Refuse(type, UnorderedRemedy);
        var info = ContractOf(type);
        if (IsUnion(info) || (IsFSharpOption(type) && IsUnion(ContractOf(type.GenericTypeArguments[0]))))
            throw Refuse(type, "the cases of a union cannot be versioned; add a converter, or use records with [JsonDerivedType]");
        if (IsInFSharpRecord && info.Converter.GetType().Name.StartsWith("UnsupportedType", StringComparison.Ordinal))
            throw Refuse(type, "System.Text.Json does not support it; add a converter");
        _enclosing.Add(type);
        // Outside a record, stored formats have an option of a scalar as "converted".
        if (IsFSharpOption(type) && (IsInFSharpRecord || info.Kind != JsonTypeInfoKind.None)) Add(path, type.GenericTypeArguments[0]);
        else if (UnionConverter.HasCreated(info.Converter)) AddUnion(path, type);
        else if (info.Kind == JsonTypeInfoKind.Object) AddObject(path, info);
        else if (info.Kind != JsonTypeInfoKind.None) AddCollection(path, info);
        else if (type.IsEnum && !IsFromFramework(type)) AddEnum(path, type);
        else _lines.Add($"{path}: {NameOfValue(type)}");
        _enclosing.RemoveAt(_enclosing.Count - 1);
    }

    private void AddUnion(string path, Type union)
    {
        var cases = UnionCases.Of(union)!.Types;
        if (cases.CountBy(WireNameAttribute.Of).FirstOrDefault(name => name.Value > 1).Key is { } shared)
            throw Refuse(union, $"two of its cases are named {shared}; give one a [WireName], or wrap it in a record");
        _lines.Add($"{path}: union");
        foreach (var type in cases.Where(type => VersionRange.Of(type).Contains(version)))
            Add($"{path}.{WireNameAttribute.Of(type)}", type);
    }

    // Such a union is written without the name of its case, or its contract does not show the cases, as in F#.
    private static bool IsUnion(JsonTypeInfo info) => info.Kind == JsonTypeInfoKind.Union
        || (info.Converter.GetType() is { Name: "FSharpUnionConverter`1" } converter && IsFromFramework(converter));

    private bool IsInFSharpRecord => _enclosing.Exists(type => type.GetFields(DeclaredMembers).Any(IsFSharpBackingField));

    public static bool IsFSharpBackingField(FieldInfo field) => field.Name.EndsWith('@');

    private static bool IsFSharpOption(Type type) =>
        type is { Namespace: "Microsoft.FSharp.Core", Name: "FSharpOption`1" or "FSharpValueOption`1" };

    private JsonTypeInfo ContractOf(Type type)
    {
        try
        {
            return options.GetTypeInfo(type);
        }
        catch (InvalidOperationException e)
        {
            throw Refuse(type, e);
        }
    }

    // All integers are written alike, so a property may be widened.
    private static string NameOfValue(Type type) => Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64 ? "integer"
        : IsFromFramework(type) ? type.Name : "converted";

    public static bool IsFromFramework(Type type) => $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    private IEnumerable<FieldInfo> MembersOf(Type enumType) =>
        enumType.GetFields(BindingFlags.Public | BindingFlags.Static).Where(member => VersionRange.Of(member).Contains(version));

    private void AddEnum(string path, Type type) => _lines.AddRange(
        from member in MembersOf(type)
        select FormattableString.Invariant($"{path}: {WireNameAttribute.Of(member)} = {member.GetRawConstantValue()}"));

    private void AddCollection(string path, JsonTypeInfo info)
    {
        try
        {
            JsonSerializer.Deserialize(info.KeyType is null ? "[]" : "{}", info);
        }
        catch (NotSupportedException)
        {
            throw Refuse(info.Type, "System.Text.Json cannot read it; use an array, a List, a Dictionary or a HashSet");
        }
        catch (InvalidOperationException e) // an item's contract may fail only now
        {
            throw Refuse(info.Type, e);
        }
        if (!IsFromFramework(info.Type) && info.Type.GetFields(DeclaredMembers).Any(f => f.Name.EndsWith(">k__BackingField")))
            throw Refuse(info.Type, "only its items would be stored; put the collection and the other properties in a record");
        if (info.KeyType is { } key)
        {
            if (options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None) throw Refuse(info.Type, "its key must be a string or a number");
            Add($"{path}[key]", key);
        }
        Add($"{path}[]", info.ElementType!);
    }

    private void AddObject(string path, JsonTypeInfo info)
    {
        var subtypes = info.PolymorphismOptions?.DerivedTypes ?? [];
        if (subtypes.Count == 0 || !info.Type.IsAbstract) RequireRoundTrip(info);
        _lines.Add($"{path}: object");
        foreach (var subtype in subtypes.Where(subtype => VersionRange.Of(subtype.DerivedType).Contains(version)))
            Add($"{path}({subtype.TypeDiscriminator})", subtype.DerivedType);
        foreach (var property in info.Properties.Where(property => property.Get is not null && VersionsOf(property).Contains(version)))
        {
            if (_optional is not null && IsDeclaredNullable(property)) _optional.Add($"{path}.{property.Name}");
            if (property.CustomConverter is null) Add($"{path}.{property.Name}", property.PropertyType);
            else _lines.Add($"{path}.{property.Name}: converted");
        }

        // Without nullable annotations, a reference type does not tell.
        static bool IsDeclaredNullable(JsonPropertyInfo property) =>
            property.AttributeProvider is PropertyInfo member
                && new NullabilityInfoContext().Create(member).ReadState == NullabilityState.Nullable;
    }

    private void RequireRoundTrip(JsonTypeInfo info)
    {
        if (info.Type.IsAbstract) throw Refuse(info.Type, "it is abstract; make it closed, or name its subtypes with [JsonDerivedType]");
        if (info is { CreateObject: null, ConstructorAttributeProvider: null })
            throw Refuse(info.Type, "it needs one public constructor, a public parameterless one, or one with [JsonConstructor]");
        var bound = info.Properties.Select(property => property.AssociatedParameter?.Name).ToHashSet();
        var parameters = (info.ConstructorAttributeProvider as ConstructorInfo)?.GetParameters() ?? [];
        if (parameters.FirstOrDefault(parameter => !bound.Contains(parameter.Name)) is { } free)
            throw Refuse(info.Type, $"its constructor parameter {free.Name} matches no public property");
        // Properties with [JsonIgnore] are listed too, so their fields pass.
        var stored = info.Properties.Select(StemOf).ToHashSet();
        for (var type = info.Type; type is not null; type = type.BaseType)
            foreach (var field in type.GetFields(DeclaredMembers))
                if (!stored.Contains(Stem(field.Name)) && !IsIgnored(field))
                    throw Refuse(info.Type, $"its field {field.Name} would be lost; expose it as a settable property of the same name, "
                        + "mark it [JsonInclude] or [NonSerialized], or add a converter");
    }

    public static bool IsIgnored(FieldInfo field) => field.IsDefined(typeof(NonSerializedAttribute))
        || field.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always };

    public static string StemOf(JsonPropertyInfo property) => Stem((property.AttributeProvider as MemberInfo)?.Name ?? property.Name);

    // The common part of Name, _name, m_Name and the compilers' <Name>k__BackingField and Name@.
    public static string Stem(string name) => name.StartsWith('<') ? Stem(name[1..name.IndexOf('>')])
        : (name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name.TrimStart('_')).TrimEnd('@').ToUpperInvariant();

    // The serializer's message may name only the type of a parameter.
    private NotSupportedException Refuse(Type type, InvalidOperationException rejection) =>
        Refuse(type, $"System.Text.Json rejects it ({rejection.OneLine()}); check its members and constructor parameters");

    private NotSupportedException Refuse(Type type, string why) =>
        new($"{type}{(_enclosing is [var outer, ..] && outer != type ? $" in {outer}" : "")} cannot be replicated: {why}");
}
