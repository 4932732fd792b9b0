using System.CommandLine;
using AkkaPaxos.Gateway;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Playground;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos trace</c>: draws the messages that the roles of all nodes sent for some slots.</summary>
internal static class TraceCommand
{
    public static Command Create(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions();
        var slots = new Option<string>("--slots")
        {
            Description = "The slots to draw: one slot (17) or a range (17..20).",
            HelpName = "A..B",
            Required = true,
        };
        var format = Format();
        var command = new Command("trace", """
            Draws the messages of a range of slots as a sequence diagram.

            The nodes record messages only if akkapaxos.trace-slots is set.
            """)
        {
            slots, format,
        };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var (from, to) = Slots(parsed.GetRequiredValue(slots));
            using var endpoints = endpointOptions.Open(parsed);
            var (diagram, silent) = await Diagram(endpoints, from, to, cancel);
            terminal.Text.Write(diagram.Draw(parsed.GetValue(format)));
            return silent.Count == 0 ? 0
                : throw new CliException($"the diagram lacks the messages of unreachable nodes: {string.Join("; ", silent)}");
        });
        return command;
    }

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
    public static async Task<string> Draw(string endpoints, ClientCertificates certificates, long from, long to, CancellationToken cancel)
    {
        using var all = Endpoints.Parse(endpoints, certificates: certificates);
        return (await Diagram(all, from, to, cancel)).Diagram.Draw(DiagramFormat.Text).TrimEnd();
    }

    /// <summary>Records the latest slots on the playground's stage, as the nodes remember them.</summary>
    /// <inheritdoc cref="Draw"/>
    public static async Task<Recording> Record(Endpoints endpoints, int slots, CancellationToken cancel)
    {
        var answers = await endpoints.Status(cancel);
        if (answers.All(a => a.Answer is null))
            throw new CliException($"no node is reachable: {string.Join("; ", answers.Select(a => $"{a.Endpoint}: {a.Failure}"))}");
        var last = Math.Max(1, answers.Max(a => a.Answer?.SlotOut ?? 0) - 1);
        var from = Math.Max(1, last - slots + 1);
        var (diagram, silent) = await Diagram(endpoints, from, last, cancel);
        var missing = silent.Count == 0 ? "" : $", without messages from these nodes: {string.Join("; ", silent)}";
        return new Recording($"Slots {from} to {last} of {string.Join(", ", endpoints.All)}{missing}", diagram);
    }

    private static async Task<(Diagram Diagram, IReadOnlyList<string> Silent)> Diagram(Endpoints endpoints,
        long from, long to, CancellationToken cancel)
    {
        var answers = await endpoints.GetAll<TraceReport>($"/trace?from={from}&to={to}", cancel);
        var silent = answers.Where(a => a.Answer is null).Select(a => $"{a.Endpoint}: {a.Failure}").ToList();
        if (silent.Count == answers.Count) throw new CliException($"no node is reachable: {string.Join("; ", silent)}");
        // The events of one node come in their order; events of different nodes are ordered by the nodes' clocks.
        var events = answers.SelectMany(a => a.Answer?.Events ?? []).OrderBy(e => e.At).ToList();
        if (events.Count == 0)
            throw new CliException(
                $"no node has a trace of slots {from}..{to}: they are undecided or too old, or akkapaxos.trace-slots is 0");
        return (Diagram(events), silent);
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
