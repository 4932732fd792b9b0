using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

// The messages of a service with default settings: three nodes and 64 placed groups.
public sealed class PlacedCostTests
{
    [Fact, Trait("Cost", "slow")]
    public void An_idle_cluster_pays_per_node_and_a_light_load_per_command()
    {
        using var cluster = new PlacedCluster(1, new ClusterShape(Nodes: 3, Groups: 64, Protocol: ""), new SimulationSettings());
        foreach (var machine in cluster.Machines) cluster.Start(machine);
        cluster.Await("convergence", () => Convergence.Missing(cluster), TimeSpan.FromSeconds(30));
        cluster.RunFor(TimeSpan.FromSeconds(10));

        var idle = CountMessages(() => cluster.RunFor(TimeSpan.FromSeconds(30)));
        Assert.Equal(30 * 2 * 6, idle(typeof(NodeHeartbeat)));
        Assert.InRange(idle(typeof(Locate)), 10, 10 * 4); // every 3 s the master probes two nodes, and each of those one
        Assert.InRange(idle(typeof(ReadIndex)), 2, 2 * 3); // the followers read the map every 10 s

        var nodes = cluster.Running.ToList();
        var loaded = CountMessages(() =>
        {
            for (var call = 0; call < 128; call++)
            {
                cluster.Clients.Write(nodes[call % 3], $"entities-{1 + (call % 64)}", key: 0);
                cluster.RunFor(TimeSpan.FromMilliseconds(50));
            }
        });
        Assert.Equal(128, cluster.Clients.Answered);
        // Each node reviews one group every 15 s.
        Assert.InRange(loaded(typeof(Heartbeat)) + loaded(typeof(Hello)) + loaded(typeof(Progress)), 0, 3 * 16);
        Assert.Null(cluster.Observer.Violation);

        Func<Type, long> CountMessages(Action run)
        {
            var before = cluster.Traffic.ToList();
            run();
            var after = cluster.Traffic.ToList();
            return type => Sum(after, type) - Sum(before, type);
        }
    }

    private static long Sum(List<KeyValuePair<(string From, string To, Type Message), Traffic>> traffic, Type type) =>
        traffic.Where(sent => sent.Key.Message == type).Sum(sent => sent.Value.Messages);
}
