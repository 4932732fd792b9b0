using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

public class StormDetectorTests
{
    [Theory]
    [InlineData(5 * 4, 0, 100_000)]
    [InlineData(5 * 4, 300, 300_000)]
    [InlineData(30 * 29, 0, 870_000)]
    public void Limit_grows_with_requests_and_links(int links, int requests, int limit)
    {
        var detector = new StormDetector();

        var reportedAt = Enumerable.Range(1, limit).FirstOrDefault(n => detector.Add(TimeSpan.Zero, "m", n <= requests, links) is not null);

        Assert.Equal(limit, reportedAt);
    }
}
