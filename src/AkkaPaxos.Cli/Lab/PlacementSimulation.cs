using System.Diagnostics;
using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Swarm;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos simulate --placement</c>: runs seeded clusters whose groups move, and reports the first run that fails.</summary>
internal static class PlacementSimulation
{
    private static IEnumerable<string> Kinds => [.. PlacementFaults.Kinds, Feature.TwoClusters.Name, Feature.Orchestrator.Name];

    public static int Run(Terminal terminal, SwarmCase first, int runs, int threads, CancellationToken cancel)
    {
        var watch = Stopwatch.StartNew();
        var campaign = new SimulationReport(terminal).Watch(runs, advance => SwarmCampaign.Run(first, runs, threads, advance, cancel));
        var seeds = runs == 1 ? $"seed {first.Seed}" : $"seeds {first.Seed} to {unchecked(first.Seed + runs - 1)}";
        var verdict = campaign.Failed is { Case.Seed: var seed } ? $"seed {seed} failed" : "no violation";
        terminal.Text.WriteLine($"{seeds}, placement{(first.Mutant is null ? "" : $", mutant {first.Mutant}")}: {verdict}");
        terminal.Text.WriteLine($"{campaign.Runs:N0} runs in {watch.Elapsed.TotalSeconds:0.0} s: "
            + $"{campaign.VirtualTime.TotalHours:0.00} h of virtual time; {campaign.Answered:N0} operations completed");
        terminal.Text.WriteLine($"faults: {SimulationReport.Counts(campaign.Faults)}");
        terminal.Text.WriteLine($"checks: {SimulationReport.Counts(campaign.Checks)}");
        terminal.Report(() => new JsonObject
        {
            ["firstSeed"] = first.Seed,
            ["runs"] = campaign.Runs,
            ["operations"] = campaign.Answered,
            ["faults"] = JsonOutput.Counts(campaign.Faults),
            ["checks"] = JsonOutput.Counts(campaign.Checks),
            ["violation"] = campaign.Failed?.Violation?.ToString(),
            ["replay"] = campaign.Failed?.Case.ToString(),
        });
        if (campaign.Failed is not { } failed) return 0;
        terminal.Text.WriteLine($"{failed.Shape}:");
        foreach (var line in failed.Events) terminal.Text.WriteLine(line);
        terminal.Text.WriteLine(failed.Violation);
        throw new CliException($"seed {failed.Case.Seed}: {failed.Violation!.Invariant} violated: {failed.Case}");
    }

    public static PlacementMutant MutantNamed(string name) => PlacementMutant.All.FirstOrDefault(mutant => mutant.Name == name)
        ?? throw new CliException($"--mutant: unknown mutant {name}; expected one of {string.Join(", ", PlacementMutant.All)}", 2);

    public static string[] RequireKnown(string[] faults) => Array.Find(faults, fault => !IsFault(fault)) is not { } unknown ? faults
        : throw new CliException($"--without: unknown fault \"{unknown}\"; expected KIND or KIND.N, with one of these kinds: "
            + string.Join(", ", Kinds), 2);

    private static bool IsFault(string fault) => fault.Split('.', 2) is [var kind, .. var number]
        && Kinds.Contains(kind) && number.All(text => uint.TryParse(text, out _));
}
