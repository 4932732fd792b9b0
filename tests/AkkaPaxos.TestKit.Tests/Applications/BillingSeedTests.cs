namespace AkkaPaxos.TestKit.Tests.Applications;

[Trait("Area", "billing")]
public sealed class BillingSeedTests
{
    private const int SeedsPerRow = ApplicationSeedTests.SeedsPerRow;

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(ApplicationSeedTests.FirstSeeds), MemberType = typeof(ApplicationSeedTests))]
    public void Seeds_with_a_payment_provider_and_roll_backs_keep_X1_to_X3(int first)
    {
        var runs = ParallelEnumerable.Range(first, SeedsPerRow).Select(seed => Billing.Run(seed)).ToList();

        Assert.InRange(runs.Count(run => run.Conflicts > 0), SeedsPerRow / 2, SeedsPerRow);
        Assert.InRange(runs.Count(run => run.Parked > 0), SeedsPerRow / 5, SeedsPerRow);
    }
}
