using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The other nodes whose heartbeats arrive. Any thread may read it, and only the node's monitor changes it.</summary>
/// <param name="changed">Called when a node falls silent, comes back or has restarted.</param>
/// <param name="isMember">Whether a node is a member of any group here, as far as this node knows; null if all are.</param>
internal sealed class LivePeers(Action<NodeId> changed, Func<NodeId, bool>? isMember = null)
{
    private volatile Dictionary<NodeId, int> _incarnations = []; // replaced, never changed

    public bool Contains(NodeId node) => _incarnations.ContainsKey(node);

    public bool IsStranger(NodeId node) => isMember?.Invoke(node) == false;

    public void Add(NodeId node, int incarnation)
    {
        if (_incarnations.TryGetValue(node, out var known) && known == incarnation) return;
        _incarnations = new(_incarnations) { [node] = incarnation };
        changed(node);
    }

    public void Remove(NodeId node)
    {
        _incarnations = _incarnations.Where(peer => peer.Key != node).ToDictionary();
        changed(node);
    }
}
