using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;

namespace AkkaPaxos.Node;

/// <summary>Moves nodes to a new generation of their external stores, for a restore or recovery in place.</summary>
/// <remarks>Invariant: until <see cref="Commit"/> every node has its old generation, and no row of that generation ever changes.</remarks>
internal sealed class GenerationChange
{
    private const int LockAttempts = 10;
    private static readonly TimeSpan LockInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConfiguredStores _stores;
    private readonly List<NodeId> _nodes;
    private readonly List<(NodeId Node, string Claim, long SequenceNr)> _fences;

    /// <summary>Stops every process that still runs as the configured node, or as one of the others.</summary>
    public GenerationChange(ConfiguredStores stores, IEnumerable<NodeId> others, CancellationToken cancellationToken)
    {
        _stores = stores;
        _nodes = [.. others.Prepend(stores.Node.NodeId).Distinct()];
        _fences = Fence();
        var wasClaimed = _fences.Exists(fence => fence.SequenceNr > 1);
        if (wasClaimed) Task.Delay(ClaimFence.Lease, cancellationToken).GetAwaiter().GetResult();
        var generations = _nodes.ConvertAll(node => stores.ReadRecords(node).Generation);
        From = generations[0];
        To = StorageRecords.GenerationAfter(generations.Max());
    }

    /// <summary>The configured node's old generation.</summary>
    public long From { get; }

    public long To { get; }

    /// <summary>What <see cref="Commit"/> has done, for the operator.</summary>
    public string Summary => $"{_stores.Name} has the new data as generation {To}"
        + (_nodes.Count > 1 ? $", which is empty for {NodeNames.Of(_nodes[1..])}" : "") + "; the old rows are kept";

    /// <summary>The subdirectory that keeps the placement of a generation which has been replaced.</summary>
    public static string AsideFolder(string dataDirectory, long generation) => Path.Combine(dataDirectory, $"generation-{generation}");

    /// <exception cref="BackupException">A process has locked the data directory.</exception>
    public static void RequireStopped(string folder)
    {
        if (!Directory.Exists(folder)) return;
        // A node in this process unlocks its directory shortly after its actor system has reported its termination.
        for (var attempt = 1; new DirectoryInfo(folder).EnumerateFiles().Any(IsHeldLock); attempt++)
        {
            if (attempt == LockAttempts)
                throw BackupException.Usage($"{Path.GetFullPath(folder)} is in use{FolderLock.Holder(folder)}; stop that node first");
            Thread.Sleep(LockInterval);
        }
    }

    private static bool IsHeldLock(FileInfo file)
    {
        try
        {
            if (FolderLock.IsEntry(file.Name)) LockFile.Take(file.FullName, FileAccess.Read).Dispose();
            return false;
        }
        catch (FileInUseException)
        {
            return true;
        }
    }

    public OfflineStores OpenTarget() => _stores.Open(_nodes[0], To);

    /// <exception cref="BackupException">A node has started since it was fenced, so it may have acknowledged further writes.</exception>
    public void Commit()
    {
        foreach (var (node, claim, sequenceNr) in _fences)
            if (_stores.Root.ReadHighest(claim) != sequenceNr)
                throw new BackupException($"node {node} has started on {_stores.Name} meanwhile, or that database has failed over; stop "
                    + "all nodes, keep them from restarting, and run the command again");
        // The node with the data is first, so that a repeated run needs nothing of a node that is already empty.
        foreach (var node in _nodes) _stores.ReadRecords(node).RecordInUse(To);
        Fence(); // a node that has started after the check runs in its old generation
    }

    // Any entry after a claim stops its process. This one is no claim, so the owner stays the same.
    private List<(NodeId Node, string Claim, long SequenceNr)> Fence() =>
        [.. _nodes.SelectMany(_stores.ClaimsOf, (node, claim) => (node, claim, _stores.Root.Append(claim, "fence"u8.ToArray())))];
}
