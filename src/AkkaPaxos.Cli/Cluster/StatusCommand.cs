using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization;
using Spectre.Console;
using NodeId = AkkaPaxos.Consensus.NodeId;
using QuorumSystem = AkkaPaxos.Consensus.QuorumSystem;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos status</c>: shows a table of the nodes, and what is wrong with them.</summary>
internal static class StatusCommand
{
    /// <summary>What <c>--json</c> prints for a node. Only one line has the placement.</summary>
    internal sealed record JsonLine(string Endpoint, Gateway.NodeReport? Status, string? Failure,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PlacementStatus? Placement);

    public static Command Create(Terminal terminal)
    {
        var options = new GroupOptions("Show every group.");
        var json = new Option<bool>("--json") { Description = "Print each node's status as a line of JSON." };
        var command = new Command("status", """
            Shows the leader and each node's progress and problems.

            Exits with 0 if every endpoint responds, every node is ready and no alarm is
            active; with three or more voters one node can then stop. Otherwise exits
            with 1 and prints the reasons. Warnings, such as a certificate that is about
            to expire, do not change the exit code. A node is ready only if it is ready
            in all of its groups.

            If groups have replicas, one endpoint is enough to show the placement: the
            nodes, moves in progress, and groups that are under-replicated or have no
            majority. Such groups also make the exit code 1; moves do not.
            """)
        {
            json,
        };
        options.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = options.Open(parsed);
            var (isAll, isJson) = (options.IsAll(parsed), parsed.GetValue(json));
            var nodes = await endpoints.GetAll<Gateway.NodeReport>("/status", cancel);
            var answered = nodes.Select(node => node.Answer).OfType<Gateway.NodeReport>().ToList();
            var areAllPlaced = answered.Count > 0 && answered.TrueForAll(node => node.Group.Length == 0);
            var groups = (isAll && !areAllPlaced) || endpoints.Group is not null
                ? await GroupOptions.Select(endpoints, isAll, cancel) : [endpoints];
            var placement = endpoints.Group is null ? await GetPlacement(endpoints, nodes, cancel) : default;
            List<string> wrong = [];
            foreach (var group in groups)
            {
                // A table of silent nodes would hide that the name is wrong.
                if (!isJson && answered.Count > 0) MemberCommand.Latest(group, nodes);
                // Groups may have different members.
                var inGroup = group.InGroup(nodes);
                var isOnSomeNodes = isAll || inGroup.Any(a => a.Answer?.IsPlaced == true);
                var answers = inGroup.Where((a, i) => !isOnSomeNodes || a.Answer is not null || nodes[i].Answer is null).ToList();
                if (isJson)
                    foreach (var (endpoint, status, failure) in answers)
                        terminal.Text.WriteLine(JsonSerializer.Serialize(new(endpoint, status, failure,
                            group == groups[^1] && endpoint == placement.Endpoint ? placement.Answer : null), CliJson.Default.JsonLine));
                else
                    Print(terminal, answers, groups.Count > 1 ? group.Group : null);
                wrong.AddRange(Wrong(answers).Select(what => groups.Count > 1 ? $"group {group.Group}: {what}" : what));
            }
            if (!isJson && placement.Answer is { } shown) PlacementTables.Print(terminal, shown, isAll);
            wrong.AddRange(placement.Answer?.Problems ?? (placement.Failure is { } why ? [$"the placement is unknown: {why}"] : []));
            foreach (var what in wrong)
                terminal.Error.WriteLine($"akkapaxos: {Program.OneLine(PlacementTables.WithAddresses(what, placement.Answer))}");
            return wrong.Count == 0 ? 0 : 1;
        });
        return command;
    }

    // A node that is cut off has a stale copy and reaches no replica, so the best node reports.
    private static async Task<(string Endpoint, PlacementStatus? Answer, string? Failure)> GetPlacement(Endpoints endpoints,
        IEnumerable<(string Endpoint, Gateway.NodeReport? Answer, string? Failure)> nodes, CancellationToken cancel)
    {
        var best = nodes.Where(node => node.Answer?.HasPlacement == true)
            .OrderBy(node => (node.Answer!.NotReady is not null, node.Answer.Warning is not null)).Select(node => node.Endpoint).ToList();
        return best.Count == 0 ? default : await endpoints.Only(best).GetFirst<PlacementStatus>("/placement", cancel);
    }

    private static bool HasMemoryAlarm(Gateway.NodeReport status) =>
        status.Memory?.Any(part => part.Part == "state" && part.UsedBytes > part.LimitBytes) == true;

    private static string Meaning(string alarm) => alarm switch
    {
        "NOSPACE" => "the store is full and accepts only deletions: free some space or raise akkapaxos.kv.quota, "
            + "then run `akkapaxos alarm disarm`",
        "CORRUPT" => "the nodes' data has diverged, and writes are rejected until you run `akkapaxos alarm disarm`",
        _ => "see `akkapaxos alarm list`",
    };

    /// <summary>The reasons why the cluster is not well: nodes that are silent or not ready, and alarms of the store.</summary>
    private static IEnumerable<string> Wrong(IReadOnlyList<(string Endpoint, Gateway.NodeReport? Answer, string? Failure)> answers)
    {
        foreach (var (endpoint, status, failure) in answers)
        {
            if (status is null) yield return $"{endpoint}: {failure ?? "no answer"}";
            else if (status.NotReady is { } why) yield return $"{endpoint}: node {status.Node} is not ready: {why}";
            else if (status.HasPlacement != true && HasMemoryAlarm(status))
                yield return $"{endpoint}: the state has filled the memory of node {status.Node}; delete state or add memory";
        }
        var answered = answers.Select(a => a.Answer).OfType<Gateway.NodeReport>().ToList();
        if (answered.MaxBy(a => a.Configuration) is not { Peers.Count: > 0 } latest) yield break;
        foreach (var alarm in answered.MaxBy(a => a.SlotOut)!.Alarms ?? []) yield return $"alarm {alarm}: {Meaning(alarm)}";
        List<NodeId> voters = [.. latest.Peers.Where(p => p.Votes).Select(p => new NodeId(p.Node)).Order()];
        var there = answered.Select(a => new NodeId(a.Node)).ToHashSet();
        var quorums = QuorumSystem.Parse(latest.Quorums);
        var (phase1, phase2) = quorums.Over(voters);
        // Missing voters are an error only where all members were asked; one endpoint is enough to look at one node.
        if (answers.Count >= latest.Peers.Count && !(phase1.IsMetBy(there) && phase2.IsMetBy(there)))
            yield return $"no {quorums.One} is reachable: no answer from node {string.Join(", ", voters.Except(there))} "
                + $"({voters.Count} voters)";
    }

    /// <summary>The lines below the table about a group's versions, unless all are 1, and about a stopped state machine.</summary>
    private static IEnumerable<string> Notes(IGrouping<string, Gateway.NodeReport> group)
    {
        // A node's own report is more recent than what its peers have heard.
        var supported = group.Select(node => (node.Node, node.SupportedVersion))
            .Concat(group.SelectMany(node => node.Peers).Select(p => (p.Node, p.SupportedVersion)).OrderBy(p => p.SupportedVersion == 0))
            .DistinctBy(p => p.Node).OrderBy(p => p.Node).ToList();
        var version = group.Max(node => node.Version);
        if (!group.First().IsPlaced && (version > 1 || supported.Any(p => p.SupportedVersion > 1)))
            yield return $"group {group.Key} is at version {Text(version)}; supported: "
                + string.Join(", ", supported.Select(p => $"{Text(p.SupportedVersion)} on node {p.Node}"));
        foreach (var stopped in group.Where(node => node.FailedSlot is not null).GroupBy(node => node.FailedSlot, node => node.Node))
            yield return $"group {group.Key} has stopped in slot {stopped.Key} on node {string.Join(", ", stopped)}: fix the state "
                + $"machine, or run `akkapaxos skip {stopped.Key} --group {group.Key}`";

        static string Text(int version) => version > 0 ? $"{version}" : "unknown";
    }

    private static void PrintTable(Terminal terminal, IReadOnlyList<(string Endpoint, Gateway.NodeReport? Answer, string? Failure)> answers)
    {
        var table = new Table { Border = TableBorder.Ascii }
            .AddColumns("endpoint", "id", "role", "leader", "ballot", "slotIn", "slotOut", "checksum", "reaches");
        table.Columns[1].Alignment = table.Columns[5].Alignment = table.Columns[6].Alignment = Justify.Right;
        if (answers.Any(node => NameOf(node.Answer) is not null)) table.AddColumn("name");
        foreach (var (endpoint, status, _) in answers)
        {
            if (status is null)
            {
                table.AddRow(new Text(endpoint), new Text("-"), new Text("no answer"));
                continue;
            }
            var reached = status.Peers.Where(p => p.Reachable && p.Node != status.Node).Select(p => p.Node).ToList();
            var stopped = status.Roles.Where(r => !r.Running).Select(r => r.Name).ToList();
            table.AddRow(new[]
            {
                endpoint,
                $"{status.Node}",
                (status.Leader == status.Node
                    ? "leader" : status.Peers.Any(p => p.Node == status.Node && !p.Votes) ? "learner" : "follower")
                    + (status.NotReady is null ? "" : ", not ready")
                    + (stopped.Count > 0 ? $", without {string.Join(", ", stopped)}" : ""),
                status.Leader == 0 ? "none" : $"{status.Leader}",
                status.Ballot,
                $"{status.SlotIn}",
                $"{status.SlotOut}",
                status.Checksum,
                reached.Count > 0 ? string.Join(' ', reached) : "none",
                Program.OneLine(NameOf(status) ?? "-"),
            }.Take(table.Columns.Count).Select(TerminalTables.Cell));
        }
        terminal.WriteUnwrapped(table);

        static string? NameOf(Gateway.NodeReport? node) => node?.Peers.FirstOrDefault(peer => peer.Node == node.Node)?.Name;
    }

    private static void Print(Terminal terminal, IReadOnlyList<(string Endpoint, Gateway.NodeReport? Answer, string? Failure)> answers,
        string? oneOfSeveral)
    {
        if (oneOfSeveral is not null) terminal.Text.WriteLine($"group {oneOfSeveral}:");
        if (answers.All(a => a.Answer?.Group != "")) PrintTable(terminal, answers);
        var builds = answers.Select(a => a.Answer).Where(node => node?.Build is not null).GroupBy(node => node!.Build, node => node!.Node)
            .Select(nodes => $"{nodes.Key} on node {string.Join(", ", nodes)}").ToList();
        if (oneOfSeveral is null && builds.Count > 0) terminal.Text.WriteLine($"build: {string.Join("; ", builds)}");
        var others = answers.SelectMany(a => a.Answer?.Groups ?? []).Where(g => !g.IsPlaced).Select(g => g.Group).Distinct().ToList();
        if (oneOfSeveral is null && others.Count > 0)
            terminal.Text.WriteLine($"other groups (use --group to show one): {string.Join(", ", others)}");
        var reports = answers.Select(a => a.Answer).OfType<Gateway.NodeReport>()
            .SelectMany(node => oneOfSeveral is null ? node.Groups?.Prepend(node) ?? [node] : [node]);
        foreach (var line in reports.GroupBy(report => report.Group).SelectMany(Notes)) terminal.Text.WriteLine(line);
        foreach (var upgrade in reports.Select(report => report.Upgrade).OfType<UpgradeStatus>().GroupBy(upgrade => upgrade.Name))
            terminal.Text.WriteLine(Program.OneLine(upgrade.MinBy(seen => seen.CanRollBack)!.Message));
        var outboxes = reports.OrderByDescending(report => report.SlotOut).Select(report => report.Outbox).OfType<OutboxStatus>()
            .DistinctBy(outbox => outbox.Group).ToList();
        if (outboxes.Count > 0)
            terminal.Text.WriteLine($"outboxes on these nodes: {OutboxCommands.Summary(outboxes)} (see `akkapaxos outbox status`)");
        foreach (var skewed in reports.Where(report => report.ClockSkewSeconds != 0).DistinctBy(report => report.Node))
            terminal.Text.WriteLine($"node {skewed.Node}: warning: its clock is {Math.Abs(skewed.ClockSkewSeconds)} s "
                + $"{(skewed.ClockSkewSeconds > 0 ? "ahead of" : "behind")} the other members, so it uses their time; correct the clocks");
        foreach (var (_, status, _) in answers)
        {
            if (status?.Durability is { } durability && durability.Level != "full")
                terminal.WriteEscaped($"node {status.Node}: durability is {durability.Level}: {durability.Detail}");
        }
        foreach (var node in reports.Where(report => report.Warning is not null).GroupBy(report => report.Node, report => report.Warning!))
            foreach (var warning in node.Distinct().Where(own => !node.Any(other => other != own && other.Contains(own))))
                terminal.Text.WriteLine($"node {node.Key}: warning: {Program.OneLine(warning)}");
    }
}
