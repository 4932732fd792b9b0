namespace AkkaPaxos.TestKit.Tests;

public sealed class RoleTestBaseTests() : RoleTestBase("akka.test.default-timeout = 7s, mine.key = 1")
{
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
