using System.Diagnostics;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Dispatch;
using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Cli;

/// <summary>Writes the lines of a node's log; in the setup of an actor system, those of its <see cref="NodeLogger"/>.</summary>
/// <param name="output">The log.</param>
/// <param name="isJson">Whether a line is a JSON object.</param>
internal sealed class NodeLogSetup(TextWriter output, bool isJson = false) : Setup
{
    // Texts stay readable: only what JSON itself forbids is escaped.
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes an entry.</summary>
    /// <param name="at">When it was, in UTC.</param>
    /// <param name="level">How bad it is.</param>
    /// <param name="text">What is said.</param>
    /// <param name="trace">An exception with its stack trace, where that is wanted.</param>
    public void Write(DateTime at, LogLevel level, string text, Exception? trace = null)
    {
        var name = level switch
        {
            LogLevel.DebugLevel => "DEBUG",
            LogLevel.InfoLevel => "INFO",
            LogLevel.WarningLevel => "WARN",
            _ => "ERROR",
        };
        var message = Program.OneLine(text);
        if (isJson)
        {
            var entry = new JsonObject
            {
                ["time"] = at.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
                ["level"] = name,
                ["message"] = message,
            };
            if (trace is not null) entry["exception"] = trace.ToString();
            output.WriteLine(entry.ToJsonString(Readable));
        }
        else
        {
            var line = string.Create(CultureInfo.InvariantCulture, $"{at:yyyy-MM-dd HH:mm:ss.fff}Z {name,-5} {message}");
            output.WriteLine(trace is null ? line : $"{line}\n{trace}");
        }
        output.Flush();
    }
}

/// <summary>
/// Writes the node's log, one line for each entry. A warning or error that repeats is written once a minute with its count. An exception is
/// shown as its message, and a fault in the program with its place. <c>akkapaxos.log.level = DEBUG</c> shows all entries, with stack
/// traces.
/// </summary>
internal sealed partial class NodeLogger : UntypedActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    internal static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);
    // Entries with ever new texts must not fill the memory.
    private const int MostKinds = 1000;

    // Akka's entries of an address that cannot be listened at are left out, as the program ends with a line that names the settings.
    private static readonly string[] SaidAtTheEnd = [": Failed to bind to ", ": Remoting error: [Startup failed]"];

    private readonly NodeLogSetup _log = Context.System.Settings.Setup.Get<NodeLogSetup>() is { HasValue: true } set
        ? set.Value : new NodeLogSetup(Console.Out);
    private readonly LogFilterEvaluator _filter = Context.System.Settings.LogFilter;
    private readonly bool _all = Logging.LogLevelFor(Context.System.Settings.LogLevel) == LogLevel.DebugLevel;
    private readonly string _defaultGroup = Context.System.Settings.Config.GetString("akkapaxos.group", "default");
    private readonly Dictionary<string, (DateTime At, int Hidden)> _kinds = [];

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InitializeLogger: Sender.Tell(new LoggerInitialized(), Self); break;
            case LogEvent e: Log(e); break;
            default: Unhandled(message); break;
        }
    }

    private void Log(LogEvent e)
    {
        if (!_filter.ShouldTryKeepMessage(e, out _)) return;
        var text = Text(e);
        if (!_all && !IsOurs(e) && SaidAtTheEnd.Any(text.Contains)) return;
        if (!_all && e.LogLevel() >= LogLevel.WarningLevel)
        {
            var kind = Kind(e, text);
            var known = _kinds.TryGetValue(kind, out var last);
            if (known && e.Timestamp - last.At < Pause)
            {
                _kinds[kind] = (last.At, last.Hidden + 1);
                return;
            }
            if (last.Hidden > 0) text += $" ({last.Hidden} more like it since {last.At:HH:mm:ss})";
            if (!known && _kinds.Count >= MostKinds) _kinds.Clear();
            _kinds[kind] = (e.Timestamp, 0);
        }
        _log.Write(e.Timestamp, e.LogLevel(), text, _all ? e.Cause : null);
    }

    private string Text(LogEvent e)
    {
        string text;
        try
        {
            text = $"{e.Message}";
        }
        catch (FormatException)
        {
            text = e.Message is LogMessage wrong ? wrong.Format : "a message that cannot be formatted";
        }
        // AkkaPaxos' entries name their subject, but for the group; to others the class is added.
        if (!IsOurs(e)) text = $"{e.LogClass.Name}: {text}";
        else if (Group().Match(e.LogSource) is { Success: true } group && group.Value != _defaultGroup)
            text = $"group {group.Value}: {text}";
        if (e.Cause is not { } cause) return text;
        var innermost = cause.GetBaseException();
        if (!text.Contains(innermost.Message, StringComparison.Ordinal)) text += $": {innermost.Message}";
        return IsFault(innermost) ? $"{text} ({innermost.GetType().Name}{Place(innermost)})" : text;
    }

    private static bool IsOurs(LogEvent e) => e.LogClass.Namespace?.StartsWith("AkkaPaxos", StringComparison.Ordinal) == true;

    // Akka's entries are of one kind where the format is the same. In AkkaPaxos' entries the arguments name a role or node and matter, so
    // only numbers are left out.
    private static string Kind(LogEvent e, string text) =>
        !IsOurs(e) && e.Message is LogMessage { Format: { } format }
            ? $"{e.LogClass.FullName} {format}" : $"{e.LogClass.FullName} {Decimal().Replace(text, "#")}";

    // Numbers of three digits and more are times and counts; a node's number is shorter.
    [GeneratedRegex(@"\d{3,}(\.\d+)?|\d+\.\d+")]
    private static partial Regex Decimal();

    // The source of an entry by a role, or by the node itself, has its path.
    [GeneratedRegex("(?<=/user/paxos/)[^$/#\\]][^/#\\]]*")]
    private static partial Regex Group();

    /// <summary>Whether an exception tells of a fault in the program, and not of one around it.</summary>
    private static bool IsFault(Exception e) =>
        e is NullReferenceException or InvalidCastException or IndexOutOfRangeException or KeyNotFoundException or ArgumentException
            or NotImplementedException or InvariantViolationException
        || e.GetType() == typeof(InvalidOperationException);

    /// <summary>The innermost frame of AkkaPaxos' own code in a stack trace, or of any code where there is none.</summary>
    private static string Place(Exception e)
    {
        var frames = new StackTrace(e, fNeedFileInfo: true).GetFrames().Where(f => f.GetMethod()?.DeclaringType is not null)
            .OrderBy(f => f.GetMethod()!.DeclaringType!.FullName!.StartsWith("AkkaPaxos", StringComparison.Ordinal) ? 0 : 1);
        if (frames.FirstOrDefault() is not { } frame) return "";
        var line = frame.GetFileName() is { } file ? $", {Path.GetFileName(file)}:{frame.GetFileLineNumber()}" : "";
        return $" in {frame.GetMethod()!.DeclaringType!.FullName}.{frame.GetMethod()!.Name}{line}";
    }
}
