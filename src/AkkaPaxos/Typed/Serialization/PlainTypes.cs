using System.Collections;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Typed;

/// <summary>
/// Recognizes types whose values always pass the <see cref="RoundTripCheck"/> with the default serializer: scalars, and arrays and
/// positional records of plain types. This only saves time, so nodes need not agree on it.
/// </summary>
internal static class PlainTypes
{
    // Also ends the recursion into a type that contains itself.
    private const int MaxDepth = 5;
    // ldarg.0, the call of object's constructor, a nop in a debug build, and ret.
    private const int MaxEpilogueBytes = 8;

    private static readonly HashSet<Type> Scalars =
    [
        typeof(string), typeof(decimal), typeof(Guid),
        typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan), typeof(DateOnly), typeof(TimeOnly),
    ];

    public static bool Includes<T>(T value) => Cache<T>.IsPlain && (typeof(T).IsValueType || value is null || value.GetType() == typeof(T));

    private static bool IsPlain(Type type, int depth)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (depth > MaxDepth || (depth > 0 && !type.IsSealed) || IsCustomized(type)) return false;
        if (type.IsPrimitive || type.IsEnum || Scalars.Contains(type)) return true;
        if (type.IsSZArray) return IsPlain(type.GetElementType()!, depth + 1);
        if (type.IsGenericType)
            return type.GetGenericTypeDefinition() == typeof(List<>) && IsPlain(type.GenericTypeArguments[0], depth + 1);
        var fields = type.GetFields(JsonShape.DeclaredMembers);
        return type.BaseType == typeof(object) && type.GetConstructors() is [var constructor] && OnlyAssigns(constructor, fields)
            && !type.GetInterfaces().Any(other => other == typeof(IEnumerable) || other.Namespace == typeof(JsonAttribute).Namespace)
            && !type.GetMembers(JsonShape.DeclaredMembers).Any(IsCustomized)
            && type.GetProperties().Count(property => property.CanWrite) == fields.Length
            && type.GetProperties().Count(property => property.GetGetMethod()?.IsDefined(typeof(CompilerGeneratedAttribute)) == true)
                == fields.Length
            && fields.All(field => field.IsInitOnly && IsPlain(field.FieldType, depth + 1));
    }

    private static bool IsCustomized(MemberInfo member) => member.IsDefined(typeof(JsonAttribute));

    // Whether the code does nothing but assign each parameter to the property of its name.
    private static bool OnlyAssigns(ConstructorInfo constructor, FieldInfo[] fields)
    {
        var parameters = constructor.GetParameters();
        if (!RuntimeFeature.IsDynamicCodeSupported
            || !parameters.Select(parameter => $"<{parameter.Name}>k__BackingField").SequenceEqual(fields.Select(field => field.Name)))
            return false;
        byte[] expected = [.. fields.SelectMany((field, i) =>
            (byte[])[.. Load(0), .. Load(i + 1), (byte)OpCodes.Stfld.Value, .. BitConverter.GetBytes(field.MetadataToken)])];
        return constructor.GetMethodBody()?.GetILAsByteArray() is { } code && code.AsSpan().StartsWith(expected)
            && code.Length <= expected.Length + MaxEpilogueBytes;

        static byte[] Load(int argument) =>
            argument < 4 ? [(byte)(OpCodes.Ldarg_0.Value + argument)] : [(byte)OpCodes.Ldarg_S.Value, (byte)argument];
    }

    private static class Cache<T>
    {
        public static readonly bool IsPlain = PlainTypes.IsPlain(typeof(T), depth: 0);
    }
}
