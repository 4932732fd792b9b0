using Akka.Configuration;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>L1 while a minority is down, deaf, mute or cut off.</summary>
[Trait("Area", "variants")]
[Trait("Guards", "protocol")]
public sealed class OutageTests
{
    private static readonly Dictionary<string, Type> NoFailover = new()
    {
        ["replica"] = typeof(Sequencer),
        ["leader"] = typeof(OwnRolesTests.Silent),
        ["acceptor"] = typeof(OwnRolesTests.Silent),
    };

    private static SimulationCase Short(int seed) =>
        new(seed) { Roles = NoFailover, Nodes = 3, Time = TimeSpan.FromSeconds(0.2), Without = ["focus"] };

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(ExperimentTests.Simulated), MemberType = typeof(ExperimentTests))]
    [InlineData("plain")]
    public void A_shipped_variant_serves_during_every_outage_on_every_size(string name)
    {
        var experiment = name == "plain" ? Experiment.Plain : ShippedExperiments.Named(name);
        var runs = experiment.Sizes.SelectMany((nodes, i) => Enumerable.Range(1000 * i, 1000)
            .Select(seed => experiment.Case(seed, nodes: nodes) with { Time = TimeSpan.FromSeconds(1) })
            .Where(run => run.Settings() is { Stalls: null, Outage: not null }).GroupBy(run => run.Seed % Outage.Period)
            .SelectMany(same => same.Take(2))).ToList();

        var outcomes = runs.AsParallel().Select(run => run.Run()).ToList();

        var failed = outcomes.Where(outcome => outcome.Violation is not null).Select(outcome => $"{outcome.Case}\n  {outcome.Violation}");
        Assert.True(!failed.Any(), string.Join('\n', failed));
        Assert.All(Outage.Kinds.Except(experiment.Without), kind => Assert.Contains(outcomes, outcome => outcome.Faults.ContainsKey(kind)));
    }

    [Theory]
    [InlineData(1, "with leader n1 down")]
    [InlineData(3, "with leader n1 deaf")]
    [InlineData(5, "with leader n1 mute")]
    [InlineData(7, "with leader n1 cut off")]
    public void A_protocol_without_failover_fails_only_with_its_leader(int seed, string failure)
    {
        Assert.Contains($"L1: {failure}", $"{Short(seed).Run().Violation}");

        var followerFails = Short(seed - 1).Run();
        Assert.Null(followerFails.Violation);
        Assert.Equal(1, followerFails.Checks["L1"]);
    }

    [Fact]
    public void The_outage_begins_before_the_cluster_has_recovered()
    {
        var outcome = Short(1).Run();

        Assert.Equal("L1", outcome.Violation?.Invariant);
        Assert.DoesNotContain("liveness", outcome.Checks.Keys);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    public void Only_a_deaf_leader_is_tried_again_without_clients(int seed, int outages)
    {
        var outcome = (Short(seed) with { Roles = ShippedExperiments.Named("raft").Roles, Without = ["focus", "reconfiguration"] }).Run();

        Assert.Null(outcome.Violation);
        Assert.Equal(outages, outcome.Checks["L1"]);
    }

    [Fact, Trait("Cost", "full")]
    public void A_replica_that_needs_a_repair_or_a_skip_is_not_taken_for_healthy()
    {
        var runs = Enumerable.Range(1, 20_000).Select(seed => new SimulationCase(seed) { Nodes = 3, Clients = 1 })
            .Where(run => run.Settings() is { Poison: not null, DamagedFiles: not null, Stalls: null, Outage: not null }).Take(16);

        var outcomes = runs.AsParallel().Select(run => run.Run()).ToList();

        Assert.All(outcomes, outcome => Assert.True(outcome.Violation is null, $"{outcome.Case}: {outcome.Violation}"));
        Assert.Contains(outcomes, outcome => outcome.Faults.ContainsKey("poison") && outcome.Faults.Keys.Intersect(Outage.Kinds).Any());
    }

    [Theory]
    [InlineData(1, "down")]
    [InlineData(1, "crash")]
    [InlineData(3, "deaf")]
    [InlineData(5, "partition")]
    public void A_fault_that_the_protocol_excludes_is_not_made_permanent(int seed, string excluded)
    {
        var outcome = (Short(seed) with { Without = [excluded] }).Run();

        Assert.Null(outcome.Violation);
        Assert.DoesNotContain("L1", outcome.Checks.Keys);
    }

    [Theory]
    [InlineData(5, null, @"leader n1 and n\d down")]
    [InlineData(5, 1, "leader n1 down")]
    [InlineData(4, null, "leader n1 down")]
    public void The_largest_tolerated_minority_fails(int nodes, int? maxFailures, string failed) =>
        Assert.Matches($"with {failed},", $"{(Short(1) with { Nodes = nodes, MaxFailures = maxFailures }).Run().Violation}");

    [Fact]
    public void A_run_that_a_test_drives_ends_with_all_nodes_connected()
    {
        var cluster = SimulatedCluster.Start(1, 3, SimulationSettings.Swarm(1) with { Roles = NoFailover }).Run(TimeSpan.FromSeconds(0.2));

        Assert.Empty(cluster.Violations);
        Assert.Empty(cluster.Faults.Keys.Intersect(Outage.Kinds));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 16 MiB", false)]
    public void A_message_that_exceeds_a_frame_is_dropped_and_named(string setting, bool isDropped)
    {
        var cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
        {
            Roles = NoFailover,
            StateMachine = () => new OwnRolesTests.Register(),
            TimeToDecide = TimeSpan.FromSeconds(0.3),
            Config = ConfigurationFactory.ParseString(setting),
        });
        cluster.Cut("n1", "n3");
        cluster.Cut("n3", "n1");
        var writes = Enumerable.Range(0, 4).Select(_ => cluster.Submit(new byte[900_000])).ToList();
        Assert.True(cluster.RunUntil(() => writes.TrueForAll(write => write.IsDone), TimeSpan.FromSeconds(10)));

        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(0.2));

        Assert.Equal(isDropped, cluster.Faults.ContainsKey("oversized"));
        if (!isDropped) return;
        cluster.Quiet();
        Assert.Matches(@"Entries \([4-9],.* from n1 to n. was dropped.*maximum-frame-size", $"{cluster.Violations[0]}");
    }

    [Fact, Trait("Cost", "full")]
    public void A_storm_of_messages_ends_the_run_and_is_not_shrunk()
    {
        var roles = new Dictionary<string, Type>(NoFailover) { ["replica"] = typeof(Sequencer.Storming) };

        var failed = (Short(1) with { Roles = roles, Profile = SimulationProfile.Calm, Time = TimeSpan.FromSeconds(15) }).Run();

        Assert.Matches("storm: 100,000 messages within a second, mostly Poll and Entries", $"{failed.Violation}");
        Assert.Equal(0, Shrinker.Shrink(failed).Runs);
    }
}
