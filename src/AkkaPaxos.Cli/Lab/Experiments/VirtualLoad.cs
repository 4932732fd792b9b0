using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli;

/// <summary>
/// A cluster under closed-loop load in virtual time. Each message costs its sender and receiver CPU time, so the result holds for more
/// nodes than this machine has cores.
/// </summary>
/// <param name="PerSecond">Completed operations per second.</param>
/// <param name="P50">The median latency.</param>
/// <param name="P99">The 99th percentile of latency.</param>
/// <param name="Busiest">The CPU utilization of the busiest node.</param>
/// <param name="Role">The busiest role on one node, and its share of that node's CPU.</param>
/// <param name="AtBusiest">The messages per operation that the busiest node sends or receives.</param>
/// <param name="Messages">The messages per operation of all nodes and clients.</param>
/// <param name="Bytes">Their bytes.</param>
internal sealed record VirtualLoad(double PerSecond, TimeSpan P50, TimeSpan P99, double Busiest,
    (string Name, double Share) Role, double AtBusiest, double Messages, double Bytes)
{
    /// <summary>The CPU time of a message at each end.</summary>
    public static readonly TimeSpan MessageCost = TimeSpan.FromMicroseconds(20);

    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(0.1);
    private const int Rounds = 20; // measured operations per client

    /// <summary>Runs the load.</summary>
    /// <param name="nodes">The cluster size.</param>
    /// <param name="experiment">The variant.</param>
    /// <param name="clients">The number of clients.</param>
    /// <param name="reads">Whether the operations are linearizable reads instead of writes.</param>
    /// <param name="linkDelay">The one-way delay between nodes; null for 0.1 to 3 ms.</param>
    /// <param name="loss">The share of lost messages.</param>
    /// <param name="batch">The maximum number of commands in a slot.</param>
    /// <exception cref="InvalidOperationException">The cluster stops answering, or an invariant is violated.</exception>
    public static VirtualLoad Of(int nodes, Experiment experiment, int clients, bool reads, TimeSpan? linkDelay, double loss, int batch)
    {
        // Only the CPUs may limit throughput: not the window, and not retries of messages that merely wait in a queue.
        var settings = OperationCost.Calm(nodes, experiment,
            $"batch.commands = {batch}\nwindow = 4096\nresend-interval = {(loss > 0 ? "100ms" : "10s")}")
                with
        { MessageCost = MessageCost, LinkDelay = linkDelay, Drop = loss };
        var cluster = OperationCost.Started(nodes, settings);
        var open = Enumerable.Range(0, clients)
            .Select(caller => (Operation: OperationCost.Begin(cluster, reads, caller), At: cluster.Now)).ToArray();
        for (var warm = 0; warm < 2 * clients;) warm += Go(null);
        var (took, from, before) = (new List<TimeSpan>(), cluster.Now, cluster.Traffic.ToDictionary());
        while (took.Count < Rounds * clients) Go(took);

        var (time, messages, bytes, by) = (cluster.Now - from, 0L, 0L, new Dictionary<string, long>());
        var byRole = new Dictionary<(string Node, string Role), long>();
        foreach (var (way, sent) in cluster.Traffic)
        {
            var earlier = before.GetValueOrDefault(way);
            messages += sent.Messages - earlier.Messages;
            bytes += sent.Bytes - earlier.Bytes;
            foreach (var end in ((string Node, string Role)[])[(way.From, sent.From), (way.To, sent.To)])
            {
                by[end.Node] = by.GetValueOrDefault(end.Node) + sent.Messages - earlier.Messages;
                byRole[end] = byRole.GetValueOrDefault(end) + sent.Messages - earlier.Messages;
            }
        }
        took.Sort();
        var busiest = by.Where(b => b.Key.StartsWith('n')).Max(b => b.Value);
        var role = byRole.Where(b => b.Key.Node.StartsWith('n')).MaxBy(b => b.Value);
        return new VirtualLoad(took.Count / time.TotalSeconds, took[took.Count / 2], took[took.Count * 99 / 100],
            busiest * MessageCost / time, (role.Key.Role, role.Value * MessageCost / time), (double)busiest / took.Count,
            (double)messages / took.Count, (double)bytes / took.Count);

        int Go(List<TimeSpan>? done)
        {
            cluster.RunFor(Step);
            OperationCost.ThrowIfViolated(cluster);
            var answered = 0;
            for (var i = 0; i < open.Length; i++)
            {
                if (!open[i].Operation.IsDone) continue;
                done?.Add(cluster.Now - open[i].At);
                open[i] = (OperationCost.Begin(cluster, reads, i), cluster.Now);
                answered++;
            }
            if (answered == 0 && cluster.Now - open.Max(client => client.At) > MaxStall)
                throw new InvalidOperationException($"{experiment.Name}: no answer in {MaxStall.TotalSeconds:0} s of virtual time");
            return answered;
        }
    }
}
