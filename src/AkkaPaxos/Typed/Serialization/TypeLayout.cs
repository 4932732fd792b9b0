using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaPaxos.Typed;

/// <summary>What the <see cref="RoundTripCheck"/> compares in the instances of one runtime type.</summary>
internal sealed class TypeLayout
{
    public TypeLayout(Type type, JsonSerializerOptions options, CodecRules rules)
    {
        var isTuple = type.IsAssignableTo(typeof(ITuple)) || Is(type, typeof(KeyValuePair<,>));
        var isSequence = type.IsAssignableTo(typeof(IEnumerable));
        var isBuiltIn = !isTuple && (type.IsEnum || type.IsArray || JsonShape.IsFromFramework(type));
        var info = isBuiltIn && !isSequence ? null : options.GetTypeInfo(type);
        IsConverted = info?.Kind == JsonTypeInfoKind.None;
        IsOpaque = info is null || (isBuiltIn && IsConverted);
        if (Is(type, typeof(Memory<>)) || Is(type, typeof(ReadOnlyMemory<>))) ToArray = type.GetMethod(nameof(ToArray));
        // Generic ones may compare references.
        HasEquality = type.IsEnum
            || (IsOpaque && !type.IsGenericType && type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType == type);
        if (info is null || IsOpaque) return;
        Union = rules.IsStrict ? UnionCases.Of(type) : null;
        Fields = [.. StoredFields(info, rules, isTuple)];
        IsMutable = Fields.Any(stored => JsonShape.IsFSharpBackingField(stored.Field)
            ? stored.Property?.AttributeProvider is PropertyInfo { CanWrite: true } : !stored.Field.IsInitOnly);
        if (!isSequence || IsConverted) return;
        Element = info.KeyType is null ? info.ElementType : typeof(KeyValuePair<,>);
        IsMaterialized = Is(type, typeof(ImmutableQueue<>)) || Is(type, typeof(ImmutableStack<>))
            || (type.Namespace != typeof(Enumerable).Namespace
                && type.GetInterfaces().Any(other => Is(other, typeof(ICollection<>)) || Is(other, typeof(IReadOnlyCollection<>))));
        IsHashOrdered = JsonShape.IsUnordered(type) && type.GetMethod("Push") is null;
        Comparer = type.GetProperties().FirstOrDefault(property => property is { Name: "Comparer" or "KeyComparer", CanRead: true });
        IsSorted = Comparer is not null && Is(Comparer.PropertyType, typeof(IComparer<>));
        if (Comparer is { PropertyType.GenericTypeArguments: [var key] })
            DefaultComparer = (IsSorted ? typeof(Comparer<>) : typeof(EqualityComparer<>)).MakeGenericType(key)
                .GetProperty(nameof(Comparer<>.Default), BindingFlags.Public | BindingFlags.Static)!.GetValue(null);
    }

    /// <summary>Whether it is an enum, or a type of .NET that is neither a tuple nor a collection.</summary>
    public bool IsOpaque { get; }

    /// <summary>Whether an opaque type's <c>Equals</c> compares content.</summary>
    public bool HasEquality { get; }

    /// <summary>Whether a converter writes it, which may leave out caches.</summary>
    public bool IsConverted { get; }

    /// <summary>Null if it is no C# union. Earlier revisions did not compare the cases.</summary>
    public UnionCases? Union { get; }

    public (FieldInfo Field, string Name, JsonPropertyInfo? Property)[] Fields { get; } = [];

    /// <summary>Copies the items of a <see cref="Memory{T}"/>; null for any other type.</summary>
    public MethodInfo? ToArray { get; }

    public bool IsMutable { get; }

    /// <summary>The declared type of a collection's items; null for any other type.</summary>
    public Type? Element { get; }

    /// <summary>Whether it holds its items, unlike a sequence that computes them.</summary>
    public bool IsMaterialized { get; }

    public bool IsHashOrdered { get; }

    public PropertyInfo? Comparer { get; }

    public object? DefaultComparer { get; }

    public bool IsSorted { get; }

    private static bool Is(Type type, Type generic) => type.IsGenericType && type.GetGenericTypeDefinition() == generic;

    // All fields, except those that the type declares as not stored.
    private static IEnumerable<(FieldInfo, string, JsonPropertyInfo?)> StoredFields(JsonTypeInfo info, CodecRules rules, bool isTuple)
    {
        if (info.Type.Namespace == "Microsoft.FSharp.Collections") yield break; // only their items count, as for .NET's collections
        var properties = info.Properties.ToLookup(JsonShape.StemOf);
        for (var type = info.Type; type is not null && (isTuple || !JsonShape.IsFromFramework(type)); type = type.BaseType)
            foreach (var field in type.GetFields(JsonShape.DeclaredMembers))
            {
                var property = properties[JsonShape.Stem(field.Name)].MaxBy(candidate => candidate.Get is not null);
                if (JsonShape.IsIgnored(field) || property is { Get: null, Set: null }
                    || (property is not null && !rules.Includes(JsonShape.VersionsOf(property)))) continue;
                yield return (field, field.Name.TrimStart('<').Split('>', '@')[0], property);
            }
    }
}
