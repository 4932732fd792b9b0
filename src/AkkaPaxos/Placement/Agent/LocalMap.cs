using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>The placement group's answer to a read of a <see cref="LocalMap"/>.</summary>
/// <param name="Result">Null if the read has failed.</param>
/// <param name="QuiescentSlot">See <see cref="AgentContext.QuiescentSlot"/>, from before the read.</param>
/// <param name="FollowsStop">Whether the node had announced its stop before the read.</param>
/// <param name="IsComplete">Whether it has all groups, and not only those that have changed.</param>
internal sealed record MapRead(ReadOnlyMemory<byte>? Result, long? QuiescentSlot, bool FollowsStop, bool IsComplete) : INodeMessage;

/// <summary>A node's copy of the <see cref="ClusterMap"/>. It reads the map from the placement group, and saves it.</summary>
/// <remarks>A saved map proves that the node's data belongs to the cluster, so it is saved only once the node is accepted.</remarks>
internal sealed class LocalMap(AgentContext context, Arrival arrival, ITimeProvider clock, ILoggingAdapter log)
{
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxReadInterval = TimeSpan.FromSeconds(10); // a node may have missed its removal from the group

    private TimeSpan? _currentAt;
    private (long? QuiescentSlot, TimeSpan At) _lastRead;
    private TimeSpan? _movedAt; // since when the map has had this node at another address
    private bool _isReading;
    private bool _isFromGroup; // a map from the disk or from a peer lacks the fields that the release which encoded it did not know

    /// <summary>The latest map; null if the node has none.</summary>
    public ClusterMap? Map { get; private set; }

    /// <summary>The map on the node's disk; null if there is none.</summary>
    public ClusterMap? Saved { get; private set; }

    /// <summary>Null unless the last attempt to save the map has failed.</summary>
    public string? WhyNotSaved { get; private set; }

    /// <summary>The version at this process's first linearizable read; null before that.</summary>
    public long? ConfirmedVersion { get; private set; }

    public bool HasReadSinceStop { get; private set; }

    /// <summary>This node, with the names of its <see cref="Sets"/>.</summary>
    public NodeRecord Self { get; private set; } = context.Self;

    /// <summary>The placed groups that this node knows. The map may add or remove some.</summary>
    public IReadOnlyList<PlacedGroup> Groups { get; private set; } = context.Groups;

    /// <summary>The sets of those groups.</summary>
    public IReadOnlyList<GroupSet> Sets { get; private set; } = [.. context.Groups.Select(group => group.Set).DistinctBy(set => set.Name)];

    public DefaultCount Counts { get; } = new(context);

    /// <inheritdoc cref="AgentState.IsCurrent"/>
    public bool IsCurrent => Now - _currentAt < StaleAfter;

    /// <inheritdoc cref="AgentState.IsMaster"/>
    public bool IsMaster => IsCurrent && Map?.Groups[ClusterMap.PlacementGroup].Leader == Self.Id;

    /// <summary>A copy of a running node's directory must not take over, so a node at a new address first probes its old one.</summary>
    public bool IsVerifyingMove => Now - _movedAt < BootstrapGuard.ListenTime;

    public bool OwnsId => Saved?.Nodes.ContainsKey(Self.Id) == true && !IsVerifyingMove;

    private TimeSpan Now => clock.MonotonicClock;

    // An idle replica learns every decision, and is not idle once it has lost its leader. So polling would only repeat the last answer.
    private bool IsUnchanged =>
        _isFromGroup && _lastRead.QuiescentSlot is { } slot && slot == context.QuiescentSlot() && Now - _lastRead.At < MaxReadInterval;

    /// <summary>Whether the map has a node at another address.</summary>
    public bool HasMoved(NodeRecord node) => Map?.Nodes.GetValueOrDefault(node.Id) is { } known && known.Address != node.Address;

    /// <summary>Whether an answer shows that this node has moved, while another process still has its id at the recorded address.</summary>
    public bool IsOriginalOfThisNode(Located other) => _movedAt is not null && other.Cluster == Map!.Cluster && other.Node.Id == Self.Id
        && !HasMoved(other.Node) && other.Node.Address != Self.Address;

    public void Load() => Saved = context.Host.Load();

    /// <summary>Keeps the map current, by a read unless nothing can have changed.</summary>
    public void Poll(bool isStopping, IActorRef agent)
    {
        if (IsUnchanged && !isStopping) _currentAt = Now;
        else StartRead(isStopping, agent);
    }

