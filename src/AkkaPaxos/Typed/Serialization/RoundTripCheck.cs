using System.Collections;
using System.Collections.Concurrent;
using System.Text;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Typed;

/// <summary>Reads an encoded value back, and compares it with the original field by field (U3).</summary>
/// <remarks>
/// Invariant: the verdict is the same on every replica. So it depends neither on hash order nor on the private fields of .NET's types, and
/// no lazy sequence is enumerated again.
/// </remarks>
internal sealed class RoundTripCheck(JsonFormat format, CodecRules rules)
{
    /// <summary>Ends the message of every failure.</summary>
    public const string OptOut = "(akkapaxos.verify-values = off would accept the loss)";

    private readonly ConcurrentDictionary<Type, TypeLayout> _layouts = new();

    /// <param name="value">The original.</param>
    /// <param name="bytes">Its encoding.</param>
    /// <param name="use">Decides whether shared objects and equality comparers matter too.</param>
    /// <exception cref="NotSupportedException">The value does not read back as written.</exception>
    public void Verify<T>(T value, byte[] bytes, ValueUse use)
    {
        T? read;
        try
        {
            read = format.Read<T>(bytes);
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            throw Refuse($"reading it throws {e.GetType().Name} ({e.OneLine()}); check its constructor, JSON attributes and converters");
        }
        var isStored = use == ValueUse.Stored;
        var comparison = new Comparison(this, isStored, keepsComparers: isStored || (use == ValueUse.Message && rules.IsStrict));
        if (comparison.Compare(value, read, typeof(T)) is { } difference) throw Refuse($"value{difference}");

        static NotSupportedException Refuse(string why) =>
            new($"this {typeof(T)} cannot be replicated: {why} {OptOut}");
    }

    private TypeLayout LayoutOf(Type type) =>
        _layouts.GetOrAdd(type, static (type, of) => new TypeLayout(type, of.format.Reading, of.rules), (format, rules));

    /// <summary>Each method returns the path to the first difference, followed by its description; null if there is none.</summary>
    /// <remarks>A description never quotes a value, which may be a secret.</remarks>
    private sealed class Comparison(RoundTripCheck check, bool isStored, bool keepsComparers)
    {
        private const string Changed =
            " would read back changed; it needs a public getter, a plain setter, and no JSON attribute or converter that loses data";

        private Dictionary<object, object>? _copies;

        public string? Compare(object? written, object? read, Type declared)
        {
            if (ReferenceEquals(written, read) || declared == typeof(object)) return null;
            if (written is null || read is null) return Changed;
            var (type, layout) = (written.GetType(), check.LayoutOf(written.GetType()));
            if (layout.ToArray is { } items) return Compare(items.Invoke(written, null), items.Invoke(read, null), items.ReturnType);
            if (layout.IsOpaque) return !layout.HasEquality || AreEqual(written, read) ? null : Changed;
            if (layout.Union is { } union && type == read.GetType())
            {
                var (before, after) = (union.Open(written), union.Open(read));
                return before.Case == after.Case ? Compare(before.Value, after.Value, before.Case ?? typeof(object))
                    : $" has the case {before.Case?.Name}, and would read back with {after.Case?.Name}; let its converter write the case";
            }
            if (layout.IsConverted && written.Equals(read)) return null;
            if (type != read.GetType())
                return layout.Element is not null && (declared.IsInterface || declared.IsArray)
                    ? CompareItems(written, read, declared, layout)
                    : $" is a {type.Name}, and would read back as a {read.GetType().Name}; declare it as a {type.Name}"
                        + (layout.Element is null ? $", or mark the base class [JsonDerivedType(typeof({type.Name}), \"name\")]" : "");
            if (layout.Fields.Length > 0 && !type.IsValueType
                && !(_copies ??= new(ReferenceEqualityComparer.Instance)).TryAdd(written, read))
                return isStored && layout.IsMutable && !ReferenceEquals(_copies[written], read)
                    ? $" is a second reference to one {type.Name}, and would read back as a copy; store an id or a copy" : null;
            foreach (var (field, name, property) in layout.Fields)
            {
                var (before, after) = (field.GetValue(written), field.GetValue(read));
                if (before is null && after is not null) before = property?.Get?.Invoke(written); // a getter with a fallback
                if (property?.CustomConverter is not null && Equals(before, after)) continue;
                if (Compare(before, after, field.FieldType) is { } difference) return $".{name}{difference}";
            }
            return layout.Element is null ? null : CompareItems(written, read, declared, layout);
        }

        private string? CompareItems(object written, object read, Type declared, TypeLayout layout)
        {
            var copy = check.LayoutOf(read.GetType());
            if (!layout.IsMaterialized || copy.Element is null) return null;
            if (isStored && declared.IsInterface && declared.GetMethod(nameof(IList.Add)) is not null && layout.Comparer is not null
                && (copy.Comparer is null || layout.IsSorted != copy.IsSorted))
                return $" would read back as a {read.GetType().Name}, without its comparer; declare it as a {written.GetType().Name}";
            if (copy.Comparer is not null && (keepsComparers || copy.IsSorted)
                && CustomComparer(written, layout) != CustomComparer(read, copy))
                return " would lose its comparer; use a replicated map, or a subclass of a mutable collection whose constructor sets it";
            var (before, after) = (((IEnumerable)written).Cast<object?>().ToList(), ((IEnumerable)read).Cast<object?>().ToList());
            if (before.Count != after.Count) return Changed;
            for (var i = 0; i < before.Count && !layout.IsHashOrdered; i++)
                if (Compare(before[i], after[i], copy.Element) is { } difference) return $"[{i}]{difference}";
            return null;
        }

        private static Type? CustomComparer(object collection, TypeLayout layout)
        {
            var comparer = layout.DefaultComparer is null ? null : layout.Comparer!.GetValue(collection);
            return comparer == layout.DefaultComparer || (!layout.IsSorted && comparer == StringComparer.Ordinal) ? null
                : comparer?.GetType();
        }

        // Local times become UTC, and unpaired surrogates are replaced, as documented.
        private static bool AreEqual(object written, object read) => (written, read) switch
        {
            (DateTime before, DateTime after) => UtcConverter.Normalize(before) == UtcConverter.Normalize(after),
            (string before, string after) => before == after || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(before)) == after,
            (char before, char after) => before == after || char.IsSurrogate(before),
            _ => written.Equals(read),
        };
    }
}
