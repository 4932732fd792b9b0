using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>What a node makes of it that another actor system has quarantined its own.</summary>
public sealed class QuarantineTests
{
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    private Quarantine Of(int members, string more = "")
    {
        var list = string.Join(", ", Enumerable.Range(1, members).Select(n => $$"""{ id = {{n}}, address = "{{Node(n)}}" }"""));
        var settings = new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos { node-id = 1, members = [{{list}}], state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests" }
            {{more}}
            """));
        return new Quarantine(settings, NoLogger.Instance, () => _now);
    }

    private static string Node(int number) => $"akka.tcp://app@10.0.0.{number}:4053";

    [Theory]
    [InlineData("")]
    [InlineData("akkapaxos.join-cluster = on")]
    public void Who_is_no_member_does_no_harm(string more)
    {
        var quarantine = Of(3, more);
        foreach (var stranger in (string[])["akka.tcp://app@10.0.0.9:4053", "akka.tcp://other@10.0.0.2:4053", Node(1)])
            Assert.Null(quarantine.By(stranger));
    }

    [Fact]
    public void One_of_two_others_is_done_without_and_both_are_not()
    {
        var quarantine = Of(3);
        for (var i = 0; i < 3; i++) Assert.Null(quarantine.By(Node(2)));
        Assert.Equal("node 2 and node 3 quarantined this actor system while it was unreachable, and without them there is no majority",
            quarantine.By(Node(3)));
    }

    [Fact]
    public void Who_has_not_said_so_for_a_while_was_started_again()
    {
        var quarantine = Of(3);
        Assert.Null(quarantine.By(Node(2)));
        _now += TimeSpan.FromSeconds(30);
        Assert.Null(quarantine.By(Node(3)));
        _now += TimeSpan.FromSeconds(29);
        Assert.NotNull(quarantine.By(Node(2)));
    }

    [Fact]
    public void The_only_other_one_is_needed() =>
        Assert.Equal("node 2 quarantined this actor system while it was unreachable, and without it there is no majority",
            Of(2).By(Node(2)));

    [Fact]
    public void An_actor_system_that_is_the_nodes_own_is_made_anew_at_once() =>
        Assert.Equal($"{Node(2)} has quarantined this node, which was removed from the Akka cluster while it was unreachable",
            Of(3, "akkapaxos.join-cluster = on").By(Node(2)));
}
