using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Reads the events of a history file. The reader knows each event by its looks, so a file may mix forms. An event is an EDN map or tuple,
/// a JSON object or array, or a line of Jepsen's log or of its history.txt. All but the last may take several lines, and may stand in a
/// vector or array of all events. docs/testing/linearizability.md has an example of each form.
/// </summary>
internal static partial class HistoryFile
{
    /// <summary>The forms, for an error message.</summary>
    public const string Forms = "{:process 0, :type :invoke, :f :write, :value 4}, [0 :invoke :write 4], "
        + """{"process": 0, "type": "invoke", "f": "write", "value": 4}, """
        + "0<tab>:invoke<tab>:write<tab>4 as in history.txt, or the same in Jepsen's log";

    /// <summary>The events of a text, in their order, and the number of lines that are not events of clients.</summary>
    /// <exception cref="HistoryFormatException">A line is of none of the forms, or there is no event at all.</exception>
    public static (IReadOnlyList<HistoryEvent> Events, int SkippedLines) Read(TextReader text)
    {
        var events = new List<HistoryEvent>();
        var forms = new Reader(text, events);
        forms.ReadAll();
        return events.Count > 0 ? (events, forms.Skipped)
            : throw new HistoryFormatException(Math.Max(1, forms.Line), "the file contains no operations");
    }

    private sealed class Reader(TextReader text, List<HistoryEvent> events)
    {
        private bool _isLog;
        private bool _isAfterCore; // the last unindented line is from the logger jepsen.core
        private bool _isInReport; // that line, or an indented one after it, has opened a map
        private string? _heading; // the previous line, if it is from the logger jepsen.core
        private bool _inAll; // whether the reader is in the vector or array around all events
        private int _allFrom; // the line in which that begins

        public int Line { get; private set; }

        public int Skipped { get; private set; }

        public void ReadAll()
        {
            while (Next() is { } line)
            {
                if (events.Count > 0 && line.Contains("jepsen.core") && line.Contains("Running test"))
                    throw new HistoryFormatException(Line, "a second test starts here; check each test in a file of its own");
                if (TrySkipReport(line)) Skipped++;
                else Read(line);
                if (!string.IsNullOrWhiteSpace(line)) _heading = _isLog && _isAfterCore && !_inAll ? line : null;
            }
            if (_inAll) throw new HistoryFormatException(_allFrom, "the vector or array that starts here is not closed");
        }

        // Jepsen logs its options and its analysis as indented maps. The analysis quotes operations that the log already has.
        private bool TrySkipReport(string line)
        {
            if (string.IsNullOrWhiteSpace(line)) return false;
            var isIndented = char.IsWhiteSpace(line[0]);
            if (!isIndented) (_isAfterCore, _isInReport) = (line.Contains("jepsen.core") && !JepsenLine.MayBeEvent(line), false);
            if (!_isAfterCore || !(_isLog || JepsenLine.IsOfLog(line)) || JepsenLine.IsEvent(line, out _)) return false;
            if (!_isInReport && (JepsenLine.MayBeEvent(line) || line.Contains(":process"))) return false;
            _isInReport |= line.Count('{') > line.Count('}');
            return isIndented;
        }

        private string? Next(bool isInString = false)
        {
            if (text.ReadLine() is not { } line) return null;
            Line++;
            return !line.Contains('\e') ? line : isInString ? Color().Replace($"\"{line}", "$1")[1..] : Color().Replace(line, "$1");
        }

        private void Add(HistoryEvent? e, FailedCas meaning = FailedCas.Ignore)
        {
            if (e is not null) events.Add(e.FailedCas == meaning ? e : e with { FailedCas = meaning });
            else Skipped++;
        }

        private void Read(string line)
        {
            for (var at = 0; at < line.Length;)
            {
                var c = line[at];
                if (c is ',' && _inAll || char.IsWhiteSpace(c)) at++;
                else if (c == ';') return;
                else if (_inAll && c is ']' or ')')
                {
                    _inAll = false;
                    at++;
                }
                else if (IsOfLog(line, at))
                {
                    ReadLogLine(line[at..]);
                    return;
                }
                else if (!_inAll && c is '[' or '(' && IsAroundAll(line, at))
                {
                    (_inAll, _allFrom) = (true, Line);
                    at++;
                }
                else at = ReadValue(ref line, at);
            }
        }

        // A line of a log may begin with a bracket too: [main] INFO ...
        private bool IsOfLog(string line, int at) =>
            !_inAll && (line[at] is not ('{' or '[' or '(' or '#')
                || line[at] == '[' && !StartsEvents().IsMatch(line.AsSpan(at)) && (JepsenLine.IsOfLog(line) || _isLog));

