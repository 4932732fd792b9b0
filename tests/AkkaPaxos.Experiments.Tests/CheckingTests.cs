using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Experiments.Tests;

/// <summary><c>akkapaxos experiment NAME --check</c>.</summary>
[Trait("Guards", "protocol")]
public sealed class CheckingTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos check ").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string Conf(string settings, string about = "")
    {
        var file = Path.Combine(_folder, "wrong.conf");
        File.WriteAllText(file, $$"""
            {{settings}}
            experiment { paper = none, about = "it is wrong", nodes = 3, invariants = all }
            {{about}}
            """);
        return file;
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_failing_seed_is_shrunk_and_the_printed_command_replays_it()
    {
        var file = Conf(
            "akkapaxos.role.acceptor = \"AkkaPaxos.Experiments.Mutants.CountingAcceptorAcceptsLowerBallot, AkkaPaxos.Experiments\"");
        // Otherwise the search could find the bug first, and its replay command is another one.
        var seed = Enumerable.Range(1, 30).First(one => Experiment.Load(file).Case(one, nodes: 5).Run().Violation is not null);
        var (code, text, _) = await Tool.Run(file, "--check", "--nodes", "5", "--runs", "3", "--seed", $"{seed}");
        Assert.Equal(1, code);
        Assert.StartsWith($"wrong, 5 nodes, seeds {seed} to {seed + 2}: FAILED", text);
        Assert.Matches(@"shrunk in \d+ runs, from [\d.]+ s, 5 nodes, [\d,]+ faults, [\d,]+ operations to [\d.]+ s, [35] nodes,", text);
        Assert.Contains("last events:\n", text);
        var scenario = Regex.Match(text, "to step through the scenario: akkapaxos play (.+)").Groups[1].Value;
        var end = new TestKit.Playground.Stage().Play(await File.ReadAllTextAsync(scenario));
        Assert.InRange(end.Lines.Count, 1, 30);
        Assert.Contains(end.Lines, line => line.Text.StartsWith("note the next step violates"));
        Assert.Contains(end.Invariants, lamp => lamp.Problem is not null);

        var replay = Regex.Match(text, @"(seed \d+: .+)\nto replay: akkapaxos experiment '(.+)' (.+)\n").Groups;
        var again = await Tool.Run([replay[2].Value, .. replay[3].Value.Split(' ')]);
        Assert.Equal(1, again.Code);
        Assert.Contains(replay[1].Value, again.Output);

        var shrunk = Regex.Match(text, @"\nakkapaxos (simulate .+)\n  (.+)\n").Groups;
        string[] words = [.. Regex.Matches(shrunk[1].Value, @"'[^']*'|\S+").Select(word => word.Value.Trim('\''))];
        using var output = new StringWriter();
        Assert.Equal(1, await Cli.Program.Run(words, new Terminal(null, Stream.Null, output, TextWriter.Null)));
        Assert.Contains(shrunk[2].Value, $"{output}");
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_protocol_without_failover_fails_L1_in_the_report_for_graders()
    {
        var (code, text, _) = await Tool.Run(Conf(RolesOf<Sequencer>()), "--check", "--runs", "1", "--seed", "3", "--nodes", "3", "--json");

        var report = JsonNode.Parse(text)!;
        Assert.Equal((1, "failed", 1), (code, $"{report["verdict"]}", (int)report["runs"]!));
        string VerdictOn(string invariant) => $"{report["invariants"]![invariant]!["verdict"]}";
        Assert.Equal(("violated", "held", "not checked"), (VerdictOn("L1"), VerdictOn("R1"), VerdictOn("A1")));
        Assert.StartsWith("with leader n1 deaf", $"{report["violation"]!["message"]}");
        Assert.EndsWith("--check --runs 1 --seed 3 --nodes 3", $"{report["violation"]!["replay"]}");
        Assert.StartsWith("akkapaxos simulate --seed 3", $"{report["violation"]!["shrunkReplay"]}");
    }

    [Theory, Trait("Cost", "slow")]
    [InlineData("faults = \"all but deaf: no failover\"")]
    [InlineData("invariants = \"all but L1: no failover\"")]
    public async Task A_declared_limit_passes_and_is_reported(string limit)
    {
        var (code, text, _) = await Tool.Run(Conf(RolesOf<Sequencer>(), $"experiment.{limit}"), "--check", "--runs", "1", "--seed", "3");

        Assert.Equal(0, code);
        Assert.Contains($"\nlimit: {limit.Replace("\"", "")}\n", text);
        Assert.Contains("limit: faults = all but lost-disk, reconfiguration, rolled-back-disk", text);
        Assert.Matches("not checked: .*L1", text);
    }

    [Theory]
    [InlineData("", new[] { 3, 4, 5 })]
    [InlineData("experiment.quorums { 3 = majority, 7 = majority }", new[] { 3 })]
    [InlineData("akkapaxos.quorums = \"flexible(3, 1)\"", new[] { 3 })]
    public void Each_outage_meets_each_size_that_the_protocol_supports(string line, int[] expected)
    {
        var experiment = Experiment.Load(Conf(RolesOf<Sequencer>(), line));

        var sizes = new CheckedSizes(experiment, null);

        Assert.All(Enumerable.Range(1, 24).Select(seed => sizes.Case(seed, null)).GroupBy(run => run.Settings().Outage),
            runs => Assert.Equal(expected, runs.Select(run => run.Nodes).Distinct().Order()));
    }

    [Theory, Trait("Cost", "slow")]
    [InlineData("", 1, "list them, as in experiment.quorums { 3 = ")]
    [InlineData("experiment.quorums { 3 = majority }", 0, "3 nodes, seeds 2 to 2: no violation")]
    public async Task A_size_that_does_not_run_fails_the_check_unless_the_file_excludes_it(string line, int exitCode, string expected)
    {
        var file = Conf(RolesOf<Sequencer.OfThreeNodes>(), $"experiment.invariants = \"all but L1: no failover\"\n{line}");

        var (code, text, _) = await Tool.Run(file, "--check", "--runs", "1", "--seed", "2");

        Assert.Contains(expected, text);
        Assert.Equal(exitCode, code);
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_replica_that_reports_no_leader_gets_a_warning()
    {
        var file = Conf(RolesOf<Sequencer.Leaderless>());
        var sparesNode1 = Enumerable.Range(1, 20).First(seed => Experiment.Load(file).Case(seed).Run().Violation is null);

        var (_, text, _) = await Tool.Run(file, "--check", "--runs", "1", "--seed", $"{sparesNode1}", "--nodes", "3");

        Assert.Contains("warning: no replica has reported a leader", text);
    }

    private static string RolesOf<TReplica>() =>
        $$"""akkapaxos.role { replica = "{{typeof(TReplica).FullName}}, AkkaPaxos.Experiments.Tests", leader = none, acceptor = none }""";

    [Fact]
    public async Task Extensions_may_be_in_capitals()
    {
        var file = Path.Combine(_folder, "f.CONF");
        File.Move(Conf(""), file);
        await File.WriteAllTextAsync(Path.Combine(_folder, "f.SCENARIO"),
            "protocol multipaxos\nclients c\nnodes n1 n2 n3\nexperiment f.CONF\nelect l1\nrun until quiet\n");
        Assert.Contains("Prepare", (await Tool.Run(file, "--draw")).Output);
    }

    [Fact]
    public void A_real_node_refuses_a_mutant()
    {
        var file = Conf("""
            akkapaxos { node-id = 1, members = [{ id = 1, address = "akka.tcp://a@h:1" }] }
            akkapaxos.state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
            akkapaxos.role.leader = "AkkaPaxos.Experiments.Mutants.NeverFallsBack, AkkaPaxos.Experiments"
            """);
        var refusal = Assert.ThrowsAny<ConfigurationException>(() => new PaxosSettings(HoconFile.Load(file, []).Config));
        Assert.Contains("NeverFallsBack breaks the protocol on purpose", refusal.Message);
    }

    [Theory]
    [InlineData("experiment.checker = \"System.String\"", "experiment.checker: class System.String is not a ProtocolChecker")]
    [InlineData("akkapaxos.role.leader = \"No.Leader, No\"", "akkapaxos.role.leader: class \"No.Leader, No\" was not found")]
    [InlineData("akkapaxos.load = [missing.dll]", "missing.dll: no such file")]
    [InlineData("experiment.cheker = X", "experiment.cheker: unknown key")]
    [InlineData("experiment.explore.drop = 1", "experiment.explore.drop: unknown key")]
    [InlineData("experiment.invariants = \"all but ZZ: why\"", "experiment.invariants: ZZ is not an invariant")]
    [InlineData("akkapaxos.role.tally = \"My.Tally, My\"", "add tally to akkapaxos.roles")]
    [InlineData("akkapaxos.roles = [acceptor, replica]", "akkapaxos.roles: leader is missing")]
    [InlineData("akkapaxos.quorums = most", "akkapaxos.quorums: ")]
    [InlineData("experiment.nodes = many", "experiment.nodes: expected a whole number of at least 1")]
    [InlineData("experiment.faults = \"all but rain: why\"", "experiment.faults: unknown fault rain")]
    [InlineData("experiment.max-failures = 0", "experiment.max-failures: expected a whole number of at least 1")]
    [InlineData("experiment.mutants = 3", "experiment.mutants: expected a section in braces")]
    [InlineData("experiment.mutants.m { breaks = A2, flaw = none }", "experiment.mutants.m: expected { breaks = INVARIANT")]
    [InlineData("experiment.mutants.m { breaks = A2, flaw = none, leader = No }", "mutants.m.leader: class \"No\" was not found")]
    public async Task An_invalid_file_is_reported_in_one_line(string line, string why)
    {
        var file = Conf("", line);
        var (code, output, error) = await Tool.Run(file, "--check");
        Assert.Equal((2, ""), (code, output));
        Assert.StartsWith($"akkapaxos: {file}: ", error);
        Assert.Contains(why, Assert.Single(error.Trim().Split('\n')));
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Of_a_run_that_hangs_the_slot_is_drawn_that_does_from_its_first_message_on()
    {
        var experiment = ShippedExperiments.Named("thrifty");
        var mutant = experiment.Mutants.Single(m => m.Name == "never-falls-back");
        var failed = Enumerable.Range(1, 30).Select(seed => experiment.Case(seed, mutant).Run(60)).First(run => run.Hanging is not null);
        Assert.Equal("liveness", failed.Violation!.Invariant);
        var rows = failed.Drawing.Split('\n').Where(l => l.Contains(" ms  ")).ToList();
        Assert.Contains($"({failed.Hanging}, ", rows[0]); // Propose, or Accept of a leader's own
        Assert.Contains(rows, r => r.Contains("Accept("));
        Assert.DoesNotContain(rows, r => r.Contains("Decision("));
        Assert.Equal(rows.Count, rows.Distinct().Count());
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Nodes_sets_the_cluster_size()
    {
        var (code, text, _) = await Tool.Run("counting", "--check", "--nodes", "5", "--runs", "1");
        Assert.Equal(0, code);
        Assert.StartsWith("counting, 5 nodes, seeds 1 to 1: no violation", text);
    }
}
