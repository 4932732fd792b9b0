using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Gateway;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos erase-deleted</c>: runs <see cref="PaxosErasure"/> through an endpoint.</summary>
internal static class EraseDeletedCommand
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromHours(1);

    public static Command Create(Terminal terminal)
    {
        var timeout = CliOption.Timeout("--timeout", "How long to wait. Default: 1h.");
        var destroyed = new Option<string[]>("--destroyed")
        {
            Description = "A lost node (HOST:PORT) or a removed type whose data no longer exists. Repeatable.",
            HelpName = "NAME",
        };
        var compact = new Option<bool>("--compact") { Description = "First compact the store, so that no earlier revision can be read." };
        var dropRemoved = new Option<bool>("--drop-removed") { Description = "First drop the properties that [Until] has removed." };
        var command = new Command("erase-deleted", """
            Removes deleted data from the files of all nodes.
            One endpoint reaches all nodes, which keep serving. Backups are not changed.
            It exits with 1 if something may still hold such data, and names it.
            """) { compact, dropRemoved, destroyed, timeout, JsonOutput.Reports() };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var patient = endpoints.ForLongRequest(parsed.GetValue(timeout) ?? DefaultTimeout, upload: null)
                .WithProgress(step => terminal.Error.WriteLine(Program.OneLine(step)));
            // A script that asks for JSON may take any other output for a failure.
            var query = $"progress={(terminal.WritesReports ? "false" : "true")}" + (parsed.GetValue(compact) ? "&compact=true" : "")
                + (parsed.GetValue(dropRemoved) ? "&drop-removed=true" : "")
                + string.Concat((parsed.GetValue(destroyed) ?? []).Select(name => $"&destroyed={Uri.EscapeDataString(name)}"));
            var result = await RunAsync(patient, query, cancel);
            terminal.Report(() => JsonSerializer.SerializeToNode(result, GatewayJson.Default.ErasureResult));
            if (result.ErasedNodes.Count > 0) terminal.WriteEscaped($"rewrote the files of {string.Join(", ", result.ErasedNodes)}");
            foreach (var note in result.Notes) terminal.WriteEscaped($"note: {note}");
            foreach (var problem in result.Problems) terminal.WriteEscaped($"not erased: {problem}");
            if (!result.IsComplete) throw new CliException("deleted data may remain; resolve the problems, and run the command again");
            terminal.Text.WriteLine($"the data that was deleted before {result.StartedAt:u} is erased"
                + (result.Notes.Count > 0 ? ", except for what the notes name" : ""));
        });
    }

    private static async Task<ErasureResult> RunAsync(Endpoints endpoints, string query, CancellationToken cancel)
    {
        try
        {
            return await endpoints.WriteJson<ErasureResult>($"/erase-deleted?{query}", cancel);
        }
        catch (CliException e) when (e.Code == RefusalCode.OutcomeUnknown)
        {
            throw new CliException($"{GatewayErrors.CauseOfLongRequest(e)}; the erasure is incomplete, so run the command again");
        }
    }
}
