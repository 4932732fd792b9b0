using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The data directories that have survived the loss of a majority. A group gets one snapshot, and the logs of all.</summary>
internal sealed class SurvivingDisks : IStateSource, IDisposable
{
    private readonly List<SurvivingDisk> _disks = [];
    private readonly List<string> _choices = [];

    /// <inheritdoc cref="SurvivingDisk.Open" path="/exception"/>
    public SurvivingDisks(IEnumerable<string> folders, NodeSettings node, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var folder in folders.DistinctBy(path => path == "" ? "" : Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))))
                _disks.Add(SurvivingDisk.Open(folder, node, cancellationToken));
        }
        catch
        {
            Dispose();
            throw;
        }
        // The order of the arguments must not matter, because every node has to derive the same cluster.
        _disks.Sort((one, other) => one.Owner.CompareTo(other.Owner));
        Groups = [.. _disks.SelectMany(disk => disk.Groups).Distinct()];
        GroupsElsewhere = [.. _disks.SelectMany(disk => disk.GroupsElsewhere).Except(Groups)];
    }

    public string Location => string.Join(" + ", _disks.Select(disk => disk.Location));

    public IReadOnlyList<string> Groups { get; }

    public IReadOnlyList<string> GroupsElsewhere { get; }

    public NodeId? Survivor => _disks[0].Owner;

    public IReadOnlyList<string> Warnings => [.. _disks.SelectMany(disk => disk.Warnings), .. _choices];

    public SourceGroup Read(string group)
    {
        if (_disks is [var only]) return only.Read(group);
        var replicas = _disks.Where(disk => disk.Groups.Contains(group)).Select(disk => (disk.Location, Data: disk.Read(group))).ToList();
        if (replicas.DistinctBy(replica => Placement.PlacedGroup.IdentityOf(replica.Data.Founding)).ToList() is [var one, var other, ..])
            throw BackupException.Usage($"{one.Location} and {other.Location} have group {group} from different clusters; leave one out");
        var logs = new DurableAcceptorState(NodeId.None);
        foreach (var replica in replicas) logs.Merge(replica.Data.Acceptor);
        var (location, best) = replicas.MaxBy(replica =>
            (replica.Data.SnapshotSlot + logs.ValuesFrom(replica.Data.SnapshotSlot).Count(), ProgressOf(replica.Data)));
        var nodes = replicas.DistinctBy(replica => replica.Data.Owner).Count(); // copies of one disk are one replica
        _choices.Add($"group {group} is taken from {location} (surviving replicas: {nodes}); writes that had reached none are lost");
        best.Acceptor.Merge(logs);
        return best with { ExecutedBelow = replicas.Max(replica => ProgressOf(replica.Data).Executed) };
    }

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
