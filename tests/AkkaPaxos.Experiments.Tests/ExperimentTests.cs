using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What every experiment has to show, whatever it is: those that come later are tested by their file alone.</summary>
public sealed class ExperimentTests
{
    private static readonly int Seeds = Circles.AreAll ? 100 : 5;

    public static TheoryData<string> Names() => [.. Experiment.All.Select(e => e.Name)];

    public static TheoryData<string> Simulated() => [.. Experiment.All.Where(e => e.Decree is null).Select(e => e.Name)];

    public static TheoryData<string> Scenarios() => [.. Experiment.All.SelectMany(e => e.Scenarios).Select(f => Path.GetFileName(f))];

    [Theory]
    [MemberData(nameof(Names))]
    public void It_says_what_it_is_and_is_short(string name)
    {
        var experiment = Experiment.Named(name);
        Assert.All([experiment.Paper, experiment.About, experiment.Invariants], text => Assert.NotEmpty(text));
        Assert.All(experiment.Files, f => Assert.True(Experiment.LinesOf(f) < 250, $"{f}: {Experiment.LinesOf(f)} lines"));
        Assert.True(experiment.Mutants.Count >= 2);
        Assert.NotEmpty(experiment.Scenarios);
        // A drawing of its messages opens the file of a role, or where it has none that of its settings.
        var files = experiment.Files.Count > 0 ? experiment.Files : [Path.Combine(Experiment.Home, "hocon", "experiments", $"{name}.conf")];
        Assert.Contains(files, f => File.ReadLines(f).TakeWhile(l => l.Length == 0
            || l[0] is '#' or '/' || l.StartsWith("using", StringComparison.Ordinal)).Any(l => l.Contains("X-----")));
    }

    [Theory]
    [MemberData(nameof(Simulated))]
    public void Every_invariant_holds_under_faults(string name)
    {
        var experiment = Experiment.Named(name);
        var campaign = Campaign.Run(Enumerable.Range(1, Seeds).Select(seed => experiment.Case(seed)), Environment.ProcessorCount);
        Assert.True(campaign.Failed is null,
            $"scripts/experiment {name} --check --runs 1 --seed {campaign.Failed?.Case.Seed}: {campaign.Failed?.Violation}");
        Assert.Equal(Seeds, campaign.Runs);
        Assert.True(campaign.Answered > 50 * Seeds, $"{campaign.Answered} operations were answered");
    }

    /// <summary>
    /// 576: a replica asked its acceptor, which votes only since a change and has accepted nothing, again and again without end.
    /// 100: the simulation took what a leader passed on to its proxy for the latest word of the replica.
    /// </summary>
    [Theory]
    [InlineData("quorum-reads", 576)]
    [InlineData("compartmentalized", 100)]
    [Trait("Circle", "outer")]
    public void A_seed_that_has_found_a_fault_finds_none(string name, int seed) =>
        Assert.Null(Campaign.Run([Experiment.Named(name).Case(seed)], 1).Failed);

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_goes_as_its_file_says(string file)
    {
        var path = Path.Combine(Experiment.Home, "tests", "AkkaPaxos.Experiments.Tests", "Scenarios", file);
        var run = ScenarioRun.Of(ScenarioFile.Read(path));
        var rewrites = Environment.GetEnvironmentVariable("AKKAPAXOS_REWRITE") == "1";
        if (rewrites) File.WriteAllText(path, run.Rewritten);
        var problems = run.Problems.Where(p => !(rewrites && p.IsOutput)).Select(p => $"{file}:{p.Line}: {p.Text}").ToList();
        Assert.True(problems.Count == 0,
            string.Join('\n', problems) + "\nif this is what should happen now: AKKAPAXOS_REWRITE=1 scripts/test");
    }

