using System.Collections.Concurrent;

namespace AkkaPaxos.TestKit.Tests.Applications;

[Trait("Area", "messages")]
public sealed class ApplicationSeedTests
{
    public const int SeedsPerRow = 50;

    public static TheoryData<int> FirstSeeds => [.. Enumerable.Range(0, 500 / SeedsPerRow).Select(row => 1 + row * SeedsPerRow)];

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(FirstSeeds))]
    public void Seeds_with_all_faults_keep_X1(int first)
    {
        var (happened, restored, destroyed) = (new ConcurrentBag<string>(), 0, 0);

        Parallel.For(first, first + SeedsPerRow, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            using var run = new ApplicationRun(seed, Economy.Create(), new());
            run.Execute(Economy.AnyPayment);
            foreach (var kind in run.Cluster.Faults.Counts.Keys.Concat(run.Cluster.Observer.Checks.Keys)) happened.Add(kind);
            if (run.RestoredPending > 0) Interlocked.Increment(ref restored);
            if (run.Cluster.Observer.Destroyed.Count > 0) Interlocked.Increment(ref destroyed);
        });

        Assert.Empty(new[] { "crash", "partition", "lost-disk", "drain", "new voter", "clock-jump", "failed-effect" }.Except(happened));
        Assert.InRange(restored, SeedsPerRow / 5, SeedsPerRow);
        Assert.InRange(destroyed, 0, SeedsPerRow / 10); // such a run does not wait for its messages
    }
}
