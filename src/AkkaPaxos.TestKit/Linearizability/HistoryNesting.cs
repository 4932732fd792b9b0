namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Finds the ends of EDN and JSON values by their brackets. It skips strings, and EDN's comments and characters (<c>\(</c>).
/// </summary>
internal sealed class HistoryNesting
{
    // A reader of values calls itself for each level, so there must be a limit. No real history comes near it.
    private const int Deepest = 100;

    private bool _inString;

    /// <summary>The number of open brackets.</summary>
    public int Depth { get; private set; }

    /// <summary>Whether a string is open, and so goes on in the next line.</summary>
    public bool IsInString => _inString;

    /// <summary>Reads on in a line of text, until a bracket closes the value that is open, or the line ends.</summary>
    /// <param name="text">The line, without its end.</param>
    /// <param name="from">The place at which to begin.</param>
    /// <param name="line">The line's number, for an error.</param>
    /// <returns>The place behind the last character of the value; -1 where it goes on in the next line.</returns>
    /// <exception cref="HistoryFormatException">The value is nested too deep.</exception>
    public int ReadOn(ReadOnlySpan<char> text, int from, int line)
    {
        for (var i = from; i < text.Length; i++)
        {
            var c = text[i];
            if (_inString)
            {
                if (c == '\\') i++;
                else if (c == '"') _inString = false;
                continue;
            }
            switch (c)
            {
                case '"': _inString = true; break;
                case '\\': i++; break;
                case ';': return -1; // a comment, to the end of the line
                case '{' or '[' or '(': RequireDepth(++Depth, line); break;
                case '}' or ']' or ')':
                    if ((Depth = Math.Max(0, Depth - 1)) == 0) return i + 1;
                    break;
            }
        }
        return -1;
    }

    /// <summary>Limits the number of open brackets.</summary>
    /// <exception cref="HistoryFormatException">There are too many.</exception>
    public static void RequireDepth(int depth, int line)
    {
        if (depth > Deepest) throw new HistoryFormatException(line, $"brackets are nested more than {Deepest} deep");
    }
}
