namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The location of a built-in client. Without a topology, all clients and nodes are in one place.</summary>
internal sealed class ClientSite(Topology? topology, int client)
{
    public int RegionIndex { get; } = topology?.ClientRegion(client) ?? 0;

    public string Region => topology?.Regions[RegionIndex] ?? "";

    public TimeSpan RoundTrip(int node) => topology?.RoundTrip(RegionIndex, topology.NodeRegion(node)) ?? TimeSpan.Zero;
}
