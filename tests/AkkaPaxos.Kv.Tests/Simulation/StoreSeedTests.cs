using System.Globalization;
using Xunit.Abstractions;

namespace AkkaPaxos.Kv.Tests.Simulation;

[Trait("Area", "store")]
public sealed class StoreSeedTests(ITestOutputHelper output)
{
    private const string SeedVariable = "AKKAPAXOS_STORE_SEED";
    private static readonly string[] Checks = ["store", "linearizability", "renewal", "expiry", "lock", "watch", "compaction", "quiescent"];

    [Fact, Trait("Cost", "slow")]
    public void Keys_leases_locks_and_watches_survive_faults()
    {
        var chosen = Environment.GetEnvironmentVariable(SeedVariable);
        var seeds = chosen is null ? Enumerable.Range(1, Suite.IsFull ? 300 : 6) : [int.Parse(chosen, CultureInfo.InvariantCulture)];

        var runs = seeds.AsParallel().AsOrdered().Select(seed =>
        {
            var cluster = StoreRun.Run(seed);
            return (Seed: seed, cluster.Violations, cluster.Checks);
        }).ToList();

        var failures = runs.Where(run => run.Violations.Count > 0).Select(run => $"{SeedVariable}={run.Seed}: {run.Violations[0]}");
        Assert.True(!failures.Any(), string.Join('\n', failures));
        foreach (var check in chosen is null ? Checks : [])
        {
            var count = runs.Sum(run => run.Checks.GetValueOrDefault(check));
            output.WriteLine($"{check} {count}");
            Assert.True(count >= runs.Count / 2, $"only {count} checks of {check} in {runs.Count} runs");
        }
    }

    [Fact]
    public void A_seed_replays_exactly() => Assert.Equal(StoreRun.Run(2).TraceHash, StoreRun.Run(2).TraceHash);

    [Theory]
    [InlineData(StoreFlaw.ReadsLocally, "linearizability")]
    [InlineData(StoreFlaw.WatchStartsLate, "watch")]
    [InlineData(StoreFlaw.LockIgnoresQueue, "lock")]
    [InlineData(StoreFlaw.ExpiresEarly, "expiry")]
    [InlineData(StoreFlaw.NeverExpires, "liveness")]
    public void A_planted_bug_is_caught(StoreFlaw flaw, string invariant) =>
        Assert.Equal(invariant, Enumerable.Range(2, 20).SelectMany(seed => StoreRun.Run(seed, flaw).Violations).First().Invariant);
}
