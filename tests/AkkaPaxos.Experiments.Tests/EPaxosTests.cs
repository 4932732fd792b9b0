using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.EPaxos;
using AkkaPaxos.Experiments.Mutants;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Workloads;
using Xunit.Abstractions;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What is specific to EPaxos. <see cref="ExperimentTests"/> runs its seeds and scenarios. All times here are virtual.</summary>
public sealed class EPaxosTests(ITestOutputHelper output)
{
    private static readonly Experiment EPaxos = ShippedExperiments.Named("epaxos");
    private static readonly Topology FiveRegions = Topology.Load("five-regions");

    private static SimulationSettings Calm => (EPaxos.Case(1) with { Profile = SimulationProfile.Calm }).Settings();

    [Theory]
    [InlineData(3, 2, 2)]
    [InlineData(4, 3, 3)]
    [InlineData(5, 3, 3)]
    [InlineData(6, 4, 4)]
    [InlineData(7, 4, 5)]
    [InlineData(9, 5, 6)]
    public void Quorums_have_the_sizes_of_optimized_EPaxos(int replicas, int slow, int fast) =>
        Assert.Equal((slow, fast), (new Quorums(replicas).Slow, new Quorums(replicas).Fast));

    [Fact]
    public void One_ballot_variable_breaks_agreement()
    {
        var correct = EPaxos.Scenarios.Single(s => s.Name.EndsWith("two-ballots.scenario", StringComparison.Ordinal)).Text;
        var text = correct.Replace("experiment epaxos\n",
            $"experiment epaxos\nset role.replica {typeof(RecoveryHasOneBallot).FullName}, AkkaPaxos.Experiments\n");
        Assert.Contains(ScenarioRun.Of(ScenarioFile.Parse("one-ballot", text)).Problems, p => !p.IsOutput && p.Text.Contains("EP1"));
    }

    [Fact]
    public void It_can_be_played_by_hand()
    {
        var (stage, text) = (new Stage(), "protocol multipaxos\nexperiment epaxos\nclients c\nnodes n1 n2 n3\npropose c -> r2 V\n");
        while (stage.Play(text).Messages is [var next, ..]) text += next.Hands[0].Line + "\n";
        var moment = stage.Play(text + "expect c answered=1\nexpect r3 executed=1\n");
        Assert.All(moment.Lines, line => Assert.Null(line.Problem));
        Assert.All(moment.Invariants, invariant => Assert.Null(invariant.Problem));
    }

    [Fact]
    public void A_change_of_members_is_refused()
    {
        var cluster = SimulatedCluster.Start(1, 3, Calm with { Clients = 0 });
        cluster.RunFor(TimeSpan.FromMilliseconds(100));
        var reply = cluster.Ask("n1", "replica", new Reconfigure([new MemberChange(MemberChangeKind.Remove, new NodeId(3))]));
        Assert.Equal([new Reconfigured("not supported: EPaxos cannot change its members; bootstrap a new cluster", null)], reply);
    }

    [Fact]
    public void A_node_that_has_lost_its_disk_stops()
    {
        var text = "protocol multipaxos\nexperiment epaxos\nclients c\nnodes n1 n2 n3\n\ncrash n3\n\nlose-disk n3\n\nrestart n3\n";
        var run = ScenarioRun.Of(ScenarioFile.Parse("lost-disk", text));
        Assert.Contains("EPaxos cannot admit a new one", run.Rewritten + string.Concat(run.Problems.Select(p => p.Text)));
    }

    [Fact, Trait("Cost", "full")]
    public void Without_conflicts_a_write_takes_one_round_trip_to_the_nearest_fast_quorum()
    {
        var cluster = InFiveRegions(conflicts: 0, TimeSpan.FromSeconds(5));
        foreach (var region in FiveRegions.Regions)
        {
            var predicted = FiveRegions.Regions.Select(to => FiveRegions.RoundTrip(region, to).TotalMilliseconds).Order().ElementAt(2);
            var measured = Writes(cluster).Where(l => l.Region == region).Average(l => l.Duration.TotalMilliseconds);
            output.WriteLine($"{region}: {measured:0.0} ms, round trip {predicted} ms");
            Assert.InRange(measured, predicted, 1.1 * predicted);
        }
        Assert.DoesNotContain("path SlowPath", cluster.Checks.Keys);
    }

    [Fact, Trait("Cost", "full")]
    public void Execution_keeps_up_if_all_commands_conflict()
    {
        var cluster = InFiveRegions(conflicts: 1, TimeSpan.FromSeconds(10), clients: 50);
        var slowest = Writes(cluster).Max(l => l.Duration);
        output.WriteLine($"{cluster.Written} writes, the slowest in {slowest.TotalMilliseconds:0} ms");
        Assert.True(cluster.Checks["path SlowPath"] > 500);
        Assert.InRange(slowest, TimeSpan.Zero, 4 * FiveRegions.RoundTrip("IRL", "JP"));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(7)]
    public void Invariants_hold_in_other_cluster_sizes(int nodes) =>
        Assert.Null(Campaign.Run(Enumerable.Range(1, 10).Select(seed => EPaxos.Case(seed, nodes: nodes)), 1).Failed?.Violation);

    private static IEnumerable<Latency> Writes(SimulatedCluster cluster) => cluster.Latencies.Where(l => l.Kind == LatencyKind.Write);

    private static SimulatedCluster InFiveRegions(double conflicts, TimeSpan time, int clients = 10)
    {
        var settings = (Calm with { Protocol = MultiPaxosNode.Settings() }).WithTopology(FiveRegions);
        var cluster = SimulatedCluster.Start(1, 5, settings with { Clients = clients, Workload = new Workload { Conflicts = conflicts } });
        Assert.Empty(cluster.Run(time).Violations);
        return cluster;
    }
}
