using AkkaPaxos.Consensus;

namespace AkkaPaxos.Tests;

public class ClusterVersionTests
{
    private static readonly NodeId One = new(1), Two = new(2);

    private readonly ClusterVersion _version = new Membership([new Member(One, "a"), new Member(Two, "b")]).Version;

    [Fact]
    public void Features_are_on_only_while_every_member_supports_them()
    {
        _version.SetSupported(One, ClusterVersion.OfThisRelease + 1);
        Assert.False(_version.HasStamps);
        _version.SetSupported(Two, ProtocolVersion.Stamps);
        Assert.True(_version.HasStamps);
        _version.SetSupported(Two, ProtocolVersion.Initial);
        Assert.False(_version.HasStamps);
    }

    [Fact]
    public void The_version_that_the_log_has_fixed_never_decreases()
    {
        _version.FixAtLeast(ProtocolVersion.Stamps);
        _version.FixAtLeast(ProtocolVersion.Initial);
        _version.SetSupported(Two, ProtocolVersion.Initial);
        Assert.True(_version.HasStamps);
    }
}
