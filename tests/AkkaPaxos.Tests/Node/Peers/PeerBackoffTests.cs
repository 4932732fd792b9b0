using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>How often a node tries to reach one that is down.</summary>
public sealed class PeerBackoffTests
{
    [Fact]
    public void Who_is_not_there_is_tried_ever_more_seldom_and_at_once_when_he_comes()
    {
        var now = 0L;
        var backoff = new PeerBackoff(2_000, () => now);
        var tries = 0;
        for (; now < 20_000; now += 10)
        {
            if (!backoff.MaySend) continue;
            tries++;
            backoff.Failed();
            backoff.Failed(); // of the same attempt
        }
        Assert.InRange(tries, 10, 16);
        Assert.False(backoff.MaySend);
        backoff.Connected();
        Assert.True(backoff.MaySend);
        backoff.Failed();
        now += 100;
        Assert.True(backoff.MaySend);
    }

    [Fact]
    public void Without_a_pause_it_is_always_open()
    {
        var backoff = new PeerBackoff(0, () => 0);
        backoff.Failed();
        Assert.True(backoff.MaySend);
    }
}
