using System.Text.Json.Nodes;
using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exercises;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli.Tests;

[Trait("Guards", "protocol")]
public sealed class ExploreCommandTests : IDisposable
{
    private readonly string _file = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid():N}.scenario");

    public void Dispose() => File.Delete(_file);

    private void Write(string protocol, string proposers) => File.WriteAllText(_file,
        $"protocol {protocol}\nclients c1 c2\nproposers {proposers}\nacceptors a1 a2 a3\nlearners l1\npropose c1 -> p1 X\npropose c2 -> "
            + $"{proposers[^2..]} Y\n");

    [Fact]
    public async Task Where_nothing_is_wrong_it_exits_with_0_and_counts_the_states()
    {
        Write("synod", "p1");

        var outcome = await CommandLine.Run("explore", _file, "--drops", "1", "--crashes", "0");

        Assert.Equal((0, ""), (outcome.Code, outcome.Error));
        Assert.Matches($@"^{_file}: no violation in [0-9,]+ states, ", outcome.Output);
        Assert.Contains("Bounds: 2 requests (1 proposer, 1 drop, 0 crashes, 0 retries per proposer)", outcome.Output);
    }

    [Fact]
    public async Task What_it_prints_of_a_violation_is_a_scenario_that_runs()
    {
        Write("accept-everything", "p1 p2");

        var found = await CommandLine.Run("explore", _file);
        File.WriteAllText(_file, found.Output);
        var replayed = await CommandLine.Run("scenario", "run", _file);

        Assert.Equal(1, found.Code);
        Assert.Contains("two values are chosen: ", found.Error);
        Assert.Contains("#   X-------->|", found.Output);
        Assert.Equal(0, replayed.Code);
    }

    [Fact]
    public async Task A_file_without_requests_gets_them_added()
    {
        File.WriteAllText(_file, "protocol accept-everything\nclients c1 c2\nproposers p1 p2\nacceptors a1 a2 a3\nlearners l1\n");

        var found = await CommandLine.Run("explore", _file, "--time", "600");
        File.WriteAllText(_file, found.Output);

        Assert.Equal(1, found.Code);
        Assert.Contains("two values are chosen: ", found.Error);
        Assert.Equal(0, (await CommandLine.Run("scenario", "run", _file)).Code);
    }

    public sealed class SameAcceptor(MultiPaxos.RoleContext context) : MultiPaxos.Acceptor(context);

    [Fact, Trait("Cost", "full")]
    public async Task Schedules_and_states_share_the_timeout_and_are_both_reported()
    {
        File.WriteAllText(_file, "protocol multipaxos\nclients c1 c2\nnodes n1 n2 n3 n4 n5\n"
            + $"set role.acceptor {typeof(SameAcceptor).FullName}, AkkaPaxos.Cli.Tests\n"
            + "elect l1\nelect l2\npropose c1 -> r1 X\npropose c2 -> r2 Y\n");
        var clock = System.Diagnostics.Stopwatch.StartNew();

        var outcome = await CommandLine.Run("explore", _file, "--time", "20");

        Assert.Matches(" states, .*, [1-9][0-9,]* random schedules?, but the search timed out", outcome.Error);
        Assert.InRange(clock.Elapsed.TotalSeconds, 20, 30);
    }

    public static TheoryData<string> WrongBeginnings =>
        [.. Beginnings.All.Where(b => b.Text.Contains("mutant ") || b.Title.StartsWith("Incorrect")).Select(b => b.Title)];

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(WrongBeginnings))]
    public void The_search_breaks_every_wrong_beginning_of_the_playground(string title)
    {
        var fresh = Beginnings.All.Single(b => b.Title == title).Text;
        var request = fresh.Contains("multipaxos") ? "propose c -> r1 X\n" : "propose c1 -> p1 X\n";
        foreach (var text in (string[])[fresh, fresh + request])
        {
            var found = ViolationSearch.Find(ScenarioFile.Parse("run", text), new SearchLimits { Time = TimeSpan.FromMinutes(5) });

            Assert.True(found.Verdict == Verdict.Violation, found.Summary);
            Assert.StartsWith(text, found.Counterexample);
        }
    }

    public sealed class RejectsEverything : ExerciseAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => AcceptorReply.Reject;

        protected override AcceptorReply OnAccept(Proposal proposal) => AcceptorReply.Reject;
    }

    [Fact]
    public async Task Grade_prints_the_counterexample_for_a_loaded_acceptor()
    {
        var type = typeof(RejectsEverything);

        var graded = await CommandLine.Run("grade", "--load", type.Assembly.Location, "--class", type.Name);
        File.WriteAllText(_file, graded.Output);

        Assert.Equal(1, graded.Code);
        Assert.Contains("RejectsEverything: After Prepare(1.1): no progress", graded.Error);
        Assert.Equal(0, (await CommandLine.Run("scenario", "run", _file)).Code);
    }

    [Fact]
    public async Task A_budget_below_0_is_wrong_usage()
    {
        Write("synod", "p1");

        var outcome = await CommandLine.Run("explore", _file, "--drops", "-1");

        Assert.Equal(2, outcome.Code);
        Assert.Contains("--drops: -1 is not between 0 and 1000", outcome.Error);
    }

    [Fact]
    public async Task JSON_has_the_verdict_and_the_counterexample()
    {
        Write("accept-everything", "p1 p2");

        var found = await CommandLine.Run("explore", _file, "--json");

        var json = JsonNode.Parse(found.Output)!;
        Assert.Equal((1, "Violation"), (found.Code, (string?)json["verdict"]));
        Assert.Contains("protocol accept-everything", (string?)json["counterexample"]);
    }
}
