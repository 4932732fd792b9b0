using System.Globalization;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The path of a message between two regions.</summary>
/// <param name="Link">Its ends. Messages on one link stay in order, so each region's clients have links of their own.</param>
/// <param name="OneWay">Half the round trip.</param>
/// <param name="Jitter">The share by which the delay varies.</param>
internal readonly record struct Route((string From, string To) Link, TimeSpan OneWay, double Jitter)
{
    /// <summary>The delay for a random number from 0 to 1.</summary>
    public TimeSpan Delay(double random) => OneWay * (1 + Jitter * (2 * random - 1));
}

/// <summary>Routes simulated messages by a <see cref="Topology"/>. All clients share one simulated node, whatever their region.</summary>
internal sealed class WideAreaNetwork(Topology topology, double jitter, string clientNode)
{
    public Route RouteOf(Frame frame)
    {
        var (from, to) = (EndOf(frame.From.Name, frame.FromRole), EndOf(frame.To, frame.ToRole));
        return new Route((from.Name, to.Name), topology.RoundTrip(from.Region, to.Region) / 2, jitter);
    }

    // The built-in clients are c1, g2.c1 and so on. A test's own operations and the operator's come from the region of c1.
    private (string Name, int Region) EndOf(string node, string role)
    {
        if (node != clientNode) return (node, topology.NodeRegion(int.Parse(node.AsSpan(1), CultureInfo.InvariantCulture)));
        role = role.Split('/')[0]; // a session is its client's child
        var isClient = int.TryParse(role.AsSpan(role.LastIndexOf('c') + 1), CultureInfo.InvariantCulture, out var client);
        var region = topology.ClientRegion(isClient ? client : 1);
        return ($"{node} in {topology.Regions[region]}", region);
    }
}
