using System.Text.Json.Serialization;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway;

/// <summary>
/// The response of <c>GET /status</c>: the node's <see cref="NodeStatus"/> as JSON, plus information from the gateway.
/// </summary>
/// <param name="Node">The node's ID.</param>
/// <param name="Address">The address of its actor system.</param>
/// <param name="Group">The group name.</param>
/// <param name="Roles">The roles that the node runs.</param>
/// <param name="Ballot">The highest ballot that the node knows, as <c>round.leader</c>.</param>
/// <param name="Leader">The active leader's node; 0 if none is known.</param>
/// <param name="SlotIn">The next slot for which the node's replica would propose.</param>
/// <param name="SlotOut">The lowest slot that the replica has not executed.</param>
/// <param name="Checksum">The state's checksum at <paramref name="SlotOut"/>, 16 hexadecimal digits.</param>
/// <param name="SnapshotSlot">The node's snapshot on disk covers all slots below this one.</param>
/// <param name="Peers">All members, including this node.</param>
/// <param name="Problem">Why the node cannot serve; null if it can.</param>
/// <param name="Durability">What an acknowledged write survives on this node; null if not reported.</param>
/// <param name="Links">The transport between nodes: <c>akka</c> or <c>direct</c>; null if not reported.</param>
/// <param name="Disk">
/// The node's disk ID, 16 hexadecimal digits; null if not yet known or not reported.
/// </param>
/// <param name="Configuration">The number of membership changes that led to <paramref name="Peers"/>.</param>
/// <param name="Quorums">The quorum system, in the syntax of <c>akkapaxos.quorums</c>.</param>
/// <param name="NotReady">
/// Why it is not yet safe to stop the next node, as in <c>GET /readyz</c>; null if it is safe, or not reported.
/// </param>
/// <param name="Alarms">The store's active alarms, by their etcd names; null if not reported.</param>
internal sealed record NodeReport(
    int Node,
    string Address,
    string Group,
    IReadOnlyList<RoleReport> Roles,
    string Ballot,
    int Leader,
    long SlotIn,
    long SlotOut,
    string Checksum,
    long SnapshotSlot,
    IReadOnlyList<PeerReport> Peers,
    string? Problem,
    DurabilityReport? Durability = null,
    string? Links = null,
    string? Disk = null,
    long Configuration = 0,
    string Quorums = "majority",
    string? NotReady = null,
    IReadOnlyList<string>? Alarms = null)
{
    /// <summary>The node's status in each of its other groups; null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<NodeReport>? Groups { get; init => field = value?.Select(group => group with { Memory = null }).ToList(); }

    /// <summary>The parts of the node's memory budget; null in the reports in <see cref="Groups"/>, or if not reported.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<MemoryReport>? Memory { get; init; }

    /// <summary>What needs attention although the node is serving; null if nothing does.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    /// <summary><see cref="NodeStatus.ClockSkew"/> in seconds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ClockSkewSeconds { get; init; }

    /// <summary>The group's version of the state machine; 0 if the replica does not answer, or not reported.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Version { get; init; }

    /// <summary>The highest version of the state machine that this node supports; 0 if not reported.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int SupportedVersion { get; init; }

    /// <summary>See <see cref="NodeStatus.Upgrade"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public UpgradeStatus? Upgrade { get; init; }

    /// <summary>The slot in which the state machine threw, if that has stopped the replica; otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? FailedSlot { get; init; }

    /// <summary>See <see cref="NodeStatus.Outbox"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OutboxStatus? Outbox { get; init; }

    /// <summary>Whether the placement chooses this group's members.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPlaced { get; init; }

    /// <summary>
    /// Whether the node has <c>GET /placement</c>. If all its groups are placed, the outer report describes only the node, and its
    /// <see cref="Group"/> is empty.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasPlacement { get; init; }

    /// <summary>The build that the node runs, <c>native</c> or <c>JIT</c>; null if its release does not report that.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Build { get; init; }

    /// <summary>Whether the node can serve clients at all: a node that only votes cannot.</summary>
    internal bool HasReplica => Roles.Any(r => r.Name == "replica");

    /// <summary>Whether the node is on its way to serve, and only needs time.</summary>
    internal bool IsStarting { get; init; }

    internal static NodeReport Of(NodeStatus status, PaxosSettings settings) => new(
        status.NodeId.Value,
        settings.Address,
        status.Group,
        [.. status.Roles.Select(r => new RoleReport(r.Name, r.IsRunning, r.Problem) { Class = r.Class })],
        status.Ballot.ToString(),
        status.Leader.Value,
        status.SlotIn,
        status.SlotOut,
        status.Checksum.ToString("x16"),
        status.SnapshotSlot,
        [.. status.Peers.Select(p => new PeerReport(
            p.NodeId.Value, p.Address, p.IsReachable, p.IsInCluster, p.SlotOut, p.Problem, p.IsLinked, p.Votes,
            Text(p.Disk), p.ClientUrl)
        {
            Returns = settings.Membership.Latest.Find(p.NodeId)?.Returns == true,
            SupportedVersion = p.SupportedVersion,
            Name = NameOf(p.NodeId, settings.Membership),
        })],
        status.Problem,
        new DurabilityReport(status.Durability.Word, status.Durability.Detail),
        settings.Links.Word,
        Text(status.Disk),
        status.ConfigurationVersion,
        $"{settings.Membership.Latest.Quorums}",
        status.NotReady)
    {
        Build = BuildInfo.Kind,
        IsStarting = status.IsStarting,
        Warning = status.Warning,
        ClockSkewSeconds = (long)status.ClockSkew.TotalSeconds,
        Version = status.Version,
        SupportedVersion = status.SupportedVersion,
        Upgrade = status.Upgrade,
        FailedSlot = status.FailedSlot,
        Outbox = status.Outbox,
        Memory = MemoryReport.Of(status.MemoryBudget?.Parts ?? []),
        IsPlaced = settings.Placed is not null,
    };

    /// <summary>The outer report of a node that has no group with a member list.</summary>
    internal static NodeReport WithoutGroup(PaxosNode node)
    {
        var (settings, durability) = (node.Settings, node.Storage.Stores.Durability);
        return new(settings.NodeId.Value, settings.Address, "", [], $"{Consensus.Ballot.Bottom}", 0, 0, 0, $"{0:x16}", 0, [], null,
            new DurabilityReport(durability.Word, durability.Detail), settings.Links.Word)
        {
            Build = BuildInfo.Kind,
            Memory = MemoryReport.Of(node.Memory.Parts),
            Warning = node.Memory.Warning,
        };
    }

    /// <summary>This outer report of a node, with the node's readiness.</summary>
    internal NodeReport With(NodeReadiness readiness) => WithWarning(readiness.Excuse).WithWarning(readiness.Placement?.Warning) with
    {
        HasPlacement = readiness.Placement is not null,
        NotReady = NotReady ?? readiness.NotReady,
    };

    /// <summary>This report with one more warning; unchanged if that is null.</summary>
    internal NodeReport WithWarning(string? warning) => this with { Warning = GroupProblems.Join(Warning, warning) };

    private static string? NameOf(NodeId node, Membership membership) =>
        membership.Latest.Find(node) is { } member && ShownAttributes.Of(member, membership).Name is [_, ..] name ? name : null;

    private static string? Text(DiskId disk) => disk == DiskId.None ? null : $"{disk}";
}

