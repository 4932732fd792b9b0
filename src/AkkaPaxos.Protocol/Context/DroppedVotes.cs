namespace AkkaPaxos.MultiPaxos;

/// <summary>Why an acceptor gave no vote that it was asked for, or why a vote did not count.</summary>
internal enum DroppedVote
{
    /// <summary>So much waits for the acceptor's disk already that it takes no more.</summary>
    DiskSlow,

    /// <summary>The acceptor's journal has refused a write, and is left alone for a while.</summary>
    DiskFailed,

    /// <summary>The acceptor is bound to another leader for a while, which has a lease.</summary>
    Leased,

    /// <summary>A node asked to lead that is no voter any more.</summary>
    LeaderRemoved,

    /// <summary>The slot was decided long ago: a majority has it in snapshots.</summary>
    SlotSaved,

    /// <summary>The vote is of a disk with which its node does not vote.</summary>
    OtherDisk,

    /// <summary>The local replica has stopped, so nothing truncates the acceptor's log, and that has reached its limit.</summary>
    ReplicaStopped,

    /// <summary>The log has reached its part of the node's memory, and waits for snapshots.</summary>
    LogFull,
}

/// <summary>
/// Counts the votes that a node's roles have dropped. Paxos lives with that as it does with lost messages, and operators want to know.
/// </summary>
internal sealed class DroppedVotes
{
    private static readonly DroppedVote[] Reasons = Enum.GetValues<DroppedVote>();
    private static readonly (DroppedVote, long)[] None = Array.ConvertAll(Reasons, why => (why, 0L));

    private readonly long[] _counts = new long[Reasons.Length];

    /// <summary>Counts a vote.</summary>
    public void Add(DroppedVote why) => Interlocked.Increment(ref _counts[(int)why]);

    /// <summary>How many there were, by each reason.</summary>
    public IReadOnlyList<(DroppedVote Why, long Count)> All =>
        _counts.AsSpan().ContainsAnyExcept(0) ? [.. Reasons.Select(why => (why, Volatile.Read(ref _counts[(int)why])))] : None;
}
