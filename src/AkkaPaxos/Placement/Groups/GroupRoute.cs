using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.Placement;

/// <summary>Chooses the replica to which a node's session sends its calls for a placed group. Thread-safe.</summary>
/// <remarks>
/// Only voters of an established group are chosen, except that the placement group has to record its own establishment. The session's
/// numbering makes a call take effect once, wherever it is resent. A former member cannot decide a command or confirm a read, so a stale
/// route only costs a retry.
/// </remarks>
internal sealed class GroupRoute : IContactPoints
{
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(5);

    private readonly PlacedGroup _group;
    private readonly NodeId _self;
    private readonly Func<IActorRef> _local;
    private readonly Func<string, IActorRef> _remote;
    private readonly ITimeProvider _clock;
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, TimeSpan> _avoidedUntil = [];
    private readonly Dictionary<string, IActorRef> _replicas = []; // by address
    private NodeId[] _preferred = [];
    private GroupView _view;

    /// <param name="group">The group.</param>
    /// <param name="self">This node.</param>
    /// <param name="local">Returns this node's replica, or nobody.</param>
    /// <param name="remote">Finds the replica at an Akka address.</param>
    /// <param name="clock">The node's clock.</param>
    public GroupRoute(PlacedGroup group, NodeId self, Func<IActorRef> local, Func<string, IActorRef> remote, ITimeProvider clock)
    {
        (_group, _self, _local, _remote, _clock, _view) = (group, self, local, remote, clock, group.View);
        group.Changed += OnPlacementChanged;
        OnPlacementChanged();
    }

    /// <summary>Raised when <see cref="Current"/> may have changed for another reason than a timeout.</summary>
    public event Action? Changed;

    public bool AreSeveral => true;

    public bool RetriesRefusedReads => true;

    public IActorRef Current
    {
        get
        {
            lock (_lock) return Choose() is { } node ? ReplicaOf(node) : ActorRefs.Nobody;
        }
    }

    public void OnTimeout(IActorRef contact)
    {
        lock (_lock)
            foreach (var node in _preferred.Where(node => ReplicaOf(node).Equals(contact))) Avoid(node);
    }

    /// <summary>The connection to an Akka address was lost.</summary>
    public void OnPeerLost(string address)
    {
        lock (_lock)
        {
            var lost = Array.Find(_preferred, node => node != _self && _view.Nodes[node].Address == address);
            if (lost == NodeId.None) return;
            Avoid(lost);
        }
        Changed?.Invoke();
    }

    private void Avoid(NodeId node) => _avoidedUntil[node] = _clock.MonotonicClock + AvoidFor;

    // A voter that is moving away comes last, so that its removal interrupts no call.
    private void OnPlacementChanged()
    {
        lock (_lock)
        {
            var view = _view = _group.View;
            _preferred = view.Record is { } record && (record.Stage == GroupStage.Established || record.Name == ClusterMap.PlacementGroup)
                ? [.. record.Voters.Except(view.Excluded)
                    .OrderBy(node => (!record.Target.Contains(node), node != _self, node != record.Leader))]
                : view.IsUnmanaged ? [_self] : [];
            foreach (var node in _avoidedUntil.Keys.Except(_preferred).ToList()) _avoidedUntil.Remove(node);
            foreach (var address in _replicas.Keys.Except(_preferred.Select(node => view.Nodes.GetValueOrDefault(node)?.Address)).ToList())
                _replicas.Remove(address!);
        }
        Changed?.Invoke();
    }

    // If all are avoided, they take turns.
    private NodeId? Choose()
    {
        (NodeId? Node, TimeSpan Until) next = (null, TimeSpan.MaxValue);
        foreach (var node in _preferred)
        {
            if (node == _self && _local().IsNobody()) continue;
            if (!_avoidedUntil.TryGetValue(node, out var until) || until <= _clock.MonotonicClock) return node;
            if (until < next.Until) next = (node, until);
        }
        return next.Node;
    }

    private IActorRef ReplicaOf(NodeId node)
    {
        if (node == _self) return _local();
        var address = _view.Nodes[node].Address;
        if (!_replicas.TryGetValue(address, out var replica)) _replicas[address] = replica = _remote(address);
        return replica;
    }
}
