using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Monitoring;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos outbox</c>: <see cref="PaxosOutbox"/>, through endpoints.</summary>
internal static class OutboxCommands
{
    private const int MaxShownContent = 200;

    public static Command Create(Terminal terminal) => new("outbox", "Shows and manages pending, failing and parked work.")
    {
        Status(terminal),
        Effects(terminal),
        Running(terminal),
        Parked(terminal),
        Change(terminal, "An id from effects or parked, or all for all failing effects.", "due now", "retried", new("retry", """
            Retries a failing effect or parked work now.
            It does not wait for the outcome. What fails again is parked again.
            """)),
        Change(terminal, "An id from effects or parked.", "discarded", "discarded", new("discard", """
            Permanently deletes a failing effect or parked work.
            Its entity gets no answer, reply or onFailure command.
            """)),
        SetPaused(terminal, (type, _) => $"{type} is paused", new("pause", """
            Pauses a type of command or effect in all groups.
            Its effects and timers stay pending, and its messages are parked.
            Callers' commands still run.
            """)),
        SetPaused(terminal, (type, count) => $"{type} is resumed, and {Count(count, "parked item")} retried",
            new("resume", "Ends a pause, and retries what it has parked.")),
    };

    /// <summary>The totals of some groups, in one line.</summary>
    public static string Summary(IReadOnlyList<OutboxStatus> groups)
    {
        var backlogs = groups.SelectMany(group => group.Backlogs).ToList();
        return $"messages: {backlogs.Sum(backlog => backlog.Messages)} pending"
            + (backlogs.Count > 0 ? $" for up to {Seconds(backlogs.Max(backlog => backlog.OldestAge))}" : "")
            + $", {groups.Sum(group => group.FailedMessages)} failed; effects: {groups.Sum(group => group.PendingEffects)} pending, "
            + $"{groups.Sum(group => group.FailingEffects)} failing, {groups.Sum(group => group.FailedAnswers)} with a failed answer"
            + (groups.Sum(group => group.Parked.Sum(type => type.Count)) is > 0 and var parked ? $"; {parked} parked" : "")
            + (groups.Sum(group => group.Expired) is > 0 and var expired ? $"; an earlier release deleted {expired} parked items" : "")
            + (groups.SelectMany(group => group.Parked).Where(type => type.IsPaused).Select(type => type.Name).Distinct().ToList()
                is [_, ..] paused ? $"; paused: {string.Join(", ", paused)}" : "")
            + (backlogs.Find(backlog => backlog.WaitsFor is not null) is { } waiting ? $"; waiting: {waiting.WaitsFor}" : "");
    }

