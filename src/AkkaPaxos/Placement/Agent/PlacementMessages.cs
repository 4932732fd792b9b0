using System.Collections.Immutable;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.Wire;

[assembly: Codecs<PlacementCodecs>]

namespace AkkaPaxos.Placement;

/// <summary>A member of the Akka cluster.</summary>
/// <param name="Address">Its Akka address.</param>
/// <param name="IsHost">Whether it has the role of <c>akkapaxos.placement.role</c>.</param>
/// <param name="IsReachable">Whether no member has flagged it.</param>
internal sealed record ClusterMember(string Address, bool IsHost, bool IsReachable);

/// <summary>Node to its agent: the members of the Akka cluster, oldest first. It is empty until the node has joined.</summary>
internal sealed record ClusterMembers(ImmutableArray<ClusterMember> All) : INodeMessage
{
    public static ClusterMembers None { get; } = new([]);
}

/// <summary>Node to its agent, once after the start: the placed groups that have data on its disk.</summary>
internal sealed record StoredGroups(IReadOnlyList<string> Names) : INodeMessage;

/// <summary>Node to its agent: <see cref="IPlacementHost.Erase"/> has finished.</summary>
internal sealed record GroupErased(string Name) : INodeMessage;

/// <summary>Agent to agent, while the sender cannot reach the placement group. The answer is <see cref="Located"/>.</summary>
/// <param name="Cluster">That of the sender's map; 0 if it has none.</param>
/// <param name="Version">That of the sender's map.</param>
internal sealed record Locate(ulong Cluster, long Version) : IPaxosMessage;

/// <summary>An agent's answer to <see cref="Locate"/>.</summary>
/// <param name="Node">Its node.</param>
/// <param name="Cluster">That of its map; 0 if it has none.</param>
/// <param name="Map">Its map, if that is newer than the asker's.</param>
/// <param name="Objection">Why no cluster may be bootstrapped yet; empty if it has no objection.</param>
internal sealed record Located(NodeRecord Node, ulong Cluster, ClusterMap? Map, string Objection) : IPaxosMessage;

/// <summary>Encodes the messages between agents as placement.proto defines them.</summary>
internal sealed class PlacementCodecs : ICodecs
{
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<Locate, Proto.Locate>("Locate/1",
            m => new() { Cluster = m.Cluster, Version = m.Version }, p => new(p.Cluster, p.Version)),
        Codec.Of<Located, Proto.Located>("Located/1",
            m => new() { Node = m.Node.ToProto(), Cluster = m.Cluster, Map = m.Map?.ToProto(), Objection = m.Objection },
            p => new((p.Node ?? throw new FormatException("the node is missing")).ToRecord(), p.Cluster, p.Map?.ToMap(), p.Objection)),
    ];
}
