using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

// The failure detectors of one node's groups, which all follow node 2.
public class BusyLeaderTests : RoleTestBase
{
    private readonly LivePeers _peers = new(_ => { });

    private FailureDetector NewDetector() => new(Node() with { LivePeers = _peers });

    private void HearHeartbeats(int groups, bool areLate)
    {
        for (var group = 0; group < groups; group++)
        {
            var detector = NewDetector();
            var timer = (LeaderStep.StartTimer)detector.Hear(B(1, 2), leads: true);
            if (areLate) detector.Handle(timer.Message);
            detector.Hear(B(1, 2), leads: true);
        }
    }

    // The whole timeouts from the last heartbeat until the follower would poll.
    private int TimeoutsUntilSilence(int leader)
    {
        var (detector, waited) = (NewDetector(), TimeSpan.Zero);
        for (IReadOnlyList<LeaderStep>? steps = [detector.Hear(B(1, leader), leads: true)]; steps is not null;)
        {
            var (_, message, delay) = (LeaderStep.StartTimer)steps.Single();
            (waited, steps) = (waited + delay, detector.Handle(message));
        }
        return (int)(waited / Settings.LeaderTimeout);
    }

    [Theory]
    [InlineData(8, true, 5)]
    [InlineData(7, true, 1)]
    [InlineData(100, false, 1)]
    public void A_follower_waits_longer_only_for_a_node_that_was_late_in_many_groups(int groups, bool areLate, int timeouts)
    {
        HearHeartbeats(groups, areLate);
        Assert.Equal((timeouts, 1), (TimeoutsUntilSilence(leader: 2), TimeoutsUntilSilence(leader: 3)));
    }

    [Fact]
    public void A_node_stops_being_busy_although_a_few_heartbeats_are_still_late()
    {
        HearHeartbeats(8, areLate: true);
        for (var tick = 0; tick < 10; tick++)
        {
            Assert.Equal(5, TimeoutsUntilSilence(leader: 2));
            _peers.CountTick();
            HearHeartbeats(5, areLate: true);
        }
        Assert.Equal(1, TimeoutsUntilSilence(leader: 2));
    }
}
