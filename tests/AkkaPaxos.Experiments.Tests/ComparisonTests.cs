using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Experiments.Tests;

/// <summary><c>akkapaxos experiment NAME</c>, and the errors of the command line.</summary>
[Collection(RealNodes.Name)]
public sealed class ComparisonTests : IDisposable
{
    private readonly string _plot = Path.Combine(Path.GetTempPath(), $"{Path.GetRandomFileName()}.svg");
    private readonly StringWriter _text = new();

    public void Dispose() => File.Delete(_plot);

    [Fact, Trait("Cost", "slow")]
    public async Task In_virtual_time_it_prints_a_table_and_draws()
    {
        var found = await Run("thrifty", new ComparisonOptions(5, [1, 32], false, 1, TimeSpan.FromMilliseconds(2), 0.01, true, _plot, []));
        Assert.Matches(
            @"^\d+\.\d\d times the writes per second of plain, 5 nodes in virtual time, a message takes 2 ms, and "
                + "1 % of them are lost$", found);
        Assert.Matches(@"\| plain +\| +1 \|.+\n\| thrifty +\| +1 \|.+\n\| plain +\| +32 \|.+\n\| thrifty +\| +32 \|", $"{_text}");
        Assert.Matches(@"\| plain +\| +32 \|.+ leader \d+\.\d \|", $"{_text}"); // the busiest role
        Assert.Matches(@"plain: acceptor \d\.\d \(\d+\), .*leader \d\.\d \(\d+\), .+; total \d", $"{_text}");
        Assert.Contains("thrifty", await File.ReadAllTextAsync(_plot));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task On_real_nodes_the_variants_roles_run()
    {
        var found = await Run("compartmentalized", new ComparisonOptions(3, [8], false, 1, TimeSpan.Zero, 0, false, _plot, []));
        Assert.Matches(@"^\d+\.\d\d times the writes per second of plain, 3 real nodes$", found);
        Assert.DoesNotContain("errors", $"{_text}");
        Assert.Matches(@"\nidle messages .+: plain [1-9]\d* \(\d+\), compartmentalized [1-9]", $"{_text}");
        Assert.Matches(@"\| compartmentalized +\| +8 \|.+\| +\w+ (?!0\.0)\d+\.\d \|", $"{_text}"); // whose processor time is measured
        // A node's roles are on more than one dispatcher; all of them are in its file.
        var times = RoleTimes.In(Path.Combine(LastRun.Folder, "plain")).Values.ToList();
        Assert.Equal(3, times.Count);
        Assert.All(times, node => Assert.Superset(new HashSet<string>(["acceptor", "leader", "replica"]),
            new HashSet<string>(node.Roles.Keys)));
    }

    [Theory]
    [InlineData("", "akkapaxos.links=direct")]
    [InlineData("akkapaxos.links = akka", "akkapaxos.links=akka")]
    public void Both_sides_use_direct_links_unless_one_asks_for_remoting(string request, string setting)
    {
        using var project = PaperProject.Linked();
        File.AppendAllText(project.Conf, $"\n{request}\n");

        Assert.Contains(setting, ComparisonTransport.For([Experiment.Plain, project.Load()]).Settings);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Custom_messages_are_counted_on_real_nodes()
    {
        await Run("epaxos", new ComparisonOptions(3, [1], false, 1, TimeSpan.Zero, 0, false, _plot, []));
        foreach (var name in (string[])["plain", "epaxos"])
        {
            var row = Regex.Match($"{_text}", $@"\| {name} .+\| +(\d+)\.\d \| +(\d+) \|\n");
            // A round trip to one peer, the decision to both, and the reply. Both peers need the value of 256 bytes.
            Assert.True(int.Parse(row.Groups[1].Value, CultureInfo.InvariantCulture) >= 5, row.Value);
            Assert.True(int.Parse(row.Groups[2].Value, CultureInfo.InvariantCulture) >= 512, row.Value);
        }
    }

    // By network namespaces where the system has netem, otherwise in virtual time.
    [Fact, Trait("Cost", "full")]
    public async Task What_links_delay_and_lose_is_felt_and_said()
    {
        await Run("thrifty", new ComparisonOptions(3, [1], false, 1, TimeSpan.FromMilliseconds(20), 0.01, false, _plot, []));
        Assert.Matches(@"^(3 real nodes, .+; packets take 20 ms more, and 1 % of them are lost"
            + @"|in virtual time, because this system cannot delay or drop packets \(.+\): 3 nodes .+; "
            + @"a message takes 20 ms, and 1 % of them are lost)\n", $"{_text}");
        var medians = Regex.Matches($"{_text}", @"\| +1 \| +\d+ \| +(\d+\.\d+) \|")
            .Select(row => double.Parse(row.Groups[1].Value, CultureInfo.InvariantCulture)).ToList();
        Assert.Equal(2, medians.Count);
        Assert.All(medians,
            ms => Assert.True(ms >= 40, $"{ms} ms, though a value has to go to another node's acceptor, and the answer back"));
    }

    [Fact]
    public void What_is_lost_is_waited_for()
    {
        var (whole, lossy) = (Load(0), Load(0.05));
        Assert.True(whole.P99 < lossy.P99, $"{whole.P99} without a loss, {lossy.P99} with");

        static VirtualLoad Load(double loss) =>
            VirtualLoad.Of(3, Experiment.Plain, 8, reads: false, TimeSpan.FromMilliseconds(1), loss, batch: 1);
    }

    [Theory]
    [InlineData("thrifty --against nothing", "unknown experiment nothing; available: ")]
    [InlineData("thrifty --against plain,epaxos,plain", "--against plain: cannot compare it with itself")]
    [InlineData("thrifty --draw --out results", "--out cannot be used with --draw")]
    [InlineData("thrifty --against thrifty", "--against thrifty: cannot compare it with itself")]
    [InlineData("grid-quorums --nodes 5 --virtual", "grid-quorums has no quorums for 5 nodes")]
    [InlineData("fast-paxos", "fast-paxos is a variant of single-decree Paxos, which nodes cannot run")]
    [InlineData("thrifty --against cas-paxos", "cas-paxos is a variant of single-decree Paxos, which nodes cannot run")]
    [InlineData("thrifty --loss 1", "--loss: 1: expected a percentage below 100, such as 1%")]
    [InlineData("thrifty --clients 1,0", "--clients: 1,0: expected whole numbers from 1 to 10000")]
    [InlineData("grid-quorums --check --nodes 5", "grid-quorums has no quorums for 5 nodes")]
    [InlineData("fast-paxos --check --nodes 5", "--nodes 5: the scenarios of fast-paxos define its nodes")]
    [InlineData("thrifty --simulate --nodes 5", "--nodes cannot be used with --simulate")]
    [InlineData("thrifty --check --clients 5", "--clients cannot be used with --check")]
    [InlineData("thrifty --seed 5", "--seed cannot be used with a comparison")]
    [InlineData("thrifty --nodes 16", "--nodes: 16 is not a whole number from 1 to 15")]
    [InlineData("thrifty --link-delay soon", "--link-delay: \"soon\" is not a valid duration")]
    [InlineData("", "specify an experiment, --list or --new NAME")]
    [InlineData("thrifty --play --check", "--check and --play cannot be combined")]
    [InlineData("thrifty --draw --scenario other", "--scenario other: expected one of thrifty")]
    [InlineData("thrifty --check --tls", "--tls cannot be used with --check")]
    [InlineData("thrifty --cluster --timeout soon", "is not a valid duration")]
    [InlineData("cas-paxos --cluster", "cas-paxos is a variant of single-decree Paxos")]
    [InlineData("plain --draw", "plain has no scenario")]
    [InlineData("missing.conf --check", "missing.conf: no such file")]
    [InlineData("--new ../idea", "--new ../idea: expected a name of letters")]
    [InlineData("--new idea --role fetcher", "--role fetcher: expected replica, leader, acceptor, new or all")]
    public async Task A_wrong_command_line_is_reported_in_one_line(string arguments, string why)
    {
        var (code, _, error) = await Tool.Run(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(2, code);
        Assert.Contains(why, Assert.Single(error.Trim().Split('\n'), line => line != "akkapaxos: see akkapaxos experiment --help"));
    }

    // The busiest node's processor is what limits a cluster.
    [Fact]
    [Trait("Cost", "full")]
    public void Under_load_a_processor_has_no_rest()
    {
        var (lone, loaded) = (VirtualLoad.Of(3, Experiment.Plain, 1, reads: false, null, 0, batch: 1),
            VirtualLoad.Of(3, Experiment.Plain, 256, reads: false, null, 0, batch: 1));
        Assert.InRange(lone.Busiest, 0, 0.1);
        Assert.InRange(loaded.Busiest, 0.9, 1.01);
        Assert.Equal(loaded.Busiest, loaded.PerSecond * loaded.Sent.AtBusiestNode * VirtualLoad.MessageCost.TotalSeconds, 0.01);
        Assert.True(loaded.P50 > lone.P50);
    }

    private async Task<string> Run(string name, ComparisonOptions options) =>
        (await new VariantComparison(options, new Terminal(null, Stream.Null, _text, TextWriter.Null))
            .RunAsync(ShippedExperiments.Named(name), [Experiment.Plain], CancellationToken.None)).Summary;
}
