using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Reads EDN and what else Clojure prints into histories: <c>##NaN</c>, namespaced maps, regular expressions and vars. Comments, tags
/// and the discarded items of collections are ignored.
/// </summary>
/// <remarks>A mistake inside a collection is reported at the start of the outermost item that contains it.</remarks>
internal sealed partial class EdnReader
{
    private const string UntaggedValue = "a string or [ or { or a value";

    private readonly string _text;
    private readonly int _line;
    private int _at;
    private string _expected = ""; // at _at, after a read has failed

    private EdnReader(string text, int line)
    {
        _text = text;
        _line = line;
    }

    private ReadOnlySpan<char> Rest => _text.AsSpan(_at);

    /// <summary>Reads a text as one value.</summary>
    /// <exception cref="HistoryFormatException">The text is no value.</exception>
    public static HistoryValue? Value(string text, int line)
    {
        var reader = new EdnReader(text, line);
        reader.Skip(0);
        if (reader.TryReadValue(depth: 0, out var value) && reader.TryReadEnd()) return value;
        throw new HistoryFormatException(line, $"invalid EDN at column {reader._at + 1}: expected {reader._expected}");
    }

    private bool TryReadEnd() => Rest.IsEmpty || Fail(_at, "the end");

    private bool TryReadValue(int depth, out HistoryValue? value)
    {
        var start = _at;
        while (Rest is ['#', var letter, ..] && char.IsAsciiLetter(letter)) Skip(TokenLength(Rest));
        value = null;
        switch (Rest)
        {
            case ['[', ..]: return TryReadList("[", "]", depth + 1, out value);
            case ['(', ..]: return TryReadList("(", ")", depth + 1, out value);
            case ['#', '{', ..]: return TryReadList("#{", "}", depth + 1, out value);
            case ['{', ..]: return TryReadMap("{", keyNamespace: "", depth + 1, out value);
            case ['#', ':', ..] when NamespacedMapStart().Match(_text, _at) is { Success: true } open:
                return TryReadMap(open.Value, open.Groups[1].Value, depth + 1, out value);
            case ['"', ..] or ['#', '"', ..] when StringLength(Rest) is > 0 and var length:
                value = new HistoryText(Rest[0] == '#' ? Rest[2..(length - 1)].ToString() : Unescaped(Rest[1..(length - 1)].ToString()));
                Skip(length);
                return true;
            case [not '#', ..] or ['#', '#' or '\'', ..] when TokenLength(Rest) is > 0 and var length:
                value = Rest[..length] is "nil" ? null : AtomOf(Rest[..length].ToString());
                Skip(length);
                return true;
            default: return Fail(_at, _at == start ? $"{UntaggedValue} or a tag" : UntaggedValue);
        }
    }

    private bool TryReadList(string open, string close, int depth, out HistoryValue? list)
    {
        HistoryNesting.RequireDepth(depth, _line);
        Skip(open.Length);
        list = null;
        List<HistoryValue?> items = [];
        while (!SkipDiscarded(depth).StartsWith(close))
        {
            var start = _at;
            if (!TryReadValue(depth, out var item)) return Fail(start, close);
            items.Add(item);
        }
        Skip(close.Length);
        list = new HistoryList(open == "#{" ? [.. items.OrderBy(HistoryValue.Text, StringComparer.Ordinal)] : items);
        return true;
    }

    private bool TryReadMap(string open, string keyNamespace, int depth, out HistoryValue? map)
    {
        HistoryNesting.RequireDepth(depth, _line);
        Skip(open.Length);
        map = null;
        List<KeyValuePair<string, HistoryValue?>> entries = new(8);
        while (!SkipDiscarded(depth).StartsWith('}'))
        {
            var start = _at;
            if (!TryReadValue(depth, out var key) || SkipDiscarded(depth).IsEmpty || !TryReadValue(depth, out var value))
                return Fail(start, "}");
            entries.Add(new(KeyOf(key, keyNamespace), value));
        }
        Skip(1);
        map = new HistoryMap(entries);
        return true;
    }

    // Each #_ discards one value. It stays unread if that is invalid, and so fails the next read.
    private ReadOnlySpan<char> SkipDiscarded(int depth)
    {
        var start = _at;
        for (var pending = 0; pending > 0 || Rest.StartsWith("#_");)
        {
            if (Rest.StartsWith("#_"))
            {
                Skip(2);
                pending++;
            }
            else if (TryReadValue(depth, out _)) pending--;
            else
            {
                _at = start;
                break;
            }
        }
        return Rest;
    }

    private bool Fail(int at, string expected)
    {
        _at = at;
        _expected = expected;
        return false;
    }

    // Moves past a token, and past the whitespace, commas and comments after it.
    private void Skip(int length)
    {
        var isInComment = false;
        for (_at += length; _at < _text.Length; _at++)
        {
            var c = _text[_at];
            isInComment = c == ';' || (isInComment && c != '\n');
            if (!isInComment && c != ',' && !char.IsWhiteSpace(c)) return;
        }
    }

    private static int TokenLength(ReadOnlySpan<char> text)
    {
        var length = 0;
        while (length < text.Length && !IsDelimiter(text[length])) length += text[length] == '\\' ? 2 : 1; // a character, as in \]
        return Math.Min(length, text.Length);
    }

    private static bool IsDelimiter(char c) => c is ',' or ';' or '"' or '(' or ')' or '[' or ']' or '{' or '}' || char.IsWhiteSpace(c);

    // Includes the quotes. It is 0 if the string is not closed, or if a line in it ends with a backslash.
    private static int StringLength(ReadOnlySpan<char> text)
    {
        for (var i = text.IndexOf('"') + 1; i < text.Length; i++)
        {
            if (text[i] == '"') return i + 1;
            if (text[i] == '\\' && text[++i..].StartsWith('\n')) break;
        }
        return 0;
    }

    // Values are compared as text, so equal integers and sets need one spelling.
    private static HistoryAtom AtomOf(string text) => new(text switch
    {
        ['0', 'x', .. var hex] when ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, null, out var number) => $"{number}",
        [_, .., 'N'] when text[..^1].TrimStart('-').All(char.IsAsciiDigit) => text[..^1],
        _ => text,
    });

    // #:ns{:a 1, :_/b 2, :other/c 3} is short for {:ns/a 1, :b 2, :other/c 3}.
    private static string KeyOf(HistoryValue? key, string keyNamespace)
    {
        var name = HistoryValue.Name(key) ?? HistoryValue.Text(key);
        if (keyNamespace.Length == 0 || key is not HistoryAtom { Value: [':', ..] }) return name;
        if (name.StartsWith("_/", StringComparison.Ordinal)) return name[2..];
        return name.Contains('/') ? name : $"{keyNamespace}/{name}";
    }

    private static string Unescaped(string text) => text.Contains('\\')
        ? Escape().Replace(text, m => m.Value[1] switch
        {
            'n' => "\n",
            't' => "\t",
            'r' => "\r",
            'u' when m.Length == 6 => $"{(char)Convert.ToInt32(m.Value[2..], 16)}",
            var other => $"{other}",
        })
        : text;

    [GeneratedRegex(@"\\(?:u[0-9A-Fa-f]{4}|.)", RegexOptions.CultureInvariant)]
    private static partial Regex Escape();

    [GeneratedRegex("""\G#:([^\s,;"()\[\]{}]+)\s*\{""", RegexOptions.CultureInvariant)]
    private static partial Regex NamespacedMapStart();
}
