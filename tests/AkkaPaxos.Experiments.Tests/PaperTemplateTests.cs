using System.Text.RegularExpressions;
using AkkaPaxos.Kv;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>The five roles of <c>dotnet new akkapaxos-experiment --role all</c>.</summary>
[Trait("Guards", "protocol")]
public sealed class PaperTemplateTests
{
    private static readonly string[] InvariantsOfPaper = ["A1", "A2", "A3", "A4", "A5", "C1", "C2", "R1", "R2", "R3", "R4", "R5"];

    [Fact]
    public void The_scenarios_meet_their_expectations()
    {
        using var project = PaperProject.Linked();
        var scenarios = project.Load().Scenarios;

        Assert.Equal(6, scenarios.Count);
        Assert.All(scenarios, scenario => Assert.Equal("", ProblemsOf(scenario)));
    }

    [Theory]
    [InlineData(SimulationProfile.Calm)]
    [InlineData(SimulationProfile.All)]
    public void A_simulation_needs_only_the_three_classes(SimulationProfile profile)
    {
        var outcome = new SimulationCase(2)
        {
            Profile = profile,
            Time = TimeSpan.FromSeconds(2),
            Operations = 40,
            Roles = new Dictionary<string, Type>
            {
                ["acceptor"] = typeof(My_Idea.Acceptor),
                ["leader"] = typeof(My_Idea.Leader),
                ["replica"] = typeof(My_Idea.Replica),
            },
        }.Run();

        Assert.True(outcome.Violation is null, $"{outcome.Violation}");
    }

    [Fact, Trait("Cost", "slow")]
    public void A_failed_scenario_shows_the_first_violation_and_the_names_of_its_commands()
    {
        using var project = PaperProject.Compile($"Paper{Guid.NewGuid():N}", text => text.Replace("m.PValue.Ballot >= BallotNum && ", ""));
        var run = ScenarioRun.Of(project.Load().Scenarios.Single(scenario => scenario.Name.Contains("preemption")).Parse());

        Assert.Matches("(?s)A2 is violated: .*R1 is violated: slot 1: Y was chosen under 1.2, X under 1.1\n",
            run.Explain(run.Problems.First(problem => !problem.IsOutput)));
    }

    [Fact, Trait("Cost", "slow")]
    public void A_snapshot_offer_is_that_of_Akka_Persistence()
    {
        using var project = PaperProject.Compile($"Paper{Guid.NewGuid():N}", source => source.Replace(
            "Recover<Decision>(OnDecision);", "Recover<Decision>(OnDecision); Recover<SnapshotOffer>(m => _ = m.Metadata);"));

        Assert.Equal("Replica", project.Load().Roles["replica"].Name);
    }

    [Theory, Trait("Cost", "full")]
    [InlineData(60, 100_000)]
    [InlineData(6, 2_000_000)]
    public void A_leader_that_has_missed_more_than_a_frame_is_adopted(int writes, int bytes)
    {
        using var project = PaperProject.Linked();
        var cluster = SimulatedCluster.Start(1, 3, new() { StateMachine = () => new KvStateMachine(), Roles = project.Load().Roles });
        cluster.Crash("n3");
        for (var i = 0; i < writes; i++) Write(bytes);
        cluster.Crash("n1");
        cluster.Restart("n3");

        cluster.Tell("n3", "leader", MultiPaxos.Lead.InsteadOfAnybody);

        Assert.True(cluster.RunUntil(() => cluster.Leader == "n3", TimeSpan.FromSeconds(5)), $"the leader is {cluster.Leader}");
        Write(1);

        void Write(int size)
        {
            var request = new PutRequest { Key = ByteString.CopyFromUtf8("key"), Value = ByteString.CopyFrom(new byte[size]) };
            var write = cluster.Submit(KvOperations.Encode(request));
            Assert.True(cluster.RunUntil(() => write.IsDone, TimeSpan.FromSeconds(10)), string.Join('\n', cluster.Violations));
        }
    }

    [Fact]
    public void The_exercise_differs_from_the_solution_only_in_its_handlers() => Assert.All(PaperProject.Files("exercise", "*.cs"), file =>
        Assert.Empty(File.ReadLines(file).Where(line => !line.StartsWith("    // ", StringComparison.Ordinal))
            .Select(line => line.Replace("ILogReplica", "IReconfigurableReplica").Split(" => ")[0])
            .Except(File.ReadLines(PaperProject.Files("paper", Path.GetFileName(file))[0]).Select(line => line.Split(" => ")[0]))));

    [Fact, Trait("Cost", "full")]
    public void A_search_checks_every_invariant_of_the_paper()
    {
        using var project = PaperProject.Linked();
        var experiment = project.Load();

        var campaign = Campaign.Search(Enumerable.Range(1, 3).Select(seed => experiment.Case(seed)), Environment.ProcessorCount);

        Assert.True(campaign.Failed is null, $"{campaign.Failed?.Violation}");
        Assert.Empty(InvariantsOfPaper.Except(campaign.Checks.Keys));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData("A2", "preemption", "m.PValue.Ballot >= BallotNum && ", "")]
    [InlineData("A1", "restart", "Persist(new AcceptorPromised(m.Ballot), Adopt)", "BallotNum = m.Ballot")]
    [InlineData("R[12]", "preemption", "m.BallotNum == _pvalue.Ballot", "m.BallotNum >= _pvalue.Ballot")]
    [InlineData("C1", "contention", "Proposals.TryAdd(m.Slot, m.Command)", "Proposals[m.Slot] = m.Command")]
    [InlineData("C2", "takeover", "MaxBy", "MinBy")]
    [InlineData("S2", "restart", "Recover<LeaderRound>(UseRound)", "Recover<LeaderRound>(_ => { })")]
    public async Task A_classic_bug_fails_a_scenario_the_playground_and_the_check(string invariant, string name, string right, string wrong)
    {
        using var project = PaperProject.Compile($"Paper{Guid.NewGuid():N}", source => source.Replace(right, wrong));
        var scenario = project.Load().Scenarios.Single(s => s.Name.Contains(name));

        Assert.Matches($"{invariant} is violated", ProblemsOf(scenario));
        Assert.Contains(new Stage().Play(scenario.Text).Invariants, lamp => lamp.Problem != null && Regex.IsMatch(lamp.Name, invariant));
        var (code, output, error) = await Tool.Run(project.Conf, "--check");
        Assert.True(code == 1 && Regex.IsMatch(output, $" ms: {invariant}: "), output + error);
    }

    private static string ProblemsOf(ExperimentScenario scenario) =>
        string.Join('\n', ScenarioRun.Of(scenario.Parse()).Problems.Where(problem => !problem.IsOutput));
}