    private static Command Status(Terminal terminal)
    {
        var json = JsonOption();
        var command = new Command("status", """
            Shows the backlogs, the failures and the parked work.
            One endpoint reports all groups. Exits with 1 if a group does not answer.
            """) { json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var report = await endpoints.Query<OutboxReport>("/outbox", cancel);
            if (parsed.GetValue(json)) terminal.Text.WriteLine(JsonSerializer.Serialize(report, GatewayJson.Default.OutboxReport));
            else if (report.Groups.Count == 0) terminal.Text.WriteLine("no group declares messages or effects");
            else Print(terminal, report.Groups);
            if (report.Groups.Where(group => group.Problem is not null).ToList() is [var first, ..] silent)
                throw new CliException($"the numbers lack {string.Join(", ", silent.Select(group => group.Group))}: {first.Problem}");
        });
    }

    private static void Print(Terminal terminal, IReadOnlyList<OutboxStatus> groups)
    {
        PrintTable(["sender", "receiver", "messages", "bytes", "oldest"], [.. groups.SelectMany(g => g.Backlogs,
            (g, backlog) => new[] { g.Group, backlog.Receiver, $"{backlog.Messages}", $"{backlog.Bytes}", Seconds(backlog.OldestAge) })]);
        PrintTable(["group", "failed messages", "compensated", "pending effects", "failing effects", "failed answers"],
            [.. groups.Select(g => (g.Group, Numbers: new[]
                { g.FailedMessages, g.CompensatedMessages, g.PendingEffects, g.FailingEffects, g.FailedAnswers }))
            .Where(row => row.Numbers.Sum() > 0).Select(row => (string[])[row.Group, .. row.Numbers.Select(number => $"{number}")])]);
        PrintTable(["type", "parked", "paused groups"], [.. groups.SelectMany(g => g.Parked).GroupBy(type => type.Name).Select(type => new[]
            { type.Key, $"{type.Sum(part => part.Count)}", $"{type.Count(part => part.IsPaused)}" })]);
        terminal.Text.WriteLine(Summary(groups));

        void PrintTable(string[] columns, List<string[]> rows)
        {
            if (rows.Count > 0) terminal.Write(PlacementTables.NewTable(columns, rows));
        }
    }

    private static Command Effects(Terminal terminal) => Listing(terminal, GatewayJson.Default.EffectsReport, "no effect is failing",
        report => (report.Effects.Select(effect => $"{effect.Id} {Subject(effect.Name, effect.EntityId, effect.Group)}, emitted "
            + $"{effect.EmittedAt:u}, attempt {effect.Failures + 1} due {effect.RetryAt:u}: {effect.Error}"),
                report.HasMore, report.Problem),
        new("effects", "Lists the failing effects, with their ids and errors."));

    private static Command Running(Terminal terminal) => Listing(terminal, GatewayJson.Default.RunningReport, "no effect is running",
        report => (report.Effects.Select(effect => $"{effect.Id} {Subject(effect.Name, effect.EntityId, effect.Group)}, attempt "
            + $"{effect.Attempt}, for {Seconds(effect.Age)}"), report.HasMore, report.Problem),
        new("running", "Lists the effects that are running, with the age of each attempt."));

    private static Command Parked(Terminal terminal) => Listing(terminal, GatewayJson.Default.ParkedReport, "nothing is parked",
        report => (report.Items.Select(Describe), report.HasMore, report.Problem),
        new("parked", "Lists the parked work, with its ids, content and errors."), TypeOption("List only the work of this type."));

    private static string Describe(ParkedItem item) =>
        $"{item.Id} {JsonNamingPolicy.CamelCase.ConvertName($"{item.Kind}")} {Subject(item.Name, item.EntityId, item.Group)}"
        + (item.Receiver is null ? "" : $" to {item.Receiver}{(item.ReceiverId is null ? "" : $" \"{item.ReceiverId}\"")}")
        + $", parked {item.ParkedAt:u}: {Shorten(item.Content)}{(item.Reply is null ? "" : $" with reply {Shorten(item.Reply)}")}"
        + $": {item.Error ?? "paused"}";

    private static string Shorten(string content) => content.Length > MaxShownContent ? $"{content[..MaxShownContent]}..." : content;

    private static string Subject(string name, string entity, string group) =>
        $"{name}{(entity.Length > 0 ? $" of entity \"{entity}\"" : "")} in group {group}";

    private static Command Listing<T>(Terminal terminal, JsonTypeInfo<T> format, string none,
        Func<T, (IEnumerable<string> Lines, bool HasMore, string? Problem)> read, Command command, Option<string>? type = null)
            where T : class
    {
        var json = JsonOption();
        var limit = CliOption.Count("--limit", $"List at most N items, up to {OutboxPages.MaxLimit}.", OutboxPages.DefaultLimit,
            OutboxPages.MaxLimit);
        command.Description += "\nExits with 1 if a group does not answer.";
        foreach (var option in new Option?[] { type, limit, json }.OfType<Option>()) command.Add(option);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var filter = type is not null && parsed.GetValue(type) is { } name ? $"&type={Uri.EscapeDataString(name)}" : "";
            var report = await endpoints.Query<T>($"/outbox/{command.Name}?limit={parsed.GetValue(limit)}{filter}", cancel);
            var (lines, hasMore, problem) = read(report);
            if (parsed.GetValue(json)) terminal.Text.WriteLine(JsonSerializer.Serialize(report, format));
            else if (problem is null && !lines.Any()) terminal.Text.WriteLine(none);
            else foreach (var line in lines) terminal.WriteEscaped(line);
            if (hasMore) terminal.Error.WriteLine("warning: there are more; raise --limit to list them");
            if (problem is not null) throw new CliException(problem);
        });
    }

    private static Command Change(Terminal terminal, string idDescription, string effectOutcome, string parkedOutcome, Command command)
    {
        var id = new Argument<string>("id") { Description = idDescription, HelpName = "ID", Arity = ArgumentArity.ZeroOrOne };
        var type = TypeOption("In place of an id: all parked work of this type.");
        command.Add(id);
        command.Add(type);
        return Posting(terminal, command, parsed => (parsed.GetValue(id), parsed.GetValue(type)) switch
            {
                ({ } one, null) => $"id={Uri.EscapeDataString(one)}",
                (null, { } name) => $"type={Uri.EscapeDataString(name)}",
                _ => throw new CliException("give either an id or --type", 2),
            },
            (_, changed) => changed.AreParked ? $"{Count(changed.Count, "parked item")} {parkedOutcome}"
                : $"{Count(changed.Count, "effect")} {effectOutcome}");
    }

    private static Command SetPaused(Terminal terminal, Func<string, int, string> describe, Command command)
    {
        var type = new Argument<string>("type") { Description = "The wire name of a command or effect.", HelpName = "TYPE" };
        command.Add(type);
        return Posting(terminal, command, parsed => $"type={Uri.EscapeDataString(parsed.GetRequiredValue(type))}",
            (parsed, changed) => describe(parsed.GetRequiredValue(type), changed.Count));
    }

    private static Command Posting(
        Terminal terminal, Command command, Func<ParseResult, string> query, Func<ParseResult, OutboxChanged, string> describe)
    {
        command.Add(JsonOutput.Reports());
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var changed = await endpoints.ForSlowRequest(endpoints.All)
                .WriteJson<OutboxChanged>($"/outbox/{command.Name}?{query(parsed)}", cancel);
            terminal.Text.WriteLine(describe(parsed, changed));
            terminal.Report(() => JsonSerializer.SerializeToNode(changed, GatewayJson.Default.OutboxChanged));
            if (changed.Problem is { } problem) throw new CliException(problem);
        });
    }

    private static string Count(int count, string noun) => count == 1 ? $"1 {noun} is" : $"{count} {noun}s are";

    private static Option<string> TypeOption(string description) => new("--type") { Description = description, HelpName = "NAME" };

    private static Option<bool> JsonOption() => new("--json") { Description = "Print JSON." };

    private static string Seconds(TimeSpan time) => $"{time.TotalSeconds:0.#} s";
}
