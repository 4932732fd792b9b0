using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A node's identity and the members that it knows. It sends this to them at its start and periodically.</summary>
/// <param name="From">The node's number.</param>
/// <param name="Address">Its address.</param>
/// <param name="Members">The members that it knows, by number.</param>
/// <param name="Problem">Its problem, in one line; empty if it has none.</param>
/// <param name="Disk">The state of its disk, which every node reports.</param>
/// <param name="ClientUrl">Where it serves clients; empty if not reported.</param>
internal sealed record Hello(NodeId From, string Address, IReadOnlyList<Member> Members, string Problem,
    DiskClaim? Disk = null, string ClientUrl = "") : IPaxosMessage
{
    /// <summary>Its <see cref="ClusterVersion"/>; 0 if it reports none.</summary>
    internal int Version { get; init; } = ClusterVersion.Current;

    /// <summary>Its priority as a leader.</summary>
    public int LeaderPriority { get; init; } = 1;

    /// <summary>The name of its state machine's class; empty if not reported.</summary>
    public string StateMachine { get; init; } = "";

    /// <summary>The client URLs of the members that it does not reach.</summary>
    internal IReadOnlyList<PeerClientUrl> AbsentClientUrls { get; init; } = [];

    /// <summary>Its release of the state machine; null if it reports none.</summary>
    internal Release? Release { get; init; }

    /// <summary>Which operations it has executed or left out; null if its release cannot skip any.</summary>
    internal SkipReport? Skips { get; init; }

    /// <summary>Its clock and globalization mode; null if it reports none.</summary>
    internal MachineReport? Machine { get; init; }

    /// <summary>Whether it was sent in reply to another hello, so that it needs no reply itself.</summary>
    internal bool IsReply { get; init; }
}

/// <summary>Answers a <see cref="Hello"/> whose sender is not the node that the configuration has under that number.</summary>
/// <param name="From">The node that refuses.</param>
/// <param name="Reason">The reason, in one line.</param>
internal sealed record Refused(NodeId From, string Reason) : IPaxosMessage;

/// <summary>Asks the node for its <see cref="DiskMemory"/>. It replies once the disk has been read.</summary>
internal sealed record GetDisk : INodeMessage;

/// <summary>Asks the handshake actor which nodes are reachable; answered with <see cref="Seen"/>.</summary>
internal sealed record GetSeen : INodeMessage;

/// <summary>The nodes that are reachable, this one among them.</summary>
/// <param name="Nodes">The nodes.</param>
/// <param name="Problems">The problems that other nodes report.</param>
/// <param name="ClientUrls">Where nodes serve clients, as last reported, even if they are unreachable now.</param>
internal sealed record Seen(IReadOnlyList<NodeId> Nodes, IReadOnlyDictionary<NodeId, string> Problems,
    IReadOnlyDictionary<NodeId, string> ClientUrls) : INodeMessage
{
    /// <inheritdoc cref="DiskStanding.Memory"/>
    public DiskMemory? Disk { get; init; }

    /// <inheritdoc cref="DiskStanding.Bootstrapping"/>
    public IReadOnlyList<NodeId>? Bootstrapping { get; init; }

    /// <inheritdoc cref="DiskStanding.KnowsCluster"/>
    public bool KnowsCluster { get; init; }
}

/// <summary>To the handshake actor: what to report to the other members.</summary>
/// <param name="Text">The node's problem, in one line; null if it has none.</param>
/// <param name="IsDiskSound">Whether the node has read all that its roles need from its disk.</param>
/// <param name="ClientUrl">Where the node serves clients; empty if unknown.</param>
internal sealed record OwnProblem(string? Text, bool IsDiskSound, string ClientUrl = "") : INodeMessage;
