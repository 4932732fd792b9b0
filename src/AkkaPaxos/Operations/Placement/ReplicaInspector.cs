using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;
using Proto = AkkaPaxos.Placement.Proto;

[assembly: Codecs<InspectionCodecs>]

namespace AkkaPaxos.Node;

/// <summary>To a node's <see cref="ReplicaInspector"/>. The answer is <see cref="LiveReplicas"/>.</summary>
internal sealed record GetLiveReplicas : IPaxosMessage;

/// <summary>The placed groups that run on a node.</summary>
internal sealed record LiveReplicas(IReadOnlyList<LiveReplica> All) : IPaxosMessage
{
    /// <summary>The node that answers.</summary>
    public NodeId Node { get; init; }

    /// <summary>That of its map; 0 if it is unknown.</summary>
    public ulong Cluster { get; init; }

    /// <summary>See <see cref="Placement.AgentState.Alerts"/>.</summary>
    public IReadOnlyList<string> Alerts { get; init; } = [];

    /// <summary>The free space for its data; null if it is unknown.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The memory for state that it can still take in moves.</summary>
    public long FreeMemory { get; init; }

    /// <summary>Its <see cref="Placement.ReleaseReport"/>, which the last probe of it may predate; empty if it gives none.</summary>
    public IReadOnlyList<Proto.SetRelease> Releases { get; init; } = [];
}

/// <summary>One group, as its node sees it.</summary>
/// <param name="Group">Its name.</param>
/// <param name="IsRunning">Whether the node's acceptor runs, which takes a disk that the group has acknowledged.</param>
/// <param name="Votes">Whether the node is a voter in the latest configuration that it knows.</param>
/// <param name="Leader">See <see cref="NodeStatus.Leader"/>.</param>
/// <param name="SlotOut">See <see cref="NodeStatus.SlotOut"/>.</param>
/// <param name="Problem">See <see cref="NodeStatus.Problem"/>.</param>
internal sealed record LiveReplica(string Group, bool IsRunning, bool Votes, NodeId Leader, long SlotOut, string? Problem)
{
    /// <summary>See <see cref="NodeStatus.Version"/>.</summary>
    public int Version { get; init; }

    /// <summary>Whether waiting for the other members will not make it serve: it has failed, is blocked, or has lost its disk.</summary>
    public bool IsBroken { get; init; }

    /// <summary>About the size of its state.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether that state is on disk.</summary>
    public bool HasFiles { get; init; }
}

/// <summary>Reports the live state of a node's placed groups to any node. It wakes no group.</summary>
internal sealed class ReplicaInspector(PaxosNode node) : UntypedActor
{
    public const string Name = "paxos-inspector";

    private readonly List<IActorRef> _askers = [];

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case GetLiveReplicas:
                _askers.Add(Sender);
                if (_askers.Count == 1) InspectAsync().PipeTo(Self);
                break;
            case LiveReplicas replicas:
                foreach (var asker in _askers) asker.Tell(replicas, Self);
                _askers.Clear();
                break;
            case Status.Failure: _askers.Clear(); break; // the node is stopping, and the askers time out
            default: Unhandled(message); break;
        }
    }

    /// <summary>The placed groups that run on a node, real or simulated.</summary>
    public static async Task<LiveReplica[]> ReadAsync(NodeRuntime node)
    {
        var groups = node.Groups.Where(group => group.Settings.Placed is not null);
        var all = await Task.WhenAll(groups.Select(group => group.Status())).ConfigureAwait(false);
        return Array.ConvertAll(all, status => Describe(node, status));
    }

    private async Task<LiveReplicas> InspectAsync() => new(await ReadAsync(node).ConfigureAwait(false))
    {
        Node = node.Settings.NodeId,
        Cluster = node.Placement?.State.Map?.Cluster ?? 0,
        Alerts = [.. node.Placement?.State.Alerts ?? [], .. MemoryAlarm(), .. Stall()],
        Releases = [.. node.Placement?.State.Releases() ?? []],
        FreeBytes = node.Placement?.FreeBytes,
        FreeMemory = (long)(node.Memory.State.Limit * Placement.NodeFitness.MaxFillForRepair) - node.Memory.State.Used,
    };

    private IEnumerable<string> MemoryAlarm() =>
        node.Memory is { StateLevel: >= StateLevel.Full, Warning: { } full } ? [$"node {node.Settings.NodeId}: {full}"] : [];

    // A load balancer sends operators only to the ready nodes.
    private IEnumerable<string> Stall() =>
        node.Placement?.State.WhyReleaseStalls is { } why ? [$"node {node.Settings.NodeId} is not ready: {why}"] : [];

    private static LiveReplica Describe(NodeRuntime node, NodeStatus status)
    {
        var own = status.Peers.FirstOrDefault(peer => peer.NodeId == status.NodeId);
        var isRunning = status.Roles.Any(role => role is { Name: "acceptor", IsRunning: true });
        return new(status.Group, isRunning, own?.Votes == true, status.Leader, status.SlotOut, status.Problem)
        {
            Version = status.Version,
            Bytes = node[status.Group].StateBytes,
            HasFiles = node[status.Group].Memory.HasFiles,
            IsBroken = status.IsBlocked || node[status.Group].Settings.Placed!.Condition?.Fault.Length > 0
                || (!isRunning && status.Disk != DiskId.None && status.Disk != own?.Disk),
        };
    }
}

/// <summary>Encodes the messages of a <see cref="ReplicaInspector"/> as inspection.proto defines them.</summary>
internal sealed class InspectionCodecs : ICodecs
{
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<GetLiveReplicas, Proto.GetLiveReplicas>("GetLiveReplicas/1", _ => new(), _ => new()),
        Codec.Of<LiveReplicas, Proto.LiveReplicas>("LiveReplicas/1", ToProto, p => new(p.Replicas.Select(ToReplica).ToArray())
        {
            Node = new(p.Node),
            Cluster = p.Cluster,
            Alerts = p.Alerts.ToArray(),
            FreeBytes = p.HasFreeBytes ? p.FreeBytes : null,
            FreeMemory = p.FreeMemory,
            Releases = p.Releases.ToArray(),
        }),
    ];

    private static Proto.LiveReplicas ToProto(LiveReplicas m)
    {
        var encoded = new Proto.LiveReplicas
        {
            Replicas = { m.All.Select(ToProto) },
            Node = m.Node.Value,
            Cluster = m.Cluster,
            Alerts = { m.Alerts },
            FreeMemory = m.FreeMemory,
            Releases = { m.Releases },
        };
        if (m.FreeBytes is { } free) encoded.FreeBytes = free;
        return encoded;
    }

    private static Proto.LiveReplica ToProto(LiveReplica m) => new()
    {
        Group = m.Group,
        IsRunning = m.IsRunning,
        Votes = m.Votes,
        Leader = m.Leader.Value,
        SlotOut = m.SlotOut,
        Problem = m.Problem ?? "",
        Version = m.Version,
        IsBroken = m.IsBroken,
        Bytes = m.Bytes,
        HasFiles = m.HasFiles,
    };

    private static LiveReplica ToReplica(Proto.LiveReplica p) =>
        new(p.Group, p.IsRunning, p.Votes, new(p.Leader), p.SlotOut, p.Problem.Length > 0 ? p.Problem : null)
        {
            Version = p.Version,
            IsBroken = p.IsBroken,
            Bytes = p.Bytes,
            HasFiles = p.HasFiles,
        };
}
