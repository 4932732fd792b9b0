using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Cli;

/// <summary>The text output of <c>akkapaxos entity</c>.</summary>
internal sealed class EntityText(Terminal terminal)
{
    public const string PossiblyStale = "possibly stale: this is the state of one replica, which may lack acknowledged commands";

    public void Print(TypesReport report)
    {
        if (report.Types.Count == 0) Line("no group has a ReplicatedEntity or a ReplicatedStateMachine");
        else
            terminal.Write(PlacementTables.NewTable(["type", "class", "kind", "groups"],
                report.Types.Select(type =>
                    new[] { type.Name, type.Class, type.IsEntity ? "entities" : "state machine", $"{type.Groups}" })));
    }

    public void Print(LargestEntities largest)
    {
        terminal.Write(PlacementTables.NewTable(["type", "id", "group", "size"],
            largest.Entities.Select(entity => new[] { entity.Type, entity.Id, entity.Group, Units.Bytes(entity.Bytes) })));
        Line(largest.IsComplete ? $"of all {largest.Examined} entities" : $"of a sample of {largest.Examined} entities");
    }

    public void Print(EntityReport entity)
    {
        Line($"{Name(new(entity.Type, entity.Id))}: version {entity.Version}, about {Units.Bytes(entity.Bytes)}");
        Line($"group {entity.Group} at slot {entity.Slot}, on "
            + string.Join(", ", entity.Nodes.Select(node => node == entity.Leader ? $"{node} (leader)" : node)));
        if (entity.IsPossiblyStale) Line(PossiblyStale);
        Line("");
        Line(entity.Collections.Count == 0 ? "state: none" : "state:");
        foreach (var collection in entity.Collections) Print(collection);
        if (entity.Collections.SelectMany(collection => collection.Items).Any(item => item.Value.IsTruncated))
            Line("  --full shows whole values");
        if (entity.Work is not { } work) return;
        Line("");
        Print("timers, messages and effects", work);
        if (work.Problem is { } problem) Line($"  {problem}");
        Line("");
        Print(entity.Commands);
    }

    public void Print(string title, WorkList work)
    {
        Line(work is { Items: [], HasMore: false, Problem: null } ? $"{title}: none" : $"{title}:");
        foreach (var item in work.Items)
        {
            Line($"  {item.State} {item.Kind}{(item.Timer is null ? "" : $" \"{item.Timer}\"")} {item.Name} {Show(item.Content)} "
                + (item.Receiver is null ? $"of {Name(item.Owner)}" : $"from {Name(item.Owner)} to {Name(item.Receiver)}"));
            if (item.Reply is not null) Line($"    reply {Show(item.Reply)}");
            if (item.Error is not null) Line($"    {item.Error}");
            (string Label, string? Value)[] details =
                [("id", item.Id?.ToString()), ("since", item.Since?.ToString("u")), ("due", item.Due?.ToString("u")),
                    ("trace", item.TraceId)];
            Line($"    {string.Join(", ", details.Where(d => d.Value is not null).Select(d => $"{d.Label} {d.Value}"))}");
        }
        if (work.HasMore) Line("  the list may be incomplete; raise --limit, or see `akkapaxos outbox`");
        if (work.Items.Any(item => item.Error is not null)) Line("  once the cause is fixed, run `akkapaxos outbox retry ID`");
    }

    private void Print(CollectionReport collection)
    {
        if (collection.Kind == "value")
        {
            Line($"  {collection.Name} = {Show(collection.Items[0].Value)}");
            return;
        }
        Line($"  {collection.Name}: a {collection.Kind} of {collection.Count}, about {Units.Bytes(collection.Bytes)}");
        foreach (var item in collection.Items) Line($"    {(item.Key is { } key ? $"{Show(key)} = " : "")}{Show(item.Value)}");
        if (collection.HasMore) Line($"    for more, add: --collection \"{collection.Name}\" --after {collection.Items[^1].Cursor}");
    }

    private void Print(RecentCommands? commands)
    {
        Line(commands is null ? "recent commands: no replica has answered"
            : commands.Since is not { } since ? "recent commands: the log is empty since the last snapshot"
            : $"recent commands, back to {since:u}:{(commands.Items.Count == 0 ? " none" : "")}");
        foreach (var command in commands?.Items ?? [])
            Line($"  {command.Time:u} {command.Name} {Show(command.Content)}, {command.Origin}"
                + (command.Sender is null ? "" : $" from {Name(command.Sender)}")
                + (command.TraceId is null ? "" : $", trace {command.TraceId}")
                + (command.TookEffect ? "" : " (no effect: it threw, was refused, or was a repetition)"));
    }

    private void Line(string text) => terminal.WriteEscaped(text);

    private static string Name(EntityAddress entity) => entity.Id.Length == 0 ? entity.Type : $"{entity.Type} \"{entity.Id}\"";

    private static string Show(ShownValue value) =>
        (value.Base64 is { } bytes ? $"{value.Size} bytes, Base64: {bytes}" : value.Text ?? Show(value.Json))
        + (value.IsTruncated ? $"... ({Units.Bytes(value.Size)} in all)" : "");

    // The node has escaped everything but ASCII.
    private static string Show(JsonElement value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping })) value.WriteTo(json);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
