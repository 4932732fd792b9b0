using System.Globalization;

namespace AkkaPaxos.Node;

/// <summary>Keeps text from the service's users from controlling a terminal, or forging a line in a log.</summary>
internal static class PlainText
{
    /// <summary>Writes control characters and invisible ones, such as a change of direction, as JSON escapes.</summary>
    public static string Escape(string text) =>
        text.Any(IsSpecial) ? string.Concat(text.Select(c => IsSpecial(c) ? $"\\u{(int)c:x4}" : $"{c}")) : text;

    // Persian and emoji need the two joiners.
    private static bool IsSpecial(char c) => c is not ('\u200c' or '\u200d') && char.GetUnicodeCategory(c)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
