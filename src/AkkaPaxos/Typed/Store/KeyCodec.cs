using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace AkkaPaxos.Typed;

/// <summary>Converts the keys of a map to and from the order-preserving encoding of <see cref="Keys"/>.</summary>
/// <param name="Shape">Names the encoding.</param>
/// <param name="Write">Encodes a key.</param>
/// <param name="Read">Decodes a key, and advances past it.</param>
internal sealed record KeyCodec(string Shape, Func<object, byte[]> Write, KeyCodec.Reader Read)
{
    internal delegate object Reader(ref ReadOnlySpan<byte> key);

    /// <exception cref="NotSupportedException">The type cannot be a key.</exception>
    public static KeyCodec For(Type type) => Scalar(type) ?? (IsTuple(type) ? Tuple(type) : FieldOfId(type) is { } inner ? Id(type, inner)
        : throw new NotSupportedException($"{type} cannot be the key of a replicated map; use a string, integer, enum, Guid, "
            + "DateTimeOffset or DateOnly, a type whose only field is one of these, or a value tuple of keys"));

    /// <summary>A codec that reads every key of a shape that is not a tuple.</summary>
    public static KeyCodec OfScalarShape(string shape) => ByShape[shape];

    private static Dictionary<string, KeyCodec> ByShape => field ??=
        new[] { typeof(string), typeof(Guid), typeof(DateOnly), typeof(DateTimeOffset), typeof(ulong), typeof(long) }
            .Select(For).ToDictionary(codec => codec.Shape);

    /// <summary>Encodes the start of a text, or the first items of a tuple.</summary>
    /// <exception cref="ArgumentException">The keys cannot start with a value of this type.</exception>
    public byte[] WritePrefix<TPrefix>(TPrefix prefix) where TPrefix : notnull
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (Shape == "text" && prefix is string text) return Keys.TextPrefix(text);
        var codec = Cached<TPrefix>.Codec ??= For(typeof(TPrefix));
        return Shape.StartsWith($"({codec.Shape},", StringComparison.Ordinal)
            || (IsTuple(typeof(TPrefix)) && Shape.StartsWith($"{codec.Shape[..^1]},", StringComparison.Ordinal)) ? codec.Write(prefix)
            : throw new ArgumentException($"{typeof(TPrefix)} is not a prefix of a map by {Shape}; pass the start of a string key, or the "
                + "first items of a tuple key");
    }

    private static class Cached<T>
    {
        public static KeyCodec? Codec { get; set; }
    }

    private static KeyCodec? Scalar(Type type)
    {
        var invariant = CultureInfo.InvariantCulture;
        if (type == typeof(string)) return new("text", key => Keys.Text((string)key), (ref key) => Keys.ReadText(ref key));
        if (type == typeof(Guid)) return new("guid", key => Keys.Text($"{key:N}"), (ref key) => Guid.Parse(Keys.ReadText(ref key)));
        if (type == typeof(DateOnly)) return Numeric("date", key => ((DateOnly)key).DayNumber, day => DateOnly.FromDayNumber((int)day));
        if (type == typeof(DateTimeOffset))
            return Numeric("time", key => ((DateTimeOffset)key).UtcTicks, ticks => new DateTimeOffset(ticks, TimeSpan.Zero));
        if (Type.GetTypeCode(type) == TypeCode.UInt64)
            return Numeric("unsigned", key => (long)Convert.ToUInt64(key, invariant) ^ long.MinValue,
                number => Cast((ulong)(number ^ long.MinValue)));
        if (Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Int64)
            return Numeric("number", key => Convert.ToInt64(key, invariant), number => Cast(number));
        return null;

        object Cast(object number) => type.IsEnum ? Enum.ToObject(type, number) : Convert.ChangeType(number, type, invariant);
    }

    /// <summary>What <see cref="Shape"/> leaves out: the members of enums, and the ranges of integers.</summary>
    public static IEnumerable<string> Details(Type type, int version) =>
        from line in JsonStateSerializer.Default.Describe(WithoutIds(type), version)
            .Concat(JsonStateSerializer.Default.ShapeAt(version).DetailsOf(WithoutIds(type)))
        where !line.Contains(JsonShape.EnumName, StringComparison.Ordinal)
        select $"key{line[1..]}";

    // An id has the format of its field, so that a release can replace one with the other.
    private static Type WithoutIds(Type type) => IsTuple(type)
        ? type.GetGenericTypeDefinition().MakeGenericType([.. type.GenericTypeArguments.Select(WithoutIds)])
        : FieldOfId(type)?.FieldType ?? type;

    private static bool IsTuple(Type type) =>
        type.IsValueType && type.IsAssignableTo(typeof(ITuple)) && type.GenericTypeArguments.Length is > 1 and < 8;

    private static FieldInfo? FieldOfId(Type type) =>
        !JsonShape.IsFromFramework(type) && !type.IsAbstract && (type.BaseType == typeof(object) || type.BaseType == typeof(ValueType))
        && type.GetFields(JsonShape.DeclaredMembers) is [var only] && Scalar(only.FieldType) is not null ? only : null;

    private static KeyCodec Id(Type type, FieldInfo inner)
    {
        var codec = For(inner.FieldType);
        return new(codec.Shape, WriteId, ReadId);

        byte[] WriteId(object key) => key.GetType() == type
            ? codec.Write(inner.GetValue(key) ?? throw new ArgumentNullException(nameof(key), $"the value of the {type.Name} is null"))
            : throw new NotSupportedException($"a key of type {key.GetType()} would be read back as {type}; use that type");

        // A constructor could change or reject the stored value (U3).
        object ReadId(ref ReadOnlySpan<byte> key)
        {
            var id = RuntimeHelpers.GetUninitializedObject(type);
            inner.SetValue(id, codec.Read(ref key));
            return id;
        }
    }

    private static KeyCodec Numeric(string shape, Func<object, long> toNumber, Func<long, object> fromNumber) =>
        new(shape, key => Keys.Number(toNumber(key)), (ref key) => fromNumber(Keys.ReadNumber(ref key)));

    private static KeyCodec Tuple(Type type)
    {
        KeyCodec[] items = [.. type.GenericTypeArguments.Select(For)];
        return new($"({string.Join(", ", items.Select(item => item.Shape))})", WriteTuple, ReadTuple);

        byte[] WriteTuple(object key) => [.. items.SelectMany((item, i) =>
            item.Write(((ITuple)key)[i] ?? throw new ArgumentNullException(nameof(key), "a part of the key is null")))];

        object ReadTuple(ref ReadOnlySpan<byte> key)
        {
            var values = new object[items.Length];
            for (var i = 0; i < items.Length; i++) values[i] = items[i].Read(ref key);
            return Activator.CreateInstance(type, values)!;
        }
    }
}
