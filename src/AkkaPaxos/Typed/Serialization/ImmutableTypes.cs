using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Typed;

/// <summary>Recognizes the values that a handler cannot change once it has read or stored them. In doubt, a type is mutable.</summary>
internal static class ImmutableTypes
{
    private static readonly HashSet<Type> Scalars = [typeof(string), typeof(Uri), typeof(Version), typeof(System.Numerics.BigInteger)];

    private static readonly HashSet<Type> ReadOnlyCollections =
    [
        typeof(IEnumerable<>), typeof(IReadOnlyCollection<>), typeof(IReadOnlyList<>), typeof(IReadOnlySet<>),
        typeof(IReadOnlyDictionary<,>), typeof(ReadOnlyMemory<>),
    ];

    public static bool Includes<T>(T value) => Cache<T>.IsImmutable || value is null;

    private static bool IsImmutable(Type type, HashSet<Type> visited)
    {
        if (type.IsPrimitive || type.IsEnum || Scalars.Contains(type) || !visited.Add(type)) return true;
        if (IsReadOnlyCollection(type)) return type.GenericTypeArguments.All(item => IsImmutable(item, visited));
        if (UnionCases.Of(type) is { } union) return union.Types.All(item => IsImmutable(item, visited));
        if (type == typeof(object) || type.IsArray || type.IsInterface || type.ContainsGenericParameters) return false;
        // A struct is itself copied, so only the objects that it refers to can change.
        for (var part = type; part is not null; part = part.BaseType)
            if (!part.GetFields(JsonShape.DeclaredMembers)
                .All(field => (field.IsInitOnly || type.IsValueType) && IsImmutable(field.FieldType, visited))) return false;
        List<Type> subtypes =
        [
            .. type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false).Select(subtype => subtype.DerivedType),
            .. type.GetCustomAttribute<IsClosedTypeAttribute>(inherit: false)?.DerivedTypes ?? [],
        ];
        return (subtypes.Count > 0 || !type.IsAbstract) && subtypes.TrueForAll(subtype => IsImmutable(subtype, visited));
    }

    private static bool IsReadOnlyCollection(Type type) => type is { IsGenericType: true, IsNested: false }
        && (ReadOnlyCollections.Contains(type.GetGenericTypeDefinition()) || type.Namespace == typeof(ImmutableArray).Namespace);

    private static class Cache<T>
    {
        public static readonly bool IsImmutable = ImmutableTypes.IsImmutable(typeof(T), []);
    }
}
