using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.TestKit.Tests;

public sealed class WideAreaTests : IDisposable
{
    private const string TwoRegions = "regions = [a, b]\nround-trip-ms { a = [1, 60], b = [60, 2] }\n";
    private static readonly Topology FiveRegions = Topology.Load("five-regions");
    // With larger batches, a write also waits for the slot in flight.
    private static readonly SimulationSettings Settings = new SimulationSettings
    {
        Protocol = MultiPaxosNode.Settings("batch.commands = 1"),
        Workload = new Workload { Reads = 0.25 },
    }.WithTopology(FiveRegions);

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    private Topology Parse(string text)
    {
        File.WriteAllText(_file, text);
        return Topology.Load(_file);
    }

    private static List<double> Writes(SimulatedCluster cluster, string region, double fromSecond) =>
    [
        .. cluster.Latencies.Where(l => l.Region == region && l.Kind == LatencyKind.Write && l.Start.TotalSeconds >= fromSecond)
            .Select(l => l.Duration.TotalMilliseconds).Order(),
    ];

    [Fact]
    public void Multi_Paxos_takes_a_round_trip_to_the_leader_and_one_to_its_majority()
    {
        var cluster = SimulatedCluster.Start(1, 5, Settings).Run(TimeSpan.FromSeconds(9));

        Assert.Empty(cluster.Violations);
        Assert.Equal("n2", cluster.Leader);
        foreach (var region in FiveRegions.Regions)
        {
            var predicted = FiveRegions.RoundTrip(region, "CA").TotalMilliseconds + 85; // VA is the second nearest to CA
            var writes = Writes(cluster, region, fromSecond: 5);
            Assert.InRange(writes[writes.Count / 2], 0.9 * predicted, 1.1 * predicted);
        }
        Assert.Equal(cluster.Read, cluster.Latencies.Count(l => l.Kind == LatencyKind.Read));
    }

    [Fact, Trait("Cost", "slow")]
    public void Clients_fail_over_to_the_next_nearest_replica_and_return()
    {
        var cluster = SimulatedCluster.Start(1, 5, Settings with { Clients = 4 });
        cluster.RunFor(TimeSpan.FromSeconds(5));
        cluster.Crash("n4");
        cluster.RunFor(TimeSpan.FromSeconds(4));
        Assert.InRange(Writes(cluster, "IRL", fromSecond: 6)[0], 255, 275); // 92 to VA, 85 to CA, and 85 to its majority
        cluster.Restart("n4");
        cluster.RunFor(TimeSpan.FromSeconds(6));
        Assert.InRange(Writes(cluster, "IRL", fromSecond: 13)[0], 225, 245);
        Assert.Empty(cluster.Violations);
    }

    [Fact]
    public void A_run_whose_faults_block_every_operation_completes_some_afterwards()
    {
        var outcome = new SimulationCase(6) { Without = ["focus"] }.Run();
        Assert.Null(outcome.Violation);
        Assert.InRange(outcome.Answered, 20, 100);
        Assert.Equal(1, outcome.Checks["history"]);
    }

    [Fact]
    public void Each_region_has_one_node_and_one_client_by_default()
    {
        var topology = Parse(TwoRegions);
        Assert.Equal((2, 2, 0.0, null), (topology.Nodes, topology.Clients, topology.Jitter, topology.Leader));
        Assert.Equal(["a", "b", "a"], Enumerable.Range(1, 3).Select(topology.RegionOfNode));
        Assert.Equal(TimeSpan.FromMilliseconds(2), topology.RoundTrip("b", "b"));
    }

    [Theory]
    [InlineData("jiter = 5%", "jiter: unknown key; expected one of regions, round-trip-ms, jitter, nodes, clients, leader")]
    [InlineData("jitter = 5", "jitter: expected a percentage from 0% to 100%, such as 5%")]
    [InlineData("regions = [a, b, a]", "regions: a is listed twice")]
    [InlineData("round-trip-ms.b = [90, 2]", "round-trip-ms.b: 90 ms to a, but that row has 60 ms; they may differ by 10 %")]
    [InlineData("round-trip-ms.b = [60]", "round-trip-ms.b: expected 2 numbers separated by commas, for [a, b], found 1")]
    [InlineData("round-trip-ms.b = [60, 2s]",
        "round-trip-ms.b: expected milliseconds above 0 and up to 10000, without a unit, found \"2s\"")]
    [InlineData("nodes = [a, c]", "nodes: unknown region \"c\"; expected one of a, b")]
    [InlineData("clients { a = 0 }", "clients: expected at least one client")]
    [InlineData("leader = b, nodes = [a]", "leader: no node is in b")]
    public void An_invalid_file_is_rejected_with_the_place_and_the_reason(string line, string error) =>
        Assert.Equal($"{_file}:3:1: {error}", Assert.Throws<HoconFileException>(() => Parse(TwoRegions + line)).Message);

    [Fact]
    public void Measured_directions_are_averaged() =>
        Assert.Equal(TimeSpan.FromMilliseconds(61), Parse(TwoRegions + "round-trip-ms.b = [62, 2]").RoundTrip("a", "b"));

    [Fact]
    public void Reads_do_not_queue_behind_each_other_across_regions()
    {
        var cluster = SimulatedCluster.Start(1, 5, Settings with { Clients = 15, Workload = new() { Reads = 1 } });
        Assert.Empty(cluster.Run(TimeSpan.FromSeconds(7)).Violations);
        var reads = cluster.Latencies.Where(l => l is { Region: "VA", Start.TotalSeconds: >= 6 and < 7 });
        Assert.InRange(reads.Max(l => l.Duration.TotalMilliseconds), 165, 180);
    }
}
