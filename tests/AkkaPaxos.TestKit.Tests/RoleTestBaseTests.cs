namespace AkkaPaxos.TestKit.Tests;

public sealed class RoleTestBaseTests() : RoleTestBase("akka.test.default-timeout = 7s, mine.key = 1", virtualTime: true)
{
    [Fact]
    public void Every_clock_follows_virtual_time()
    {
        var (clock, hour) = (Sys.Scheduler, TimeSpan.FromHours(1));
        var later = (clock.Now + hour, clock.MonotonicClock + hour, clock.HighResMonotonicClock + hour);
        Pass(hour);
        Assert.Equal(later, (clock.Now, clock.MonotonicClock, clock.HighResMonotonicClock));
    }

    [Fact]
    public void A_cluster_serves_in_virtual_time()
    {
        var client = StartCluster();
        client.Timeout = InTime;
        client.Submit("x");
        Assert.Equal("x", client.Read(node: 2));
    }

    [Fact]
    public void Probes_have_the_configured_timeouts_and_leave_the_configuration_alone()
    {
        var before = Sys.Settings.Config;

        var settings = CreateTestProbe().TestKitSettings;

        Assert.Equal((TimeSpan.FromSeconds(7), InTime), (settings.DefaultTimeout, settings.SingleExpectDefault));
        Assert.Same(before, Sys.Settings.Config);
        Assert.Equal(1, before.GetInt("mine.key"));
    }
}
