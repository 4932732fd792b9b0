using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Monitoring;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos outbox</c>: <see cref="PaxosOutbox"/>, through endpoints.</summary>
internal static class OutboxCommands
{
    public static Command Create(Terminal terminal) => new("outbox", "Shows pending messages, and manages failing effects.")
    {
        Status(terminal),
        Effects(terminal),
        Change(terminal, "The effect's id, or all.", "due now", new("retry", """
            Retries a failing effect, or all of them, now.
            It does not wait for the attempt.
            """)),
        Change(terminal, "The effect's id.", "discarded", new("discard", """
            Permanently deletes a failing effect.
            Its entity gets no answer, and its next effect runs.
            """)),
    };

    /// <summary>The totals of some groups, in one line.</summary>
    public static string Summary(IReadOnlyList<OutboxStatus> groups)
    {
        var backlogs = groups.SelectMany(group => group.Backlogs).ToList();
        return $"messages: {backlogs.Sum(backlog => backlog.Messages)} pending"
            + (backlogs.Count > 0 ? $" for up to {Seconds(backlogs.Max(backlog => backlog.OldestAge))}" : "")
            + $", {groups.Sum(group => group.FailedMessages)} failed; effects: {groups.Sum(group => group.PendingEffects)} pending, "
            + $"{groups.Sum(group => group.FailingEffects)} failing, {groups.Sum(group => group.FailedAnswers)} with a failed answer";
    }

    private static Command Status(Terminal terminal)
    {
        var json = JsonOption();
        var command = new Command("status", """
            Shows the backlog of each sender and receiver, and the failures.
            One endpoint reports all groups. Exits with 1 if a group does not answer.
            """) { json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var report = await Get<OutboxReport>(endpoints, "/outbox", cancel);
            if (parsed.GetValue(json)) terminal.Text.WriteLine(JsonSerializer.Serialize(report, CliJson.Default.OutboxReport));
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
        PrintTable(["group", "failed messages", "pending effects", "failing effects", "failed answers"], [.. groups
            .Where(g => g.FailedMessages + g.PendingEffects + g.FailedAnswers > 0)
            .Select(g => new[] { g.Group, $"{g.FailedMessages}", $"{g.PendingEffects}", $"{g.FailingEffects}", $"{g.FailedAnswers}" })]);
        terminal.Text.WriteLine(Summary(groups));

        void PrintTable(string[] columns, List<string[]> rows)
        {
            if (rows.Count > 0) terminal.Write(PlacementTables.NewTable(columns, rows));
        }
    }

    private static Command Effects(Terminal terminal)
    {
        var json = JsonOption();
        var limit = CliOption.Of("--limit", "N", $"List at most N effects, up to {OutboxPages.MaxLimit}.", OutboxPages.DefaultLimit);
        var command = new Command("effects", """
            Lists the failing effects, with their ids and errors.
            Exits with 1 if a group does not answer.
            """) { limit, json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            if (parsed.GetValue(limit) is < 1 or > OutboxPages.MaxLimit)
                throw new CliException($"--limit must be from 1 to {OutboxPages.MaxLimit}", 2);
            var report = await Get<EffectsReport>(endpoints, $"/outbox/effects?limit={parsed.GetValue(limit)}", cancel);
            if (parsed.GetValue(json)) terminal.Text.WriteLine(JsonSerializer.Serialize(report, CliJson.Default.EffectsReport));
            else if (report is { Effects: [], Problem: null }) terminal.Text.WriteLine("no effect is failing");
            else foreach (var effect in report.Effects) terminal.Text.WriteLine(Describe(effect));
            if (report.HasMore) terminal.Error.WriteLine("warning: more effects are failing; raise --limit to list them");
            if (report.Problem is { } problem) throw new CliException(problem);
        });
    }

    // Ids and errors may come from the application's users, and must not control the terminal.
    private static string Describe(FailingEffect effect)
    {
        var line = $"{effect.Id} {effect.Name}{(effect.EntityId.Length > 0 ? $" of entity \"{effect.EntityId}\"" : "")} in group "
            + $"{effect.Group}, emitted {effect.EmittedAt:u}, attempt {effect.Failures + 1} due {effect.RetryAt:u}: {effect.Error}";
        return string.Concat(line.Select(c => char.IsControl(c) ? ' ' : c));
    }

    private static Command Change(Terminal terminal, string idDescription, string outcome, Command command)
    {
        var id = new Argument<string>("id") { Description = idDescription, HelpName = "ID" };
        command.Add(id);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var route = $"/outbox/{command.Name}?id={Uri.EscapeDataString(parsed.GetRequiredValue(id))}";
            var changed = await endpoints.ForSlowRequest(endpoints.All).WriteJson<EffectsChanged>(route, cancel);
            terminal.Text.WriteLine($"{changed.Count} {(changed.Count == 1 ? "effect is" : "effects are")} {outcome}");
            if (changed.Problem is { } problem) throw new CliException(problem);
        });
    }

    // The node waits for its call timeout before it reports an unavailable group.
    private static async Task<T> Get<T>(Endpoints endpoints, string route, CancellationToken cancel) where T : class
    {
        var (_, answer, failure) = await endpoints.ForSlowRequest(endpoints.All).GetFirst<T>(route, cancel);
        return answer ?? throw new CliException(failure!);
    }

    private static Option<bool> JsonOption() => new("--json") { Description = "Print JSON." };

    private static string Seconds(TimeSpan time) => $"{time.TotalSeconds:0.#} s";
}
