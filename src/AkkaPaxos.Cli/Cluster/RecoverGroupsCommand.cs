using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Gateway;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos placement recover</c>: <see cref="PaxosPlacement.RecoverGroupsAsync"/> and its dry run.</summary>
internal static class RecoverGroupsCommand
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromHours(1);

    public static Command Create(Terminal terminal)
    {
        var groups = new Argument<string[]>("groups")
        {
            Description = "Groups or entity types. Default: all groups without a majority.",
            HelpName = "NAME",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var backup = new Option<string>("--backup")
        {
            Description = "A backup of this cluster, for groups of which no node has as recent a replica. It is sent to the node.",
            HelpName = "FILE",
        };
        var rollBack = new Option<bool>("--roll-back") { Description = "Take the named groups from --backup, even if they serve." };
        var yes = new Option<bool>("--yes") { Description = "Recover the groups, and accept the loss of writes." };
        var timeout = CliOption.Timeout("--timeout", "How long to wait. Default: 1h.");
        var command = new Command("recover", """
            Recovers groups without a majority, while the others serve.

            Without --yes, this is a dry run that shows each group's most recent source
            and what may be lost. Use it only if the missing nodes are permanently lost:
            if they are merely cut off, they may go on acknowledging writes until they
            reach the cluster again.
            """) { groups, backup, rollBack, yes, timeout, JsonOutput.Reports() };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var (names, file, isApplied) = (parsed.GetValue(groups) ?? [], parsed.GetValue(backup), parsed.GetValue(yes));
            if (Array.Find(names, name => name.StartsWith('-')) is { } unknown) throw new CliException($"no such option {unknown}", 2);
            if (parsed.GetValue(rollBack) && (file is null || names.Length == 0))
                throw new CliException("--roll-back needs --backup FILE, and the names of groups or entity types", 2);
            if (file is not null) await Verify(file, cancel);
            var query = string.Concat(names.Select(name => $"&group={Uri.EscapeDataString(name)}"))
                + (file is null ? "" : parsed.GetValue(rollBack) ? "&backup=roll-back" : "&backup=fill");
            try
            {
                Print(terminal, isApplied, await endpoints.ForLongRequest(parsed.GetValue(timeout) ?? DefaultTimeout, file)
                    .WriteJson<GroupRecoveryPlan>($"/placement/recover?action={(isApplied ? "apply" : "plan")}{query}", cancel));
            }
            catch (CliException e) when (e.Code == RefusalCode.OutcomeUnknown)
            {
                var cause = GatewayErrors.CauseOfLongRequest(e);
                throw new CliException(isApplied ? $"{cause}; the recovery may have begun, so check `akkapaxos status`" : cause);
            }
        });
    }

    private static async Task Verify(string file, CancellationToken cancel)
    {
        try
        {
            await PaxosBackup.InspectAsync(file, cancel);
        }
        catch (BackupException e)
        {
            throw new CliException(e.Message, e.IsUsageError ? 2 : 1);
        }
    }

    private static void Print(Terminal terminal, bool isApplied, GroupRecoveryPlan plan)
    {
        terminal.Report(() => JsonSerializer.SerializeToNode(plan, GatewayJson.Default.GroupRecoveryPlan));
        foreach (var group in plan.Groups) terminal.Text.WriteLine($"group {group.Name}: {Program.OneLine(group.Description)}");
        foreach (var warning in plan.Warnings) terminal.Error.WriteLine($"warning: {Program.OneLine(warning)}");
        terminal.Text.WriteLine(plan.Groups.Count == 0 ? "no group needs a recovery"
            : !isApplied ? "this was a dry run; to accept that loss, repeat the command with --yes"
            : "recovered; each group has fewer replicas until `akkapaxos status` shows it as healthy; drain any lost nodes to repair "
                + "their other groups at once");
    }
}
