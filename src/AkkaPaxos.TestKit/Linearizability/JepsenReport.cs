using System.Text;
using System.Text.RegularExpressions;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>Recognizes the test map and the result map in Jepsen's log. They may quote operations, and need not be valid EDN.</summary>
internal static partial class JepsenReport
{
    /// <summary>Whether a value is such a map. One that has an event's key, or that an event's line interrupts, is not.</summary>
    /// <param name="heading">The preceding line, from the logger jepsen.core.</param>
    /// <param name="value">The value, with balanced brackets.</param>
    public static bool IsReport(string heading, string value)
    {
        if (!value.StartsWith("{:", StringComparison.Ordinal) || value.Split('\n').Skip(1).Any(MayInterrupt)) return false;
        var top = TopLevelOf(value);
        return !EventKey().IsMatch(top) && !JepsenLine.MayBeEvent(top) && (heading.Contains("Running test") || top.Contains(":valid?"));
    }

    private static bool MayInterrupt(string line) =>
        JepsenLine.IsEvent(line, out _) || (!line.StartsWith(' ') && JepsenLine.MayBeEvent(line));

    private static string TopLevelOf(string map)
    {
        var (top, depth) = (new StringBuilder(), 0);
        foreach (var c in LiteralOrComment().Replace(map, " "))
        {
            if (c is '{' or '[' or '(') depth++;
            top.Append(depth == 1 ? c : ' ');
            if (c is '}' or ']' or ')') depth--;
        }
        return top.ToString();
    }

    [GeneratedRegex(@":(?:process|f)[\s,]")]
    private static partial Regex EventKey();

    [GeneratedRegex("""\\.|"(?:[^"\\]|\\.)*"|;.*""")]
    private static partial Regex LiteralOrComment();
}