        // A tuple begins with its process. A vector or array around all events begins with one of them, or is the last thing in its line.
        private static bool IsAroundAll(string line, int at)
        {
            var next = line.AsSpan(at + 1).TrimStart();
            return next.IsEmpty || next[0] is '{' or '[' or '(' or '#' or ';' or ']';
        }

        private void ReadLogLine(string line)
        {
            // A log may have other lines between its events, such as those of exceptions. In a file of another form each line must be of a
            // known form.
            var isEvent = JepsenLine.IsEvent(line, out var fields);
            _isLog |= JepsenLine.IsOfLog(isEvent ? line.Trim()[..^fields.Length] : line);
            if (isEvent) Add(JepsenLine.Event(fields, Line), PorcupineLine().IsMatch(line) ? FailedCas.Mismatch : FailedCas.Ignore);
            else if (!_isLog) throw new HistoryFormatException(Line, $"unknown format; expected {Forms}");
            else if (JepsenLine.MayBeEvent(line))
                throw new HistoryFormatException(Line, "this line may be an event, but is in no known format; correct or delete it, "
                    + "or check Jepsen's history.edn instead of its log");
            else Skipped++;
        }

        // Reads the value that begins at a place, and may go on in the next lines. Returns the place behind it.
        private int ReadValue(ref string line, int from)
        {
            var (begins, value) = (Line, new StringBuilder());
            var nesting = new HistoryNesting();
            for (var at = from; ; at = 0)
            {
                var end = nesting.ReadOn(line, at, Line);
                if (end < 0 && nesting.Depth == 0) throw new HistoryFormatException(Line, $"unknown format; expected {Forms}");
                value.Append(line, at, (end < 0 ? line.Length : end) - at);
                if (end >= 0)
                {
                    var isDiscarded = value[0] == '#' && DiscardedEvent().IsMatch(value.ToString());
                    if (isDiscarded || (from == 0 && _heading is not null && JepsenReport.IsReport(_heading, value.ToString())))
                        Skipped += Line - begins + 1;
                    else AddValue(value.ToString(), begins);
                    return end;
                }
                value.Append('\n');
                line = Next(nesting.IsInString) ?? throw new HistoryFormatException(begins,
                    $"the value that starts here is not closed: expected {Closing(value[0])}");
            }
        }

        private static string Closing(char open) => open is '[' ? "]" : open is '(' ? ")" : "}";

        private void AddValue(string value, int line)
        {
            var isJson = IsJson().IsMatch(value);
            Add((isJson ? Json(value, line) : EdnReader.Value(value, line)) switch
            {
                HistoryMap map => HistoryEvent.Of(map, line),
                HistoryList { Items.Count: >= 3 and <= 5 } tuple => HistoryEvent.Of(tuple, line),
                _ => throw new HistoryFormatException(line, $"expected a map or a tuple of process, type, function, value: {Forms}"),
            }, isJson ? FailedCas.Mismatch : FailedCas.Ignore);
        }
    }

    private static HistoryValue? Json(string text, int number)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            return Value(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // the latter for half a surrogate pair
        {
            throw new HistoryFormatException(number, $"invalid JSON: {e.Message}");
        }
    }

    private static HistoryValue? Value(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => new HistoryMap([.. element.EnumerateObject().Select(p => KeyValuePair.Create(p.Name, Value(p.Value)))]),
        JsonValueKind.Array => new HistoryList([.. element.EnumerateArray().Select(Value)]),
        JsonValueKind.String => new HistoryText(element.GetString()!),
        JsonValueKind.Null => null,
        _ => new HistoryAtom(element.GetRawText()),
    };

    // Matches an object whose first key is followed by a colon, and an array whose first item is followed by a comma and a string.
    [GeneratedRegex(@"^#_\s*(#[A-Za-z][\w./-]*\s*)?[{\[(]", RegexOptions.CultureInvariant)]
    private static partial Regex DiscardedEvent();

    [GeneratedRegex("""\A(?:\{\s*(?:"[^"\\]*"\s*:|\})|\[\s*(?:[0-9]+|"[^"\\]*")\s*,\s*")""", RegexOptions.CultureInvariant)]
    private static partial Regex IsJson();

    // Porcupine's test data has this layout. Jepsen's own logs have a timestamp and a thread.
    [GeneratedRegex(@"\AINFO\s+jepsen\.util\s+-")]
    private static partial Regex PorcupineLine();

    // A log that was copied from a terminal has color codes. In a string, which group 1 matches, they are part of the value.
    [GeneratedRegex("""(\\["\\]|"(?:[^"\\]|\\.)*"?)|\e\[[0-9;]*[mK]""")]
    private static partial Regex Color();

    // The start of a tuple, or of a vector of events.
    [GeneratedRegex("""\A\[\s*(?:\z|[\[({#;"]|[^\s,\]]+(?:[\s,]+[:"]|[\s,]*\z))""")]
    private static partial Regex StartsEvents();
}
