using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Tracks the peers' snapshots, to find the slots that the local acceptor may truncate (A3).</summary>
internal sealed class SnapshotCoverage(RoleContext context)
{
    private readonly SortedDictionary<NodeId, long> _peers = []; // every slot below is in that node's snapshot

    public void Add(Progress peer) => _peers[peer.From] = peer.SnapshotSlot;

    // The highest slot such that the nodes whose snapshots hold every slot below it make up a quorum of both phases, in each configuration
    // from there on. So every later quorum has one of them. The replica has to know who votes there: it does not for a slot that it has not
    // reached, nor for one from before the snapshot that it began with.
    public long Covered(long ownSnapshot, long kept, long executed)
    {
        var covering = new HashSet<NodeId>();
        foreach (var (node, saved) in _peers.Append(new(context.Self, ownSnapshot)).OrderByDescending(s => s.Value))
        {
            covering.Add(node);
            var slot = Math.Min(saved, kept);
            if (slot <= executed && context.Membership.History.IsWholeFrom(slot)
                && context.Membership.History.From(slot).All(c => c.IsKeptBy(covering))) return slot;
        }
        return 1;
    }
}
