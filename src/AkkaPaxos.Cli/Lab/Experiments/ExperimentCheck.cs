using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos experiment NAME --check</c>: checks a variant's invariants, and that its mutants violate them.</summary>
/// <param name="experiment">The variant.</param>
/// <param name="command">The command line that selects it.</param>
/// <param name="terminal">The output.</param>
internal sealed class ExperimentCheck(Experiment experiment, string command, Terminal terminal)
{
    private const int DefaultSeeds = 32, MutantSearchSeeds = 100, MaxMutantSeeds = 1000;

    private readonly TextWriter _text = terminal.Text;
    private readonly CheckReport _report = new(experiment);

    /// <summary>Simulates the variant under faults, or explores every order of its messages. Then runs its mutants.</summary>
    /// <param name="nodes">The cluster size; null for the experiment's sizes in turn.</param>
    /// <param name="seed">The first seed.</param>
    /// <param name="seeds">The number of seeds; null for the default. A single one is a replay, without guided runs or mutants.</param>
    /// <param name="cancel">Ends the check early.</param>
    /// <returns>Whether no invariant was violated and every mutant was caught.</returns>
    /// <exception cref="ArgumentException">The variant does not support that cluster size.</exception>
    /// <exception cref="CliException">The check is inconclusive.</exception>
    public bool Run(int? nodes, int seed, int? seeds, CancellationToken cancel)
    {
        var decree = SingleDecree.Of(experiment);
        if (decree is not null && nodes is not null)
            throw new ArgumentException($"--nodes {nodes}: the scenarios of {experiment.Name} define its nodes");
        var hasPassed = decree is null ? Search(nodes, seed, seeds ?? DefaultSeeds, cancel) : Explore(decree);
        var verdict = hasPassed switch { true => "passed", false => "failed", null => "inconclusive" };
        terminal.Report(() => _report.ToJson(verdict, decree is null ? Replay(seeds ?? DefaultSeeds, seed, nodes) : $"{command} --check"));
        return hasPassed ?? throw new CliException("no client operation completed; try more seeds with --runs", 3);
    }

    private bool? Search(int? nodes, int seed, int runs, CancellationToken cancel)
    {
        var threads = Environment.ProcessorCount;
        experiment.RequireQuorums(nodes ?? experiment.Nodes);
        _ = experiment.Mutants; // A wrong class name is reported before the long part.
        var sizes = new CheckedSizes(experiment, nodes);
        var first = sizes.Case(seed, null);
        var campaign = runs == 1 ? Campaign.Run([first], threads, cancel: cancel)
            : new SimulationReport(terminal).Watch(runs * GuidedSearch.RunsPerSeed(first),
                advance => Campaign.Search(Cases(null, runs), threads, advance, cancel));
        cancel.ThrowIfCancellationRequested();
        List<int> used = [.. Cases(null, Math.Min(runs, DefaultSeeds)).Select(run => run.Nodes).Distinct().Order()];
        _report.Add(campaign, first, used, runs);
        _text.WriteLine($"{experiment.Name}, {string.Join('/', used)} nodes, seeds {seed} to {unchecked(seed + runs - 1)}: "
            + $"{(campaign.Failed is not null ? "FAILED" : campaign.Verdict)}, "
            + $"{campaign.Messages:N0} messages, {campaign.Answered:N0} operations completed in {campaign.Runs:N0} runs");
        _text.WriteLine($"checks: {string.Join(", ", campaign.Checks.Select(c => $"{c.Key} {c.Value:N0}"))}");
        foreach (var limit in CheckReport.LimitsOf(experiment)) _text.WriteLine($"limit: {limit}");
        if (campaign.Failed is { } failed)
        {
            ReportFailure(failed, isSizeGiven: nodes is not null, cancel);
            return false;
        }
        if (campaign.IsInconclusive) return null;
        if (Outage.Kinds.Where(campaign.Faults.ContainsKey).Select(kind => $"{kind} {campaign.Faults[kind]}").ToList() is [_, ..] outages)
            _text.WriteLine($"L1 held while a minority had failed, in this many runs: {string.Join(", ", outages)}");
        VariantOptions.WarnOfNotSimulated(experiment.Name, experiment.Config, _text);
        SimulationReport.WarnOfUnchecked(_text, first, campaign);
        if (runs == 1 && experiment.Mutants.Count > 0) _text.WriteLine("mutants skipped: --runs 1 only replays a seed");
        return runs == 1 || RunMutants($"no violation in {runs:N0} seeds", CaughtBy);

        string? CaughtBy(Mutant mutant)
        {
            var guided = Math.Max(runs, MutantSearchSeeds);
            var (index, by) = new GuidedSearch(sizes.Case(seed, mutant)).Run(Cases(mutant, guided), threads, cancel)
                .Concat(Cases(mutant, MaxMutantSeeds).Skip(guided).Select(run => run.Run()))
                .Index().FirstOrDefault(run => mutant.IsCaughtBy(run.Item.Violation));
            if (by is null) return null;
            var needed = 1 + (IsGuided(by) ? index / GuidedSearch.RunsPerSeed(first) : unchecked(by.Case.Seed - seed));
            return Describe(by) + (needed > runs ? $"; warning: to find such a bug in the variant itself, use --runs {needed}" : "");
        }

        IEnumerable<SimulationCase> Cases(Mutant? mutant, int count) =>
            Enumerable.Range(0, count).Select(i => sizes.Case(unchecked(seed + i), mutant));
    }

