namespace AkkaPaxos.MultiPaxos;

/// <summary>What one group uses of its node's <see cref="MemoryBudget"/>. Each value has one writer, and any thread may read it.</summary>
/// <param name="node">The node's budget.</param>
/// <param name="wake">Has the group's roles check whether they have work.</param>
internal sealed class GroupMemory(MemoryBudget node, Action wake)
{
    /// <summary>What the acceptor and the replica together keep for a slot besides its value.</summary>
    public const int SlotOverhead = 600;

    private long _unsaved;
    private long _savable;
    private long _fullSinceTicks = -1;
    private long _snapshotBytes;
    private long _wantedSnapshot;
    private volatile bool _hasFiles;
    private volatile bool _hasFaultySnapshots;

    public MemoryBudget Node => node;

    /// <summary>The commands that wait at the replica.</summary>
    public SharedBytes.Share Commands { get; } = new(node.Requests);

    /// <summary>The reads and long polls that wait at the replica.</summary>
    public SharedBytes.Share Reads { get; } = new(node.Requests);

    /// <summary>The large answers that the replica keeps until remote clients have fetched them.</summary>
    public SharedBytes.Share Answers { get; } = new(node.Answers);

    /// <summary>The rows of a typed state machine in memory.</summary>
    public SharedBytes.Share State { get; } = new(node.State);

    /// <summary>The replica's decisions from before its snapshot, for lagging peers and log readers.</summary>
    public SharedBytes.Share KeptLog { get; } = new(node.KeptLog);

    /// <summary>The acceptor's pvalues.</summary>
    public SharedBytes.Share Accepted { get; } = new(node.Accepted);

    /// <summary>The pvalues that the acceptor is writing.</summary>
    public SharedBytes.Share Journaling { get; } = new(node.Journaling);

    /// <summary>The replica's decisions after its snapshot, and the rows that only a snapshot in progress still holds.</summary>
    public long Unsaved { get => Volatile.Read(ref _unsaved); set => Volatile.Write(ref _unsaved, value); }

    /// <summary>The part of <see cref="Unsaved"/> that the replica could save without executing anything more.</summary>
    public long Savable { get => Volatile.Read(ref _savable); set => Volatile.Write(ref _savable, value); }

    /// <summary>What snapshots can free. The acceptor and the replica share their values.</summary>
    public long Log => Math.Max(Accepted.Used, Unsaved);

    /// <summary>The size of the latest snapshot, without a state machine's own files.</summary>
    public long SnapshotBytes { get => Volatile.Read(ref _snapshotBytes); set => Volatile.Write(ref _snapshotBytes, value); }

    /// <summary>The slot that the peers' snapshots must reach so that the acceptor can truncate its log; 0 if there is no hurry.</summary>
    public long WantedSnapshot { get => Volatile.Read(ref _wantedSnapshot); set => Volatile.Write(ref _wantedSnapshot, value); }

    /// <summary>Whether the replica is running a state machine with its own files.</summary>
    public bool HasFiles { get => _hasFiles; set => _hasFiles = value; }

    /// <summary>Whether the state machine's own code fails its snapshots, so that waiting would never make room.</summary>
    public bool HasFaultySnapshots { get => _hasFaultySnapshots; set => _hasFaultySnapshots = value; }

    /// <summary>Whether the node's logs exceed their limit, and this is one of the largest.</summary>
    public bool MustShrinkLog => Log >= node.ShrinkLogsFrom;

    /// <summary>Whether the log has reached its hard limit. The acceptor then takes no new commands.</summary>
    public bool IsLogFull => Log >= node.LogsFullFrom && !HasFaultySnapshots;

    /// <summary>Whether the replica must take no new commands, because the log is full and its own snapshot will make room.</summary>
    public bool MustWaitForSnapshot => IsLogFull && 2 * Savable >= Log;

    /// <summary>Whether the log must shrink, and needs this node's snapshot for that. Otherwise only the peers' snapshots help.</summary>
    public bool NeedsOwnSnapshot => MustShrinkLog && 2 * Unsaved >= Log;

    /// <summary>A budget for a role that has no node, as in a test.</summary>
    public static GroupMemory Alone() => new MemoryBudget(Heap.Limit).AddGroup(static () => { });

    /// <summary>How long the log has been full.</summary>
    public TimeSpan FullFor(TimeSpan now) => Volatile.Read(ref _fullSinceTicks) is >= 0 and var since ? now - new TimeSpan(since) : default;

    /// <summary>Updates <see cref="FullFor"/>. Only the node's budget calls it.</summary>
    public void TrackFullLog(TimeSpan now)
    {
        if (!IsLogFull) Volatile.Write(ref _fullSinceTicks, -1);
        else if (_fullSinceTicks < 0) Volatile.Write(ref _fullSinceTicks, now.Ticks);
    }

    public void Wake() => wake();

    /// <summary>Returns what a replica held when it stopped.</summary>
    public void ReleaseReplica()
    {
        foreach (var share in (ReadOnlySpan<SharedBytes.Share>)[Commands, Reads, Answers, State, KeptLog]) share.Set(0);
        Unsaved = Savable = 0;
        HasFiles = false;
    }
}
