using AkkaPaxos.Consensus;

namespace AkkaPaxos.Tests;

public sealed class PeerClocksTests
{
    [Theory]
    [InlineData(5, 5, 0, 0)] // within the limit
    [InlineData(1, 9000, 0, 1)]
    [InlineData(0, -9000, 0, 1)]
    [InlineData(0, 0, 9000, 1)]
    [InlineData(0, 9000, 0)] // a tie
    [InlineData(0, 0, 9000)]
    [InlineData(0, 0, 0, 9000, 9000, 9000)] // the last two are not members
    [InlineData(9000, 9000)]
    public void Clock_that_is_far_from_the_median_is_replaced_by_it(int expected, int local, params int[] peers)
    {
        var clocks = new Membership(new Configuration(Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"n{id}")))).Clocks;
        var (start, hour) = (DateTimeOffset.UnixEpoch, TimeSpan.FromHours(1));
        foreach (var (i, seconds) in peers.Index()) clocks.Record(new NodeId(i + 2), start.AddSeconds(seconds), hour);
        var own = start.AddSeconds(local) + hour;

        Assert.Equal(start.AddSeconds(expected) + hour, clocks.Correct(own, 2 * hour, TimeSpan.FromSeconds(10)));
        Assert.Equal(own, clocks.Correct(own, 2 * hour, TimeSpan.Zero));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false, 1, 1)]
    [InlineData(true, 1, 3)]
    [InlineData(false, 1)] // with two readings, the earlier clock wins
    [InlineData(true, 3, 3, 1, 1, 1)] // the last three are not members
    public void Readings_are_fresh_once_the_old_ones_cannot_decide_the_median(bool expected, params int[] takenAt)
    {
        var clocks = new Membership(new Configuration(Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"n{id}")))).Clocks;
        foreach (var (i, hour) in takenAt.Index()) clocks.Record(new NodeId(i + 2), DateTimeOffset.UnixEpoch, TimeSpan.FromHours(hour));
        Assert.Equal(expected, clocks.AreFreshSince(TimeSpan.FromHours(2)));
    }
}
