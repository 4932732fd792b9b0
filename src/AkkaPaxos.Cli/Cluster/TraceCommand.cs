using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Gateway;
using AkkaPaxos.TestKit.Diagrams;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos trace</c>: draws the messages that the roles of all nodes sent for some slots, or in an election.</summary>
internal static class TraceCommand
{
    public static Command Create(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions(withGroup: true);
        var slots = CliOption.Text("--slots", "A..B", "The slots to draw: one slot (17) or a range (17..20). Default: the latest slot.");
        var election = new Option<bool>("--election")
        {
            Description = "Draw the latest election instead: the scout, its Prepare messages and the acceptors' promises.",
        };
        var format = Format();
        var command = new Command("trace", """
            Draws a slot or the latest election as a sequence diagram.

            Nodes always record the latest election, but slots only if
            akkapaxos.trace-slots is set. Each node reports what it has sent, so list all
            nodes in --endpoints. By default, the local node and its peers are asked.
            """)
        {
            slots, election, format, JsonOutput.Reports("Print a line of JSON per message, instead of a diagram."),
        };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var range = parsed.GetValue(slots) is { } text ? Slots(text) : ((long From, long To)?)null;
            var isElection = parsed.GetValue(election);
            using var given = endpointOptions.Open(parsed);
            if (isElection && range is not null) throw new CliException("--election and --slots cannot be combined", 2);
            if (terminal.WritesReports && parsed.GetResult(format) is { Implicit: false })
                throw new CliException("--json and --format cannot be combined", 2);
            if (!isElection && given.Group is not null)
                throw new CliException("--group needs --election: slots are traced only in the store's group", 2);
            using var peers = await OpenPeers(endpointOptions, parsed, given, cancel);
            Endpoints[] nodes = peers is null ? [given] : [given, peers];
            if (isElection)
            {
                var latest = await LatestElection.AskAsync(nodes, given.Group, cancel);
                terminal.Text.Write(latest.Draw(parsed.GetValue(format)));
                Report(latest.Events);
                // The usual cause of an election is a dead node, so this is not an error.
                if (latest.Silent.Count > 0) terminal.Error.WriteLine($"akkapaxos: {Lacks(latest.Silent)}");
                return 0;
            }
            var (from, to) = range ?? await LatestSlots(given, 1, cancel);
            var (events, silent) = await ReadEvents(nodes, from, to, cancel);
            terminal.Text.Write(Diagram(events).Draw(parsed.GetValue(format)));
            Report(events);
            if (silent.Count == 0) return 0;
            terminal.Error.WriteLine($"akkapaxos: {Lacks(silent)}");
            return peers is null ? 1 : 0;
        });
        return command;

        void Report(IEnumerable<TraceEntry> events)
        {
            foreach (var sent in events) terminal.Report(() => JsonSerializer.SerializeToNode(sent, GatewayJson.Default.TraceEntry));
        }

        static string Lacks(IEnumerable<string> silent) => $"the diagram lacks the messages of these nodes: {string.Join("; ", silent)}";
    }

    /// <summary>Opens the client URLs that the local node's peers advertise; null if the user has listed the endpoints.</summary>
    public static async Task<Endpoints?> OpenPeers(EndpointOptions options, ParseResult parsed, Endpoints local, CancellationToken cancel)
    {
        if (!options.AreDefault(parsed) || (await local.Status(cancel))[0].Answer is not { } node) return null;
        var urls = node.Peers.Where(peer => peer.Node != node.Node).Select(peer => peer.ClientUrl).OfType<string>().ToList();
        return urls.Count == 0 ? null : options.Open(parsed, string.Join(',', urls));
    }

    /// <summary>The error if no endpoint has answered.</summary>
    public static CliException NoAnswer(string problem, IEnumerable<string> failures) =>
        new($"{problem} (list the running nodes in --endpoints): {string.Join("; ", failures)}");

    /// <summary>The option <c>--format</c> of the commands that draw.</summary>
    public static Option<DiagramFormat> Format() => new("--format")
    {
        Description = "The output format.",
        HelpName = "text|svg|mermaid",
        DefaultValueFactory = _ => DiagramFormat.Text,
        CustomParser = argument => Parsers.OneOf<DiagramFormat>(argument, "format") ?? default,
    };

    /// <summary>Draws the slots from <paramref name="from"/> to <paramref name="to"/>, as the nodes remember them.</summary>
    /// <exception cref="CliException">No node answers, or none remembers anything.</exception>
    public static async Task<string> Draw(Endpoints endpoints, long from, long to, CancellationToken cancel) =>
        Diagram((await ReadEvents([endpoints], from, to, cancel)).Events).Draw(DiagramFormat.Text);

    /// <summary>The range of the latest slots that a node has executed.</summary>
    public static async Task<(long From, long To)> LatestSlots(Endpoints endpoints, int count, CancellationToken cancel)
    {
        var answers = await endpoints.Status(cancel);
        if (answers.All(a => a.Answer is null))
            throw NoAnswer("no node is reachable", answers.Select(a => $"{a.Endpoint}: {a.Failure}"));
        var last = Math.Max(1, answers.Max(a => a.Answer?.SlotOut ?? 0) - 1);
        return (Math.Max(1, last - count + 1), last);
    }

    /// <summary>The messages of some slots in time order, and why nodes have not answered.</summary>
    public static async Task<(IReadOnlyList<TraceEntry> Events, IReadOnlyList<string> Silent)> ReadEvents(Endpoints[] nodes,
        long from, long to, CancellationToken cancel)
    {
        var answers = (await Task.WhenAll(nodes.Select(n => n.GetAll<TraceReport>($"/trace?from={from}&to={to}", cancel))))
            .SelectMany(some => some).ToList();
        var silent = answers.Where(a => a.Answer is null).Select(a => $"{a.Endpoint}: {a.Failure}").ToList();
        if (silent.Count == answers.Count) throw NoAnswer("no node is reachable", silent);
        // The events of one node come in their order; events of different nodes are ordered by the nodes' clocks.
        var events = answers.Select(a => a.Answer).OfType<TraceReport>().DistinctBy(report => report.Node)
            .SelectMany(report => report.Events).OrderBy(e => e.At).ToList();
        if (events.Count == 0)
            throw new CliException($"no node has a trace of slots {from}..{to}: they are undecided or too old, or akkapaxos.trace-slots is "
                + "0; --election needs no setting");
        return (events, silent);
    }

    /// <summary>Makes a diagram of events, in the order that they have.</summary>
    internal static Diagram Diagram(IReadOnlyList<TraceEntry> events)
    {
        var builder = new DiagramBuilder();
        foreach (var e in events)
        {
            var label = MessageLabel.Parse(e.Message);
            builder.Message(
                RoleLifelines.Of(e.FromRole, e.From, label.Name), RoleLifelines.Of(e.ToRole, e.To, label.Name),
                label, at: e.At - events[0].At);
        }
        return builder.Build();
    }

    private static (long From, long To) Slots(string text)
    {
        var ends = text.Split("..");
        return ends.Length <= 2 && long.TryParse(ends[0], out var from) && long.TryParse(ends[^1], out var to) && from >= 1 && to >= from
            ? (from, to)
            : throw new CliException($"--slots: expected a slot (17) or a range (17..20), found \"{text}\"", 2);
    }
}
