namespace AkkaPaxos.TestKit.Tests.Applications;

[Trait("Area", "parking")]
public sealed class ParkingSeedTests
{
    private const int SeedsPerRow = ApplicationSeedTests.SeedsPerRow;

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(ApplicationSeedTests.FirstSeeds), MemberType = typeof(ApplicationSeedTests))]
    public void Seeds_with_tiny_limits_and_throwing_handlers_keep_X2(int first)
    {
        var (parked, deferrals, skips) = (0L, 0, 0);

        Parallel.For(first, first + SeedsPerRow, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            using var run = new ApplicationRun(seed, Trader.Application, Trader.OptionsOf(seed))
            {
                HasOperator = true,
                HasClockJumps = true,
            };
            run.Execute(Trader.AnyTrade);
            Interlocked.Add(ref parked, run.ParkedCount);
            Interlocked.Add(ref deferrals, run.Deferrals);
            Interlocked.Add(ref skips, run.Skips);
        });

        Assert.True(parked > SeedsPerRow && deferrals > SeedsPerRow, $"only {parked} items were parked, and {deferrals} waited");
        Assert.True(skips > SeedsPerRow / 2, $"only {skips} operations were skipped");
    }
}
