using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class StaggeredTests
{
    [Theory]
    [InlineData(8, 0, 0)]
    [InlineData(64, 300, 400)]
    [InlineData(6400, 700, 750)]
    public async Task Few_groups_start_at_once_and_many_well_within_a_hold(int groups, int minMs, int maxMs)
    {
        var waiter = new RecordingWaiter();
        await Staggered.WaitForTurn(groups - 1, groups, waiter);
        Assert.InRange(waiter.Waited.TotalMilliseconds, minMs, maxMs);
    }

    private sealed class RecordingWaiter : Waiter
    {
        public TimeSpan Waited { get; private set; }

        public override Task Delay(TimeSpan time, CancellationToken cancellation) => Task.FromResult(Waited += time);
    }
}
