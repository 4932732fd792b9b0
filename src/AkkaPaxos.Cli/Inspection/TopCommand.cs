using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos top</c>: the <see cref="ClusterActivity"/>, through an endpoint.</summary>
internal static class TopCommand
{
    public static Command Create(Terminal terminal)
    {
        var json = new Option<bool>("--json") { Description = "Print JSON, with all groups and events." };
        var limit = CliOption.Count("--limit", "Show the N busiest groups, and the N latest events.", 10, int.MaxValue);
        var command = new Command("top", """
            Shows load, sizes, disk space and recent events.
            One endpoint reports all nodes. It needs no majority, and wakes no group.
            """) { limit, json };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var activity = await endpoints.Query<ClusterActivity>("/activity", cancel);
            if (parsed.GetValue(json)) terminal.Text.WriteLine(JsonSerializer.Serialize(activity, InspectionJson.Default.ClusterActivity));
            else Print(terminal, activity, parsed.GetValue(limit));
        });
    }

    private static void Print(Terminal terminal, ClusterActivity activity, int limit)
    {
        terminal.Write(PlacementTables.NewTable(["node", "release", "groups", "size", "commands/s", "free disk", "disk growth/min"],
            activity.Nodes.Select(RowOf)));
        terminal.Write(PlacementTables.NewTable(["group", "leader", "size", "commands/s", "version", "stuck work"],
            activity.Groups.Take(limit).Select(group => new[]
            {
                group.Name, group.Leader ?? "none", Units.Bytes(group.Bytes), $"{group.CommandsPerSecond:0.0}", $"{group.Version}",
                    $"{Stuck(group)}",
            })));
        if (activity.Groups.Count > limit)
            terminal.Text.WriteLine($"the busiest {limit} of {activity.Groups.Count} groups; --limit shows more");
        if (activity.Busiest.Count > 0)
            terminal.Write(PlacementTables.NewTable(["type", "busiest entity", "group", "commands/s"],
                activity.Busiest.Select(entity => new[] { entity.Type, entity.Id, entity.Group, $"{entity.CommandsPerSecond:0.0}" })));
        terminal.Text.WriteLine("recent events:");
        foreach (var (time, kind, text, seenBy) in activity.Events.Take(limit))
            terminal.WriteEscaped($"  {time:u} {kind,-8} {text} (seen by {(seenBy is [var only] ? only : $"{seenBy.Count} nodes")})");
        foreach (var warning in activity.Warnings) terminal.WriteEscaped($"warning: {warning}");
        if (activity.Groups.Sum(Stuck) is > 0 and var stuck)
            terminal.Text.WriteLine($"warning: parked, failing or delayed work: {stuck}; see `akkapaxos entity stuck`");
    }

    private static string[] RowOf(NodeActivity node) => node.Release is null ? [node.Name, node.DownSince is null ? "no report" : "down"] :
    [
        node.Name, node.Release, $"{node.Groups}", Units.Bytes(node.Bytes), $"{node.CommandsPerSecond:0.0}",
        node is { DiskFreeBytes: { } free, DiskTotalBytes: { } total } ? $"{Units.Bytes(free)} of {Units.Bytes(total)}" : "-",
        node.DiskGrowthPerMinute is { } growth ? Units.Bytes(growth) : "-",
    ];

    private static long Stuck(GroupActivity group) => group.Parked + group.FailingEffects + group.DelayedMessages;
}
