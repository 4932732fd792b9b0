using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using static AkkaPaxos.TestKit.Simulation.ClusterObserver;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Tracks the nodes' disks and snapshots: which may vote (M2), and which ones a fault may take from the group.</summary>
internal sealed class NodeDisks(ClusterObserver observer, Configuration founding, bool hasHandshakes)
{
    private readonly SortedDictionary<string, long> _snapshots = new(StringComparer.Ordinal); // on disk, of all slots below
    // The same, including disks that were lost later, because a cluster tolerates that.
    private readonly SortedDictionary<string, long> _saved = new(StringComparer.Ordinal);
    private readonly HashSet<NodeId> _everMembers = [.. founding.Ids];

    private ChosenLog Log => observer.Log;

    private Configuration Members => observer.Members;

    public void OnMembersChanged() => _everMembers.UnionWith(Members.Ids);

    public void OnDiskRecord(string node, object record) => _disks[node] = MemoryOf(node).With(record);

    // ---- snapshots ----

    public void OnSnapshot(string node, SavedSnapshot snapshot)
    {
        // The latest record counts, even if it takes back an earlier one whose write was reported as failed.
        _snapshots[node] = snapshot.SlotOut;
        _saved[node] = Math.Max(_saved.GetValueOrDefault(node), snapshot.SlotOut);
    }

    /// <summary>The slot of the latest snapshot on a node's disk; 1 if it has none.</summary>
    public long SnapshotSlotOf(string node) => _snapshots.GetValueOrDefault(node, 1);

    /// <summary>The nodes that have ever saved a snapshot of all slots below one.</summary>
    public HashSet<NodeId> HaveSaved(long slot) => HaveBelow(_saved, slot);

    /// <summary>Whether those nodes include a quorum of each configuration that may still need the snapshot.</summary>
    public bool HasQuorumSaved(long slot) => Log.History.Between(slot, slot + founding.Window - 1).All(c => c.IsKeptBy(HaveSaved(slot)));

    public string DescribeSnapshots() => string.Join(", ", _saved.Select(saved => $"{saved.Key} has below {saved.Value}"));

    private static HashSet<NodeId> HaveBelow(SortedDictionary<string, long> snapshots, long slot) =>
        [.. snapshots.Where(s => s.Value >= slot).Select(s => IdOf(s.Key))];

    // ---- which disks the group needs ----

    /// <summary>Whether an open slot still needs the quorums of a configuration before <see cref="Members"/>.</summary>
    public bool AreQuorumsChanging => Log.Below < Log.History.QuorumsFrom;

    /// <summary>
    /// Whether a node was a member and is needed no more. The configuration without it governs all slots that are still open, and a quorum
    /// has on disk that configuration and all that was chosen before.
    /// </summary>
    public bool IsGone(string node) => !observer.IsMember(node) && observer.Acceptors.HasRun(node) && IsLatestSelfSufficient;

    /// <summary>Whether a quorum of some configuration since a node's removal has saved everything that earlier voters decided.</summary>
    public bool IsDispensable(string node) => Log.History.Entries.Reverse().TakeWhile(e => e.Configuration.Find(IdOf(node)) is null)
        .Any(e => e.QuorumsFrom == 1 || e.Configuration.IsKeptBy(HaveBelow(_saved, e.QuorumsFrom)));

    private bool IsLatestSelfSufficient =>
        (!hasHandshakes || Members.IsKeptBy(
            Members.Ids.Where(id => MemoryOf($"n{id}").Configurations?.Latest.Version >= Members.Version).ToHashSet()))
        && Log.Below >= Log.History.LatestFrom && Members.IsKeptBy(HaveBelow(_snapshots, Log.History.QuorumsFrom));

    /// <summary>Whether the group can do without a node's disk, be the node a member, a former member or neither.</summary>
    public bool ToleratesLoss(string node) =>
        observer.IsMember(node) ? MayLoseDisk(node) : !_everMembers.Contains(IdOf(node)) || IsLatestSelfSufficient;