    /// <summary>The program that users run knows none of the classes that it names.</summary>
    [Fact, Trait("Circle", "outer")]
    public void A_scenario_can_be_rewritten_by_the_akkapaxos_program()
    {
        var copy = Path.Combine(Directory.CreateTempSubdirectory("akkapaxos-rewrite-").FullName, "counting.scenario");
        File.Copy(Path.Combine(Experiment.Home, "tests", "AkkaPaxos.Experiments.Tests", "Scenarios", "counting.scenario"), copy);
        var written = File.ReadAllText(copy);
        File.WriteAllText(copy, written.Replace("Request(V)", "Request(W)"));
        var script = Path.Combine(Experiment.Home, "scripts", "akkapaxos");
        using var program = Process.Start("bash", [script, "scenario", "run", "--rewrite", copy]);
        program.WaitForExit();
        Assert.Equal((0, written), (program.ExitCode, File.ReadAllText(copy)));
        Directory.Delete(Path.GetDirectoryName(copy)!, recursive: true);
    }

    /// <summary>A real node reads the same file.</summary>
    [Theory]
    [MemberData(nameof(Simulated))]
    public void A_node_takes_its_settings(string name)
    {
        var experiment = Experiment.Named(name);
        var members = string.Join(", ", Enumerable.Range(1, experiment.Nodes)
            .Select(id => string.Create(CultureInfo.InvariantCulture, $"{{ id = {id}, address = \"akka.tcp://a@h:{id}\" }}")));
        var file = HoconFile.Load(Path.Combine(Experiment.Home, "hocon", "experiments", $"{name}.conf"),
            ["akkapaxos.node-id=1", $"akkapaxos.members=[{members}]", "akkapaxos.state-machine=AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"]);
        var settings = new PaxosSettings(file.Config);
        Assert.Equal(experiment.Quorums, settings.Membership.Latest.Quorums);
        Assert.All(experiment.Roles, role => Assert.Equal(role.Value, settings.Registry.Classes[role.Key]));
        // what akkapaxos cluster is given
        Assert.All(experiment.Overrides, o => Assert.Matches(@"^akkapaxos\.(quorums|role\.[a-z]+)=.+", o));
        Assert.NotEmpty(experiment.Overrides);
    }

    // ---- nothing depends on them ----

    [Fact]
    public void Without_the_experiments_all_else_builds()
    {
        // scripts/pack leaves copies of the templates' projects in obj.
        var projects = Directory.EnumerateFiles(Experiment.Home, "*.csproj", SearchOption.AllDirectories)
            .Where(p => !Path.GetRelativePath(Experiment.Home, p).Split(Path.DirectorySeparatorChar).Any(f => f is "obj" or ['.', ..]))
            .ToDictionary(p => Path.GetFileName(p), File.ReadAllText);
        Assert.True(projects.Count > 10);
        // Released.Tests has files that were released, and some name experiments.
        Assert.Equal(
            ["AkkaPaxos.Experiments.Tests.csproj", "AkkaPaxos.Released.Tests.csproj"],
            projects.Where(p => Needs(p.Value).Any(n => n.Contains("AkkaPaxos.Experiments"))).Select(p => p.Key).Order());
        Assert.Equal(
            ["../AkkaPaxos/AkkaPaxos.csproj", "../AkkaPaxos.TestKit/AkkaPaxos.TestKit.csproj"],
            Needs(projects["AkkaPaxos.Experiments.csproj"]));

        static IEnumerable<string> Needs(string project) =>
            Regex.Matches(project, "(?:ProjectReference|Compile|Import)[^>]* (?:Include|Project)=\"([^\"]+)\"")
                .Select(m => m.Groups[1].Value);
    }

    [Fact]
    public void The_product_names_no_experiment()
    {
        string[] names = ["AkkaPaxos.Experiments",
            .. Experiment.All.SelectMany(e => e.Files).Select(f => Path.GetFileNameWithoutExtension(f))];
        var sources = Directory.EnumerateFiles(Path.Combine(Experiment.Home, "src", "AkkaPaxos"), "*", SearchOption.AllDirectories)
            .Where(f => Path.GetExtension(f) is ".cs" or ".conf" or ".proto" or ".csproj" && !Regex.IsMatch(f, @"[/\\](obj|bin)[/\\]"))
            .ToList();
        Assert.True(sources.Count > 100);
        Assert.Empty(from file in sources
                     let text =
            File.ReadAllText(file)
                     from name in names
                     where text.Contains(name)
                     select $"{file}: {name}");
    }
}
