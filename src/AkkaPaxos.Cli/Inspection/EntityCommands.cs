using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos entity</c>: reads typed entities and state machines through endpoints.</summary>
internal sealed class EntityCommands(Terminal terminal)
{
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON." };
    private readonly Option<bool> _stale = new("--stale")
    {
        Description = "Read one replica, without a majority. Its state may lack acknowledged commands.",
    };
    private readonly EntityText _text = new(terminal);

    private static InspectionJson Json => InspectionJson.Default;

    public Command Create() => new("entity", "Lists, shows and exports entities and typed state.")
    {
        Types(), List(), Show(), Stuck(), Largest(), EntityExportCommand.Create(terminal),
    };

    public static Argument<string> TypeArgument(string? whenOmitted = null) => new("TYPE")
    {
        Description = $"A name or class from `entity types`.{(whenOmitted is null ? "" : $" Default: {whenOmitted}.")}",
        Arity = whenOmitted is null ? ArgumentArity.ExactlyOne : ArgumentArity.ZeroOrOne,
    };

    private Command Types() => new EndpointOptions().Bind(new("types", "Lists the entity types and the typed state machines.") { _json },
        async (endpoints, parsed, cancel) =>
            Print(parsed, await endpoints.Query<TypesReport>("/entities", cancel), Json.TypesReport, _text.Print));

    private Command List()
    {
        var (type, limit) =
            (TypeArgument(), CliOption.Count("--limit", "List at most N entities.", InspectionPages.MaxItems, int.MaxValue));
        var prefix = CliOption.Text("--prefix", "TEXT", "List only the ids that start with this text.");
        var after = CliOption.Text("--after", "ID", "Continue after this id.");
        var command = new Command("list", """
            Lists the ids of the entities that have state or timers, in order.
            With --json, each line also has the group and the size.
            Exits with 1 if a group does not answer.
            """) { type, prefix, after, limit, _stale, _json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var (next, left, problem) = (parsed.GetValue(after) ?? "", parsed.GetValue(limit), (string?)null);
            WarnIfStale(parsed);
            while (next is not null && left > 0)
            {
                var page = await endpoints.Query<EntityList>(Route("list", parsed, ("type", parsed.GetValue(type)),
                    ("prefix", parsed.GetValue(prefix)), ("after", next), ("limit", $"{Math.Min(left, InspectionPages.MaxItems)}")),
                        cancel);
                foreach (var entity in page.Entities) Print(parsed, entity, Json.ListedEntity, _ => terminal.WriteEscaped(entity.Id));
                (next, left, problem) = (page.Next, left - page.Entities.Count, problem ?? page.Problem);
            }
            if (next is not null) terminal.Error.WriteLine("warning: there are more; raise --limit, or pass the last id to --after");
            if (problem is not null) throw new CliException(problem);
            if (left == parsed.GetValue(limit)) terminal.Error.WriteLine("no entity matches");
        });
    }

    private Command Show()
    {
        var (type, limit) = (TypeArgument(), LimitOption("items of each collection and list"));
        var id = new Argument<string>("ID") { Description = "The entity's id. A state machine has none.", Arity = ArgumentArity.ZeroOrOne };
        var collection = CliOption.Text("--collection", "NAME", "Show only this collection.");
        var after = CliOption.Text("--after", "CURSOR", "With --collection: continue where an earlier output has ended.");
        var full = new Option<bool>("--full") { Description = $"Do not cut values off after {ShownValue.PreviewBytes} bytes." };
        var command = new Command("show", """
            Shows an entity's state, its pending work and its recent commands.
            Exits with 1 if nothing is known of it, or if its group does not answer.
            """) { type, id, collection, after, limit, full, _stale, _json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var route = Route("show", parsed, ("type", parsed.GetValue(type)), ("id", parsed.GetValue(id)),
                ("collection", parsed.GetValue(collection)), ("after", parsed.GetValue(after)), ("limit", $"{parsed.GetValue(limit)}"),
                ("full", parsed.GetValue(full) ? "true" : null));
            Print(parsed, await endpoints.Query<EntityReport>(route, cancel), Json.EntityReport, _text.Print);
        });
    }

    private Command Stuck()
    {
        var limit = LimitOption("items of each kind");
        var command = new Command("stuck", """
            Lists parked work, failing effects and delayed messages.
            Exits with 1 if a group does not answer.
            """) { limit, _stale, _json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            WarnIfStale(parsed);
            var work = await endpoints.Query<WorkList>(Route("stuck", parsed, ("limit", $"{parsed.GetValue(limit)}")), cancel);
            Print(parsed, work, Json.WorkList, _ => _text.Print("parked, failing and delayed work", work));
            if (work.Problem is { } problem) throw new CliException(problem);
        });
    }

    private Command Largest()
    {
        var (type, limit) = (TypeArgument("all types"), LimitOption("entities", ClusterActivity.ListedEntities));
        var sample = CliOption.Count("--sample", "Examine at most N entities.", InspectionPages.DefaultSample, int.MaxValue);
        var command = new Command("largest", """
            Finds the largest entities in a sample.
            It starts with the largest groups, and stops after 30 s.
            Exits with 1 if a group does not answer.
            """) { type, sample, limit, _stale, _json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            WarnIfStale(parsed);
            var largest = await endpoints.Query<LargestEntities>(Route("largest", parsed, ("type", parsed.GetValue(type)),
                ("sample", $"{parsed.GetValue(sample)}"), ("limit", $"{parsed.GetValue(limit)}")), cancel);
            Print(parsed, largest, Json.LargestEntities, _text.Print);
            if (largest.Problem is { } problem) throw new CliException(problem);
        });
    }

    private static Option<int> LimitOption(string what, int byDefault = InspectionPages.DefaultItems) =>
        CliOption.Count("--limit", $"Show at most N {what}, up to {InspectionPages.MaxItems}.", byDefault, InspectionPages.MaxItems);

    private string Route(string name, ParseResult parsed, params (string Key, string? Value)[] query) =>
        $"/entities/{name}?" + string.Join('&',
        query.Append((Key: "stale", Value: parsed.GetValue(_stale) ? "true" : null))
            .Where(pair => pair.Value is not null).Select(pair => $"{pair.Key}={Uri.EscapeDataString(pair.Value!)}"));

    private void WarnIfStale(ParseResult parsed)
    {
        if (parsed.GetValue(_stale)) terminal.Error.WriteLine($"warning: {EntityText.PossiblyStale}");
    }

    private void Print<T>(ParseResult parsed, T report, JsonTypeInfo<T> format, Action<T> printText)
    {
        if (parsed.GetValue(_json)) terminal.Text.WriteLine(JsonSerializer.Serialize(report, format));
        else printText(report);
    }
}
