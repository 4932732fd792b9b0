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
    private long _undecided;
    private long _nextValue;
    private long _fullSinceTicks = -1;
    private long _snapshotBytes;
    private long _wantedSnapshot;
    private volatile bool _hasReplica;
    private volatile bool _isWaitingToExecute;
    private volatile bool _hasFiles;
    private volatile bool _hasFaultySnapshots;

    public MemoryBudget Node => node;

    /// <summary>The small commands that wait at the replica.</summary>
    public SharedBytes.Share Commands { get; } = new(node.Requests);

    /// <summary>The large commands that wait at the replica.</summary>
    public SharedBytes.Share LargeCommands { get; } = new(node.Requests);

    /// <summary>The page of decisions that the replica has yet to take from the fetcher.</summary>
    public SharedBytes.Share Fetched { get; } = new(node.Fetched);

    /// <inheritdoc cref="MemoryBudget.Exporting"/>
    public SharedBytes.Share Exporting { get; } = new(node.Exporting);

    /// <inheritdoc cref="MemoryBudget.Restoring"/>
    public SharedBytes.Share Restoring { get; } = new(node.Restoring);

    /// <summary>The reads and long polls that wait at the replica.</summary>
    public SharedBytes.Share Reads { get; } = new(node.Requests);

    /// <summary>The large answers that the replica keeps until remote clients have fetched them.</summary>
    public SharedBytes.Share Answers { get; } = new(node.Answers);

    /// <inheritdoc cref="MemoryBudget.Results"/>
    public SharedBytes.Share Results { get; } = new(node.Results);

    /// <summary>The bytes of results that the group may keep: what the others leave, but at least an equal share.</summary>
    public long MaxResults => Math.Max(node.ResultsPerGroup, node.Results.Limit - node.Results.Used + Results.Used);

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

    /// <summary>The accepted values that the replica does not know to be chosen. No snapshot frees them yet.</summary>
    public long Undecided { get => Volatile.Read(ref _undecided); set => Volatile.Write(ref _undecided, value); }

    /// <summary>The size of the batch that the replica is waiting to propose; 0 if there is none.</summary>
    public long NextValue { get => Volatile.Read(ref _nextValue); set => Volatile.Write(ref _nextValue, value); }

    /// <summary>Whether the standard replica is running, without which no snapshot is taken.</summary>
    public bool HasReplica { get => _hasReplica; set => _hasReplica = value; }

    /// <summary>Whether the replica has its next slot, and waits at the <see cref="ExecutionGate"/>.</summary>
    public bool IsWaitingToExecute { get => _isWaitingToExecute; set => _isWaitingToExecute = value; }

    /// <summary>What snapshots can free. The acceptor and the replica share their values.</summary>
    public long Log => Math.Max(Accepted.Used, Unsaved);

    /// <summary>The size of the latest snapshot, without a state machine's own files.</summary>
    public long SnapshotBytes { get => Volatile.Read(ref _snapshotBytes); set => Volatile.Write(ref _snapshotBytes, value); }

    /// <summary>
    /// The slot that this node's and the peers' snapshots must reach so that the acceptor can truncate its log; 0 if there is no hurry.
    /// </summary>
    public long WantedSnapshot { get => Volatile.Read(ref _wantedSnapshot); set => Volatile.Write(ref _wantedSnapshot, value); }

    /// <summary>Whether the replica is running a state machine with its own files.</summary>
    public bool HasFiles { get => _hasFiles; set => _hasFiles = value; }

    /// <summary>Whether the state machine's own code fails its snapshots, so that waiting would never make room.</summary>
    public bool HasFaultySnapshots { get => _hasFaultySnapshots; set => _hasFaultySnapshots = value; }

    /// <summary>Whether the node's logs exceed their limit, and this is one of the largest.</summary>
    public bool MustShrinkLog => Log >= node.ShrinkLogsFrom;

    /// <summary>Whether the log has reached its hard limit. The acceptor then takes no new commands.</summary>
    public bool IsLogFull => Log >= node.LogsFullFrom && !HasFaultySnapshots;

    /// <summary>Whether the replica must take no new commands, because the log is full and this node's snapshots will make room.</summary>
    public bool MustWaitForSnapshot => (IsLogFull && 2 * Savable >= Log) || !HasRoomToDecide(NextValue);

    private bool CanSave => HasReplica && !HasFaultySnapshots;

    /// <summary>Whether the log must shrink, and a snapshot here would help. Otherwise only the peers' snapshots do.</summary>
    /// <param name="snapshotSlot">The slot of this node's latest snapshot.</param>
    /// <remarks>After a crash, a state machine's files can be ahead of the snapshot, so only the acceptor has the slots between.</remarks>
    public bool NeedsOwnSnapshot(long snapshotSlot) => MustShrinkLog && (2 * Unsaved >= Log || WantedSnapshot > snapshotSlot);

    /// <summary>Whether the node's logs have room for the acceptor to take a value.</summary>
    public bool HasRoomToAccept(long bytes) => HasFaultySnapshots || node.HasRoomInLogs(this, bytes,
        static group => group.Journaling.Used + (group.CanSave ? Math.Max(0, group.Log - group.Undecided) : 0));

    /// <summary>Whether the node's logs have room for the replica to take a value. It waits only for this node's snapshots.</summary>
    public bool HasRoomToDecide(long bytes) =>
        HasFaultySnapshots || node.HasRoomInLogs(this, bytes, static group => group.CanSave ? group.Savable : 0);

    /// <summary>A budget for a role that has no node, as in a test.</summary>
    public static GroupMemory Alone() => new MemoryBudget(Heap.Limit).AddGroup(static () => { });

    /// <summary>How long the log has been full.</summary>
    public TimeSpan FullFor(TimeSpan now) => Volatile.Read(ref _fullSinceTicks) is >= 0 and var since ? now - new TimeSpan(since) : default;

    /// <summary>Updates <see cref="FullFor"/>. Only the node's budget calls it.</summary>
    public void TrackFullLog(TimeSpan now)
    {
        if (!IsLogFull && !MustWaitForSnapshot) Volatile.Write(ref _fullSinceTicks, -1);
        else if (_fullSinceTicks < 0) Volatile.Write(ref _fullSinceTicks, now.Ticks);
    }

    public void Wake() => wake();

    /// <summary>Returns what a replica held when it stopped.</summary>
    public void ReleaseReplica()
    {
        SharedBytes.Share[] shares = [Commands, LargeCommands, Fetched, Restoring, Reads, Answers, Results, State, KeptLog];
        foreach (var share in shares) share.Set(0);
        Unsaved = Savable = Undecided = NextValue = 0;
        HasReplica = HasFiles = IsWaitingToExecute = false;
    }
}
