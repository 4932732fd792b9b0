using System.Diagnostics;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>Shortens a schedule while it still violates the same invariant, and writes it as a scenario.</summary>
internal sealed class ScheduleShrinker(ScheduleSpace space, string invariant, List<ScheduleStep> steps, TimeSpan maxTime)
{
    private const string NotDeterministic = "a run does not repeat, so they depend on time, chance or static state";

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private int _runsLeft = 1000 + (5 * steps.Count);
    private bool _endsExactly;

    private bool HasBudget => _runsLeft > 0 && _clock.Elapsed < maxTime;

    /// <summary>Returns a short scenario, with a note before the command that violates the invariant.</summary>
    /// <exception cref="InvalidOperationException">The violation does not happen again.</exception>
    public static Finding Explain(ScheduleSpace space, List<ScheduleStep> failing, TimeSpan maxTime) =>
        Confirm(space.Draft.Then(ShortCommands(space, failing, maxTime)));

    /// <summary>The commands of a short schedule with the same violation, and a note before the last one.</summary>
    /// <exception cref="InvalidOperationException">The violation does not happen again.</exception>
    public static List<string> ShortCommands(ScheduleSpace space, List<ScheduleStep> failing, TimeSpan maxTime)
    {
        using var first = new ScheduleRun(space).Take(failing);
        var name = first.Violation?.Invariant ?? throw new InvalidOperationException(NotDeterministic);
        using var shortest = new ScheduleRun(space).Take(new ScheduleShrinker(space, name, failing, maxTime).Shrink());
        return shortest.Commands is [.. var before, var last]
            ? [.. before, $"note the next step {(name == "failure" ? "causes an exception" : $"violates {name}")}", last] : [];
    }

    /// <summary>Runs a scenario, and lets it expect its violations.</summary>
    /// <exception cref="InvalidOperationException">It has none.</exception>
    public static Finding Confirm(ScenarioDraft scenario)
    {
        var replay = ScenarioRun.Of(scenario.File);
        if (replay.FailedCommand is not null || ScheduleRun.FirstViolation(replay.Network) is not { } violation)
            throw new InvalidOperationException(NotDeterministic);
        var what = replay.Network.Checks.Explanations.GetValueOrDefault(violation.Invariant).Text ?? violation.What;
        return new Finding(Verdict.Violation, $"{violation.Invariant}: {ScenarioRun.FirstLine(what).TrimEnd('.')}.",
            scenario.Then(replay.Network.Violations.Select(each => $"expect violation {each.Invariant}")).Text);
    }

    private List<ScheduleStep> Shrink()
    {
        // A walk has many steps that rarely matter.
        foreach (var kind in (StepKind[])[StepKind.Inspect, StepKind.Drop, StepKind.Duplicate, StepKind.Read])
            if (steps.Exists(step => step.Kind == kind)) TryKeep(steps.FindAll(step => step.Kind != kind));
        RemoveSteps();
        if (steps is not [.. var before, { Kind: StepKind.RunUntilQuiet }]) return steps;
        // The last step becomes single deliveries, so that the note marks one message.
        using var run = new ScheduleRun(space).Take(before);
        while (run.Steps.Count < steps.Count + 1000 && run.TryDeliverOldest()) { }
        (_endsExactly, _runsLeft) = (true, 500);
        if (TryKeep(run.Steps)) RemoveSteps();
        return steps;
    }

    // Delta debugging. A range that is needed can often be replaced by "run until quiet".
    private void RemoveSteps()
    {
        for (var count = int.MaxValue; steps.Count < count;)
        {
            count = steps.Count;
            for (var size = (count + 1) / 2; size > 0; size /= 2)
                for (var end = steps.Count - 1; end >= size && HasBudget; end = Math.Min(end - (size + 1) / 2, steps.Count - 1))
                {
                    var (head, tail) = (steps[..(end - size)], steps[end..]);
                    if (!TryKeep([.. head, .. tail]) && size > 1) TryKeep([.. head, ScheduleStep.Quiet, .. tail]);
                }
        }
    }

    private bool TryKeep(List<ScheduleStep> candidate)
    {
        _runsLeft--;
        using var run = new ScheduleRun(space);
        try
        {
            run.Take(candidate);
        }
        catch (InvalidOperationException) // the roles never become quiet
        {
            return false;
        }
        if (run.Violation?.Invariant != invariant || (run.Steps is [.., { Kind: StepKind.RunUntilQuiet }] && _endsExactly)) return false;
        steps = run.Steps;
        return true;
    }
}