    /// <summary>The agent gets a <see cref="MapRead"/>, unless a read is in flight or there is no placement group to ask.</summary>
    public void StartRead(bool isStopping, IActorRef agent)
    {
        // If every node has lost its saved map, those that store the placement group still find it.
        if (_isReading || (Map is null && context.Held.Stored?.Contains(ClusterMap.PlacementGroup) != true)) return;
        _isReading = true;
        var slot = context.QuiescentSlot();
        var since = _isFromGroup ? Map!.Version : -1;
        context.Session.Send(new Proto.Read { Since = since }.ToByteArray(), CallKind.Read,
            result => agent.Tell(new MapRead(result, slot, isStopping, IsComplete: since < 0), ActorRefs.NoSender));
    }

    /// <returns>The map to learn, if the read has a newer one; and whether this is the first read since the start or the stop.</returns>
    public (ClusterMap? Newer, bool IsFirst) OnRead(MapRead read)
    {
        _isReading = false;
        if (read.Result is not { } result || Proto.Map.Parser.ParseFrom(result.Span) is not { Cluster: not 0 } changes) return default;
        if (Map is not null && changes.Cluster != Map.Cluster) return default;
        _currentAt = Now;
        _lastRead = (read.QuiescentSlot, Now);
        var isFirst = ConfirmedVersion is null || (read.FollowsStop && !HasReadSinceStop);
        HasReadSinceStop |= read.FollowsStop;
        ConfirmedVersion ??= changes.Version;
        var isNewer = Map is null || changes.Version > Map.Version || (read.IsComplete && changes.Version == Map.Version);
        _isFromGroup |= read.IsComplete && isNewer;
        return (isNewer ? (Map ?? ClusterMap.Empty).Merge(changes.ToMap()) : null, isFirst);
    }

    /// <summary>The next map comes from another node, so the next read is complete.</summary>
    public void OnOffered() => _isFromGroup = false;

    /// <summary>Why this node's sets do not fit a map; null if they do.</summary>
    /// <remarks>The map may predate a change of the replicas, so only the registration checks those.</remarks>
    public string? WhyIncompatible(ClusterMap map) => Sets
        .Select(own => map.Sets.TryGetValue(own.Name, out var agreed) ? agreed.DifferenceOf(own with { Replicas = agreed.Replicas }) : null)
        .FirstOrDefault(difference => difference is not null);

    /// <summary>Takes a newer map, and opens the groups that it adds.</summary>
    public void Learn(ClusterMap map, IActorRef agent)
    {
        Map = map;
        FollowLayouts(agent);
        if (Saved is null || !HasMoved(Self)) _movedAt = null;
        else if (_movedAt is null)
        {
            _movedAt = Now;
            log.Info("node {0} has moved from {1} to {2}", Self.Id, map.Nodes[Self.Id].Address, Self.Address);
        }
    }

    /// <summary>Opens the groups of the map. A set that the map lacks gets those of the restore, or else of <see cref="Counts"/>.</summary>
    public void FollowLayouts(IActorRef agent)
    {
        var restored = Map is null ? context.Origin?.Lineage : Map.Lineage;
        Counts.Learn(Sets, Map, restored);
        var known = new Proto.Lineage { Layouts = { restored?.Layouts ?? [], Counts.Layouts } };
        if (context.Host.FollowLayouts((Map ?? ClusterMap.Empty) with { Lineage = known }, agent) is not { } groups) return;
        Groups = groups;
        Sets = [.. Sets.UnionBy(groups.Select(group => group.Set), set => set.Name)];
        Self = Self with { Sets = [.. Sets.Select(set => set.Name)] };
        context.Held.OnGroupsChanged(groups);
    }

    /// <summary>Saves the map, if it is new and the cluster has accepted this node.</summary>
    /// <param name="isRegistered">Whether this process has registered.</param>
    public void Save(bool isRegistered)
    {
        if (Map is null || ReferenceEquals(Map, Saved) || Map.Nodes.GetValueOrDefault(Self.Id) is not { } own) return;
        var isAccepted = own.IsRegistered && (isRegistered || Saved is not null);
        if ((HasMoved(Self) && !OwnsId) || !(isAccepted || Map.Groups[ClusterMap.PlacementGroup].HasMember(Self.Id))) return;
        try
        {
            arrival.Record();
            context.Host.Save(Map);
            Saved = Map;
            WhyNotSaved = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            WhyNotSaved = $"the placement cannot be saved, so this node starts and deletes no group: {e.OneLine()}";
        }
    }
}