    private void ReportFailure(SimulationOutcome failed, bool isSizeGiven, CancellationToken cancel)
    {
        var replay = IsGuided(failed) ? $"{failed.Case}" : Replay(1, failed.Case.Seed, failed.Case.Nodes);
        _text.WriteLine($"seed {failed.Case.Seed}: {failed.Violation}");
        _text.WriteLine($"to replay: {replay}");
        var kind = failed.Walks is null ? Outage.Kinds.FirstOrDefault(failed.Faults.ContainsKey) : Outage.Down;
        if (failed.Violation!.Invariant == "L1" && kind is not null && !experiment.Without.Contains(kind))
            _text.WriteLine($"if the protocol is not meant to tolerate this, set experiment.faults = \"all but {kind}: the reason\""
                + (failed.Case.Nodes >= 5 ? ", or experiment.max-failures" : ""));
        if (FixedMembers.HasReplica<ILogReplica>(experiment.Roles) && !experiment.Roles.ContainsKey("leader"))
            _text.WriteLine("the standard leader runs too; if your replica needs none, set akkapaxos.role.leader and acceptor to none");
        if (!isSizeGiven && failed.Case.Nodes != experiment.Nodes)
            _text.WriteLine($"this run has {failed.Case.Nodes} nodes; if the protocol supports only some sizes, list them, as in "
                + $"experiment.quorums {{ {experiment.Nodes} = \"{experiment.RequireQuorums(experiment.Nodes)}\" }}");
        var small = SimulationReport.Shrink(failed, _text, cancel);
        if (small is not null && !terminal.WritesReports) SeedScenario.Report(small, experiment, null, _text, cancel);
        _report.AddViolation(failed, replay, small);
        LastRun.Save(experiment, LastRun.Check, $"FAILED: {Describe(failed)}");
    }

    private string Replay(int runs, int seed, int? nodes) =>
        $"{command} --check --runs {runs} --seed {seed}{(nodes is null ? "" : $" --nodes {nodes}")}";

    private static bool IsGuided(SimulationOutcome outcome) => outcome.Case.Profile is SimulationProfile.Light or SimulationProfile.Walk;

    private static string Describe(SimulationOutcome failed) => failed.Case.Profile switch
    {
        SimulationProfile.Walk => "a walk",
        SimulationProfile.Light => "a guided run",
        _ => $"seed {failed.Case.Seed}",
    } + $" violates {failed.Violation!.Invariant}";

    private bool Explore(SingleDecree decree)
    {
        _text.WriteLine($"{experiment.Name}, every order of messages, with limits of {decree.Settings.Drops} drops, "
            + $"{decree.Settings.Crashes} crashes and {decree.Settings.Retries} retries per proposer:");
        var (holds, states) = (true, 0L);
        foreach (var start in decree.Starts)
        {
            var result = decree.Explore(start);
            states += result.States;
            holds &= result is { Violation: null, IsComplete: true };
            var found = result.Violation is { } violation ? $"FAILED, {violation}" : result.IsComplete ? "no violation" : "NOT FINISHED";
            _text.WriteLine($"{Path.GetFileName(start.Name)}: {found}, {result.States:N0} states");
            if (result.Counterexample is not null) _text.WriteLine(result.Counterexample);
            _report.AddExploration(Path.GetFileName(start.Name), result.States, result.IsComplete, result.Violation, result.Counterexample);
        }
        return RunMutants($"{(holds ? "no violation" : "FAILED")} in {states:N0} states", decree.Caught) && holds;
    }

    private bool RunMutants(string result, Func<Mutant, string?> caughtBy)
    {
        var caught = 0;
        foreach (var mutant in experiment.Mutants)
        {
            var by = caughtBy(mutant);
            _text.WriteLine($"mutant {mutant}, {mutant.Flaw}: {by ?? "NOT CAUGHT"}");
            _report.AddMutant(mutant, by);
            if (by is not null) caught++;
        }
        LastRun.Save(experiment, LastRun.Check, $"{result}, {caught} of {experiment.Mutants.Count} mutants caught");
        return caught == experiment.Mutants.Count;
    }
}
