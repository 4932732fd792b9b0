using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>
/// Remembers the latest start of each member's disk, and which nodes have that start on record. A node takes part once a majority, itself
/// among it, has its own start on record. Should an older copy of its disk come back, some node of any majority knows better.
/// </summary>
/// <remarks>
/// With other quorum systems the nodes of a quorum of each phase must have it, as any two such sets meet. Nodes pass on what they know, so
/// a node that reaches a single other one is acknowledged via that one.
/// </remarks>
internal sealed class KnownStarts(NodeId self, Membership membership)
{
    private readonly SortedDictionary<NodeId, (DiskStart Start, SortedSet<NodeId> By)> _known = [];
    private DiskMemory _memory = DiskMemory.Empty;

    /// <summary>Why other nodes know that this disk has forgotten something; null if none of them does.</summary>
    public string? Refuted { get; private set; }

    /// <summary>The restores that are on disk, or on their way there: two histories must not both be accepted during a write.</summary>
    public RestoreIds Restores { get; private set; } = RestoreIds.None;

    /// <summary>The latest starts that this node has on disk.</summary>
    public IReadOnlyList<KnownStart> Known => [.. _known.Select(k => new KnownStart(k.Key, k.Value.Start, [.. k.Value.By]))];

    /// <summary>The nodes that have this node's start on disk.</summary>
    public IReadOnlySet<NodeId> OfSelf => _known.TryGetValue(self, out var own) ? own.By : new SortedSet<NodeId>();

    /// <summary>Takes what this node's disk has on record.</summary>
    public void Remember(DiskMemory memory)
    {
        _memory = memory;
        Restores = memory.Restores.With(Restores);
        if (memory.Own is { } own) Keep(self, own);
        foreach (var (node, start) in memory.Peers) Keep(node, start);
    }

    /// <summary>Records the claim of a member of the same cluster.</summary>
    /// <returns>The starts that are news, for this disk to record.</returns>
    public IReadOnlyList<RecordPeer> Heard(NodeId from, DiskClaim claim)
    {
        var news = new List<RecordPeer>();
        Restores = Restores.With(claim.Restores);
        var sender = new RecordPeer(from, claim.Start) { Restores = Restores };
        if (_memory.IsNews(sender)) news.Add(sender);
        Compare(from, claim);
        foreach (var known in claim.Known)
        {
            if (_known.TryGetValue(known.Node, out var same) && same.Start == known.Start) same.By.UnionWith(known.By);
            else if (known.Node != self && known.Node != from && membership.Latest.Find(known.Node) is not null
                && _memory.IsNews(known.Node, known.Start)) news.Add(new RecordPeer(known.Node, known.Start));
        }
        return news;
    }

    /// <summary>
    /// Checks whether another member remembers a later start of this disk, or another disk of this node. A copy from before the bootstrap
    /// reports that it is empty, and is compared too.
    /// </summary>
    public void Compare(NodeId from, DiskClaim claim)
    {
        if (_memory.Own is not { } own
            || claim.Known.FirstOrDefault(k => k.Node == self)?.Start is not { } known || !own.IsRefutedBy(known)) return;
        if (known.Disk == own.Disk)
        {
            Refuted ??= $"its start counter is {own.Number}, but node {from} saw {known.Number} in an earlier run: its data directory "
                + "is an older copy that lacks its later promises";
        }
        else if (_memory.IsMember && !IsNew(own.Disk))
            Refuted ??= $"its disk is {own.Disk}, but node {from} has it registered with disk {known.Disk}";
    }

    // This disk has taken the place of an earlier one, and the log has not admitted it yet or knows no later one. The same holds for a node
    // that has been removed since.
    private bool IsNew(DiskId own) =>
        _memory.IsJoined && (membership.History.FindLast(self)?.Disk == own
            || membership.History.Entries.All(e => e.Configuration.Find(self)?.Disk != own));

    private void Keep(NodeId node, DiskStart start)
    {
        if (!_known.TryGetValue(node, out var known) || known.Start != start) _known[node] = (start, [self]);
    }
}
