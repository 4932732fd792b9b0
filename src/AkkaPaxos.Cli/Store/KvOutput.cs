using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary>The part of a range of keys that a command prints.</summary>
internal enum RangeView
{
    Pairs,
    Keys,
    Values,
    Count,
}

/// <summary>Prints the store's answers as etcdctl does.</summary>
internal static class KvOutput
{
    public static void Print(this Terminal terminal, PutResponse response)
    {
        terminal.Text.WriteLine("OK");
        if (response.PrevKv is { } previous) Print(terminal, [previous], RangeView.Pairs);
    }

    public static void Print(this Terminal terminal, DeleteRangeResponse response)
    {
        terminal.Text.WriteLine(response.Deleted);
        Print(terminal, response.PrevKvs, RangeView.Pairs);
    }

    public static void Print(this Terminal terminal, RangeResponse response, RangeView view)
    {
        if (view == RangeView.Count) terminal.Text.WriteLine(response.Count);
        else Print(terminal, response.Kvs, view);
    }

    /// <param name="terminal">Gets the text.</param>
    /// <param name="response">The answer to a transaction.</param>
    /// <param name="views">For each operation of the branch that was taken, the part of its answer that is printed.</param>
    public static void Print(this Terminal terminal, TxnResponse response, IReadOnlyList<RangeView> views)
    {
        terminal.Text.WriteLine(response.Succeeded ? "SUCCESS" : "FAILURE");
        for (var i = 0; i < response.Responses.Count; i++)
        {
            terminal.Text.WriteLine();
            var op = response.Responses[i];
            switch (op.ResponseCase)
            {
                case ResponseOp.ResponseOneofCase.ResponsePut: Print(terminal, op.ResponsePut); break;
                case ResponseOp.ResponseOneofCase.ResponseRange: Print(terminal, op.ResponseRange, views[i]); break;
                case ResponseOp.ResponseOneofCase.ResponseDeleteRange: Print(terminal, op.ResponseDeleteRange); break;
            }
        }
    }

    public static void Print(this Terminal terminal, Event change)
    {
        terminal.Text.WriteLine(change.Type == Event.Types.EventType.Put ? "PUT" : "DELETE");
        if (change.PrevKv is { } previous) Print(terminal, [previous], RangeView.Pairs);
        Print(terminal, [change.Kv], RangeView.Pairs);
    }

    public static void Print(this Terminal terminal, KeyValue kv) => Print(terminal, [kv], RangeView.Pairs);

    private static void Print(Terminal terminal, IEnumerable<KeyValue> kvs, RangeView view) => terminal.WriteLines(LinesOf(kvs, view));

    private static IEnumerable<ByteString> LinesOf(IEnumerable<KeyValue> kvs, RangeView view)
    {
        foreach (var kv in kvs)
        {
            if (view != RangeView.Values) yield return kv.Key;
            if (view != RangeView.Keys) yield return kv.Value;
        }
    }

    /// <summary>Passes a response to <see cref="Terminal.Report"/>, encoded as by etcdctl.</summary>
    public static void ReportResponse(this Terminal terminal, IMessage response) =>
        terminal.Report(() => JsonNode.Parse(KvJson.FormatNumbers(response)));
}

/// <summary>The options for the form in which an answer is printed.</summary>
internal sealed class AnswerForm
{
    /// <summary>The option <c>--hex</c> of commands that print keys.</summary>
    public static readonly Option<bool> Hex = new("--hex")
    {
        Description = "Print keys and values in hexadecimal: foo as \\x66\\x6f\\x6f."
    };

    private const int CharsPerWrite = 16 << 10;

    private readonly Option<bool> _json = new("--json") { Description = "Print the gateway's JSON response unchanged." };
    private readonly Option<string> _form = new("--write-out", "-w")
    {
        Description = "The output format. json prints numbers unquoted, as etcdctl does.",
        DefaultValueFactory = _ => "simple",
    };

    /// <summary>The option <c>--write-out</c> of a command that can also print a table.</summary>
    public static Option<string> WithTable(string description) =>
        new Option<string>("--write-out", "-w") { Description = description, DefaultValueFactory = _ => "simple" }
            .AcceptOnlyFromAmong("simple", "table", "json");

    public void AddTo(Command command)
    {
        _form.AcceptOnlyFromAmong("simple", "json");
        command.Add(_json);
        command.Add(_form);
    }

    /// <summary>The answer as JSON, or null where the command line does not ask for JSON.</summary>
    public string? Json(ParseResult parsed, IMessage answer) => JsonFormat(parsed)?.Invoke(answer);

    /// <summary>Prints the answer as a line of JSON; returns false if the command line does not ask for JSON.</summary>
    public bool TryPrintJson(ParseResult parsed, IMessage answer, TextWriter output)
    {
        if (JsonFormat(parsed) is not { } format) return false;
        if (answer is RangeResponse { Kvs.Count: > 0 } range) PrintInPieces(range, format, output);
        else output.WriteLine(format(answer));
        return true;
    }

    private Func<IMessage, string>? JsonFormat(ParseResult parsed)
    {
        if (parsed.GetValue(_form) == "json") return AsInEtcdctl;
        return parsed.GetValue(_json) ? KvJson.Format : null;
    }

    // The JSON of a whole range takes many times the memory of its keys. Standard output is flushed by each write, so pieces are joined.
    private static void PrintInPieces(RangeResponse range, Func<IMessage, string> format, TextWriter output)
    {
        var frame = format(new RangeResponse { Header = range.Header, Kvs = { new KeyValue() }, More = range.More, Count = range.Count });
        var keysAt = frame.IndexOf("[{}]", StringComparison.Ordinal) + 1;
        var piece = new StringBuilder(frame[..keysAt]);
        for (var i = 0; i < range.Kvs.Count; i++)
        {
            if (i > 0) piece.Append(',');
            piece.Append(format(range.Kvs[i]));
            if (piece.Length < CharsPerWrite) continue;
            output.Write(piece.ToString());
            piece.Clear();
        }
        output.WriteLine(piece.Append(frame.AsSpan(keysAt + "{}".Length)).ToString());
    }

    // For a watch, etcdctl prints the structure of Go's client instead of the message.
    private static string AsInEtcdctl(IMessage answer)
    {
        if (answer is not WatchResponse watch) return KvJson.FormatNumbers(answer);
        var events = watch.Events.Select(change => KvJson.FormatNumbers(change).Replace("\"type\":\"DELETE\"", "\"type\":1"));
        return $"{{\"Header\":{KvJson.FormatNumbers(watch.Header ?? new())},\"Events\":[{string.Join(',', events)}],"
            + $"\"CompactRevision\":{watch.CompactRevision},\"Canceled\":{(watch.Canceled ? "true" : "false")},\"Created\":false}}";
    }
}
