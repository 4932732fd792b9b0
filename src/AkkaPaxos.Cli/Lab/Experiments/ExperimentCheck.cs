using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos experiment NAME --check</c>: checks a variant's invariants, and that its mutants violate them.</summary>
/// <param name="experiment">The variant.</param>
/// <param name="command">The command line that selects it.</param>
/// <param name="text">The output.</param>
internal sealed class ExperimentCheck(Experiment experiment, string command, TextWriter text)
{
    private const int DefaultSeeds = 100, MaxMutantSeeds = 1000;

    /// <summary>Simulates the variant under faults, or explores every order of its messages. Then runs its mutants.</summary>
    /// <param name="nodes">The cluster size; null for the experiment's.</param>
    /// <param name="seed">The first seed.</param>
    /// <param name="seeds">The number of seeds; null for the default. A single one is a replay, without guided runs or mutants.</param>
    /// <param name="cancel">Ends the check early.</param>
    /// <returns>Whether no invariant was violated and every mutant was caught.</returns>
    /// <exception cref="ArgumentException">The variant does not support that cluster size.</exception>
    public bool Run(int? nodes, int seed, int? seeds, CancellationToken cancel)
    {
        if (SingleDecree.Of(experiment) is { } decree)
            return nodes is null ? Explore(decree)
                : throw new ArgumentException($"--nodes {nodes}: the scenarios of {experiment.Name} define its nodes");
        var (size, runs, threads) = (nodes ?? experiment.Nodes, seeds ?? DefaultSeeds, Environment.ProcessorCount);
        experiment.RequireQuorums(size);
        _ = experiment.Mutants; // A wrong class name is reported before the long part.
        var campaign = runs == 1 ? Campaign.Run(Cases(null, runs), threads, cancel: cancel)
            : Campaign.Search(Cases(null, runs), threads, cancellationToken: cancel);
        cancel.ThrowIfCancellationRequested();
        var verdict = campaign.Failed is not null ? "FAILED" : campaign.Verdict;
        text.WriteLine($"{experiment.Name}, {size} nodes, seeds {seed} to {unchecked(seed + runs - 1)}: {verdict}, "
            + $"{campaign.Messages:N0} messages, {campaign.Answered:N0} operations completed in {campaign.Runs:N0} runs");
        text.WriteLine($"checks: {string.Join(", ", campaign.Checks.Select(c => $"{c.Key} {c.Value:N0}"))}");
        if (campaign.Failed is { } failed)
        {
            text.WriteLine($"seed {failed.Case.Seed}: {failed.Violation}");
            text.WriteLine(IsGuided(failed) ? $"to replay: {failed.Case}"
                : $"to replay: {command} --check --runs 1 --seed {failed.Case.Seed}{(nodes is null ? "" : $" --nodes {nodes}")}");
            if (SimulationReport.Shrink(failed, text, cancel) is { } small) SeedScenario.Report(small, experiment, null, text, cancel);
            LastRun.Save(experiment, LastRun.Check, $"FAILED: {Describe(failed)}");
            return false;
        }
        if (campaign.IsInconclusive) throw new CliException("no client operation completed; try more seeds with --runs", 3);
        VariantOptions.WarnOfNotSimulated(experiment.Name, experiment.Config, text);
        SimulationReport.WarnOfUnchecked(text, experiment.Case(seed, nodes: nodes), campaign);
        if (runs == 1 && experiment.Mutants.Count > 0) text.WriteLine("mutants skipped: --runs 1 only replays a seed");
        return runs == 1 || RunMutants($"no violation in {runs:N0} seeds", CaughtBy);

        string? CaughtBy(Mutant mutant)
        {
            var guided = Math.Max(runs, DefaultSeeds);
            var (index, by) = new GuidedSearch(experiment.Case(seed, mutant, nodes)).Run(Cases(mutant, guided), threads, cancel)
                .Concat(Cases(mutant, MaxMutantSeeds).Skip(guided).Select(run => run.Run()))
                .Index().FirstOrDefault(run => mutant.IsCaughtBy(run.Item.Violation));
            if (by is null) return null;
            var needed = 1 + (IsGuided(by) ? index / (GuidedSearch.RunsPerSeed + 1) : unchecked(by.Case.Seed - seed));
            return Describe(by) + (needed > runs ? $"; warning: to find such a bug in the variant itself, use --runs {needed}" : "");
        }

        IEnumerable<SimulationCase> Cases(Mutant? mutant, int count) =>
            Enumerable.Range(0, count).Select(i => experiment.Case(unchecked(seed + i), mutant, nodes));
    }

    private static bool IsGuided(SimulationOutcome outcome) => outcome.Case.Profile == SimulationProfile.Light;

    private static string Describe(SimulationOutcome failed) =>
        $"{(IsGuided(failed) ? "a guided run" : $"seed {failed.Case.Seed}")} violates {failed.Violation!.Invariant}";

    private bool Explore(SingleDecree decree)
    {
        text.WriteLine($"{experiment.Name}, every order of messages, with limits of {decree.Settings.Drops} drops, "
            + $"{decree.Settings.Crashes} crashes and {decree.Settings.Retries} retries per proposer:");
        var (holds, states) = (true, 0L);
        foreach (var start in decree.Starts)
        {
            var result = decree.Explore(start);
            states += result.States;
            holds &= result is { Violation: null, IsComplete: true };
            var found = result.Violation is { } violation ? $"FAILED, {violation}" : result.IsComplete ? "no violation" : "NOT FINISHED";
            text.WriteLine($"{Path.GetFileName(start.Name)}: {found}, {result.States:N0} states");
            if (result.Counterexample is not null) text.WriteLine(result.Counterexample);
        }
        return RunMutants($"{(holds ? "no violation" : "FAILED")} in {states:N0} states", decree.Caught) && holds;
    }

    private bool RunMutants(string result, Func<Mutant, string?> caughtBy)
    {
        var caught = 0;
        foreach (var mutant in experiment.Mutants)
        {
            var by = caughtBy(mutant);
            text.WriteLine($"mutant {mutant}, {mutant.Flaw}: {by ?? "NOT CAUGHT"}");
            if (by is not null) caught++;
        }
        LastRun.Save(experiment, LastRun.Check, $"{result}, {caught} of {experiment.Mutants.Count} mutants caught");
        return caught == experiment.Mutants.Count;
    }
}
