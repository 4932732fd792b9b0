using System.Collections.Concurrent;
using Akka.Actor;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit;

/// <summary>A peer directory of probes, which replace the roles that are not under test. <see cref="Put"/> installs a real actor.</summary>
public sealed class ProbeDirectory : IPeerDirectory
{
    private readonly Dictionary<(string Role, NodeId Node), TestProbe> _probes = [];
    private readonly ConcurrentDictionary<(string Role, NodeId Node), IActorRef> _actors = []; // roles read it while a test may Put

    /// <summary>Probes for the roles of each of <paramref name="nodes"/>.</summary>
    public ProbeDirectory(TestKitBase kit, IEnumerable<NodeId> nodes)
    {
        foreach (var node in nodes)
            foreach (var role in (string[])["acceptor", "leader", "snapshotter", "replica", "fetcher"])
                _actors[(role, node)] = (_probes[(role, node)] = kit.CreateTestProbe($"{role}-{node}")).Ref;
    }

    /// <summary>The probe for a node's acceptor.</summary>
    public TestProbe AcceptorProbe(int node) => _probes[("acceptor", new NodeId(node))];

    /// <summary>The probe for a node's leader.</summary>
    public TestProbe LeaderProbe(int node) => _probes[("leader", new NodeId(node))];

    /// <summary>The probe for a node's replica.</summary>
    public TestProbe ReplicaProbe(int node) => _probes[("replica", new NodeId(node))];

    /// <summary>The probe for a node's snapshotter.</summary>
    public TestProbe SnapshotterProbe(int node) => _probes[("snapshotter", new NodeId(node))];

    /// <summary>The probe for a node's fetcher.</summary>
    public TestProbe FetcherProbe(int node) => _probes[("fetcher", new NodeId(node))];

    /// <summary>Replaces a probe with <paramref name="actor"/>.</summary>
    public void Put(string role, int node, IActorRef actor) => _actors[(role, new NodeId(node))] = actor;

    /// <inheritdoc/>
    public IActorRef Acceptor(NodeId node) => Find("acceptor", node);

    /// <inheritdoc/>
    public IActorRef Leader(NodeId node) => Find("leader", node);

    /// <inheritdoc/>
    public IActorRef Replica(NodeId node) => Find("replica", node);

    /// <inheritdoc/>
    public IActorRef Snapshotter(NodeId node) => Find("snapshotter", node);

    /// <inheritdoc/>
    public IActorRef Fetcher(NodeId node) => Find("fetcher", node);

    private IActorRef Find(string role, NodeId node) => _actors.GetValueOrDefault((role, node), ActorRefs.Nobody);
}

/// <summary>Probe helpers for role tests.</summary>
public static class ProbeExtensions
{
    /// <summary>Returns the received messages of one type, and discards the others.</summary>
    public static List<T> FishAll<T>(this TestProbe probe)
    {
        var found = new List<T>();
        while (probe.HasMessages)
            if (probe.ReceiveOne(TimeSpan.Zero) is T message)
                found.Add(message);
        return found;
    }
}
