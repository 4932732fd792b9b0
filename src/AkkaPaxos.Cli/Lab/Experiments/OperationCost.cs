using AkkaPaxos.Kv;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary>The messages and bytes that a role sends per operation, summed over all nodes.</summary>
internal readonly record struct RoleCost(double Sent, double Bytes);

/// <summary>The cost of an operation without faults, in virtual time. Operations run one at a time, at each node in turn.</summary>
/// <param name="Messages">Messages per operation, between nodes and with the client.</param>
/// <param name="Busiest">The number of these that the busiest node sends or receives.</param>
/// <param name="RoundTrips">The client's latency in round trips, if disks and processors take no time.</param>
/// <param name="Milliseconds">The client's latency if a message takes 0.1 to 3 ms and a sync 0.05 to 2 ms.</param>
/// <param name="ByRole">The messages by sending role, without the client's.</param>
internal sealed record OperationCost(double Messages, double Busiest, double RoundTrips, double Milliseconds,
    IReadOnlyDictionary<string, RoleCost> ByRole)
{
    private const int Operations = 100;
    private const int Seed = 7;
    private const string Clients = "clients";
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(0.1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(410); // longer than a client's retry interval
    private static readonly Type[] Periodic =
        [typeof(Heartbeat), typeof(Progress), typeof(Hello), typeof(NodeHeartbeat), typeof(Poll), typeof(PollResult)];

    /// <summary>Measures a linearizable read or a write.</summary>
    /// <exception cref="InvalidOperationException">The cluster does not answer, or an invariant is violated.</exception>
    public static OperationCost Of(int nodes, Experiment experiment, bool reads)
    {
        // Progress reports must be rarer than operations.
        var calm = Calm(nodes, experiment, "progress-interval = 10s");
        var delay = TimeSpan.FromMilliseconds(1);
        var counted = Run(nodes, calm with { LinkDelay = delay, SyncDelay = TimeSpan.Zero }, reads);
        return counted with
        {
            RoundTrips = counted.Milliseconds / (2 * delay.TotalMilliseconds),
            Milliseconds = Run(nodes, calm, reads).Milliseconds
        };
    }

    /// <summary>The settings of a cluster without faults, whose leader never times out. Those of the experiment override them.</summary>
    internal static SimulationSettings Calm(int nodes, Experiment experiment, string settings) => new()
    {
        Quorums = experiment.RequireQuorums(nodes),
        Roles = experiment.Roles,
        Config = experiment.Config,
        Exempt = experiment.Exempt,
        Checker = experiment.Checker,
        StateMachine = () => new KvStateMachine(),
        Protocol = ProtocolOverrides.Apply(
            MultiPaxosNode.Settings(experiment.Protocol.ContainsKey("akkapaxos.leader.timeout-max") ? settings
                : $"leader {{ timeout = 100s, timeout-max = 100s }}\n{settings}"),
            new SimulationCase(Seed) { Protocol = experiment.Protocol }),
    };

    /// <summary>Starts a cluster that node 1 leads.</summary>
    internal static SimulatedCluster Started(int nodes, SimulationSettings settings)
    {
        var cluster = SimulatedCluster.Start(Seed, nodes, settings);
        cluster.Tell("n1", "leader", Lead.InsteadOfAnybody);
        for (var caller = 0; caller < nodes; caller++) Do(cluster, reads: false, caller); // opens the sessions
        return cluster;
    }

    private static OperationCost Run(int nodes, SimulationSettings settings, bool reads)
    {
        var cluster = Started(nodes, settings);
        var (by, byRole, took) = (new SortedDictionary<string, double>(StringComparer.Ordinal),
            new SortedDictionary<string, RoleCost>(StringComparer.Ordinal), TimeSpan.Zero);
        for (var i = 0; i < Operations; i++)
        {
            cluster.RunFor(Pause);
            var before = cluster.Traffic.ToDictionary();
            took += Do(cluster, reads, caller: i % nodes);
            // Messages that follow the response belong to the operation, too.
            cluster.RunFor(TimeSpan.FromMilliseconds(20));
            foreach (var ((from, to, message), sent) in cluster.Traffic)
            {
                if (Periodic.Contains(message)) continue;
                var earlier = before.GetValueOrDefault((from, to, message));
                var (messages, bytes) = ((double)(sent.Messages - earlier.Messages) / Operations,
                    (double)(sent.Bytes - earlier.Bytes) / Operations);
                by[from] = by.GetValueOrDefault(from) + messages;
                by[to] = by.GetValueOrDefault(to) + messages;
                if (from == Clients) continue;
                var all = byRole.GetValueOrDefault(sent.From);
                byRole[sent.From] = new RoleCost(all.Sent + messages, all.Bytes + bytes);
            }
        }
        // each message has two ends
        return new OperationCost(by.Values.Sum() / 2, by.Where(b => b.Key != Clients).Max(b => b.Value), 0,
            (took / Operations).TotalMilliseconds, byRole);
    }

    private static TimeSpan Do(SimulatedCluster cluster, bool reads, int caller)
    {
        var (from, operation) = (cluster.Now, Begin(cluster, reads, caller));
        while (!operation.IsDone)
        {
            cluster.RunFor(Step);
            ThrowIfViolated(cluster);
            if (cluster.Now - from > TimeSpan.FromSeconds(10))
                throw new InvalidOperationException($"no answer in {cluster.Now - from} of virtual time");
        }
        return cluster.Now - from;
    }

    /// <summary>Starts a read or a write in a caller's session.</summary>
    internal static SimulatedOperation Begin(SimulatedCluster cluster, bool reads, int caller)
    {
        var key = ByteString.CopyFromUtf8("key");
        var operation = reads ? KvOperations.Encode(new RangeRequest { Key = key })
            : KvOperations.Encode(new PutRequest { Key = key, Value = key });
        return cluster.Give(new SimulatedOperation(operation, reads) { Caller = caller }, group: 1);
    }

    /// <exception cref="InvalidOperationException">An invariant is violated.</exception>
    internal static void ThrowIfViolated(SimulatedCluster cluster)
    {
        if (cluster.Violations.Count > 0) throw new InvalidOperationException($"{cluster.Violations[0]}");
    }
}
