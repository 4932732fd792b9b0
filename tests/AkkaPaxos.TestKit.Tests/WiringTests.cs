using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Tests;

public sealed class WiringTests
{
    private static readonly SimulationSettings LightLoad = new() { Think = FromMilliseconds(100) };
    private static readonly SimulationSettings Appending = new() { StateMachine = () => new AppendMachine() };
    private static readonly GetReplicaStatus Status = GetReplicaStatus.Instance;

    [Fact]
    public void A_single_group_has_the_handshake_and_the_monitor_and_ends_idle()
    {
        var cluster = SimulatedCluster.Start(1, 3, LightLoad with { HasBootstrapAndIdleTail = true }).Run(FromSeconds(1));

        Assert.Empty(cluster.Violations);
        Assert.Empty(cluster.Faults);
        Assert.Equal(1, cluster.Checks["quiescent"]);
        Assert.Contains(("n1", "n2", typeof(Hello)), cluster.Traffic.Keys);
        Assert.Contains(("n1", "n2", typeof(NodeHeartbeat)), cluster.Traffic.Keys);
        Assert.Contains(cluster.Latencies, call => call.Start > FromSeconds(5));
        Assert.Contains(cluster.World.Processes, node => node.AllGroups[0].Session.Round > 0);
    }

    [Theory]
    [InlineData(1, false), InlineData(3, false), InlineData(5, true)]
    public void A_started_cluster_runs_its_roles_at_time_zero(int nodes, bool hasFaults)
    {
        var cluster = SimulatedCluster.Start(1, nodes, hasFaults ? SimulationSettings.Chaos(1) with { Drop = 1 } : null);

        Assert.Equal(Zero, cluster.Now);
        for (var id = 1; id <= nodes; id++) Assert.IsType<ReplicaStatus>(Assert.Single(cluster.Ask($"n{id}", "replica", Status)));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_majority_serves_after_a_fault_at_time_zero(bool isCrash)
    {
        var cluster = SimulatedCluster.Start(1, 3, Appending);
        if (isCrash) cluster.Crash("n1");
        else cluster.Partition("n1");

        var write = cluster.Submit("a"u8.ToArray());

        Assert.True(cluster.RunUntil(() => write.IsDone, FromSeconds(2)));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Clients_leave_a_node_that_a_test_has_cut_off(bool isSticky)
    {
        var cluster = SimulatedCluster.Start(1, 3, LightLoad with { Sticky = isSticky });
        cluster.Partition("n1");
        cluster.RunFor(FromSeconds(8));
        var written = cluster.Written;

        cluster.RunFor(FromSeconds(2));

        Assert.InRange(cluster.Written - written, 10, long.MaxValue);
    }

    [Fact]
    public void Faults_of_a_swarm_seed_hit_the_bootstrap_of_standard_roles()
    {
        var cluster = SimulatedCluster.Start(1, 3, new SimulationCase(1).Settings());

        Assert.Empty(cluster.Ask("n1", "replica", Status));
    }

    [Fact]
    public void A_run_has_only_the_faults_of_its_settings() => Assert.All(Enumerable.Range(1, 3), seed =>
        Assert.Equal(["duplicate"], SimulatedCluster.Start(seed, 3, Appending with { Duplicate = 0.5 }).Run(FromSeconds(1)).Faults.Keys));

    [Fact]
    public void A_run_ends_once_its_replicas_converge() =>
        Assert.InRange(SimulatedCluster.Start(1, 3, LightLoad).Run(FromSeconds(2)).Now, FromSeconds(2), FromSeconds(2.5));

    [Theory]
    [InlineData(1), InlineData(2)]
    public void The_calls_after_the_idle_period_follow_the_workload(int seed)
    {
        var settings = LightLoad with { HasBootstrapAndIdleTail = true, Workload = new() { Reads = seed % 2 } };

        var cluster = SimulatedCluster.Start(seed, 3, settings).Run(FromSeconds(1));

        Assert.Contains(cluster.Latencies, call => call.Start > FromSeconds(5));
        Assert.Equal(0, Math.Min(cluster.Written, cluster.Read));
    }

    [Fact]
    public void An_idle_cluster_replaces_a_crashed_leader_without_a_command()
    {
        var cluster = SimulatedCluster.Start(1, 3, Appending);
        cluster.RunFor(FromSeconds(10));
        var crashed = cluster.Leader!;

        cluster.Crash(crashed);

        Assert.True(cluster.RunUntil(() => cluster.Leader is { } leader && leader != crashed, FromSeconds(0.5)));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_node_that_a_test_restarts_alone_runs_its_roles_unless_disks_may_be_rolled_back(bool mayRollBack)
    {
        var cluster = SimulatedCluster.Start(1, 3, Appending with { RolledBackDisks = mayRollBack ? FromDays(1000) : null });
        cluster.RunFor(FromSeconds(1));
        foreach (var node in (string[])["n1", "n2", "n3"]) cluster.Crash(node);

        cluster.Restart("n3");

        Assert.Equal(mayRollBack ? 0 : 1, cluster.Ask("n3", "replica", Status).Count);
        cluster.RunFor(FromSeconds(10));
        Assert.Equal(mayRollBack ? 0 : 1, cluster.Ask("n3", "replica", Status).Count);
        cluster.Quiet();
        Assert.Empty(cluster.Violations);
    }

    [Fact, Trait("Cost", "slow")]
    public void Sessions_refuse_cancel_and_fail_calls()
    {
        var settings = LightLoad with { Outstanding = 8, Drop = 0.2, Reconnects = FromSeconds(0.5), Partitions = FromSeconds(1) };

        var cluster = SimulatedCluster.Start(1, 3, settings).Run(FromSeconds(10));

        Assert.Empty(cluster.Violations);
        Assert.Superset(new HashSet<string> { "refused-call", "canceled-call", "failed-call" }, cluster.Faults.Keys.ToHashSet());
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_replays_on_new_and_on_reused_actor_systems()
    {
        var run = new SimulationCase(4) { Profile = SimulationProfile.All, Time = FromSeconds(4) };

        var fresh = SimulatedCluster.Start(run.Seed, run.Nodes, run.Settings()).Run(run.Time);

        Assert.Contains("crash", fresh.Faults.Keys);
        Assert.Equal(fresh.TraceHash, run.Run(keepEvents: 50).TraceHash);
    }

    [Fact]
    public void Every_swarm_seed_pauses_its_clients_until_a_group_can_go_idle() => Assert.All(Enumerable.Range(1, 50), seed =>
    {
        var isPaused = new SimulationCase(seed).Settings().AreClientsPaused!;

        var paused = FromMilliseconds(100 * Enumerable.Range(0, 150).Count(tenth => isPaused(FromMilliseconds(100 * tenth))));

        Assert.InRange(paused, 1.4 * MemberCluster.IdleAfter, FromSeconds(6));
    });
}
