using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace AkkaPaxos.Typed;

/// <summary>The cases of a C# union, whether or not it has a converter.</summary>
internal sealed class UnionCases
{
    private static readonly ConcurrentDictionary<Type, UnionCases> Known = new();

    private readonly Func<object, object?> _valueOf;
    private readonly Dictionary<Type, Func<object?, object>> _constructors = [];

    private UnionCases(Type union)
    {
        _valueOf = union.GetProperty(nameof(IUnion.Value))!.GetValue;
        foreach (var constructor in union.GetConstructors())
            if (constructor.GetParameters() is [{ ParameterType: var type }])
                _constructors[Nullable.GetUnderlyingType(type) ?? type] = value => constructor.Invoke([value]);
        Types = [.. _constructors.Keys];
    }

    public IReadOnlyList<Type> Types { get; }

    /// <summary>Null if the type is no union.</summary>
    public static UnionCases? Of(Type type) => type.IsDefined(typeof(UnionAttribute)) && type.GetProperty(nameof(IUnion.Value)) is not null
        ? Known.GetOrAdd(type, static type => new(type)) : null;

    /// <summary>The most specific case of a union's value; both are null if it has none.</summary>
    /// <remarks>The order of the cases decides nothing, because a release may change it.</remarks>
    public (Type? Case, object? Value) Open(object union)
    {
        if (_valueOf(union) is not { } value) return default;
        if (_constructors.ContainsKey(value.GetType())) return (value.GetType(), value);
        var fitting = Types.Where(type => type.IsInstanceOfType(value)).OrderBy(type => type.Name, StringComparer.Ordinal).ToList();
        return (fitting.Find(type => !fitting.Exists(other => other != type && other.IsAssignableTo(type))), value);
    }

    public object Create(Type @case, object? value) => _constructors[@case](value);
}
