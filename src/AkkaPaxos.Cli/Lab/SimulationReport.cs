using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using Spectre.Console;

namespace AkkaPaxos.Cli;

/// <summary>The output of <c>akkapaxos simulate</c>: progress while it runs, counts at the end, and the run that failed.</summary>
internal sealed partial class SimulationReport(Terminal terminal)
{
    private const int LastEvents = 60;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(30);

    /// <summary>Does work with a progress bar if standard error is a terminal, and otherwise with an occasional line.</summary>
    /// <param name="runs">The number of runs.</param>
    /// <param name="work">The work, which calls its argument after each run.</param>
    public T Watch<T>(int runs, Func<Action, T> work)
    {
        if (!terminal.ShowsProgress)
        {
            var ended = 0;
            using var timer = new Timer(
                _ => terminal.Error.WriteLine($"{ended:N0} of {runs:N0} runs"), null, ProgressInterval, ProgressInterval);
            return work(() => Interlocked.Increment(ref ended));
        }
        var console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return console.Progress().AutoClear(true)
            .Columns(new ProgressBarColumn(), new PercentageColumn(), new TaskDescriptionColumn(), new RemainingTimeColumn())
            .Start(context =>
            {
                var (task, watch) = (context.AddTask("seeds", maxValue: runs), System.Diagnostics.Stopwatch.StartNew());
                return work(() =>
                {
                    task.Increment(1);
                    task.Description = $"{task.Value:N0} of {runs:N0} runs, {task.Value / watch.Elapsed.TotalSeconds:0.0} per second";
                });
            });
    }

    /// <summary>Prints the counts of many runs.</summary>
    public void Print(Campaign campaign, SimulationCase first, int asked)
    {
        var last = unchecked(first.Seed + asked - 1);
        var seeds = asked == 1 ? $"seed {first.Seed}" : $"seeds {first.Seed} to {last}";
        var profile = $"{first.Profile}".ToLowerInvariant();
        var mutant = first.Mutant is null ? "" : $", mutant {first.Mutant}";
        var journal = first.Journal == default ? "" : $", journal {first.Journal}".ToLowerInvariant();
        terminal.Text.WriteLine($"{seeds}, profile {profile}{journal}{mutant}: {campaign.Verdict}");
        PrintCounts(campaign);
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
        if (campaign.Failed is null) WarnOfUnchecked(terminal.Error, first, campaign);
    }

    /// <summary>Names the invariants of a variant that no run of the campaign has checked, and what no run has reached.</summary>
    internal static void WarnOfUnchecked(TextWriter text, SimulationCase run, Campaign campaign)
    {
        foreach (var same in run.Roles is null ? [] : InvariantNames.Reported.GroupBy(name => campaign.WhyNotChecked(name, run)))
            if (same.Key is not null) text.WriteLine($"not checked: {string.Join(", ", same)}; {same.Key}");
        if (run.Roles is not null && !campaign.Seen.HasFlag(Evidence.Leaders) && Outage.Kinds.Any(campaign.Faults.ContainsKey))
            text.WriteLine("warning: no replica has reported a leader, so real nodes would never be ready; set ReplicaFrontend.Leader");
        if (campaign.Oversized is { } oversized) text.WriteLine($"warning: {oversized}");
        if (run.NeverChecked(campaign.Checks) is [_, ..] names)
            text.WriteLine($"warning: never checked: {string.Join(", ", names)}; run more seeds, or make sure that {run.Checker!.Name} "
                + "calls Check with each name");
        foreach (var line in campaign.Unreached) text.WriteLine(line);
    }

