using System.Runtime.CompilerServices;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;
using Xunit;

namespace My_Idea.Tests;

public class Stage6Faults
{
    private static readonly Experiment Paper = Experiment.Load(Path.Combine(ThisDirectory(), "..", "My-Idea.conf"));

    public static TheoryData<string> Scenarios => [.. Paper.Scenarios.Select(scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void The_scenario_meets_its_expectations(string name)
    {
        var run = ScenarioRun.Of(Paper.Scenarios.Single(scenario => scenario.Name == name).Parse());

        if (run.Problems.FirstOrDefault(problem => !problem.IsOutput) is { } failed) Assert.Fail($"{failed}");
    }

    [Fact]
    public void Every_invariant_holds_under_random_faults()
    {
        var campaign = Campaign.Search(Enumerable.Range(1, 3).Select(seed => Paper.Case(seed)), Environment.ProcessorCount);

        if (campaign.Failed is { } failed) Assert.Fail($"{failed.Violation}\nto replay: {failed.Case}");
    }

    private static string ThisDirectory([CallerFilePath] string file = "") => Path.GetDirectoryName(file)!;
}
