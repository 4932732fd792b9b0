using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Benchmarks;

/// <summary>The writes that a saturated <see cref="PlacedCluster"/> acknowledges in virtual time.</summary>
/// <param name="PerSecond">The writes per second.</param>
/// <param name="MessagesPerWrite">All messages between nodes, divided by the writes.</param>
/// <param name="Utilization">The mean share of the time in which a node's processor is busy.</param>
internal sealed record PlacementThroughput(double PerSecond, double MessagesPerWrite, double Utilization)
{
    /// <summary>Bootstraps a cluster, and has callers on every node write to entities in randomly chosen groups.</summary>
    /// <param name="shape">The cluster.</param>
    /// <param name="settings">The cost of a message, and the delays of links and disks.</param>
    /// <param name="callersPerNode">Each has one write in flight.</param>
    /// <param name="time">How long to measure, after a warm-up of half that time.</param>
    /// <param name="cancellationToken">Ends the run early.</param>
    /// <exception cref="InvalidOperationException">An invariant was violated.</exception>
    public static PlacementThroughput Measure(ClusterShape shape, SimulationSettings settings, int callersPerNode, TimeSpan time,
        CancellationToken cancellationToken = default)
    {
        using var cluster = new PlacedCluster(1, shape with { GossipDelay = TimeSpan.Zero }, settings);
        var (clients, groups, random) = (cluster.Clients, shape.Entities.GroupNames.ToList(), PlacedCluster.RandomFor(1, "clients"));
        foreach (var machine in cluster.Machines) cluster.Start(machine);
        Await(() => Convergence.Missing(cluster));

        // Opening a session takes a slot, once for each node and group.
        foreach (var node in cluster.Running) WriteInTurn(node, groups.OrderBy(_ => random.Next()).GetEnumerator());
        Await(() => clients.Pending.Any() ? "a session is not open" : Convergence.Missing(cluster));

        foreach (var node in cluster.Running)
            for (var caller = 0; caller < callersPerNode; caller++) WriteForever(node);
        Run(time / 2);
        var (answered, sent) = (clients.Answered, cluster.Messages);
        Run(time);
        var (writes, messages) = ((double)(clients.Answered - answered), cluster.Messages - sent);
        return new(writes / time.TotalSeconds, messages / writes, 2 * messages * settings.MessageCost / (shape.Nodes * time));

        void WriteInTurn(TestKit.Placed.PlacedNode node, IEnumerator<string> rest)
        {
            if (rest.MoveNext()) clients.Write(node, rest.Current, random.Next(), () => WriteInTurn(node, rest));
        }

        void WriteForever(TestKit.Placed.PlacedNode node) =>
            clients.Write(node, groups[random.Next(groups.Count)], random.Next(), () => WriteForever(node));

        void Await(Func<string?> missing)
        {
            cluster.Await("convergence", () => cancellationToken.IsCancellationRequested ? null : missing(), TimeSpan.FromSeconds(60));
            Run(TimeSpan.Zero);
        }

        void Run(TimeSpan duration)
        {
            cancellationToken.ThrowIfCancellationRequested();
            cluster.RunFor(duration);
            if (cluster.Observer.Violation is { } violation) throw new InvalidOperationException($"{violation}");
        }
    }
}
