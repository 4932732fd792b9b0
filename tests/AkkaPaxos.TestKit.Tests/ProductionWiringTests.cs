using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Tests;

public sealed class ProductionWiringTests
{
    private static readonly SimulationSettings Production = new() { Wiring = SimulationWiring.Production, Think = FromMilliseconds(100) };

    [Fact]
    public void A_single_group_has_the_handshake_and_the_monitor_and_ends_idle()
    {
        var cluster = SimulatedCluster.Start(1, 3, Production).Run(FromSeconds(1));

        Assert.Empty(cluster.Violations);
        Assert.Empty(cluster.Faults);
        Assert.Equal(1, cluster.Checks["quiescent"]);
        Assert.Contains(("n1", "n2", typeof(Hello)), cluster.Traffic.Keys);
        Assert.Contains(("n1", "n2", typeof(NodeHeartbeat)), cluster.Traffic.Keys);
        Assert.Contains(cluster.Latencies, call => call.Start > FromSeconds(5));
        Assert.Contains(cluster.World.Processes, node => node.AllGroups[0].Session.Round > 0);
    }

    [Fact]
    public void Tests_of_earlier_releases_keep_the_legacy_wiring()
    {
        var cluster = SimulatedCluster.Start(1);
        cluster.RunFor(FromSeconds(1));

        Assert.DoesNotContain(cluster.Traffic.Keys, link => link.Message == typeof(Hello));
        Assert.Equal(SimulationWiring.Legacy, new SimulationCase(1).Settings().Wiring);
    }

    [Fact, Trait("Cost", "slow")]
    public void Sessions_refuse_cancel_and_fail_calls()
    {
        var settings = Production with { Outstanding = 8, Drop = 0.2, Reconnects = FromSeconds(0.5), Partitions = FromSeconds(1) };

        var cluster = SimulatedCluster.Start(1, 3, settings).Run(FromSeconds(10));

        Assert.Empty(cluster.Violations);
        Assert.Superset(new HashSet<string> { "refused-call", "canceled-call", "failed-call" }, cluster.Faults.Keys.ToHashSet());
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_replays_on_new_and_on_reused_actor_systems()
    {
        var run = new SimulationCase(4) { Wiring = SimulationWiring.Production, Profile = SimulationProfile.All, Time = FromSeconds(4) };

        var fresh = SimulatedCluster.Start(run.Seed, run.Nodes, run.Settings()).Run(run.Time);

        Assert.Contains("crash", fresh.Faults.Keys);
        Assert.Equal(fresh.TraceHash, run.Run(keepEvents: 50).TraceHash);
    }

    [Fact]
    public void Every_swarm_seed_pauses_its_clients_until_a_group_can_go_idle() => Assert.All(Enumerable.Range(1, 50), seed =>
    {
        var isPaused = new SimulationCase(seed) { Wiring = SimulationWiring.Production }.Settings().AreClientsPaused!;

        var paused = FromMilliseconds(100 * Enumerable.Range(0, 150).Count(tenth => isPaused(FromMilliseconds(100 * tenth))));

        Assert.InRange(paused, 1.4 * MemberCluster.IdleAfter, FromSeconds(6));
    });

    [Fact]
    public void An_old_release_is_refused() => Assert.Contains("SimulationWiring.Legacy",
        Assert.Throws<ArgumentException>(() => SimulatedCluster.Start(1, 3, Production with { OldRelease = true })).Message);
}