    /// <summary>
    /// Whether a cluster can bear that a node loses its disk. All other voters must have theirs and be enough for a quorum, and a majority
    /// must have on disk what was decided before they voted.
    /// </summary>
    private bool MayLoseDisk(string node) =>
        (!hasHandshakes || HaveMet) && Members.IsKeptBy(Members.Voters.Where(v => v != IdOf(node)).ToHashSet())
            && Members.Members.Where(m => m.Votes || m.Id == IdOf(node)).All(m => m.Disk == observer.DiskOf($"n{m.Id}"))
        && Log.Below >= Log.History.LatestFrom
        // The initial voters need no snapshot. Waiting for one in an idle group would keep the other groups from ever losing a disk.
        && ((observer.Beside is not null && Log.History.QuorumsFrom == 1)
            || Members.IsKeptBy(HaveBelow(_snapshots, Log.History.QuorumsFrom)));

    /// <summary>
    /// Whether enough voters have the disks that the log knows, in their latest state. Where they do not, a member was removed while
    /// another one's disk was lost, and nothing can be done about it (M2).
    /// </summary>
    public bool CanDecide =>
        Members.IsKeptBy(ChosenLog.Counted(Members,
            Members.Voters.Where(v => !IsRolledBack($"n{v}")).Select(v => (v, observer.DiskOf($"n{v}")))));

    /// <summary>
    /// Whether every member's disk is the one that the log knows, and every member that had lost its disk votes again. One whose place
    /// another node has taken need not, where the quorums have no room for one more voter.
    /// </summary>
    public bool IsWhole =>
        Members.Members.All(m => (!m.Returns || Members.Quorums.Against([.. Members.Voters.Append(m.Id).Order()]) is not null)
            && m.Disk == observer.DiskOf($"n{m.Id}"));

    // ---- disks that are put back as they were ----

    // The records that the disks have of themselves, where nodes are introduced.
    private readonly SortedDictionary<string, DiskMemory> _disks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _rolledBack = new(StringComparer.Ordinal);
    private readonly HashSet<string> _failedOver = [];

    /// <summary>The record that a node's disk has of itself and of the other nodes.</summary>
    public DiskMemory MemoryOf(string node) => _disks.GetValueOrDefault(node, DiskMemory.Empty);

    // Only one disk goes wrong at a time, and only once each member has heard of all others. An older copy is found out only where every
    // majority has a member that knows better.
    private bool HaveMet => _rolledBack.Count + _failedOver.Count == 0
        && Members.Ids.All(id => MemoryOf($"n{id}") is { IsMember: true, Own: { } own }
            && Members.Ids.All(other => other == id || MemoryOf($"n{other}").Peers.GetValueOrDefault(id) == own));

    /// <summary>A node's disk has been replaced by an older copy of it.</summary>
    public void RolledBack(string node, DiskMemory memory)
    {
        _disks[node] = memory;
        _rolledBack.Add(node);
        _snapshots.Remove(node);
    }

    /// <summary>A node's database has lost its latest commits. Roles that are running still remember them, and so may vote.</summary>
    public void FailedOver(string node)
    {
        _failedOver.Add(node);
        _snapshots.Remove(node);
    }

    /// <summary>Whether a node's disk is an older copy.</summary>
    public bool IsRolledBack(string node) => _rolledBack.Contains(node) || _failedOver.Contains(node);

    public void CheckVoter(string node)
    {
        if (hasHandshakes) observer.Check("M2", !_rolledBack.Contains(node), () => $"{node} votes with an outdated copy of its disk");
    }

    /// <summary>All that a node had on disk is gone.</summary>
    public void Forget(string node)
    {
        _disks.Remove(node);
        _rolledBack.Remove(node);
        _failedOver.Remove(node);
        _snapshots.Remove(node);
    }

    /// <summary>Whether a node has restarted with an older copy of its disk, so that none of its roles may run.</summary>
    public bool HasOlderCopy(string node) => _rolledBack.Contains(node);
}
