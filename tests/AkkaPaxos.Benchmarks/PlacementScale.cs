using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Benchmarks;

/// <summary><c>scripts/bench groups --placement</c>: how the throughput of placed groups grows with the nodes, in virtual time.</summary>
internal static class PlacementScale
{
    private const int GroupsPerNode = 4, CallersPerNode = 48;

    // As in the benchmark of fixed groups, each slot has one command, and only a node's processor limits it.
    private const string Protocol = "batch.commands = 1, progress-interval = 1s";

    private static readonly SimulationSettings Machines = new()
    {
        MessageCost = TimeSpan.FromMicroseconds(20),
        LinkDelay = TimeSpan.FromMicroseconds(100),
        SyncDelay = TimeSpan.FromMicroseconds(100),
    };

    public static void Print(CancellationToken cancel)
    {
        Console.WriteLine("| nodes | groups | writes per second | % of linear | messages per write | processors busy, % |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|");
        double? perNodeOfThree = null;
        foreach (var nodes in (int[])[3, 30, 100])
        {
            var shape = new ClusterShape(nodes, GroupsPerNode * nodes, Protocol);
            var run = PlacementThroughput.Measure(shape, Machines, CallersPerNode, TimeSpan.FromSeconds(0.1), cancel);
            perNodeOfThree ??= run.PerSecond / nodes;
            Console.WriteLine($"| {nodes} | {shape.Groups} | {run.PerSecond:N0} | {100 * run.PerSecond / (nodes * perNodeOfThree):N0} | "
                + $"{run.MessagesPerWrite:N2} | {100 * run.Utilization:N0} |");
        }
    }
}
