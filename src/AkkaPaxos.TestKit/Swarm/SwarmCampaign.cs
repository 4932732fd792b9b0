using System.Collections.Concurrent;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The totals of many seeds of the swarm. The first violation ends the campaign.</summary>
internal sealed class SwarmCampaign
{
    private readonly Lock _lock = new();

    public int Runs { get; private set; }

    public long Answered { get; private set; }

    public TimeSpan VirtualTime { get; private set; }

    public Dictionary<string, long> Faults { get; } = [];

    public Dictionary<string, long> Checks { get; } = [];

    /// <summary>The failed run with the lowest seed; null if every invariant held.</summary>
    public SwarmOutcome? Failed { get; private set; }

    /// <param name="first">The first run. The others have the following seeds.</param>
    /// <param name="runs">The number of runs.</param>
    /// <param name="threads">The number of runs at a time.</param>
    /// <param name="ended">Called after each run, on one thread at a time.</param>
    /// <param name="cancellationToken">Ends the campaign early.</param>
    public static SwarmCampaign Run(SwarmCase first, int runs, int threads, Action? ended = null,
        CancellationToken cancellationToken = default)
    {
        var campaign = new SwarmCampaign();
        var cases = Enumerable.Range(0, runs).Select(index => first with { Seed = unchecked(first.Seed + index) });
        Parallel.ForEach(Partitioner.Create(cases, EnumerablePartitionerOptions.NoBuffering),
            new ParallelOptions { MaxDegreeOfParallelism = threads, CancellationToken = cancellationToken }, (one, loop) =>
            {
                var outcome = one.Run();
                if (outcome.Violation is not null) loop.Stop();
                lock (campaign._lock)
                {
                    campaign.Add(outcome);
                    ended?.Invoke();
                }
            });
        return campaign;
    }

    private void Add(SwarmOutcome outcome)
    {
        (Runs, Answered, VirtualTime) = (Runs + 1, Answered + outcome.Answered, VirtualTime + outcome.VirtualTime);
        foreach (var (fault, times) in outcome.Faults) Faults[fault] = Faults.GetValueOrDefault(fault) + times;
        foreach (var (check, times) in outcome.Checks) Checks[check] = Checks.GetValueOrDefault(check) + times;
        if (outcome.Violation is not null && (Failed is null || outcome.Case.Seed < Failed.Case.Seed)) Failed = outcome;
    }
}
