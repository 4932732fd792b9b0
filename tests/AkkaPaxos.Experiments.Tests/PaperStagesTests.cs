using Xunit.Abstractions;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>Grades mistakes and correct solutions with the staged tests of <c>dotnet new akkapaxos-experiment --role all</c>.</summary>
[Trait("Guards", "protocol")]
public sealed class PaperStagesTests(ITestOutputHelper output)
{
    private static readonly string[] RolesByStage = ["Acceptor", "Commander", "Scout", "Leader", "Replica"];

    public static TheoryData<string> Mistakes => [.. PaperSubmissions.Mistakes.Keys];

    public static TheoryData<string> Solutions => [.. PaperSubmissions.Solutions.Keys];

    [Fact, Trait("Cost", "slow")]
    public void The_quorum_stages_pass_the_solution_and_fail_half_a_quorum()
    {
        using var project = PaperProject.WithTests("paper", PaperSubmissions.Mistakes["scout takes half for a majority"].Edits);

        Assert.Matches("^Stage3Scout: C2 is violated: .*\nThe Scout of node 1, in a cluster of 4:\n", project.FirstFailure(firstStage: 2));
    }

    [Fact, Trait("Cost", "slow")]
    public void An_unwritten_handler_is_shown_with_its_line()
    {
        using var project = PaperProject.WithTests("exercise");

        Assert.All(RolesByStage.Index(), role => Assert.Matches(
            $@"NotImplementedException: stage {role.Index + 1}\n.*{role.Item}.cs:line \d+", project.FirstFailure(role.Index + 1)));
    }

    [Fact, Trait("Cost", "full")]
    public void The_solution_passes()
    {
        using var project = PaperProject.WithTests("paper");

        AssertPasses(project);
    }

    [Fact, Trait("Cost", "full")]
    public void A_solution_without_snapshots_passes_up_to_stage_6_and_is_told_what_comes_next()
    {
        using var project = PaperProject.WithTests("paper", new SourceEdit("Replica", "IReconfigurableReplica,", "ILogReplica,"));

        Assert.Equal("Stage7Snapshots: make the replica an ICompactingReplica", project.FirstFailure(firstStage: 5));
    }

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Solutions))]
    public async Task A_different_solution_passes_the_stages_and_the_check(string name)
    {
        using var project = PaperProject.WithTests("paper", PaperSubmissions.Solutions[name]);

        AssertPasses(project);
        var (code, text, error) = await Tool.Run(project.Conf, "--check");
        Assert.True(code == 0, text + error);
    }

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Mistakes))]
    public void A_mistake_fails_and_names_its_rule(string name)
    {
        var (rule, edits) = PaperSubmissions.Mistakes[name];
        using var project = PaperProject.WithTests("paper", edits);

        var failure = project.FirstFailure(firstStage: Array.IndexOf(RolesByStage, edits[0].Role) + 1);

        output.WriteLine(failure ?? "all stages pass");
        Assert.Matches($@"^Stage\w+: ({rule}) is violated: ", failure);
    }

    private static void AssertPasses(PaperProject project)
    {
        var failure = project.FirstFailure();
        Assert.True(failure is null, failure);
    }
}
