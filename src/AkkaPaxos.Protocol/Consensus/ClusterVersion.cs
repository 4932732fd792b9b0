using System.Collections.Immutable;

namespace AkkaPaxos.Consensus;

/// <summary>The protocol levels. Each includes those before it. The numbers are sent in hellos.</summary>
internal enum ProtocolVersion
{
    /// <summary>Releases b0876f8 and a534204, and any node that has not reported a version.</summary>
    Initial = 1,

    /// <summary>Release 350cb5b: stamped values and idle heartbeats.</summary>
    Stamps = 3,

    /// <summary>Release 9942fe50: node heartbeats, and the first revision of the rules of typed state machines.</summary>
    TypedRevision = 4,

    /// <summary>The second revision of those rules.</summary>
    SecondTypedRevision = 5,

    /// <summary>A node answers a heartbeat that names it as a suspect.</summary>
    PeerChecks = 6,

    /// <summary>Members have attributes and can be added as voters. A write to the store can carry the limit of its response.</summary>
    MemberAttributes = 7,

    /// <summary>The third revision of the rules of typed state machines.</summary>
    ThirdTypedRevision = 8,

    /// <summary>A node's heartbeats carry its groups' progress, and its followers need no heartbeats from a group's leader.</summary>
    NodeReports = 9,

    /// <summary>Replicas can enforce <see cref="Command.After"/>.</summary>
    CommandOrder = 10,

    /// <summary>The fourth revision of the rules of typed state machines.</summary>
    FourthTypedRevision = 11,

    /// <summary>The fifth revision of those rules.</summary>
    FifthTypedRevision = 12,

    /// <summary>Replicas can send a command back to its client (<see cref="Command.ResultLimit"/>).</summary>
    SendBack = 13,
}

/// <summary>
/// The protocol version that a group may use: the lowest that a member supports, but at least the one that its log has fixed. So new
/// features stay off during a rolling upgrade, and once the log depends on them they stay on, even if a member is unreachable.
/// </summary>
/// <remarks>Invariant: the version that the log has fixed never decreases. Any thread may call this class.</remarks>
/// <param name="membership">The group's members.</param>
internal sealed class ClusterVersion(Membership membership)
{
    /// <summary>The highest version that this release supports.</summary>
    public const ProtocolVersion OfThisRelease = ProtocolVersion.SendBack;

    private static readonly ProtocolVersion[] TypedRevisions =
    [
        ProtocolVersion.TypedRevision, ProtocolVersion.SecondTypedRevision, ProtocolVersion.ThirdTypedRevision,
        ProtocolVersion.FourthTypedRevision, ProtocolVersion.FifthTypedRevision,
    ];

    private readonly Lock _lock = new();
    private ImmutableDictionary<NodeId, ProtocolVersion> _supported = ImmutableDictionary<NodeId, ProtocolVersion>.Empty;
    private volatile ProtocolVersion _fixed = ProtocolVersion.Initial;

    /// <summary>The version that this node reports. Only a simulation of an earlier release lowers it.</summary>
    public ProtocolVersion Own { get; set; } = OfThisRelease;

    /// <summary>Whether leaders stamp the values that they propose (<see cref="Stamp"/>).</summary>
    public bool HasStamps => IsAtLeast(ProtocolVersion.Stamps);

    /// <summary>Whether a typed state machine may switch to the revised rules.</summary>
    public bool HasTypedRevision => IsAtLeast(ProtocolVersion.TypedRevision);

    /// <summary>The highest revision of those rules that a typed state machine may switch to.</summary>
    public int TypedRevision => TypedRevisions.Count(IsAtLeast);

    /// <summary>Whether the key-value store may get transactions with more than 128 operations.</summary>
    public bool HasLargeTransactions => IsAtLeast(ProtocolVersion.TypedRevision);

    /// <summary>Whether the features of <see cref="ProtocolVersion.MemberAttributes"/> may be used.</summary>
    public bool HasMemberAttributes => IsAtLeast(ProtocolVersion.MemberAttributes);

    /// <summary>Whether the log may begin to enforce the order of a session's commands.</summary>
    public bool HasCommandOrder => IsAtLeast(ProtocolVersion.CommandOrder);

    /// <summary>Whether the log may begin to send commands back.</summary>
    public bool HasSendBack => IsAtLeast(ProtocolVersion.SendBack);

    /// <summary>Whether a node, which need not be a member any more, has reported at least this version.</summary>
    public bool IsSupportedBy(NodeId node, ProtocolVersion version) =>
        Volatile.Read(ref _supported).GetValueOrDefault(node, ProtocolVersion.Initial) >= version;

    /// <summary>Records the highest version that a node supports, from its latest hello.</summary>
    public void SetSupported(NodeId node, ProtocolVersion version) =>
        ImmutableInterlocked.AddOrUpdate(ref _supported, node, version, (_, _) => version);

    /// <summary>Records that the log holds a value that only nodes of this version can execute.</summary>
    public void FixAtLeast(ProtocolVersion version)
    {
        if (_fixed >= version) return;
        lock (_lock) _fixed = _fixed > version ? _fixed : version;
    }

    private bool IsAtLeast(ProtocolVersion version) =>
        _fixed >= version || (version <= ProtocolVersion.MemberAttributes && membership.Latest.HasAttributes) || IsSupportedByAll(version);

    private bool IsSupportedByAll(ProtocolVersion version) => membership.Latest.Ids.All(id => IsSupportedBy(id, version));
}
