using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaPaxos.Typed;

/// <summary>
/// Makes source-generated contracts read an absent property as reflection does (U3). Generated code assigns every <c>required</c>
/// property, and before .NET 11 every <c>init</c> one, so an older value would get 0 or null instead of the property's initializer.
/// </summary>
/// <remarks>Only the construction comes from reflection. The rest is copied, because the user may have modified the contract.</remarks>
internal sealed class InitializerResolver(IJsonTypeInfoResolver users) : IJsonTypeInfoResolver
{
    private readonly DefaultJsonTypeInfoResolver _reflection = new();

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var generated = users.GetTypeInfo(type, options);
        if (generated is not { Kind: JsonTypeInfoKind.Object, CreateObject: null }
            || !generated.Properties.Any(property => property.AssociatedParameter is { IsMemberInitializer: true })) return generated;
        var info = _reflection.GetTypeInfo(type, options);
        var properties = generated.Properties.Select(property => Copy(property, info)).ToList();
        info.Properties.Clear();
        properties.ForEach(info.Properties.Add);
        (info.NumberHandling, info.UnmappedMemberHandling) = (generated.NumberHandling, generated.UnmappedMemberHandling);
        (info.OnDeserializing, info.OnDeserialized) = (generated.OnDeserializing, generated.OnDeserialized);
        info.PolymorphismOptions = generated.PolymorphismOptions is { } subtypes ? Copy(subtypes) : null;
        return info;
    }

    /// <summary>Reads an absent <c>init</c> property as 0 or null, as the releases did that wrote logs of earlier revisions.</summary>
    public static void IgnoreInitializers(JsonTypeInfo type)
    {
        if (type.OriginatingResolver is not JsonSerializerContext) return;
        foreach (var property in type.Properties)
            if (property is { AssociatedParameter: null, Set: { } set, AttributeProvider: PropertyInfo { SetMethod.IsPublic: true } member }
                && member.SetMethod.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)))
            {
                var empty = Array.CreateInstance(property.PropertyType, 1).GetValue(0);
                type.OnDeserializing = (value => set(value, empty)) + type.OnDeserializing;
            }
    }

    private static JsonPropertyInfo Copy(JsonPropertyInfo from, JsonTypeInfo info)
    {
        var to = info.Properties.FirstOrDefault(property => MemberOf(property) == MemberOf(from))
            ?? info.CreateJsonPropertyInfo(from.PropertyType, from.Name);
        (to.Name, to.Get, to.CustomConverter, to.NumberHandling) = (from.Name, from.Get, from.CustomConverter, from.NumberHandling);
        (to.IsExtensionData, to.ObjectCreationHandling) = (from.IsExtensionData, from.ObjectCreationHandling);
        if (from.AssociatedParameter is null) to.Set = from.Set;
        return to;

        static string? MemberOf(JsonPropertyInfo property) => (property.AttributeProvider as MemberInfo)?.Name;
    }

    private static JsonPolymorphismOptions Copy(JsonPolymorphismOptions from)
    {
        var to = new JsonPolymorphismOptions
        {
            TypeDiscriminatorPropertyName = from.TypeDiscriminatorPropertyName,
            IgnoreUnrecognizedTypeDiscriminators = from.IgnoreUnrecognizedTypeDiscriminators,
        };
        foreach (var subtype in from.DerivedTypes) to.DerivedTypes.Add(subtype);
        return to;
    }
}
