namespace AkkaPaxos.TestKit.Tests.Services;

[Trait("Cost", "full")]
public sealed class TestClockTests
{
    [Fact]
    public async Task A_short_timer_fires_by_itself_after_time_was_advanced()
    {
        await using var cluster = await TestCluster.StartAsync(() => new Seats());
        var seats = cluster.Nodes[0].StateMachine;
        await cluster.AdvanceTimeAsync(TimeSpan.FromDays(1));
        Assert.NotNull(await seats.SubmitAsync(new Reserve("1A", "Ann", TimeSpan.FromMilliseconds(100))));
        await Eventually.Holds(async () => await seats.QueryAsync(new Holders()) is []);
    }
}
