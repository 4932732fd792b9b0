using System.CommandLine;
using AkkaPaxos.Gateway;
using Google.Protobuf.WellKnownTypes;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos skip</c>: skips the operation whose exception has stopped a group's replicas.</summary>
internal static class SkipCommand
{
    public static Command Create(Terminal terminal)
    {
        var options = new EndpointOptions(withGroup: true);
        var slot = new Argument<long>("slot")
        {
            Description = "The slot in which the state machine threw, as `akkapaxos status` reports it.",
            HelpName = "SLOT",
        };
        var command = new Command("skip", """
            Skips an operation that has stopped a state machine.

            No node will ever execute the operation, and the log records that. Prefer
            to deploy a state machine that handles it. --group is needed only if
            several groups have stopped in the same slot.
            """) { slot };
        options.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = options.Open(parsed);
            var number = parsed.GetRequiredValue(slot);
            var (group, stopped) = await FindStopped(endpoints, number, cancel);
            await endpoints.In(group).Only(stopped).Write<Empty>($"/skip?slot={number}", new Empty(), cancel);
            terminal.Text.WriteLine($"the operation in slot {number} of group {group} was skipped");
        });
        return command;
    }

    /// <summary>The group that has stopped in a slot, and the endpoints at which it has. Only these know the operation.</summary>
    private static async Task<(string Group, IEnumerable<string> Endpoints)> FindStopped(Endpoints endpoints, long slot,
        CancellationToken cancel)
    {
        var nodes = await endpoints.GetAll<NodeReport>("/status", cancel);
        MemberCommand.Latest(endpoints, nodes); // fails if no endpoint answers, or none has the group
        var stopped = (from node in nodes
                       where node.Answer is not null
                       from report in node.Answer!.Groups?.Prepend(node.Answer) ?? [node.Answer]
                       where report.FailedSlot is not null && (endpoints.Group ?? report.Group) == report.Group
                       select (node.Endpoint, report.Group, Slot: report.FailedSlot)).ToList();
        return stopped.Where(s => s.Slot == slot).GroupBy(s => s.Group, s => s.Endpoint).ToList() switch
        {
            [var only] => (only.Key, only),
            [] => throw new CliException($"no replica at these endpoints has stopped in slot {slot}{MemberCommand.InGroup(endpoints)}"
                + string.Concat(stopped.Select(s => $"; group {s.Group} has stopped in slot {s.Slot}").Distinct())),
            var several => throw new CliException(
                $"groups {string.Join(", ", several.Select(g => g.Key))} have all stopped in slot {slot}: select one with --group", 2),
        };
    }
}
