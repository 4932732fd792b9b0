using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>
/// The exhaustive search of Multi-Paxos with changing members: nothing is wrong with the product's roles, and what is wrong with roles that
/// break a rule is found.
/// </summary>
[Trait("Guards", "protocol")]
public sealed class ClusterExplorerTests
{
    // Not to measure: other tests run beside it, and the full suite gives it only idle CPU time.
    private static readonly ExplorationSettings Settings = new() { Time = TimeSpan.FromMinutes(Suite.IsFull ? 30 : 5) };

    // Node 1 leads; it has been asked to remove the others, and node 2 tries to lead meanwhile.
    private static ScenarioFile Removal(string declarations = "", string commands = "elect l2") =>
        ScenarioFile.Parse("removal.scenario", $"""
        protocol multipaxos
        {declarations}
        clients c
        nodes n1 n2 n3
        set window 2
        elect l1
        run until quiet
        reconfigure c -> r1 remove n2 n3
        {commands}
        """);

    [Fact, Trait("Cost", "full")]
    public void A_change_of_the_members_that_another_leader_gets_in_the_way_of_does_nothing_wrong()
    {
        var result = Explorer.Explore(
            Removal(commands: "deliver c -> r1\ndeliver r1 -> l1\ndeliver l1 -> a1 a2 Accept\ndeliver Learned\ndeliver Accepted\nelect l2"),
            Settings);

        Assert.Null(result.Violation);
        Assert.True(result.IsComplete);
        Assert.True(result.States > 1000, $"only {result.States} states");
    }

    [Theory]
    [InlineData("governs-at-once", "r1",
        "M1: slot 2, governed by configuration 0 of 1, 2, 3, has a commander under 2.1, adopted by only 1")]
    [InlineData("decides-on-minority", "r1",
        "M1: slot 1 is decided under 1.1 by 1: not a quorum of configuration 0 of 1, 2, 3, which governs it")]
    [FullData("promises-without-accepted", "r2", "C2: slot 1: ")]
    [Trait("Cost", "full")]
    public void A_role_with_one_wrong_rule_is_found_and_its_counterexample_replays(string mutant, string asked, string violation)
    {
        var result = Explorer.Explore(Removal($"mutant {mutant}", $"propose c -> {asked} X\nelect l2"), Settings);

        Assert.StartsWith(violation, result.Violation);
        Assert.NotEmpty(result.Drawing!);
        var run = ScenarioRun.Of(ScenarioFile.Parse("counterexample.scenario", result.Counterexample!));
        Assert.Empty(run.Problems);
    }

    [Fact]
    public void A_replica_that_proposes_beyond_the_window_is_found()
    {
        var result = Explorer.Explore(
            Removal("mutant proposes-beyond-window\nset batch.commands 1", "propose c -> r1 X\npropose c -> r1 Y"), Settings);

        Assert.StartsWith("R4: n1/replica proposes for slot 3, but its slotOut is 1 and the window is 2", result.Violation);
    }

    [Fact]
    public void An_acceptor_that_breaks_its_promise_is_found()
    {
        var result = Explorer.Explore(Removal("mutant accepts-lower-ballot"), Settings);

        Assert.StartsWith("n1/acceptor fails: invariant A1 violated", result.Violation);
        Assert.Empty(ScenarioRun.Of(ScenarioFile.Parse("counterexample.scenario", result.Counterexample!)).Problems);
    }

    [Fact]
    public void Time_that_is_over_is_told()
    {
        var result = Explorer.Explore(Removal(), Settings with { Time = TimeSpan.Zero });

        Assert.Null(result.Violation);
        Assert.False(result.IsComplete);
    }

    [Theory]
    [InlineData("advance 1s")]
    [InlineData("crash n3")]
    public void Before_it_starts_time_stands_still_and_all_nodes_are_up(string command)
    {
        var error = Assert.Throws<ScenarioException>(() => Explorer.Explore(Removal(commands: command), Settings));

        Assert.Contains($"\"{command}\", commands that advance time or stop a node cannot precede ", error.Message);
    }
}
