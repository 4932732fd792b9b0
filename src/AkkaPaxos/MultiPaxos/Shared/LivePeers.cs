using System.Collections.Concurrent;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The other nodes whose heartbeats arrive. Any thread may use it, but only the node's monitor adds and removes them.</summary>
/// <remarks>
/// A node is <em>busy</em> for a while after it has been late. Longer delays are likely then, and replacing its leaders would only add to
/// the load. So failure detectors wait longer for it, as a leader's timeout grows after a mistake in PMMC 3.
/// </remarks>
/// <param name="changed">Called when a node falls silent, comes back or has restarted.</param>
/// <param name="isMember">Whether a node is a member of any group here, as far as this node knows; null if all are.</param>
internal sealed class LivePeers(Action<NodeId> changed, Func<NodeId, bool>? isMember = null)
{
    private const int BusyForTicks = 10; // of the monitor
    private const int LateHeartbeatsIfBusy = 8; // per tick; a single group has fewer

    private readonly ConcurrentDictionary<NodeId, long> _busyUntil = [];
    private readonly ConcurrentDictionary<NodeId, int> _lateHeartbeats = []; // in this tick
    private volatile Dictionary<NodeId, int> _incarnations = []; // replaced, never changed
    private long _tick;

    public bool Contains(NodeId node) => _incarnations.ContainsKey(node);

    public bool IsStranger(NodeId node) => isMember?.Invoke(node) == false;

    public bool IsBusy(NodeId node) => Volatile.Read(ref _tick) < _busyUntil.GetValueOrDefault(node);

    public void MarkBusy(NodeId node) => _busyUntil[node] = Volatile.Read(ref _tick) + BusyForTicks;

    /// <summary>A heartbeat from one of a node's leaders has arrived late.</summary>
    public void CountLateHeartbeat(NodeId node)
    {
        if (_lateHeartbeats.AddOrUpdate(node, 1, static (_, count) => count + 1) >= LateHeartbeatsIfBusy) MarkBusy(node);
    }

    /// <summary>Counts a tick of the monitor, and returns their number.</summary>
    public long CountTick()
    {
        _lateHeartbeats.Clear();
        return Interlocked.Increment(ref _tick);
    }

    public void Add(NodeId node, int incarnation)
    {
        if (_incarnations.TryGetValue(node, out var known) && known == incarnation) return;
        _incarnations = new(_incarnations) { [node] = incarnation };
        changed(node);
    }

    public void Remove(NodeId node)
    {
        _incarnations = _incarnations.Where(peer => peer.Key != node).ToDictionary();
        _busyUntil.TryRemove(node, out _);
        changed(node);
    }
}
