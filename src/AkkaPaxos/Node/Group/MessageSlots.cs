using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Finds the slots that a message is about: its member <c>Slot</c>, or else those of the objects that it contains.</summary>
internal static class MessageSlots
{
    private const int MaxDepth = 4;

    /// <summary>Whether a message is a custom one, or a standard one that a slot's diagram shows.</summary>
    public static bool AppliesTo(object message) =>
        message is Propose or Accept or Accepted or Learned or SlotChosen or Decision || IsCustom(message);

    public static bool IsCustom(object message) => !message.GetType().IsBuiltIn() && !IsOfPlatform(message.GetType());

    /// <summary>The slots in ascending order; empty unless <see cref="AppliesTo"/>.</summary>
    public static IReadOnlyList<long> Of(object message) => !AppliesTo(message) ? []
        : [.. Find(message, part => SlotOf(part) is not null).Select(part => SlotOf(part) ?? 0).Where(slot => slot > 0).Distinct().Order()];

    /// <summary>Whether a message helps to decide its slot. A custom one without a value may only refer to it, as a read does.</summary>
    public static bool Replicates(object message) =>
        IsCustom(message) ? Find(message, part => part is Value or Command) is [_, ..] : message is not Request;

    // The outermost parts of a message that match.
    private static List<object> Find(object message, Func<object, bool> matches)
    {
        try
        {
            return [.. In(message, MaxDepth)];
        }
        catch (InvalidOperationException)
        {
            return []; // the receiver is modifying a collection of the message
        }

        IEnumerable<object> In(object? part, int depth) => part switch
        {
            null or byte[] or IActorRef => [],
            _ when depth < 0 => [],
            _ when matches(part) => [part],
            Value or Command => [],
            ICollection items => items.Cast<object>().SelectMany(item => In(item, depth - 1)),
            _ => FieldsOf(part.GetType()).SelectMany(member => In(member.GetValue(part), depth - 1)),
        };
    }

    private static long? SlotOf(object part) =>
        FieldsOf(part.GetType()).FirstOrDefault(member => member.Name is "Slot" or "<Slot>k__BackingField")?.GetValue(part) switch
        {
            long slot => slot,
            int slot => slot,
            _ => null,
        };

    /// <summary>The instance fields of a custom type or a tuple. Reading a property would run the user's code on another thread.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null || (IsOfPlatform(type) && !IsTuple(type)) ? []
        : type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Concat(FieldsOf(type.BaseType));

    private static bool IsTuple(Type type) =>
        type.IsAssignableTo(typeof(ITuple)) || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>));

    private static bool IsOfPlatform(Type type) => type.Namespace?.Split('.')[0] is "System" or "Akka";
}