/// <summary>What an acknowledged write survives on a node.</summary>
/// <param name="Level"><c>full</c>, <c>relaxed</c>, <c>unverified</c> or <c>in memory</c>.</param>
/// <param name="Detail">One line that describes the durability of the journal and snapshots.</param>
internal sealed record DurabilityReport(string Level, string Detail);

/// <summary>One part of a node's memory budget, which all of its groups share.</summary>
internal sealed class MemoryReport
{
    /// <summary><c>state</c>, <c>log</c>, <c>kept_log</c>, <c>calls</c>, <c>requests</c>, <c>answers</c> or <c>results</c>.</summary>
    public required string Part { get; init; }

    /// <summary>An estimate of the bytes in use.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The bytes from which the node frees memory or refuses work.</summary>
    public long LimitBytes { get; init; }

    internal static MemoryReport[] Of(IEnumerable<(string Part, long Used, long Limit)> parts) =>
        [.. parts.Select(part => new MemoryReport { Part = part.Part, UsedBytes = part.Used, LimitBytes = part.Limit })];
}

/// <summary>A role of a node.</summary>
/// <param name="Name">Its name in the role registry.</param>
/// <param name="Running">Whether the role runs.</param>
/// <param name="Problem">Why the role last failed; null if it has not.</param>
internal sealed record RoleReport(string Name, bool Running, string? Problem)
{
    /// <summary>The class of a custom role; null if the role is built in, or not reported.</summary>
    public string? Class { get; init; }
}

/// <summary>A member, as a node sees it.</summary>
/// <param name="Node">The member's number.</param>
/// <param name="Address">The address of its actor system.</param>
/// <param name="Reachable">Whether the node received a message from the member in the last two seconds.</param>
/// <param name="InCluster">Whether Akka.Cluster's gossip lists the member as reachable.</param>
/// <param name="SlotOut">The progress last reported by the member's replica; 0 if none.</param>
/// <param name="Problem">
/// The problem last reported by the member; null if none, and for the queried node itself.
/// </param>
/// <param name="Linked">Whether messages go to the member by direct links.</param>
/// <param name="Votes">Whether the member votes and may lead; false for a learner.</param>
/// <param name="Disk">The member's disk ID in the log, 16 hexadecimal digits; null if none is recorded.</param>
/// <param name="ClientUrl">The member's last advertised client URL; null if none.</param>
internal sealed record PeerReport(
    int Node, string Address, bool Reachable, bool InCluster, long SlotOut, string? Problem = null, bool Linked = false,
    bool Votes = true, string? Disk = null, string? ClientUrl = null)
{
    /// <summary>Whether the member is a voter with a new disk, which is a learner only until it has caught up.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Returns { get; init; }

    /// <summary>The highest version of the state machine that the member supports; 0 if it has not reported one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int SupportedVersion { get; init; }

    /// <summary>The member's name, from etcd's <c>--name</c>; null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Name { get; init; }
}
