using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Reflection;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using static System.Linq.Expressions.Expression;
using static AkkaPaxos.TestKit.Simulation.Introspection;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// Reduces the state of any actor to 64 flags: its booleans and enums, and whether a field is null or a collection is empty. The fields of
/// the most derived class come first, and those of its helper objects follow.
/// </summary>
internal static class StateFlags
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, Func<object, ulong>> Readers = [];

    /// <summary>Null if the actor has not started.</summary>
    public static ulong? Of(ActorCell cell) => ActorOf(cell) is { } actor ? Readers.GetOrAdd(actor.GetType(), Compile)(actor) : null;

    private static Func<object, ulong> Compile(Type type)
    {
        var actor = Parameter(typeof(object));
        var bits = FlagsOf(Convert(actor, type), type, depth: 2).Take(64)
            .Select(Expression (flag, bit) => Condition(flag, Constant(1UL << bit), Constant(0UL)));
        return Lambda<Func<object, ulong>>(bits.Append(Constant(0UL)).Aggregate(Or), actor).Compile();
    }

    private static IEnumerable<Expression> FlagsOf(Expression owner, Type type, int depth) =>
        depth == 0 || IsOfPlatform(type) || type.IsInterface || type == typeof(RoleContext) || type == typeof(ProtocolSettings) ? []
            : type.GetFields(Declared).OrderBy(field => field.MetadataToken).SelectMany(field => FlagsOf(owner, field, depth))
                .Concat(FlagsOf(owner, type.BaseType!, depth));

    // Only the platform's properties are called, because a user's could have side effects.
    private static IEnumerable<Expression> FlagsOf(Expression owner, FieldInfo field, int depth)
    {
        var (value, type) = (Field(owner, field), field.FieldType);
        if (type == typeof(bool)) return [value];
        if (type.IsEnum) return Enum.GetValues(type).Cast<object>().Take(6).Select(one => Equal(value, Constant(one)));
        if (Nullable.GetUnderlyingType(type) is not null) return [Property(value, "HasValue")];
        if (type.IsValueType || type.IsPointer) return [];
        var exists = ReferenceNotEqual(value, Constant(null));
        if (IsOfPlatform(type) && type.IsClass && type.GetProperty("Count", typeof(int)) is { } count)
            return [AndAlso(exists, GreaterThan(Property(value, count), Constant(0)))];
        return field.IsInitOnly ? FlagsOf(value, type, depth - 1).Select(flag => AndAlso(exists, flag)) : [exists];
    }
}
