using System.Text.RegularExpressions;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Reads the lines in which Jepsen writes an event: in its log, behind its logger's name, and in its history.txt. They have process, type,
/// function, value, and maybe an error. Tabs stand between these fields, or blanks, as a terminal makes of them.
/// </summary>
internal static partial class JepsenLine
{
    /// <summary>Whether a line belongs to a log, by the level that it has.</summary>
    public static bool IsOfLog(string line) => LogLine().IsMatch(line);

    /// <summary>Whether a text has the type of a client's event, in any format. Such a line is never skipped.</summary>
    public static bool MayBeEvent(string text) => EventType().IsMatch(text) && !OfNemesis().IsMatch(text);

    /// <summary>Whether a line is an event: one of the loggers jepsen.util and jepsen.print, or one of history.txt.</summary>
    public static bool IsEvent(string line, out string fields)
    {
        fields = line.Trim();
        if (Event().IsMatch(fields)) return true;
        if (Logger().Match(fields) is not { Success: true } logger) return false;
        fields = fields[(logger.Index + logger.Length)..];
        // These loggers also write texts, which may begin with a number.
        return Event().IsMatch(fields) || (char.IsAsciiDigit(fields.FirstOrDefault()) && (fields.Contains('\t') || fields.Contains(" :")));
    }

    /// <summary>The event in a line's fields; null: it belongs to no client.</summary>
    /// <exception cref="HistoryFormatException">The line begins like an event, but is none.</exception>
    public static HistoryEvent? Event(string fields, int number)
    {
        var match = Parts().Match(fields);
        if (!match.Success) throw new HistoryFormatException(number, "expected a process, :type, :function and value");
        if (JoinedEvent().IsMatch(match.Groups["rest"].ValueSpan))
            throw new HistoryFormatException(number, "this line has a second event; put each on a line of its own");
        var process = match.Groups["process"].Value.TrimStart(':').Trim('"');
        if (process == "nemesis") return null;
        var type = HistoryEvent.TypeOf(match.Groups["type"].Value, number);
        var (text, error) = Split(match.Groups["rest"].Value, number);
        // An error may stand in the place of a value: :timed-out, or a text of any kind. Only its presence matters.
        var mayBeError = type is HistoryEventType.Fail or HistoryEventType.Info;
        var isError = mayBeError && (error || text is not ("nil" or ['[', ..]));
        var value = mayBeError ? null : EdnReader.Value(text, number);
        return new HistoryEvent(number, process, type, match.Groups["f"].Value, null, value, isError);
    }

    // A tab stands between value and error. Where there is none, a vector or nil at the beginning is the value.
    private static (string Value, bool HasError) Split(string rest, int number)
    {
        if (rest.Length == 0) return ("nil", false);
        var tab = rest.IndexOf('\t', StringComparison.Ordinal);
        if (tab >= 0) return (rest[..tab].Trim(), rest[tab..].Trim().Length > 0);
        if (rest[0] == '[')
        {
            var end = new HistoryNesting().ReadOn(rest, 0, number);
            return end < 0 ? (rest, false) : (rest[..end], rest[end..].Trim().Length > 0);
        }
        return rest.StartsWith("nil ", StringComparison.Ordinal) ? ("nil", true) : (rest, false);
    }

    [GeneratedRegex(@"\b(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\b", RegexOptions.CultureInvariant)]
    private static partial Regex LogLine();

    [GeneratedRegex(@"\bjepsen\.(?:util|print)\b:?[\s-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Logger();

    [GeneratedRegex(@"\A[^\s\[({]+\s+:(?:invoke|ok|fail|info)\s+:", RegexOptions.CultureInvariant)]
    private static partial Regex Event();

    [GeneratedRegex(@"\A(?<process>\S+)\s+:(?<type>\S+)\s+:(?<f>\S+)\s*(?<rest>.*)\z", RegexOptions.CultureInvariant)]
    private static partial Regex Parts();

    [GeneratedRegex("""
        type"?[\s:=]+"?(?:invoke|ok|fail|info)\b | (?:\A|[\s,])[:"](?:invoke|ok|fail|info)"?[\s,]+[:"]\w | \A\s*[0-9]+\s+:\w
        | \t(?:invoke|ok|fail|info)\t
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex EventType();

    [GeneratedRegex(@"(?:\d\s+|\t):(?:invoke|ok|fail|info)\s+:\w")]
    private static partial Regex JoinedEvent();

    [GeneratedRegex(@":process\s+:nemesis\b|:nemesis\s+:info\b")]
    private static partial Regex OfNemesis();
}
