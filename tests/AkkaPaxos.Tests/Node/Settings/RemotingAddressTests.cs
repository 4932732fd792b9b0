using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using AkkaPaxos.Links;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class RemotingAddressTests
{
    [Theory]
    [InlineData("hostname = pod", false, "pod", null, false)]
    [InlineData("hostname = pod", true, "pod", null, true)]
    [InlineData("hostname = pod, bind-hostname = \"0.0.0.0\"", false, "0.0.0.0", "pod", false)]
    [InlineData("hostname = pod, bind-hostname = \"0.0.0.0\"", true, "::", "pod", true)]
    [InlineData("hostname = pod, bind-hostname = \"0.0.0.0\", dns-use-ipv6 = on", false, "::", "pod", true)]
    [InlineData("hostname = pod, bind-hostname = \"10.0.0.7\"", false, "10.0.0.7", "pod", false)]
    [InlineData("hostname = \"0.0.0.0\"", false, "0.0.0.0", "pod", false)]
    [InlineData("hostname = \"0.0.0.0\", public-hostname = front", true, "::", "front", true)]
    [InlineData("hostname = \"10.0.0.7\", public-hostname = pod", false, "10.0.0.7", "pod", false)]
    public void Remoting_and_direct_links_bind_the_same_host(string tcp, bool isIPv6Only, string bound, string? advertised, bool usesIPv6)
    {
        var given = ConfigurationFactory.ParseString(
            $"akka.remote.dot-netty.tcp {{ {tcp} }}\nakkapaxos {{ links = auto, links-port = auto }}");
        var config = RemotingAddress.Overrides(given, "pod", isIPv6Only).WithFallback(given);
        var transport = config.GetConfig("akka.remote.dot-netty.tcp");
        Assert.Equal((bound, advertised, usesIPv6),
            (transport.GetString("hostname"), transport.GetString("public-hostname"), transport.GetBoolean("dns-use-ipv6")));
        Assert.Equal(bound, LinkSettings.Read(config, "akka.tcp://akkapaxos@pod:4053", 1).Host);
    }

    [Theory]
    [InlineData("[fd00::1]", true)]
    [InlineData("10.0.0.1", false)]
    public void The_own_address_decides_the_address_family(string own, bool isIPv6Only) => Assert.Equal(isIPv6Only,
        RemotingAddress.IsIPv6Only(RemotingAddress.Hosts($"akka.tcp://a@{own}:1",
            ["akka.tcp://a@10.0.0.2:1", "akka.tcp://a@[fd00::2]:1"])));

    [Fact]
    public void A_loopback_address_decides_the_family_only_if_there_is_no_other()
    {
        Assert.True(RemotingAddress.IsIPv6Only(["127.0.1.1", "fd00::2"]));
        Assert.False(RemotingAddress.IsIPv6Only(["127.0.0.1", "127.0.0.2"]));
    }

    [Fact]
    public void A_member_address_gets_the_shortest_IPv6_spelling() => Assert.Equal("akka.tcp://a@[fd00::2]:1",
        new PaxosSettings(ConfigurationFactory.ParseString("""
            akkapaxos.node-id = 1
            akkapaxos.members = [{ id = 1, address = "akka.tcp://a@[FD00:0:0:0:0:0:0:0002]:1" }]
            akkapaxos.state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
            """)).Address);

    [Fact]
    public void An_address_that_the_machine_lacks_is_named()
    {
        Assert.Equal(IPAddress.Loopback, ListeningSocket.LocalAddress("127.0.0.1"));
        var e = Assert.Throws<SocketException>(() => ListeningSocket.LocalAddress("203.0.113.9"));
        Assert.Equal("this machine does not have the address 203.0.113.9", e.Message);
    }
}
