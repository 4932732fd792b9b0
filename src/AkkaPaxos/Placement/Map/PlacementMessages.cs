using System.Collections.Immutable;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.Wire;

[assembly: Codecs<PlacementCodecs>]

namespace AkkaPaxos.Placement;

/// <summary>A member of the Akka cluster.</summary>
/// <param name="Address">Its Akka address.</param>
/// <param name="IsHost">Whether it has the role of <c>akkapaxos.placement.role</c>.</param>
/// <param name="IsReachable">Whether no member has flagged it.</param>
internal sealed record ClusterMember(string Address, bool IsHost, bool IsReachable)
{
    /// <summary>Tells its process from others at the same address.</summary>
    public long Uid { get; init; }

    /// <summary>Whether it has the roles of this node's application, and has answered that it runs no node.</summary>
    public bool LacksNode { get; init; }
}

/// <summary>Node to its agent: the members of the Akka cluster, oldest first. It is empty until the node has joined.</summary>
internal sealed record ClusterMembers(ImmutableArray<ClusterMember> All) : INodeMessage
{
    public static ClusterMembers None { get; } = new([]);

    /// <summary>Whether this node was removed from the Akka cluster, which an actor system can join only once.</summary>
    public bool IsRemoved { get; init; }
}

/// <summary>Node to its agent: the connection to an address has ended, so another process may answer there next.</summary>
internal sealed record ConnectionLost(string Address) : INodeMessage;

/// <summary>Node to its agent: an operator has run <c>akkapaxos init</c>, so a new cluster may be bootstrapped.</summary>
internal sealed record AllowBootstrap : INodeMessage;

/// <summary>Node to its agent: the process is about to stop. See <see cref="GracefulStop"/>.</summary>
internal sealed record AnnounceStop : INodeMessage;

/// <summary>Node to its agent, after the start and after it has opened more groups: those that have data on its disk.</summary>
/// <param name="Epochs">For each, the epoch of the restore or recovery that its disk belongs to; 0 if there was none.</param>
/// <param name="Scanned">The groups that it has looked for.</param>
internal sealed record StoredGroups(IReadOnlyDictionary<string, long> Epochs, IReadOnlyList<string> Scanned) : INodeMessage;

/// <summary>Node to its agent: keep a group's roles stopped, so that its disk can be read, or let them run again.</summary>
internal sealed record SuspendGroup(string Name, bool IsSuspended) : INodeMessage;

/// <summary>Node to its agent: the first map of a placement group that this node has recovered.</summary>
internal sealed record RecoveredMap(ClusterMap Map) : INodeMessage;

/// <summary>Agent to its node: see <see cref="IPlacementHost.Replace"/>.</summary>
internal sealed record ReplaceGroup(string Name, GroupRecovery Recovery) : INodeMessage;

/// <summary>Node to its agent: <see cref="IPlacementHost.Replace"/> has finished for the recovery that began at this epoch.</summary>
internal sealed record GroupReplaced(string Name, long Epoch) : INodeMessage;

/// <summary>Node to its agent: <see cref="IPlacementHost.Erase"/> has finished.</summary>
internal sealed record GroupErased(string Name) : INodeMessage;

/// <summary>Agent to agent: asks which node runs at an address. The answer is <see cref="Located"/>.</summary>
/// <param name="Cluster">That of the sender's map; 0 if it has none.</param>
/// <param name="Version">The sender wants the receiver's map if that has a higher version.</param>
internal sealed record Locate(ulong Cluster, long Version) : IPaxosMessage
{
    /// <summary>The sender. An unsupported release may leave it out.</summary>
    public Proto.Caller? Caller { get; init; }
}

/// <summary>An agent's answer to <see cref="Locate"/>.</summary>
/// <param name="Node">Its node.</param>
/// <param name="Cluster">That of its map; 0 if it has none.</param>
/// <param name="Map">Its map, if that is newer than the asker's.</param>
/// <param name="Objection">Why no cluster may be bootstrapped yet; empty if it has no objection.</param>
internal sealed record Located(NodeRecord Node, ulong Cluster, ClusterMap? Map, string Objection) : IPaxosMessage
{
    /// <summary>The state of its node.</summary>
    public Proto.Presence Presence { get; init; } = new();

    /// <summary>What its settings say about its cluster; null only if it is not <see cref="IsSupported"/>.</summary>
    public Deployment? Deployment => Presence.Deployment?.ToDeployment();

    /// <summary>Whether its release of AkkaPaxos can share a cluster with this one.</summary>
    /// <remarks>The answer of any release is evidence of an existing cluster, so the checks of P1 and P3 use all answers.</remarks>
    public bool IsSupported => ReleaseOf(ClusterMap.PlacementGroup)?.Version >= ClusterMap.MinPeerRules;

    /// <summary>The reason and the step to take; null if it <see cref="IsSupported"/>.</summary>
    public string? WhyUnsupported => IsSupported ? null
        : $"{Node.Address} runs AkkaPaxos 1.3.0 or earlier, which cannot share a cluster with this release; stop all nodes, then start all "
            + "with this release";

    /// <summary>The sets that a map takes for empty, although this node may have data of them.</summary>
    public IEnumerable<string> NewlyWrittenSets(ClusterMap map) => NewlyWrittenSets(map, Presence.Releases);

    public static IEnumerable<string> NewlyWrittenSets(ClusterMap map, IEnumerable<Proto.SetRelease> releases) => releases
        .Where(release => !release.IsUnwritten && map.Sets.GetValueOrDefault(release.Set)?.IsUnwritten == true)
        .Select(release => release.Set);

    /// <summary>The node's release of a set's state machine; null if it is unknown.</summary>
    public Release? ReleaseOf(string set) => Presence.Releases.FirstOrDefault(release => release.Set == set) is { } found
        ? new Release(found.Version, [.. found.Contracts]) : null;
}

/// <summary>Encodes the messages between agents as placement.proto defines them.</summary>
internal sealed class PlacementCodecs : ICodecs
{
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<Locate, Proto.Locate>("Locate/1",
            m => new() { Cluster = m.Cluster, Version = m.Version, Caller = m.Caller },
            p => new(p.Cluster, p.Version) { Caller = p.Caller }),
        Codec.Of<Located, Proto.Located>("Located/1",
            m => new()
            {
                Node = m.Node.ToProto(), Cluster = m.Cluster, Map = m.Map?.ToProto(), Objection = m.Objection, Presence = m.Presence,
            },
            p => new((p.Node ?? throw new FormatException("the node is missing")).ToRecord(), p.Cluster, p.Map?.ToMap(), p.Objection)
            {
                Presence = p.Presence ?? new(),
            }),
    ];
}
