using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>The search behind "Find a run that breaks it".</summary>
[Trait("Guards", "protocol")]
public sealed class ViolationSearchTests
{
    private const string Cluster = "protocol multipaxos\nclients c\nnodes n1 n2 n3\n";
    private const string Request = "propose c1 -> p1 X\n";

    private static readonly SearchLimits Limits = new() { Time = TimeSpan.FromMinutes(Suite.IsFull ? 30 : 5) };

    private static string Synod(string protocol) => $"protocol {protocol}\nclients c1 c2\nproposers p1 p2\n"
        + $"acceptors {(protocol == "single-acceptor" ? "a1" : "a1 a2 a3")}\nlearners l1\n";

    private static Finding Find(string text, SearchLimits? limits = null) =>
        ViolationSearch.Find(ScenarioFile.Parse("run", text), limits ?? Limits);

    private static Finding AssertBroken(string text, string violation)
    {
        var found = Find(text);
        Assert.Equal(Verdict.Violation, found.Verdict);
        Assert.Matches(violation, found.Summary);
        var end = new Stage().Play(found.Counterexample!);
        Assert.All(end.Lines, line => Assert.Null(line.Problem));
        if (violation.StartsWith("no value")) Assert.Empty(end.Chosen);
        else Assert.Contains(end.Invariants, lamp => lamp.Problem is not null);
        return found;
    }

    [Theory]
    [InlineData("accept-everything", "two values are chosen")]
    [FullData("single-acceptor", "two values are chosen")]
    [FullData("accept-first", "no value can ever be chosen")]
    [FullData("look-first", "two values are chosen")]
    [FullData("last-promise", "A5: ")]
    public void Breaks_each_wrong_design_when_fresh_and_after_one_request(string design, string violation)
    {
        foreach (var text in (string[])[Synod(design), Synod(design) + Request, Synod(design) + Request + "deliver c1 -> p1\n"])
            Assert.StartsWith(text, AssertBroken(text, violation).Counterexample);
    }

    [Theory]
    [InlineData("decides-on-minority", "", "M1: slot 1 is decided")]
    [FullData("decides-on-minority", "propose c -> r2 X\n", "M1: slot 1 is decided")]
    [FullData("decides-on-minority", "elect l3\nrun until quiet\npropose c -> r3 X\n", "M1: slot 1 is decided")]
    [FullData("decides-on-minority", "hide heartbeats\nelect l1\nrun until quiet\n", "M1: slot 1 is decided")]
    [FullData("decides-on-minority", "hide heartbeats\nelect l1\npropose c -> all X\nrun until quiet\n", "M1: slot . is decided")]
    [FullData("adopts-on-minority", "", "M1: ")]
    [FullData("reuses-round", "", "S2: ")]
    [FullData("ignores-found-pvalues", "", "C2: ")]
    public void Breaks_mutants_of_Multi_Paxos(string mutant, string commands, string violation)
    {
        var text = $"{Cluster}mutant {mutant}\n{commands}";
        Assert.StartsWith(text, AssertBroken(text, violation).Counterexample);
    }

    [Fact]
    public void Adds_a_client_and_a_proposer_if_the_scenario_has_only_one()
    {
        var found = AssertBroken("protocol accept-everything\nclients c\nproposers p1\nacceptors a1 a2 a3\n", "two values are chosen");
        Assert.Contains("proposers p2\nclients c2\npropose c -> p1 X\npropose c2 -> p2 Y\n", found.Counterexample);
    }

    [Fact]
    public void Starts_before_a_command_that_it_cannot_follow_and_says_so() =>
        Assert.Contains("starts before \"advance 1s\"", AssertBroken(Synod("accept-everything") + "advance 1s\n", "two values").Summary);

    [Theory, Trait("Cost", "full")]
    [InlineData("learners l1\n")]
    [InlineData("learners l1 l2\nset learners-told-by proposer\n")]
    [InlineData("")]
    public void States_its_bounds_for_a_correct_design(string learners)
    {
        var found = Find($"protocol synod\nclients c1 c2\nproposers p1 p2\nacceptors a1 a2\n{learners}", Limits with { States = 20_000 });

        Assert.Equal((Verdict.NoViolation, null), (found.Verdict, found.Counterexample));
        Assert.StartsWith("No violation found, which is not a proof. Searched: 40,000 random runs with ", found.Summary);
        Assert.Matches(@"; all [0-9,]+ states with 2 requests \(2 proposers, 0 drops, 0 crashes, 0 retries per proposer\)", found.Summary);
        Assert.Contains("; only the first ", found.Summary);
    }

    [Fact, Trait("Cost", "full")]
    public void Finds_nothing_in_Multi_Paxos_and_names_what_it_leaves_out()
    {
        var found = Find(Cluster, Limits with { States = 2000 });

        Assert.Equal(Verdict.NoViolation, found.Verdict);
        Assert.Contains("1 pending request (1 active node of 3, ", found.Summary);
        Assert.Contains("Reads, snapshots", found.Summary);
    }

    [Fact]
    public void Gives_no_verdict_without_time_and_can_be_canceled()
    {
        Assert.Equal(Verdict.Inconclusive, Find(Synod("synod"), new SearchLimits { Time = TimeSpan.Zero }).Verdict);
        Assert.Throws<OperationCanceledException>(
            () => ViolationSearch.Find(ScenarioFile.Parse("run", Synod("synod")), Limits, new CancellationToken(true)));
    }

    [Theory]
    [InlineData("deliver r9 -> r1", null)]
    [InlineData("deliver c -> r1", 0)]
    public void The_line_number_of_an_error_counts_expected_output(string command, int? depth) => Assert.Equal(8,
        Assert.Throws<ScenarioException>(() => Find($"{Cluster}waiting\n----\nnothing\n\n{command}", Limits with { Depth = depth })).Line);
}
