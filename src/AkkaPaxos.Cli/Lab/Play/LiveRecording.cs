using System.Text.RegularExpressions;
using AkkaPaxos.Gateway;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Playground;

namespace AkkaPaxos.Cli;

/// <summary>Records the latest slots of a running store. A command appears as its id unless a node describes it to the user.</summary>
internal static partial class LiveRecording
{
    public const int Slots = 100;

    /// <exception cref="CliException">No node answers, or none has a trace.</exception>
    public static async Task<Recording> RecordAsync(Endpoints endpoints, Endpoints? peers, CancellationToken cancel)
    {
        Endpoints[] nodes = peers is null ? [endpoints] : [endpoints, peers];
        var (from, executed) = await TraceCommand.LatestSlots(endpoints, Slots, cancel);
        var statuses = (await Task.WhenAll(nodes.Select(some => some.Status(cancel)))).SelectMany(some => some).ToList();
        var reports = statuses.Select(status => status.Answer).OfType<NodeReport>().DistinctBy(node => node.Node).ToList();
        var proposed = reports.Select(node => node.SlotIn - 1).DefaultIfEmpty().Max();
        var to = Math.Clamp(proposed, executed, executed + Slots);
        var descriptions = Task.WhenAll(nodes.Select(some => some.GetAll<TracedCommand[]>($"/trace/commands?from={from}&to={to}", cancel)));
        var (events, silent) = await TraceCommand.ReadEvents(nodes, from, to, cancel);
        var reachable = statuses.Where(status => status.Answer is not null).Select(status => status.Endpoint).ToHashSet();
        var answers = (await descriptions).SelectMany(some => some).Where(answer => reachable.Contains(answer.Endpoint)).ToList();
        var commands = answers.SelectMany(answer => answer.Answer ?? []).DistinctBy(command => command.Id).ToDictionary(c => c.Id);

        List<TraceEntry> described = [.. events.Select(sent => sent with { Message = CommandId().Replace(sent.Message, Describe) })];
        var diagram = TraceCommand.Diagram(described);
        var logs = new TracedLogs(diagram, reports.ToDictionary(node => node.Node, node => node.SlotOut));
        var writes = commands.Values.Where(command => command.WritesKeys).Select(command => command.Text).ToList();
        var opensAfter = logs.IsEmpty ? RowsThroughLatestRequest(diagram, described, HasWrite) : logs.RowsThroughLatest(HasWrite);

        var caption = new LiveCaption
        {
            Source = $"{string.Join(", ", endpoints.All)}{(peers is null ? "" : " and its peers")}",
            AskedFrom = from,
            Slots = (events.Min(sent => sent.Slot), events.Max(sent => sent.Slot)),
            Nodes = reports,
            Silent = silent,
            DescriptionFailures = [.. answers.Select(answer => answer.Failure)],
            HasIds = events.Any(sent => CommandId().Matches(sent.Message).Any(id => !commands.ContainsKey(id.Value))),
            HasLogs = !logs.IsEmpty,
        };
        return new Recording(Program.OneLine(caption.Text), diagram) { Logs = logs, OpensAt = 1 + (opensAfter ?? diagram.Rows.Count) };

        string Describe(Match id) => commands.TryGetValue(id.Value, out var command) ? $"[{command.Text}]" : id.Value;

        bool HasWrite(string text) => writes.Exists(text.Contains);
    }

    /// <summary>The number of rows up to the last one with the latest write, or else the latest request; null without one.</summary>
    private static int? RowsThroughLatestRequest(Diagram diagram, List<TraceEntry> events, Func<string, bool> hasWrite)
    {
        var requests = events.Where(sent => sent.FromRole == "client").OrderBy(sent => sent.Slot)
            .Select(sent => MessageLabel.Parse(sent.Message).Numbers).ToList();
        if ((requests.LastOrDefault(hasWrite) ?? requests.LastOrDefault()) is not { } command) return null;
        return diagram.Rows.Index().Where(row => row.Item.Text.Contains(command, StringComparison.Ordinal)).Max(row => (int?)row.Index + 1);
    }

    [GeneratedRegex(@"\b\d+/\d+\b")]
    private static partial Regex CommandId();
}
