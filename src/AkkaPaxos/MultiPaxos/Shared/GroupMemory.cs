namespace AkkaPaxos.MultiPaxos;

/// <summary>What one group uses of its node's <see cref="MemoryBudget"/>. Each value has one writer, and any thread may read it.</summary>
/// <param name="node">The node's budget.</param>
/// <param name="wake">Ends the group's idle mode.</param>
internal sealed class GroupMemory(MemoryBudget node, Action wake)
{
    /// <summary>What the acceptor and the replica together keep for a slot besides its value.</summary>
    public const int SlotOverhead = 600;

    // The time for a snapshot to start, and afterwards for a quorum to report theirs.
    private static readonly TimeSpan SnapshotDelay = TimeSpan.FromSeconds(1);

    private TimeSpan? _waitsUntil;
    private long _unsaved;
    private long _snapshotBytes;
    private long _wantedSnapshot;
    private volatile bool _isSaving;
    private volatile bool _hasFiles;

    public MemoryBudget Node => node;

    /// <summary>The commands of the node's session, until they are answered.</summary>
    public SharedBytes.Share Calls { get; } = new(node.Calls);

    /// <summary>The commands that wait at the replica.</summary>
    public SharedBytes.Share Commands { get; } = new(node.Requests);

    /// <summary>The linearizable reads and long polls that wait at the replica.</summary>
    public SharedBytes.Share Reads { get; } = new(node.Requests);

    /// <summary>The large answers that the replica keeps until remote clients have fetched them.</summary>
    public SharedBytes.Share Answers { get; } = new(node.Answers);

    /// <summary>The rows of a typed state machine in memory.</summary>
    public SharedBytes.Share State { get; } = new(node.State);

    /// <summary>The replica's decisions from before its snapshot, for lagging peers and log readers.</summary>
    public SharedBytes.Share KeptLog { get; } = new(node.KeptLog);

    /// <summary>The acceptor's pvalues.</summary>
    public SharedBytes.Share Accepted { get; } = new(node.Accepted);

    /// <summary>The replica's decisions after its snapshot.</summary>
    public long Unsaved { get => Volatile.Read(ref _unsaved); set => Volatile.Write(ref _unsaved, value); }

    /// <summary>What snapshots can free. The acceptor and the replica share their values.</summary>
    public long Log => Math.Max(Accepted.Used, Unsaved);

    /// <summary>The size of the latest snapshot, without a state machine's own files.</summary>
    public long SnapshotBytes { get => Volatile.Read(ref _snapshotBytes); set => Volatile.Write(ref _snapshotBytes, value); }

    /// <summary>The slot that the peers' snapshots must reach so that the acceptor can truncate its log; 0 if there is no hurry.</summary>
    public long WantedSnapshot { get => Volatile.Read(ref _wantedSnapshot); set => Volatile.Write(ref _wantedSnapshot, value); }

    /// <summary>Whether a snapshot is being saved or about to be, and has neither failed nor stalled.</summary>
    public bool IsSaving { get => _isSaving; set => _isSaving = value; }

    /// <summary>Whether the replica is running a state machine with its own files.</summary>
    public bool HasFiles { get => _hasFiles; set => _hasFiles = value; }

    /// <summary>Whether the node's logs exceed their limit, and this is one of the largest.</summary>
    public bool MustShrinkLog => Log >= node.ShrinkLogsFrom;

    /// <summary>Whether the node's logs exceed twice their share of its memory, and this is one of the largest.</summary>
    public bool IsLogFull => Log >= node.LogsFullFrom;

    /// <summary>Whether the log must shrink, and needs this node's snapshot for that. Otherwise only the peers' snapshots help.</summary>
    public bool NeedsOwnSnapshot => MustShrinkLog && 2 * Unsaved >= Log;

    /// <summary>A budget for a role that has no node, as in a test.</summary>
    public static GroupMemory Alone() => new MemoryBudget(Heap.Limit).AddGroup(static () => { });

    /// <summary>Whether commands must wait, because the log is full. They do not wait for a log that cannot shrink.</summary>
    public bool MustWaitForSnapshot(TimeSpan now)
    {
        node.Review(now);
        if (!IsLogFull) _waitsUntil = null;
        else if (IsSaving || _waitsUntil is null) _waitsUntil = now + SnapshotDelay;
        return now < _waitsUntil;
    }

    public void Wake() => wake();

    /// <summary>Returns what a replica held when it stopped.</summary>
    public void ReleaseReplica()
    {
        foreach (var share in (ReadOnlySpan<SharedBytes.Share>)[Commands, Reads, Answers, State, KeptLog]) share.Set(0);
        (Unsaved, HasFiles) = (0, false);
    }
}
