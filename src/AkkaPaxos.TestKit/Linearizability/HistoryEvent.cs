using System.Globalization;
using System.Runtime.Serialization;
using System.Text.RegularExpressions;
using static AkkaPaxos.TestKit.Linearizability.HistoryValue;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>The type of an event in an operation's life.</summary>
internal enum HistoryEventType
{
    /// <summary>A process asks.</summary>
    Invoke,

    /// <summary>The operation is done.</summary>
    Ok,

    /// <summary>The operation was not done, and never will be.</summary>
    Fail,

    /// <summary>Nobody knows whether the operation is or will be done.</summary>
    Info,
}

/// <summary>An event of a history file.</summary>
/// <param name="Line">The number of its line.</param>
/// <param name="Process">The process whose operation the event is about.</param>
/// <param name="Type">The event's type.</param>
/// <param name="Function">The function that the process asked for.</param>
/// <param name="Key">The key; null: the event has none.</param>
/// <param name="Value">The call's arguments, or the answer.</param>
/// <param name="HasError">Whether the event names an error.</param>
internal sealed partial record HistoryEvent(
    int Line, string Process, HistoryEventType Type, string Function, string? Key, HistoryValue? Value, bool HasError)
{
    /// <summary>Whether the event is a map without the key :value, as opposed to one whose value is nil.</summary>
    public bool LacksValueKey { get; private init; }

    /// <summary>Its :time in any unit; null if it has none, or one in an unknown format.</summary>
    public decimal? Time { get; private init; }

    public bool HasTimeKey { get; private init; }

    public FailedCas FailedCas { get; init; }

    /// <summary>For a failed compare-and-set, whether it has found another value.</summary>
    public bool IsMismatch => FailedCas == FailedCas.Mismatch && !HasError;

    /// <summary>The event that a map describes; null: it belongs to no client, like those of Jepsen's nemesis.</summary>
    /// <exception cref="HistoryFormatException">The map describes no event.</exception>
    public static HistoryEvent? Of(HistoryMap map, int line)
    {
        var process = Name(map["process"]) ?? throw new HistoryFormatException(line, "missing :process");
        if (process is "nemesis") return null;
        var (type, value) = (TypeOf(Name(map["type"]), line), map["value"]);
        // An error may stand in the place of the value, such as :timed-out.
        var isError = type is HistoryEventType.Fail or HistoryEventType.Info && (value is HistoryAtom or HistoryText);
        return new HistoryEvent(line, process, type, Name(map["f"]) ?? throw new HistoryFormatException(line, "missing :f"),
            Name(map["key"]), value,
            isError || (map["error"] ?? map["exception"]) is not (null or HistoryText { Value: "" } or HistoryAtom { Value: "false" }))
        {
            LacksValueKey = value is null && !map.Entries.Any(e => e.Key == "value"),
            HasTimeKey = map["time"] is not null,
            Time = TimeOf(Content(map["time"])),
        };
    }

    private static decimal? TimeOf(string? text)
    {
        if (text is null) return null;
        if (decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)) return number;
        // Go's default format has the name of the zone after its offset.
        return TicksOf(text.Split(' ') is [var day, var clock, ['+' or '-', ..] offset, _, ..] ? $"{day} {clock} {offset}" : text);
    }

    // DateTimeOffset would round nanoseconds to ticks.
    private static decimal? TicksOf(string text)
    {
        var (rest, culture) = (DigitsBelowTick().Match(text), CultureInfo.InvariantCulture);
        return DateTimeOffset.TryParse(text.Remove(rest.Index, rest.Length), culture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.UtcTicks + decimal.Parse($"0.{rest.Value}0", culture) : null;
    }

    [GeneratedRegex(@"(?<=\.[0-9]{7})[0-9]+")]
    private static partial Regex DigitsBelowTick();

    /// <summary>
    /// The event that a tuple describes: process, type, function, value, and maybe an error. Null: it belongs to no client.
    /// </summary>
    /// <exception cref="HistoryFormatException">The tuple describes no event.</exception>
    public static HistoryEvent? Of(HistoryList tuple, int line)
    {
        string[] names = ["process", "type", "f", "value", "error"];
        return Of(new HistoryMap([.. names.Zip(tuple.Items.Append(null), KeyValuePair.Create)]), line); // an omitted value is nil
    }

    /// <summary>The type that a name without its colon stands for.</summary>
    /// <exception cref="HistoryFormatException">There is no such type.</exception>
    public static HistoryEventType TypeOf(string? name, int line) => name switch
    {
        "invoke" => HistoryEventType.Invoke,
        "ok" => HistoryEventType.Ok,
        "fail" => HistoryEventType.Fail,
        "info" => HistoryEventType.Info,
        null => throw new HistoryFormatException(line, "no :type"),
        _ => throw new HistoryFormatException(line, $"unknown type {name}; expected invoke, ok, fail or info"),
    };
}

/// <summary>The error that a text is no history.</summary>
public sealed class HistoryFormatException : FormatException, ISerializable
{
    /// <summary>Creates the exception.</summary>
    /// <param name="line">The line's number.</param>
    /// <param name="reason">The mistake in that line.</param>
    public HistoryFormatException(int line, string reason) : base(reason) => Line = line;

    private HistoryFormatException(SerializationInfo info, StreamingContext context) : base(info, context) =>
        Line = info.GetInt32(nameof(Line));

    /// <summary>The line's number, from 1.</summary>
    public int Line { get; }

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        GetObjectData(info, context);
        info.AddValue(nameof(Line), Line);
    }
}

/// <summary>A value of a history file, whether it was written as EDN or as JSON. EDN's nil and JSON's null are null here.</summary>
internal abstract record HistoryValue
{
    /// <summary>A value as a name: the content of a string, or a keyword without its colon; null for nil.</summary>
    public static string? Name(HistoryValue? value) => value is HistoryAtom atom ? atom.Value.TrimStart(':') : Content(value);

    /// <summary>The content of a string, and any other value as it is written; null for nil.</summary>
    public static string? Content(HistoryValue? value) => value switch { null => null, HistoryText text => text.Value, _ => Text(value) };

    /// <summary>A value as EDN, to display and to compare. The entries of a map are sorted.</summary>
    public static string Text(HistoryValue? value) => value switch
    {
        HistoryText text => $"\"{text.Value}\"",
        HistoryAtom atom => atom.Value,
        HistoryList list => $"[{string.Join(' ', list.Items.Select(Text))}]",
        HistoryMap map => $"{{{string.Join(", ", map.Entries.Select(e => $":{e.Key} {Text(e.Value)}").Order(StringComparer.Ordinal))}}}",
        _ => "nil",
    };
}

/// <summary>A string.</summary>
internal sealed record HistoryText(string Value) : HistoryValue;

/// <summary>A number, true, false, a symbol, or a keyword with its colon.</summary>
internal sealed record HistoryAtom(string Value) : HistoryValue;

/// <summary>A vector, list, set or array.</summary>
internal sealed record HistoryList(IReadOnlyList<HistoryValue?> Items) : HistoryValue;

/// <summary>A map or an object. Keys that are keywords have lost their colon.</summary>
internal sealed record HistoryMap(IReadOnlyList<KeyValuePair<string, HistoryValue?>> Entries) : HistoryValue
{
    /// <summary>The value of a key; null: it is nil, or there is no such key.</summary>
    public HistoryValue? this[string key]
    {
        get
        {
            for (var i = 0; i < Entries.Count; i++)
                if (Entries[i] is var entry && entry.Key == key) return entry.Value;
            return null;
        }
    }
}
