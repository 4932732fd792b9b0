using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos endpoint</c>: shows health, status and hash of each endpoint, with etcdctl's arguments and output.</summary>
internal static class EndpointCommands
{
    /// <summary>An endpoint's answer in each form of output.</summary>
    /// <param name="Cells">The cells of the table's row.</param>
    /// <param name="Json">The JSON object.</param>
    /// <param name="Simple">The line of text; null: there is none.</param>
    private sealed record Row(string[] Cells, JsonObject Json, string? Simple);

    public static Command Create(Terminal terminal) =>
        new("endpoint", """
            Shows each endpoint's health, status or hash, as etcdctl does.

            `akkapaxos status` shows more.
            """)
        {
            Health(terminal), Status(terminal), HashKv(terminal),
        };

    private static Command Health(Terminal terminal) => Each(
        terminal, new Command("health", """
            Shows whether each endpoint is healthy.

            An endpoint is healthy if it serves a linearizable read and no alarm is
            active. The check needs no credentials, even if access control is enabled.
            """),
        ["ENDPOINT", "HEALTH", "TOOK", "ERROR"], async (endpoints, _, cancel) =>
        {
            // Both at once, as each waits for its timeout if there is no majority.
            var read = endpoints.AskAll<RangeResponse>("/v3/kv/range", new RangeRequest { Key = ByteString.CopyFromUtf8("health") },
                cancel);
            var list = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get };
            var alarms = await endpoints.AskAll<AlarmResponse>("/v3/maintenance/alarm", list, cancel);
            return await Task.WhenAll((await read).Zip(alarms, async (key, alarm) => Health(key,
                IsAccessDenied(key.Failure) ? await endpoints.WhyUnhealthy(key.Endpoint, cancel) : WhyUnhealthy(key, alarm))));
        });

    // A refused read proves nothing about quorum or alarms. /health checks both without a user.
    private static bool IsAccessDenied(string? failure) =>
        failure == KvErrors.PermissionDenied().Message || failure == KvErrors.NoUserName().Message
            || failure == KvErrors.UserNotFound().Message;

    private static string? WhyUnhealthy(Endpoints.Answered<RangeResponse> read, Endpoints.Answered<AlarmResponse> alarmed) =>
        read.Failure ?? (alarmed.Answer is not { } alarms ? $"Unable to fetch the alarm list: {alarmed.Failure}"
            : alarms.Alarms.Count == 0 ? null
            : $"Active Alarm(s): {string.Join(' ', alarms.Alarms.Select(a => a.Alarm.ToString().ToUpperInvariant()).Distinct())}");

    private static (Row?, string?) Health(Endpoints.Answered<RangeResponse> of, string? failure)
    {
        var took = of.Took.TotalSeconds < 1
            ? string.Create(CultureInfo.InvariantCulture, $"{of.Took.TotalMilliseconds:0.####}ms")
            : string.Create(CultureInfo.InvariantCulture, $"{of.Took.TotalSeconds:0.#######}s");
        var json = new JsonObject { ["endpoint"] = of.Endpoint, ["health"] = failure is null, ["took"] = took };
        if (failure is not null) json["error"] = failure;
        var line = failure is null ? $"{of.Endpoint} is healthy: successfully committed proposal: took = {took}" : null;
        return (new Row([of.Endpoint, Text(failure is null), took, failure ?? ""], json, line), failure is null
            ? null : $"{of.Endpoint} is unhealthy: {failure}");
    }

    private static Command Status(Terminal terminal) => Each<StatusResponse>(
        terminal,
        new Command("status", """
            Shows version, size, role and progress of each endpoint's node.

            The columns have etcd's names: RAFT TERM is the round of the node's ballot,
            RAFT INDEX counts the chosen slots, and RAFT APPLIED INDEX the applied ones.
            """), "/v3/maintenance/status",
        _ => new StatusRequest(),
        ["ENDPOINT", "ID", "VERSION", "DB SIZE", "IS LEADER", "IS LEARNER", "RAFT TERM", "RAFT INDEX", "RAFT APPLIED INDEX", "ERRORS"],
        of => Answered(of, "Status", status =>
        [
            of.Endpoint, MemberId.ToHex(status.Header.MemberId), status.Version, Size(status.DbSize),
            Text(status.Leader == status.Header.MemberId), Text(status.IsLearner),
            $"{status.RaftTerm}", $"{status.RaftIndex}", $"{status.RaftAppliedIndex}", string.Join(", ", status.Errors),
        ]));

    private static Command HashKv(Terminal terminal)
    {
        var revision = new Option<long>("--rev") { Description = "Hash the keys at this revision. 0 means the latest revision." };
        return Each<HashKVResponse>(
            terminal, new Command("hashkv", """
                Shows a hash of the keys at each endpoint.

                Nodes that have applied the same slots have the same hash.
                """) { revision }, "/v3/maintenance/hash",
            parsed => new HashKVRequest { Revision = parsed.GetValue(revision) }, ["ENDPOINT", "HASH"],
            of => Answered(of, "HashKV", answer => [of.Endpoint, $"{answer.Hash}"]));
    }

    private static (Row?, string?) Answered<T>(Endpoints.Answered<T> of, string name, Func<T, string[]> cells) where T : class, IMessage
    {
        if (of.Answer is not { } answer) return (null, $"{of.Endpoint}: {of.Failure}");
        var all = cells(answer);
        return (new Row(all, new JsonObject
        {
            ["Endpoint"] = of.Endpoint,
            [name] = JsonNode.Parse(KvJson.FormatNumbers(answer))
        }, string.Join(", ", all)), null);
    }

    private static Command Each<T>(
        Terminal terminal, Command command, string path, Func<ParseResult, IMessage> question, string[] columns,
        Func<Endpoints.Answered<T>, (Row?, string?)> show) where T : class, IMessage, new() =>
        Each(terminal, command, columns,
            async (endpoints, parsed, cancel) => (await endpoints.AskAll<T>(path, question(parsed), cancel)).Select(show));

    private static Command Each(
        Terminal terminal, Command command, string[] columns,
        Func<Endpoints, ParseResult, CancellationToken, Task<IEnumerable<(Row? Row, string? Failure)>>> ask)
    {
        var endpointOptions = new EndpointOptions();
        var cluster = new Option<bool>("--cluster") { Description = "Query every member of the cluster, not only --endpoints." };
        var form = AnswerForm.WithTable("The output format.");
        endpointOptions.AddTo(command);
        command.Add(cluster);
        command.Add(form);
        command.SetAction(async (parsed, cancel) =>
        {
            using var given = endpointOptions.Open(parsed);
            using var all = parsed.GetValue(cluster) ? endpointOptions.Open(parsed, await Members(given, cancel)) : null;
            var shown = (await ask(all ?? given, parsed, cancel)).ToList();
            var rows = shown.Select(one => one.Row).OfType<Row>().ToList();
            switch (parsed.GetValue(form))
            {
                case "json":
                    terminal.Text.WriteLine(new JsonArray([.. rows.Select(row => row.Json)]).ToJsonString(Terminal.Readable));
                    break;
                case "table": terminal.Text.Write(Table([columns, .. rows.Select(row => row.Cells)])); break;
                default:
                    foreach (var line in rows.Select(row => row.Simple).OfType<string>()) terminal.WriteEscaped(line);
                    break;
            }
            var failures = shown.Select(one => one.Failure).OfType<string>().ToList();
            foreach (var failure in failures) terminal.Error.WriteLine($"akkapaxos: {Program.OneLine(failure)}");
            return failures.Count == 0 ? 0 : 1;
        });
        return command;
    }

    private static async Task<string> Members(Endpoints endpoints, CancellationToken cancel) =>
        string.Join(',',
            (await endpoints.Read<MemberListResponse>("/v3/cluster/member/list", new MemberListRequest(),
                cancel)).Members.SelectMany(member => member.ClientURLs));

    private static string Text(bool isSo) => isSo ? "true" : "false";

    /// <summary>A size as etcdctl prints it.</summary>
    public static string Size(long bytes)
    {
        string[] units = ["B", "kB", "MB", "GB", "TB"];
        var (size, unit) = ((double)bytes, 0);
        for (; size >= 1000 && unit < units.Length - 1; unit++) size /= 1000;
        size = Math.Floor((size * 10) + 0.5) / 10;
        return $"{size.ToString(unit > 0 && size < 10 ? "0.0" : "0", CultureInfo.InvariantCulture)} {units[unit]}";
    }

    /// <summary>A table as etcdctl prints it: heads are centered, and other cells aligned to the right.</summary>
    public static string Table(IReadOnlyList<string[]> cells)
    {
        var rows = cells.Select(row => Array.ConvertAll(row, Node.PlainText.Escape)).ToList();
        var widths = rows[0].Select((_, column) => rows.Max(row => row[column].Length)).ToList();
        var border = $"+{string.Join('+', widths.Select(width => new string('-', width + 2)))}+\n";
        var text = new StringBuilder(border);
        foreach (var row in rows)
        {
            text.Append("| ").AppendJoin(" | ",
                row.Select((cell, column) => (row == rows[0] ? cell.PadRight(widths[column] - ((widths[column] - cell.Length) / 2)) : cell)
                    .PadLeft(widths[column]))).Append(" |\n");
            if (row == rows[0]) text.Append(border);
        }
        return text.Append(border).ToString();
    }
}
