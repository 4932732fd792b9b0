using System.Collections.Concurrent;
using AkkaPaxos.TestKit.Tests.Applications;

namespace AkkaPaxos.TestKit.Tests.Regrouping;

[Trait("Area", "regrouping")]
public sealed class RegroupingSeedTests
{
    private const int SeedsPerRow = ApplicationSeedTests.SeedsPerRow;

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(ApplicationSeedTests.FirstSeeds), MemberType = typeof(ApplicationSeedTests))]
    public void Seeds_with_all_faults_lose_and_repeat_nothing(int first)
    {
        var (happened, outcomes) = (new ConcurrentBag<string>(), new ConcurrentBag<(int Switched, int Canceled)>());
        var destroyed = 0;

        Parallel.For(first, first + SeedsPerRow, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            using var run = new RegroupingRun(seed);
            run.Execute();
            outcomes.Add(run.Outcomes);
            foreach (var kind in run.Cluster.Faults.Counts.Keys) happened.Add(kind);
            if (run.Cluster.Observer.Destroyed.Count > 0) Interlocked.Increment(ref destroyed);
        });

        Assert.Empty(new[] { "crash", "partition", "lost-disk", "lost-map", "drain", "placement-outage" }.Except(happened));
        Assert.InRange(outcomes.Sum(outcome => outcome.Switched), SeedsPerRow, int.MaxValue);
        Assert.InRange(outcomes.Sum(outcome => outcome.Canceled), SeedsPerRow / 10, int.MaxValue);
        Assert.InRange(destroyed, 0, SeedsPerRow / 10); // such a run does not wait for its books
    }

    [Theory]
    [Trait("Cost", "full")]
    [InlineData('c')] // collections
    [InlineData('i')] // idempotency keys
    [InlineData('t')] // timers
    [InlineData('o')] // messages
    [InlineData('s')] // inboxes
    [InlineData('e')] // effects
    [InlineData('k')] // parked work
    public void The_seeds_notice_a_table_that_is_left_behind(char table) => Assert.Throws<SimulationFailedException>(() =>
    {
        for (var seed = 1; seed <= SeedsPerRow; seed++)
        {
            using var run = new RegroupingRun(seed) { LostTable = table };
            run.Execute();
        }
    });

    [Fact, Trait("Cost", "full")]
    public void The_seeds_notice_a_command_that_overtakes_a_refused_one()
    {
        var failure = Assert.Throws<SimulationFailedException>(() =>
        {
            for (var seed = 1; seed <= SeedsPerRow; seed++)
            {
                using var run = new RegroupingRun(seed) { HidesRetries = true };
                run.Execute();
            }
        });
        Assert.Contains("executed its second command before its first", failure.Message);
    }

    [Fact, Trait("Cost", "slow")]
    public void One_seed_regroups_under_faults()
    {
        using var run = new RegroupingRun(seed: 296); // after a clock jump, the new groups stay behind the old one's time
        run.Execute();

        Assert.NotEqual(0, run.Outcomes.Switched + run.Outcomes.Canceled);
        Assert.NotEqual(0, run.OrderedPairs);
    }
}
