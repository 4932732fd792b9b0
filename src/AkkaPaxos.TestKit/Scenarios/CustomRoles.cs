using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>Lets a scenario create the messages of a user's roles and show their state, with no support code in the roles.</summary>
internal static class CustomRoles
{
    /// <summary>Creates a message from a text such as <c>Greet(n2, [1 2])</c>.</summary>
    /// <param name="text">The class's name, and its constructor's arguments.</param>
    /// <param name="assemblies">The assemblies to search, in order.</param>
    /// <exception cref="InvalidOperationException">There is no such class, or the arguments do not fit.</exception>
    public static object Message(string text, IEnumerable<Assembly> assemblies)
    {
        var label = Diagrams.MessageLabel.Parse(text);
        List<string> arguments = [.. Regex.Matches(label.Numbers, @"\[[^\]]*\]|""[^""]*""|[^,\s][^,]*").Select(m => m.Value.Trim())];
        var types = assemblies.Distinct()
            .Select(assembly => assembly.GetTypes().Where(t => !t.IsAbstract && !t.IsGenericType && IsNamed(t, label.Name)).ToList())
            .FirstOrDefault(found => found.Count > 0) ?? throw new InvalidOperationException($"there is no message class {label.Name}");
        if (types is not [var type])
            throw new InvalidOperationException($"{label.Name} is ambiguous; write the end of {string.Join(" or ", types.Select(NameOf))}");
        const BindingFlags Static = BindingFlags.Public | BindingFlags.Static;
        if (arguments.Count == 0
            && (type.GetField("Instance", Static)?.GetValue(null) ?? type.GetProperty("Instance", Static)?.GetValue(null)) is { } instance)
            return instance;
        var constructor = type.GetConstructors().FirstOrDefault(c => c.GetParameters() is var all
                && all.Count(p => !p.IsOptional) <= arguments.Count && arguments.Count <= all.Length)
            ?? throw new InvalidOperationException($"{label.Name} has no public constructor for {arguments.Count} arguments");
        try
        {
            return constructor.Invoke(
                [.. constructor.GetParameters().Select((p, i) => i < arguments.Count ? Argument(arguments[i], p) : Type.Missing)]);
        }
        catch (TargetInvocationException e)
        {
            throw new InvalidOperationException($"cannot create {text}: {e.InnerException!.Message}");
        }
    }

    /// <summary>The public properties that a user's classes add to a role, as <c>key=value</c>.</summary>
    public static IEnumerable<string> Variables(ActorBase? actor)
    {
        if (actor is null) return [];
        return from property in actor.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
               where property.GetMethod is { IsPublic: true } getter && getter.GetParameters().Length == 0
                   && IsUsers(getter.GetBaseDefinition().DeclaringType!) && !IsAkkas(property.PropertyType)
               orderby property.MetadataToken
               select $"{char.ToLowerInvariant(property.Name[0])}{property.Name[1..]}={Text(Read(property, actor))}";
    }

    private static string NameOf(Type type) => type.FullName!.Replace('+', '.');

    private static bool IsNamed(Type type, string name) => $".{NameOf(type)}".EndsWith($".{name}", StringComparison.Ordinal);

    private static bool IsAkkas(Type type) => type.Namespace?.Split('.')[0] == "Akka";

    private static bool IsUsers(Type type) =>
        !IsAkkas(type) && !type.IsBuiltIn() && type.Assembly != typeof(CustomRoles).Assembly;

    private static object? Read(PropertyInfo property, object actor)
    {
        try
        {
            return property.GetValue(actor);
        }
        catch (TargetInvocationException e)
        {
            return $"({e.InnerException!.GetType().Name})";
        }
    }

    private static string Text(object? value) =>
        value is IEnumerable items and not string ? $"[{string.Join("; ", items.Cast<object?>().Select(Word))}]" : Word(value);

    // A variable's value has no spaces, and no brackets but those of a list.
    private static string Word(object? value) => value switch
    {
        null or "" => "none",
        bool yes => yes ? "yes" : "no",
        Value v => MultiPaxosProtocol.Text(v).Replace(' ', '_'),
        IEnumerable items and not string => string.Join('+', items.Cast<object?>().Select(Word)),
        _ when value.GetType() is { IsGenericType: true } pair && pair.GetGenericTypeDefinition() == typeof(KeyValuePair<,>) =>
            $"{Word(pair.GetProperty("Key")!.GetValue(value))}:{Word(pair.GetProperty("Value")!.GetValue(value))}",
        _ => Regex.Replace(Convert.ToString(value, CultureInfo.InvariantCulture)!, @"[\s\[\]();]+", "_").Trim('_'),
    };

    private static object? Argument(string text, ParameterInfo parameter)
    {
        try
        {
            return Parse(text, parameter.ParameterType);
        }
        catch (Exception e) when (e is FormatException or InvalidCastException or OverflowException or ArgumentException)
        {
            throw new InvalidOperationException($"{parameter.Name}: cannot read \"{text}\" as {parameter.ParameterType.Name}");
        }
    }

    private static object? Parse(string text, Type type)
    {
        if (text == "null") return null;
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type == typeof(string)) return text.Trim('"');
        if (type == typeof(ReadOnlyMemory<byte>)) return new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(text.Trim('"')));
        if (type == typeof(NodeId)) return new NodeId((int)Parse(text.TrimStart('n'), typeof(int))!);
        if (type == typeof(Ballot) && text.Split('.') is [var round, var leader])
            return new Ballot((long)Parse(round, typeof(long))!, (NodeId)Parse(leader, typeof(NodeId))!);
        if (type == typeof(TimeSpan)) return HoconText.Duration(text) ?? throw new FormatException();
        if (type.IsEnum) return Enum.Parse(type, text, ignoreCase: true);
        if (text is not ['[', .. var list, ']']) return Convert.ChangeType(text, type, CultureInfo.InvariantCulture);

        var itemType = type.GetElementType() ?? type.GenericTypeArguments.FirstOrDefault() ?? throw new FormatException();
        var words = list.Split([' ', ',', ';'], StringSplitOptions.RemoveEmptyEntries);
        var items = Array.CreateInstance(itemType, words.Length);
        for (var i = 0; i < words.Length; i++) items.SetValue(Parse(words[i], itemType), i);
        if (type.IsInstanceOfType(items)) return items;
        var collection = ((Type[])[typeof(List<>), typeof(HashSet<>)]).Select(t => t.MakeGenericType(itemType))
            .FirstOrDefault(type.IsAssignableFrom) ?? throw new FormatException();
        return Activator.CreateInstance(collection, [items]);
    }
}