    /// <summary>Prints the numbers of runs, operations, faults and checks.</summary>
    public void PrintCounts(Campaign campaign)
    {
        var seconds = Math.Max(campaign.Elapsed.TotalSeconds, 1e-3);
        terminal.Text.WriteLine($"{campaign.Runs:N0} runs in {seconds:0.0} s, {campaign.Runs / seconds:0.0} per second: "
            + $"{campaign.VirtualTime.TotalHours:0.00} h of virtual time, {campaign.Messages:N0} messages, "
            + $"{campaign.Messages / seconds:N0} per second; {campaign.Answered:N0} operations completed"
            + (campaign.Idle > 0 ? $"; {Count(campaign.Idle, "run")} completed none" : ""));
        if (campaign.Slowest is { } slowest)
            terminal.Text.WriteLine("slowest recovery after the last fault: "
                + $"{campaign.SlowestRecovery.TotalSeconds:0.0} s (seed {slowest.Seed})");
        terminal.Text.WriteLine($"faults: {Counts(campaign.Faults)}");
        terminal.Text.WriteLine($"checks: {Counts(campaign.Checks)}");
    }

    /// <summary>
    /// Shrinks a failing run, prints it and keeps it; returns the violated invariant with the command that replays the run.
    /// </summary>
    public string Failed(SimulationOutcome failed, string? keep, CancellationToken cancel)
    {
        terminal.Text.WriteLine($"{failed.Case}\n  {FirstLine(failed)}");
        var shrunk = Shrink(failed, terminal.Text, cancel);
        if (shrunk is { Case.WhyNotReplayable: null, Walks: null })
            terminal.Text.WriteLine($"to step through these events in a browser: akkapaxos play {OptionsOf(shrunk.Case)}");
        if (shrunk is not null) SeedScenario.Report(shrunk, null, keep, terminal.Text, cancel);
        var small = shrunk ?? failed;
        if (keep is not null) Keep(small, keep);
        return $"seed {failed.Case.Seed}: {small.Violation!.Invariant} violated: {small.Case}";
    }

    /// <summary>Makes a failing run smaller, and prints the smaller run.</summary>
    /// <param name="failed">The run.</param>
    /// <param name="text">Gets the text.</param>
    /// <param name="cancel">Ends the search early, with the smallest run so far.</param>
    /// <returns>The smaller run, or null if the violation does not repeat.</returns>
    internal static SimulationOutcome? Shrink(SimulationOutcome failed, TextWriter text, CancellationToken cancel)
    {
        if (failed.Walks is not null) return failed; // it shrinks to a scenario instead
        var shrinker = Shrinker.Shrink(failed, cancel: cancel);
        var runs = shrinker.Runs;
        if (SimplerFailure.Find(shrinker.Smallest, failed.Case, cancel) is { } guided)
        {
            shrinker = guided;
            runs += guided.Runs;
        }
        var small = shrinker.Smallest.Case.Run(LastEvents);
        if (small.Violation is not { } again || again.Invariant != failed.Violation!.Invariant)
        {
            text.WriteLine("not shrunk: the violation does not repeat, so a replay may pass; "
                + "make sure that no role or checker uses the real clock, unseeded random numbers or static state");
            return null;
        }
        text.WriteLine($"shrunk in {runs} runs, from {Size(failed)} to {Size(small)}:");
        text.WriteLine($"{small.Case}\n  {FirstLine(small)}");
        if (shrinker.IsOver) text.WriteLine("shrinking reached its limit, so this run may not be minimal");
        foreach (var (injection, node, at) in small.Triggered) text.WriteLine($"{at.TotalMilliseconds:0.###} ms at {node}: {injection}");
        if (small.Unexplained is { } history) text.WriteLine(HistoryWords.Of(history).TrimEnd());
        // The cause can lie long before the last events.
        if (small.Hanging is null && long.TryParse(NamedSlot().Match(FirstLine(small)).Groups[1].Value, out var named)
            && small.Case.Run(LastEvents, named) is { HasDrawing: true } ofSlot)
            text.WriteLine($"events of slot {named}, from its first message:\n{ofSlot.Drawing}");
        text.WriteLine(small.Hanging is { } slot
            ? $"events of stalled slot {slot}, from its first message:"
            : "last events:");
        text.WriteLine(small.Drawing);
        if (small.Diagram.Lifelines.Contains(new Lifeline(LifelineGroup.Client, 0)))
            text.WriteLine("c stands for the nodes' own sessions, through which any client may call");
        // Custom messages need not name their slot.
        if (small.Hanging is not null && small.Case.Roles is { } roles && EvidenceRules.HasOwnRole(roles))
            text.WriteLine($"last events:\n{small.Case.Run(LastEvents, ofSlot: null).Drawing}");
        return small;
    }

