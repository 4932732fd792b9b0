using System.Globalization;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What every experiment has to show, whatever it is: those that come later are tested by their file alone.</summary>
[Trait("Area", "variants")]
public sealed class ExperimentTests
{
    private static readonly int Seeds = Suite.IsFull ? 100 : 2;

    public static TheoryData<string> Names() => [.. ShippedExperiments.All.Select(e => e.Name)];

    public static TheoryData<string> Simulated() => [.. ShippedExperiments.All.Where(e => !e.IsSingleDecree).Select(e => e.Name)];

    public static TheoryData<string> Scenarios() => [.. ShippedExperiments.All.SelectMany(e => e.Scenarios).Select(s => s.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void It_is_described_and_has_mutants_a_scenario_and_a_diagram(string name)
    {
        var experiment = ShippedExperiments.Named(name);
        Assert.All([experiment.Paper, experiment.About, experiment.Invariants], text => Assert.NotEmpty(text));
        Assert.True(experiment.Mutants.Count >= 2);
        Assert.NotEmpty(experiment.Scenarios);
        // A drawing of its messages opens the file of a role, or where it has none that of its settings.
        var files = Checkout.RolesOf(name) is { Count: > 0 } roles ? roles : [Checkout.FileOf($"{name}.conf")];
        Assert.Contains(files, f => File.ReadLines(f).TakeWhile(l => l.Length == 0
            || l[0] is '#' or '/' || l.StartsWith("using", StringComparison.Ordinal)).Any(l => l.Contains("X-----")));
    }

    [Theory]
    [MemberData(nameof(Simulated))]
    [Trait("Cost", "slow"), Trait("Guards", "protocol")]
    public void Every_invariant_holds_under_faults(string name)
    {
        var experiment = ShippedExperiments.Named(name);
        var campaign = Campaign.Run(Enumerable.Range(1, Seeds).Select(seed => experiment.Case(seed)), Environment.ProcessorCount);
        Assert.True(campaign.Failed is null,
            $"akkapaxos experiment {name} --check --runs 1 --seed {campaign.Failed?.Case.Seed}: {campaign.Failed?.Violation}");
        Assert.Equal(Seeds, campaign.Runs);
        Assert.True(campaign.Answered > (Suite.IsFull ? 50 : 20) * Seeds, $"{campaign.Answered} operations were answered");
    }

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Simulated))]
    [InlineData("plain")]
    public void A_guided_search_finds_no_violation(string name)
    {
        var experiment = name == "plain" ? Experiment.Plain : ShippedExperiments.Named(name);
        var failed = Campaign.Search(Enumerable.Range(1001, 6).Select(seed => experiment.Case(seed)), Environment.ProcessorCount).Failed;
        Assert.True(failed is null, $"{failed?.Case}: {failed?.Violation}");
    }

    [Fact, Trait("Cost", "slow")]
    public void A_sequencing_leader_takes_over_from_a_stalled_one_after_the_initial_disks_were_replaced()
    {
        var outcome = ShippedExperiments.Named("compartmentalized").Case(2227).Run();
        Assert.Null(outcome.Violation);
        Assert.True(outcome.Checks["L1"] > 0 && outcome.Checks["configuration"] > 5);
    }

    [Fact, Trait("Cost", "full")]
    public void Mencius_may_be_between_two_ballots_after_it_has_replaced_a_stalled_leader() =>
        Assert.Null(ShippedExperiments.Named("mencius").Case(64).Run().Violation);

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Simulated))]
    public void The_search_of_schedules_finds_no_violation(string name)
    {
        var nodes = string.Join(" n", Enumerable.Range(1, ShippedExperiments.Named(name).Nodes));
        var file = ScenarioFile.Parse(name, $"protocol multipaxos\nnodes n{nodes}\nexperiment {name}\n");
        var found = ViolationSearch.Find(file, new SearchLimits { Time = TimeSpan.FromHours(1), States = 100, Depth = 0 });
        Assert.True(found.Verdict == Verdict.NoViolation, $"{found}");
    }

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_goes_as_its_file_says(string file)
    {
        var path = Path.Combine(Checkout.Home, "hocon", "experiments", file);
        var run = ScenarioRun.Of(ScenarioFile.Read(path));
        var rewrites = Environment.GetEnvironmentVariable("AKKAPAXOS_REWRITE") == "1";
        if (rewrites) File.WriteAllText(path, run.Rewritten);
        var problems = run.Problems.Where(p => !(rewrites && p.IsOutput)).Select(p => $"{file}:{p.Line}: {p.Text}").ToList();
        Assert.True(problems.Count == 0,
            string.Join('\n', problems) + "\nif this is what should happen now: AKKAPAXOS_REWRITE=1 scripts/test");
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_scenario_can_be_rewritten_by_the_akkapaxos_program()
    {
        var copy = Path.Combine(Directory.CreateTempSubdirectory("akkapaxos-rewrite-").FullName, "counting.scenario");
        File.Copy(Path.Combine(Checkout.Home, "hocon", "experiments", "counting.scenario"), copy);
        var written = File.ReadAllText(copy);
        File.WriteAllText(copy, written.Replace("Request(V)", "Request(W)"));
        var script = Path.Combine(Checkout.Home, "scripts", "akkapaxos");
        var (code, _) = await Programs.Run(".", ["bash", script, "scenario", "run", "--rewrite", copy]);
        Assert.Equal((0, written), (code, File.ReadAllText(copy)));
        Directory.Delete(Path.GetDirectoryName(copy)!, recursive: true);
    }

    /// <summary>A real node reads the same file.</summary>
    [Theory]
    [MemberData(nameof(Simulated))]
    public void A_node_takes_its_settings(string name)
    {
        var experiment = ShippedExperiments.Named(name);
        var members = string.Join(", ", Enumerable.Range(1, experiment.Nodes)
            .Select(id => string.Create(CultureInfo.InvariantCulture, $"{{ id = {id}, address = \"akka.tcp://a@h:{id}\" }}")));
        var file = HoconFile.Load(Path.Combine(Checkout.Home, "hocon", "experiments", $"{name}.conf"),
            ["akkapaxos.node-id=1", $"akkapaxos.members=[{members}]", "akkapaxos.state-machine=AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"]);
        var settings = new PaxosSettings(file.Config);
        Assert.Equal(experiment.QuorumsOf(experiment.Nodes), settings.Membership.Latest.Quorums);
        Assert.All(experiment.Roles, role => Assert.Equal(role.Value, settings.Registry.Classes[role.Key]));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_embedded_experiment_equals_its_files(string name)
    {
        var (embedded, file) = (ShippedExperiments.Named(name), Experiment.Load(Checkout.FileOf($"{name}.conf")));
        Assert.Equal(file.SettingsFor(file.Nodes), embedded.SettingsFor(embedded.Nodes));
        Assert.Equal(file.Scenarios.Select(s => s.Text), embedded.Scenarios.Select(s => s.Text));
        Assert.Equal(file.Explorations.Select(s => s.Text), embedded.Explorations.Select(s => s.Text));
        Assert.Equal(file.Mutants.Select(m => m.Name), embedded.Mutants.Select(m => m.Name));
    }

    [Fact]
    public void The_product_names_no_experiment()
    {
        string[] names = ["AkkaPaxos.Experiments",
            .. ShippedExperiments.All.SelectMany(e => e.Roles.Values).Where(role => !role.IsBuiltIn()).Select(role => role.Name)];
        var sources = ((string[])["AkkaPaxos", "AkkaPaxos.Protocol"])
            .SelectMany(project => Directory.EnumerateFiles(Path.Combine(Checkout.Home, "src", project), "*", SearchOption.AllDirectories))
            .Where(f => Path.GetExtension(f) is ".cs" or ".conf" or ".proto" or ".csproj" && !Regex.IsMatch(f, @"[/\\](obj|bin)[/\\]"))
            .ToList();
        Assert.True(sources.Count > 100);
        Assert.Empty(from file in sources
                     let text = File.ReadAllText(file).Replace("AkkaPaxos.Experiments.Tests", "") // they see its internals
                     from name in names
                     where text.Contains(name)
                     select $"{file}: {name}");
    }
}
