using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>The disks that have survived the loss of a majority. A group gets one snapshot, and the logs of all.</summary>
internal sealed class SurvivingDisks : IStateSource, IDisposable
{
    private readonly List<SurvivingDisk> _disks;
    private readonly List<string> _choices;

    public SurvivingDisks(List<SurvivingDisk> disks, NodeSettings node, IEnumerable<string> warnings)
    {
        _disks = disks;
        _choices = [.. warnings];
        // The order of the arguments must not matter, because every node has to derive the same cluster.
        _disks.Sort((one, other) => one.Owner.CompareTo(other.Owner));
        Map = _disks.Select(disk => disk.Map).MaxBy(map => map?.Version);
        Groups = [.. _disks.SelectMany(disk => disk.Groups.Where(group => !HasMovedAway(group, disk) || IsKept(group, disk)))
            .Distinct().Where(IsCurrent)];
        GroupsElsewhere = [.. _disks.SelectMany(disk => disk.GroupsElsewhere.Concat(disk.Groups)).Except(Groups)
            .Where(group => IsCurrent(group) && !IsOnlyAssumed(group, node))];
        Location = string.Join(" + ", _disks.Select(disk => disk.Location));
        Survivor = _disks[0].Owner;
    }

    /// <inheritdoc cref="SurvivingDisk.Open" path="/exception"/>
    public static SurvivingDisks Open(IEnumerable<string> folders, NodeSettings node, CancellationToken cancellationToken)
    {
        var disks = new List<SurvivingDisk>();
        try
        {
            foreach (var folder in folders.DistinctBy(path => path == "" ? "" : Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))))
                disks.Add(SurvivingDisk.Open(folder, node, cancellationToken));
            if (disks.Where(disk => disk.Map is not null).DistinctBy(disk => disk.Map!.Cluster).ToList() is [var first, var second, ..])
                throw BackupException.Usage($"{first.Location} and {second.Location} are from different clusters, "
                    + $"{ClusterInfo.Of(first.Map!)} and {ClusterInfo.Of(second.Map!)}; leave one out");
            return new SurvivingDisks(disks, node, []);
        }
        catch
        {
            foreach (var disk in disks) disk.Dispose();
            throw;
        }
    }

    public string Location { get; init; }

    /// <summary>For a recovery in place, what replaces these disks; otherwise null.</summary>
    public GenerationChange? Change { get; init; }

    public IReadOnlyList<string> Groups { get; }

    public IReadOnlyList<string> GroupsElsewhere { get; }

    public NodeId? Survivor { get; init; }

    /// <summary>The latest placement on any of the disks; null if there is none.</summary>
    public ClusterMap? Map { get; }

    public ClusterInfo? Cluster => Map is null ? null : ClusterInfo.Of(Map);

    public IReadOnlyList<BackupHeader.Layout> Layouts =>
        [.. from set in Map?.Sets.Values ?? [] where set.Offset > 0 select new BackupHeader.Layout(set.Name, set.Offset, set.Count)];

    public IEnumerable<NodeId> Owners => _disks.Select(disk => disk.Owner).Distinct();

    public IReadOnlyList<string> Warnings => [.. _disks.SelectMany(disk => disk.Warnings), .. _choices.Distinct()];

    // A disk may still have, or have had, the groups of a set's other layouts.
    private bool IsCurrent(string group) => Map?.Sets.Values.Any(set => GroupRange.NumberOf(group, set.Name) is not null
        && !set.IsCurrent(group) && (set.Offset > 0 || Map.Groups.GetValueOrDefault(group)?.Set == set.Name)) != true;

    // A directory lists the groups that its node assumed at its start, which may be more than the cluster has created.
    private bool IsOnlyAssumed(string group, NodeSettings node)
    {
        if (GroupRange.SetOf(group) is not { } set || Map?.Groups.ContainsKey(group) == true) return false;
        if (Map?.Sets.ContainsKey(set) == true) return true;
        return node.Groups.Any(own => own.Placed?.Set.Name == set)
            && GroupRange.NumberOf(group, set) > Groups.Max(stored => GroupRange.NumberOf(stored, set));
    }

    // A node that was down does not know that its groups have been rebuilt elsewhere.
    private bool HasMovedAway(string group, SurvivingDisk disk) =>
        Map?.Groups.GetValueOrDefault(group) is { Stage: GroupStage.Established } record && !record.HasMember(disk.Owner);

    // A fenced replica is kept so that its writes can be read this way.
    private bool IsKept(string group, SurvivingDisk disk) => Map!.Groups[group].Recovery?.Absent.Contains(disk.Owner) == true;

    private bool HasCurrent(string group) => _disks.Exists(disk => disk.Groups.Contains(group) && !HasMovedAway(group, disk));

    public SourcePosition? PositionOf(string group) =>
        _disks.Exists(disk => disk.Groups.Contains(group)) ? Merge(group).Data.Position : null;

    public SourceGroup Read(string group)
    {
        var (data, nodes) = Merge(group);
        if (!HasCurrent(group))
            _choices.Add($"group {group} is taken from {data.Location}, whose replica was moved or fenced; all writes since then are lost");
        else if (_disks.Count > 1)
            _choices.Add($"group {group} is taken from {data.Location} (surviving replicas: {nodes}); "
                + "writes that had reached none are lost");
        return data;
    }

    private (SourceGroup Data, int Nodes) Merge(string group)
    {
        if (_disks is [var only]) return (only.Read(group), 1);
        var holders = _disks.FindAll(disk => disk.Groups.Contains(group) && HasMovedAway(group, disk) != HasCurrent(group));
        if (Change is not null) RemoveDamaged(holders, group);
        var replicas = holders.ConvertAll(disk => (disk.Location, Data: disk.Read(group)));
        // Replicas from before a recovery of the group, online or in place, have another history.
        var mayBeReplaced = Change is not null || Map?.Groups.GetValueOrDefault(group)?.Recovery is not null;
        if (mayBeReplaced && replicas.Max(replica => replica.Data.FoundingEpoch) is var latest)
            replicas.RemoveAll(replica => replica.Data.FoundingEpoch < latest);
        foreach (var one in replicas)
            if (replicas.Find(replica => AreOfDifferentClusters(one.Data, replica.Data)).Location is { } other)
                throw BackupException.Usage($"{one.Location} and {other} have group {group} from different clusters; leave one out");
        var logs = new DurableAcceptorState(NodeId.None);
        foreach (var replica in replicas) logs.Merge(replica.Data.Acceptor);
        var (_, best) = replicas.MaxBy(replica =>
            (ReachOf(replica.Data, logs), replica.Data.StateFolder is not null, ProgressOf(replica.Data)));
        var nodes = replicas.DistinctBy(replica => replica.Data.Owner).Count(); // copies of one disk are one replica
        best.Acceptor.Merge(logs);
        // A loss in the database does not explain slots that are in the state files of another node.
        var hasLatestSnapshot = replicas.TrueForAll(replica => replica.Data.SnapshotSlot <= ReachOf(best, logs));
        return (best with
        {
            ExecutedBelow = replicas.Max(replica => ProgressOf(replica.Data).Executed),
            HasGoneBack = hasLatestSnapshot && replicas.Exists(replica => replica.Data.HasGoneBack),
        }, nodes);
    }

    private static bool AreOfDifferentClusters(SourceGroup one, SourceGroup other) =>
        PlacedGroup.IdentityOf(one.Founding) != PlacedGroup.IdentityOf(other.Founding) || one.Restores.ConflictsWith(other.Restores);

    // The operator cannot leave out one node of a shared database. If all are damaged, they stay, and reading them fails.
    private void RemoveDamaged(List<SurvivingDisk> holders, string group)
    {
        // The second attempt rules out a brief failure of the database.
        var damaged = holders.Where(disk => FindDamage(disk, group) is not null)
            .Select(disk => (Disk: disk, Why: FindDamage(disk, group))).Where(found => found.Why is not null).ToList();
        if (damaged.Count == holders.Count) return;
        foreach (var (disk, why) in damaged)
        {
            holders.Remove(disk);
            _choices.Add($"group {group} is recovered without node {disk.Owner}: {why}");
        }
    }

    private static string? FindDamage(SurvivingDisk disk, string group)
    {
        try
        {
            _ = disk.Read(group).Parts?.Count();
            return null;
        }
        catch (BackupException e)
        {
            return e.Message.Split(';')[0];
        }
    }

    // The state files of a node in a shared database may be on another machine.
    private static long ReachOf(SourceGroup replica, DurableAcceptorState logs) =>
        replica is { Parts: null, StateFolder: null, SnapshotSlot: > 1 } ? 0
            : replica.SnapshotSlot + logs.ValuesFrom(replica.SnapshotSlot).Count();

    // Executed slots are certain. Beyond them, the values of a later leader replace those of an earlier one.
    private static (long Executed, Ballot Ballot, long LastSlot) ProgressOf(SourceGroup replica)
    {
        var executed = Math.Max(replica.SnapshotSlot, replica.ExecutedBelow);
        var (ballot, slot) = replica.Acceptor.Accepted.Page(executed, long.MaxValue).PValues
            .Select(pvalue => (pvalue.Ballot, pvalue.Slot)).DefaultIfEmpty((Ballot.Bottom, 0)).Max();
        return (executed, ballot, slot);
    }

    public void Dispose()
    {
        foreach (var disk in _disks) disk.Dispose();
    }
}
