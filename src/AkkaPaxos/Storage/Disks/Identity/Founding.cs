using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// Bootstraps a cluster from the empty disks of all members, or not at all. A node to which every other member reports an empty disk
/// records all members with their disks. The cluster exists once every member has recorded the same.
/// </summary>
/// <remarks>
/// A disk records only one initial configuration, so no two clusters share a disk. A disk that is lost between the steps stops the
/// bootstrap, and an operator must decide whether anything was lost with it. Two empty disks of three bootstrap nothing: they may be a
/// majority that has lost its disks.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="members">All members, as the configuration file has them.</param>
/// <param name="window">The number of slots in flight, as the file has it.</param>
/// <param name="quorums">The quorum system, as the file has it.</param>
internal sealed class Founding(NodeId self, IReadOnlyList<Member> members, long window, QuorumSystem quorums)
{
    /// <summary>The number of slots in flight that this node would bootstrap a cluster with.</summary>
    public long Window => window;

    /// <summary>The quorum system that this node would bootstrap a cluster with.</summary>
    public QuorumSystem Quorums => quorums;

    /// <summary>The next step, given this node's disk and the latest claims of the other nodes.</summary>
    /// <returns>A message to the disk; null if this node has nothing to do, or has to wait.</returns>
    public INodeMessage? Next(DiskMemory memory, IReadOnlyDictionary<NodeId, DiskClaim> claims)
    {
        if (memory is { Own: null } or { Unfit: not null } or { IsMember: true }) return null;
        if (memory.Founding is { } recorded)
            return claims.Values.Any(c => c.Stage == DiskStage.Member && recorded.Equals(c.Founding))
                || Others.All(m => HasRecorded(m.Id, recorded, claims)) ? new Found() : null;

        // Another node may have received the last empty disk's claim sooner, and its configuration is as good.
        if (claims.Values.FirstOrDefault(c => c.Stage == DiskStage.Recorded && Fits(c.Founding, memory.Own.Disk))
            is { Founding: { } offered }) return new RecordFounding(offered);
        // A member's disk proves that there is a cluster which this node belongs to, even if that member is not in the settings.
        if (claims.Values.Any(c => c.Stage == DiskStage.Member)) return null;
        if (!Others.All(m => claims.TryGetValue(m.Id, out var claim)
            && claim.Stage == DiskStage.Empty && claim.Window == window && claim.Quorums.Equals(quorums))) return null;
        return new RecordFounding(new Configuration(
            members.Select(m => m with { Disk = m.Id == self ? memory.Own.Disk : claims[m.Id].Start.Disk }),
            window: window, quorums: quorums));
    }

    /// <summary>What stops the bootstrap until an operator does something, and what to do, in one line; null if nothing does.</summary>
    public string? Conflict(DiskMemory memory, IReadOnlyDictionary<NodeId, DiskClaim> claims)
    {
        if (memory.IsMember || memory.Own is not { } own) return null;
        if (First(claims, (_, claim) => claim.Stage == DiskStage.Member && claim.Founding?.Equals(memory.Founding) != true)
            is var (cluster, member))
        {
            var known = member.Known.FirstOrDefault(k => k.Node == self)?.Start.Disk ?? member.Founding?.Find(self)?.Disk ?? DiskId.None;
            return $"its disk {own.Disk} is empty, but node {cluster} belongs to a "
                + $"cluster{(known == DiskId.None ? "" : $" in which this node is registered with disk {known}")}"
                + ": it does not vote or serve requests, because it may have lost its promises; restore the latest contents of its "
                + "data directory";
        }
        if (memory.Founding is { } recorded
            && First(claims, (node, claim) => claim.Stage != DiskStage.Unknown && !IsPartOf(recorded, node, claim)) is var (swapped, other))
            return $"bootstrap began with disk {recorded.Find(swapped)?.Disk} of node {swapped}, which now has disk "
                + $"{other.Start.Disk}: restore the original disk or, if the cluster has never served a request, empty the data "
                + "directories of all nodes";
        if (First(claims, (_, claim) => claim.Stage is DiskStage.Empty or DiskStage.Recorded && claim.Window != window)
            is var (differs, wide))
            return $"akkapaxos.window is {window}, but {wide.Window} on node {differs}: bootstrap requires the same value";
        if (First(claims, (_, claim) => claim.Stage is DiskStage.Empty or DiskStage.Recorded && !claim.Quorums.Equals(quorums))
            is var (unlike, counts))
            return $"akkapaxos.quorums is {quorums}, but {counts.Quorums} on node {unlike}: bootstrap requires the same value";
        return null;
    }

    /// <summary>Which nodes the bootstrap waits for, in one line that says what to do.</summary>
    public string Waits(IReadOnlyDictionary<NodeId, DiskClaim> claims, IReadOnlySet<NodeId> heard)
    {
        const string why = "the cluster is not bootstrapped yet, which requires all initial members";
        var missing = Others.Select(m => m.Id)
            .Where(id => !heard.Contains(id) || !claims.TryGetValue(id, out var claim) || claim.Stage == DiskStage.Unknown).ToList();
        var (s, them) = missing.Count > 1 ? ("s", "them") : ("", "it");
        return missing.Count == 0 ? why
            : $"{why}: waiting for node{s} {string.Join(", ", missing)}; "
                + $"start {them}, or if this cluster has never run, remove {them} from akkapaxos.members on every node";
    }

    private IEnumerable<Member> Others => members.Where(m => m.Id != self);

    private static (NodeId Node, DiskClaim Claim)? First(IReadOnlyDictionary<NodeId, DiskClaim> claims,
        Func<NodeId, DiskClaim, bool> isIt) =>
        claims.OrderBy(c => c.Key).Where(c => isIt(c.Key, c.Value)).Select(c => ((NodeId, DiskClaim)?)(c.Key, c.Value)).FirstOrDefault();

    private bool Fits(Configuration? founding, DiskId own) =>
        founding is { Version: 0 } && founding.Window == window && founding.Quorums.Equals(quorums) && founding.Find(self)?.Disk == own
        && founding.Members.Select(m => (m.Id, m.Address)).SequenceEqual(members.Select(m => (m.Id, m.Address)));

    private static bool HasRecorded(NodeId node, Configuration recorded, IReadOnlyDictionary<NodeId, DiskClaim> claims) =>
        claims.TryGetValue(node, out var claim)
            && claim.Stage == DiskStage.Recorded && IsPartOf(recorded, node, claim) && recorded.Equals(claim.Founding);

    private static bool IsPartOf(Configuration recorded, NodeId node, DiskClaim claim) =>
        recorded.Find(node)?.Disk == claim.Start.Disk && (claim.Founding is null || recorded.Equals(claim.Founding));
}
