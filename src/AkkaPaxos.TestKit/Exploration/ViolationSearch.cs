using System.Diagnostics;
using System.Globalization;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>
/// Looks for a run that continues a scenario and violates an invariant. It adds the requests, clients, proposers and elections that a
/// violation needs, and widens the bounds of the <see cref="Explorer"/> step by step. In single-decree Paxos it tries random runs first,
/// which reach violations that are too deep for an exhaustive search. The random seed is fixed. For custom roles of Multi-Paxos
/// it also searches schedules; see <see cref="SearchLimits.Depth"/>.
/// </summary>
internal sealed class ViolationSearch
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly SearchLimits _limits;
    private readonly CancellationToken _cancellationToken;
    private readonly Dictionary<ScenarioDraft, Explorer> _explorers = []; // levels with one start share what the roles' steps are
    private readonly List<string> _searched = [];
    private bool _hasCompleteLevel;

    private ViolationSearch(SearchLimits limits, CancellationToken cancellationToken) =>
        (_limits, _cancellationToken) = (limits, cancellationToken);

    /// <summary>Searches the runs that continue a scenario, which need not have a command.</summary>
    /// <exception cref="ScenarioException">The scenario is invalid, or one of its commands fails.</exception>
    public static Finding Find(ScenarioFile file, SearchLimits? limits = null, CancellationToken cancellationToken = default) =>
        new ViolationSearch(limits ?? new SearchLimits(), cancellationToken).Run(new ScenarioDraft(file), isExhaustive: true);

    /// <summary>Tries only random runs, and fewer of them.</summary>
    internal static Finding Sample(ScenarioDraft draft, SearchLimits limits, CancellationToken cancellationToken) =>
        new ViolationSearch(limits, cancellationToken).Run(draft, isExhaustive: false);

    private Finding Run(ScenarioDraft draft, bool isExhaustive)
    {
        var protocol = draft.Protocol;
        if (protocol is MultiPaxosProtocol cluster
            && (_limits.Depth is not null || !cluster.IsStandard("leader") || Explorer.WhyUnsupported(protocol) is not null))
            return SearchSchedules(draft, _limits, search => search.Run(), _cancellationToken);
        if (_limits.Depth is not null) return new Finding(Verdict.NotSupported, "No search: a depth applies only to protocol multipaxos.");
        var sampled = SampleSchedules(draft, _limits, _cancellationToken);
        if (sampled is { Verdict: not Verdict.NoViolation }) return sampled;
        if (sampled is not null) _searched.Add(sampled.Summary);
        var note = "";
        if (draft.Lines.FirstOrDefault(l => !Explorer.CanFollow(protocol, l.Statement)) is { } line)
        {
            if (line.Statement is Declaration)
                return new Finding(Verdict.NotSupported, $"No search: the explorer does not support \"{line.Text.Trim()}\".");
            note = $" The search starts before \"{line.Text.Trim()}\", because the explorer cannot continue after that command.";
            draft = draft.Before(line);
        }
        if (protocol is SynodProtocol { HasPlainValues: false } && !draft.All<Propose>().Any())
            return new Finding(Verdict.NotSupported, "No search: this variant has its own kind of requests, so propose some first.");
        var levels = SearchPlan.Of(draft, draft.Run());
        Finding? found;
        try
        {
            found = (protocol is SynodProtocol ? Sample(levels, isExhaustive ? 10_000 : 1000) : null)
                ?? (isExhaustive ? Explore(levels) : null);
        }
        catch (InvalidOperationException e)
        {
            return CannotCheck(e);
        }
        if (found is not null) return found with { Summary = found.Summary + note };
        if (_searched.Count == 0) return new Finding(Verdict.Inconclusive, "The search reached its limit before it checked any run.");
        var omitted = protocol is SynodProtocol ? ""
            : sampled is null ? " Reads, snapshots, membership changes, timeouts and progress were not searched."
            : " Only the random schedules have reads and timeouts. Snapshots, membership changes and progress were not searched.";
        return new Finding(_hasCompleteLevel ? Verdict.NoViolation : Verdict.Inconclusive,
            $"No violation found, which is not a proof. Searched: {string.Join("; ", _searched)}.{omitted}{note}");
    }

    /// <summary>
    /// Tries random schedules on a custom acceptor or leader, whose reads and timers the search of states leaves out. Returns null if there
    /// is no such role.
    /// </summary>
    internal static Finding? SampleSchedules(ScenarioDraft draft, SearchLimits limits, CancellationToken cancellationToken) =>
        draft.Protocol is MultiPaxosProtocol { Variant.HasCustomRoles: true }
            ? SearchSchedules(draft, limits, search => search.RunRandom(), cancellationToken) : null;

    private static Finding SearchSchedules(
        ScenarioDraft draft, SearchLimits limits, Func<ScheduleSearch, Finding> run, CancellationToken cancellationToken)
    {
        try
        {
            return run(new ScheduleSearch(new ScheduleSpace(draft, cancellationToken), limits));
        }
        catch (InvalidOperationException e)
        {
            return CannotCheck(e);
        }
    }

    private static Finding CannotCheck(InvalidOperationException reason) =>
        new(Verdict.NotSupported, $"The explorer cannot check these roles: {reason.Message.ReplaceLineEndings(" ")}");

    private Finding? Sample(IReadOnlyList<SearchLevel> levels, int runsPerLevel)
    {
        var (runs, bounds) = (0, new List<string>());
        foreach (var level in levels.TakeWhile(_ => HasTime))
        {
            if (Within(level, budgets => ExplorerOf(level).Sample(budgets, runsPerLevel)) is not { } result) continue;
            if (result.Violation is not null) return Found(level, result);
            runs += result.States;
            bounds.Add(result.Bounds);
        }
        if (runs > 0)
            _searched.Add(string.Create(CultureInfo.InvariantCulture, $"{runs:N0} random runs with {string.Join(", or ", bounds)}"));
        return null;
    }

    private Finding? Explore(IReadOnlyList<SearchLevel> levels)
    {
        foreach (var level in levels.TakeWhile(_ => HasTime))
        {
            var result = Within(level, budgets => level.Start.Protocol is SynodProtocol
                ? ExplorerOf(level).Run(budgets) : Explorer.Explore(level.Start.File, budgets));
            if (result is null) continue;
            if (result.Violation is not null) return Found(level, result);
            _hasCompleteLevel |= result.IsComplete;
            _searched.Add(string.Create(CultureInfo.InvariantCulture,
                $"{(result.IsComplete ? "all" : "only the first")} {result.States:N0} states with {result.Bounds}"));
        }
        return null;
    }

    private bool HasTime => _clock.Elapsed < _limits.Time;

    // Runs a search within what is left of the limits; null if the level is too large for the explorer's tables.
    private ExplorationResult? Within(SearchLevel level, Func<ExplorationSettings, ExplorationResult> search)
    {
        try
        {
            return search(level.Budgets with
            {
                Time = _limits.Time - _clock.Elapsed,
                MaxStates = _limits.States,
                Cancellation = _cancellationToken,
            });
        }
        catch (Exception e) when (e is TooManyVotesException or OverflowException)
        {
            _explorers.Remove(level.Start);
            return null;
        }
    }

    private Explorer ExplorerOf(SearchLevel level)
    {
        if (!_explorers.TryGetValue(level.Start, out var explorer))
            _explorers.Add(level.Start, explorer = new Explorer(level.Start.File, level.Budgets));
        return explorer;
    }

    private static Finding Found(SearchLevel level, ExplorationResult result)
    {
        var counterexample = level.Start.Then(result.Commands);
        if (ScenarioRun.Of(counterexample.File).FailedCommand is not null) throw new UnrepeatableException("a role");
        return new Finding(Verdict.Violation, $"{result.Violation!.ReplaceLineEndings(" ").TrimEnd('.')}.", counterexample.Text);
    }
}
