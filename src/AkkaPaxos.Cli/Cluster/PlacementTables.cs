using System.Text.RegularExpressions;
using Spectre.Console;

namespace AkkaPaxos.Cli;

/// <summary>The part of <c>akkapaxos status</c> that shows the placement.</summary>
internal static partial class PlacementTables
{
    /// <param name="terminal">The output.</param>
    /// <param name="status">The placement.</param>
    /// <param name="listsHealthyGroups">Whether to list every group, and not only those that are moving or not healthy.</param>
    public static void Print(Terminal terminal, PlacementStatus status, bool listsHealthyGroups)
    {
        if (status.Groups.Count == 0) return; // its problems have the reason
        terminal.Text.WriteLine(WithAddresses($"placement, as reported by node {status.Node}:", status));
        var nodes = NewTable(["node", "address", "zone", "state", "groups", "leaders"], status.Nodes.Select(node => new[]
        {
            $"{node.Id}",
            HostAndPort(node.Address),
            node.Zone.Length > 0 ? node.Zone : "-",
            node.IsReachable ? Word(node.State) : node.State == PlacedNodeState.Active ? "unreachable" : $"{Word(node.State)}, unreachable",
            $"{node.Groups}",
            $"{node.Leaders}",
        }));
        nodes.Columns[0].Alignment = nodes.Columns[4].Alignment = nodes.Columns[5].Alignment = Justify.Right;
        terminal.Write(nodes);
        if (status.Cluster is { } cluster) terminal.Text.WriteLine($"cluster: {Program.OneLine($"{cluster}, {cluster.Lineage}")}");
        terminal.Text.WriteLine(WithAddresses($"master: {(status.Groups[^1].Leader is > 0 and var id ? $"node {id}" : "none")}", status));
        foreach (var upgrade in status.Upgrades) terminal.Text.WriteLine(Program.OneLine(WithAddresses(upgrade.Message, status)));
        foreach (var warning in status.Warnings) terminal.Error.WriteLine($"warning: {Program.OneLine(WithAddresses(warning, status))}");
        if (status.Routers.Count > 0) terminal.WriteEscaped($"routers: {string.Join(", ", status.Routers.Select(HostAndPort))}");

        var listed = status.Groups.Where(group => listsHealthyGroups || group.IsMoving || group.State != PlacedGroupState.Healthy).ToList();
        if (listed.Count > 0)
            terminal.Write(NewTable(["group", "state", "leader", "replicas", "version"], listed.Select(group => new[]
            {
                group.Name,
                Word(group.State) + (group.IsMoving ? ", moving" : ""),
                group.Leader == 0 ? "none" : WithAddresses($"{group.Leader}", status),
                WithAddresses(string.Join(", ", group.Replicas.Select(replica => Describe(group, replica)).DefaultIfEmpty("none")), status),
                group.Version == 0 ? "-" : $"{group.Version}",
            })));
        var counts = status.Groups.CountBy(group => group.State).OrderBy(count => count.Key).Select(c => $"{c.Value} {Word(c.Key)}");
        terminal.Text.WriteLine($"{status.Groups.Count} groups: {string.Join(", ", counts)}; {status.Groups.Count(g => g.IsMoving)} moving"
            + (listed.Count < status.Groups.Count ? " (--all-groups lists every group)" : ""));
    }

    /// <summary>Replaces generated node ids with addresses, except in commands, and unless two nodes have had the same address.</summary>
    public static string WithAddresses(string text, PlacementStatus? status) => CommandOrId().Replace(text, found =>
        status?.Nodes.FirstOrDefault(node => $"{node.Id}" == found.Groups[1].Value) is { } named
        && status.Nodes.Count(node => node.Address == named.Address) == 1 ? HostAndPort(named.Address) : found.Value);

    [GeneratedRegex(@"`[^`]*`|\b(\d{6,})\b(?: at akka\S+:\d+)?")]
    private static partial Regex CommandOrId();

    public static Table NewTable(string[] columns, IEnumerable<string[]> rows)
    {
        var table = new Table { Border = TableBorder.Ascii }.AddColumns(columns);
        foreach (var row in rows) table.AddRow(row.Select(TerminalTables.Cell));
        return table;
    }

    private static string Describe(PlacedGroupStatus group, PlacedReplicaStatus replica) => replica switch
    {
        { Role: PlacedReplicaRole.Joining, SlotOut: > 0 } =>
            $"{replica.Node} (joining, {group.Replicas.Max(other => other.SlotOut) - replica.SlotOut} slots behind)",
        { Role: not PlacedReplicaRole.Voter } => $"{replica.Node} ({Word(replica.Role)})",
        { Problem: not null } => $"{replica.Node} (not serving)",
        _ => $"{replica.Node}",
    };

    private static string HostAndPort(string address) => address[(address.IndexOf('@') + 1)..];

    private static string Word<T>(T value) where T : struct, Enum => value switch
    {
        PlacedGroupState.UnderReplicated => "under-replicated",
        PlacedGroupState.NoLeader => "without a leader",
        PlacedGroupState.NoMajority => "without a majority",
        _ => $"{value}".ToLowerInvariant(),
    };
}
