using System.CommandLine;
using AkkaPaxos.Gateway;
using Google.Protobuf.WellKnownTypes;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos skip</c>: skips the operation whose exception has stopped a group's replicas.</summary>
internal static class SkipCommand
{
    public static Command Create(Terminal terminal)
    {
        var slot = new Argument<long>("slot")
        {
            Description = "The slot in which the state machine threw, as `akkapaxos status` reports it.",
            HelpName = "SLOT",
        };
        var absent = CliOption.Of<uint[]>("--absent", "NODE",
            "Skip although this member is unreachable; repeat the option for several. Use it only if the member cannot have "
            + "executed the operation, or the writes that it acknowledged since are lost.");
        var command = new Command("skip", """
            Skips an operation that has stopped a state machine.

            Every member must be reachable, and none may have executed the operation.
            The log records the skip. Prefer to deploy a state machine that handles the
            operation. --group is needed only if several groups stopped in that slot.
            """) { slot, absent };
        return new EndpointOptions(withGroup: true).Bind(command, async (endpoints, parsed, cancel) =>
        {
            var number = parsed.GetRequiredValue(slot);
            var (group, stopped) = await FindStopped(endpoints, number, cancel);
            var path = $"/skip?slot={number}{string.Concat((parsed.GetValue(absent) ?? []).Select(node => $"&absent={node}"))}";
            await endpoints.In(group).ForSlowRequest(stopped).Write<Empty>(path, new Empty(), cancel);
            terminal.Text.WriteLine($"the operation in slot {number} of group {group} was skipped");
        });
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
            // A replica that has restarted for a pending skip reports no failure, and its node decides.
            [] when endpoints.Group is { } named => (named, endpoints.All),
            [] => throw new CliException($"no replica here has stopped in slot {slot} (to complete a pending skip, pass --group; for "
                + "a handler that is still running, see `akkapaxos status`)"
                + string.Concat(stopped.Select(s => $"; group {s.Group} has stopped in slot {s.Slot}").Distinct())),
            var several => throw new CliException(
                $"groups {string.Join(", ", several.Select(g => g.Key))} have all stopped in slot {slot}: select one with --group", 2),
        };
    }
}
