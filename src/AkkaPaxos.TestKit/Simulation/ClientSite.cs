using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The location of a built-in client. Without a topology, all clients and nodes are in one place.</summary>
internal sealed class ClientSite(Topology? topology, int client)
{
    public int RegionIndex { get; } = topology?.ClientRegion(client) ?? 0;

    public string Region => topology?.Regions[RegionIndex] ?? "";

    public TimeSpan RoundTrip(int node) => topology?.RoundTrip(RegionIndex, topology.NodeRegion(node)) ?? TimeSpan.Zero;
}

/// <summary>The contact points of a client in a topology. After a failover it tries the nearest one again after a while.</summary>
/// <param name="replicas">The replicas, nearest first.</param>
/// <param name="returnAfter">How long it stays with a replica that is not the nearest.</param>
/// <param name="clock">The client's clock.</param>
internal sealed class NearestContactPoints(IReadOnlyList<IActorRef> replicas, TimeSpan returnAfter, ITimeProvider clock) : IContactPoints
{
    private int _fallback;
    private TimeSpan _returnAt;

    public IActorRef Current => replicas[Index];

    public bool AreSeveral => replicas.Count > 1;

    private int Index => clock.MonotonicClock < _returnAt ? _fallback : 0;

    public void OnTimeout(IActorRef contact)
    {
        _fallback = (Index + 1) % replicas.Count;
        _returnAt = clock.MonotonicClock + returnAfter;
    }
}
