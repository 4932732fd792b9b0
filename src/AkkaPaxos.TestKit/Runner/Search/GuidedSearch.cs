using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>
/// A coverage-guided search for violations. Each seed is followed by short runs with <see cref="FaultInjection"/>s. Runs that reach new
/// coverage are kept and mutated, as in a fuzzer.
/// </summary>
/// <remarks>A run is planned from the results up to <see cref="Lag"/> runs before it, so the number of threads changes no result.</remarks>
internal sealed class GuidedSearch
{
    public const int RunsPerSeed = 10;

    /// <summary>On so few nodes a run costs half as much as on five, and a bug needs fewer faults to coincide.</summary>
    public const int SmallCluster = 3;

    private const int Lag = 24, MaxInjections = 8, MaxCorpus = 500, MaxNovelty = 20;
    private static readonly TimeSpan Horizon = FromSeconds(3), Aftermath = FromMilliseconds(300);

    private readonly List<Kept> _corpus = [];
    private readonly Random _random;
    private readonly InjectionGenerator _generator;
    private readonly bool _hasSmallRuns;

    /// <param name="Case">The run, without the injections that were never triggered.</param>
    /// <param name="Events">A time at which each type of event occurred in it.</param>
    private sealed record Kept(SimulationCase Case, Dictionary<RoleEvent, TimeSpan> Events)
    {
        public double Weight { get; set; }
    }

    public GuidedSearch(SimulationCase first)
    {
        _random = new Random(first.Seed);
        _generator = new InjectionGenerator(Coverage, first, _random);
        _hasSmallRuns = first is { MayUseFewerNodes: true, Nodes: > SmallCluster }
            && (first with { Nodes = SmallCluster, Profile = SimulationProfile.Calm, Time = FromSeconds(1) }).Run().Violation is null;
    }

    public SearchCoverage Coverage { get; } = new();

    /// <summary>The outcomes of the seeds and of the guided runs between them, in order.</summary>
    /// <exception cref="OperationCanceledException">The search was canceled.</exception>
    public IEnumerable<SimulationOutcome> Run(IEnumerable<SimulationCase> seeds, int threads, CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var workers = new TaskFactory(ended.Token, TaskCreationOptions.HideScheduler, TaskContinuationOptions.None,
            new ConcurrentExclusiveSchedulerPair(TaskScheduler.Default, threads).ConcurrentScheduler);
        var running = new Queue<Task<(SimulationOutcome, RunCoverage)>>();
        try
        {
            foreach (var run in seeds.SelectMany(seed => Enumerable.Repeat(seed, RunsPerSeed).Select(Plan).Prepend(seed)))
            {
                running.Enqueue(workers.StartNew(() => Execute(run)));
                if (running.Count == Lag || Coverage.Events.Count == 0) yield return Next();
            }
            while (running.Count > 0) yield return Next();
        }
        finally
        {
            ended.Cancel();
        }

        SimulationOutcome Next()
        {
            var (outcome, reached) = running.Dequeue().WaitAsync(cancellationToken).GetAwaiter().GetResult();
            Learn(outcome, reached);
            return outcome;
        }
    }

    private (SimulationOutcome, RunCoverage) Execute(SimulationCase run)
    {
        var reached = new RunCoverage(run.Seed + run.Injections.Count);
        (var outcome, reached.Branches) = Coverage.Probes.Record(() => run.Run(0, null, reached));
        return (outcome, reached);
    }

    private void Learn(SimulationOutcome outcome, RunCoverage reached)
    {
        var (run, novelty) = (outcome.Case, Coverage.Add(reached));
        var events = reached.Events.Where(e => e.Value.Sample < run.Time).ToDictionary(e => e.Key, e => e.Value.Sample);
        if (novelty == 0 || run.Profile != SimulationProfile.Light || events.Count == 0) return;
        _corpus.Add(new(run with { Injections = [.. outcome.Triggered.Select(fired => fired.Injection)] }, events)
        {
            Weight = Math.Min(novelty, MaxNovelty) / outcome.VirtualTime.TotalSeconds,
        });
        if (_corpus.Count > MaxCorpus) _corpus.Remove(_corpus.MinBy(kept => kept.Weight)!);
    }

    private SimulationCase Plan(SimulationCase seed)
    {
        if (_corpus.Count > 0 && _random.Next(3) == 0) return Mutate(_generator.Pick(_corpus, kept => kept.Weight));
        var run = seed with { Seed = _random.Next(), Profile = SimulationProfile.Light };
        if (_hasSmallRuns && _random.Next(4) > 0) run = run with { Nodes = SmallCluster };
        return With(run, Enumerable.Range(0, Coverage.Events.Count == 0 ? 0 : _random.Next(3, MaxInjections + 1)).Select(_ =>
            _generator.Injection(_generator.CommonTrigger(), FromMilliseconds(_random.Next((int)Horizon.TotalMilliseconds)))));
    }

    // A mutant repeats its parent up to the change, so it can aim at an event that only the parent has reached.
    private SimulationCase Mutate(Kept parent)
    {
        parent.Weight /= 2;
        var injections = parent.Case.Injections.Take(MaxInjections).ToList();
        if (injections.Count > 0 && _random.Next(3) == 0)
        {
            var at = _random.Next(injections.Count);
            var old = injections[at];
            var replaced = _random.Next(2 * old.Steps.Count);
            injections[at] = new(old.Trigger, old.From,
                old.Steps.Where((_, i) => i != replaced).Append(_generator.Step(old.Trigger, old.Duration, isFirst: false)));
        }
        else
        {
            var trigger = _generator.RareTrigger(parent.Events.Keys);
            injections.Add(_generator.Injection(trigger.Type, parent.Events[trigger]));
        }
        return With(parent.Case, injections);
    }

    private static SimulationCase With(SimulationCase run, IEnumerable<FaultInjection> injections)
    {
        var sorted = injections.OrderBy(injection => injection.From).ToList();
        return run with { Injections = sorted, Time = sorted.Select(i => i.From + i.Duration).DefaultIfEmpty(Horizon).Max() + Aftermath };
    }
}