    [GeneratedRegex(@"\bslot (\d+)")]
    private static partial Regex NamedSlot();

    // A failure to save must not hide the violation.
    private void Keep(SimulationOutcome small, string folder)
    {
        var file = Path.Combine(folder, $"{small.Violation!.Invariant.Replace(' ', '-')}-{small.Case.Seed}.simulation");
        try
        {
            Directory.CreateDirectory(folder);
            TextFile.Write(file, $"# {FirstLine(small)}\n{OptionsOf(small.Case)}\n");
            terminal.Text.WriteLine($"saved as {file}");
            if (small.Unexplained is { } history)
                TextFile.Write(Path.ChangeExtension(file, ".html"), HistoryPage.Draw(history, $"seed {small.Case.Seed}"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            terminal.Error.WriteLine($"warning: --keep {folder}: {e.Message}; use the command below to replay the run");
        }
    }

    private static string OptionsOf(SimulationCase run) => $"{run}".Replace("akkapaxos simulate ", "");

    private static string FirstLine(SimulationOutcome outcome) => $"{outcome.Violation}".ReplaceLineEndings("\n").Split('\n')[0];

    private static string Size(SimulationOutcome outcome) =>
        $"{outcome.Case.Time.TotalSeconds:0.###} s, {Count(outcome.Case.Nodes, "node")}, "
        + $"{Count(outcome.Faults.Values.Sum(), "fault")}, {Count(outcome.Operations, "operation")}";

    private static string Count(long number, string what) => $"{number:N0} {what}{(number == 1 ? "" : "s")}";

    /// <summary>Lists counts by name, in one line.</summary>
    public static string Counts(IReadOnlyDictionary<string, long> counts) =>
        counts.Count == 0 ? "none"
            : string.Join(", ", counts.OrderBy(c => c.Key, StringComparer.Ordinal).Select(c => $"{c.Key} {c.Value:N0}"));
}

/// <summary>
/// The table of how many seeds catch each mutant. A row is printed when the mutant's runs are over, so that whoever stops the command keeps
/// the rows so far.
/// </summary>
internal sealed class MutantTable
{
    private readonly TextWriter _text;
    private readonly int[] _widths; // right-aligned where negative

    /// <summary>Prints the table's head.</summary>
    /// <param name="text">Gets the table.</param>
    /// <param name="mutants">The mutants that will have a row.</param>
    public MutantTable(TextWriter text, IReadOnlyList<Mutant> mutants)
    {
        _text = text;
        _widths = [mutants.Max(m => m.Name.Length), mutants.Max(m => m.Rule.Length), -14, -10, -5, 44, mutants.Max(m => m.Flaw.Length)];
        Row("mutant", "breaks", "caught", "on average", "first", "by", "flaw");
        Row([.. _widths.Select(w => new string('-', Math.Abs(w)))]);
    }

    /// <summary>Prints a mutant's row.</summary>
    public void Add(MutantScore score) => Row(
        score.Mutant.Name, score.Mutant.Rule, $"{score.Caught:N0} of {score.Runs:N0}",
        score.Caught == 0 ? "never" : $"{score.SeedsUntilCaught:0.0}", score.First == 0 ? "-" : $"{score.First}",
        string.Join(", ", score.By.Take(3).Select(b => $"{b.Invariant} {b.Times}")), score.Mutant.Flaw);

    private void Row(params string[] cells)
    {
        _text.WriteLine(
            $"| {string.Join(" | ", cells.Zip(_widths, (cell, width) => width < 0 ? cell.PadLeft(-width) : cell.PadRight(width)))} |");
        _text.Flush();
    }
}
