namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The places in an acceptor's journal at which entries are missing. With relaxed durability, a database can crash, lose the last entries,
/// and take the next ones before the node notices.
/// </summary>
/// <remarks>
/// Invariant: the replica's records between a gap and the entry that closes it never count. They describe slots whose values may be lost on
/// every node, and which are then chosen again. The promises and pvalues in those entries do count, because they were sent.
/// </remarks>
internal sealed class JournalGaps
{
    private const long Open = long.MaxValue;

    private readonly List<(long LastBefore, long ClosedAt)> _gaps = [];
    private long _lastReplayed;

    /// <summary>The entry that closes a gap. Every release reads it as voiding all earlier digests.</summary>
    public static SlotsExecuted Closing => new([], null, ForgetsDigests: true);

    /// <summary>Whether the journal needs a <see cref="Closing"/> entry before the replica's records count again.</summary>
    public bool IsOpen => _gaps is [.., (_, Open)];

    /// <summary>Takes the next entry of a recovery, and returns what counts of it.</summary>
    public object Replay(object entry, long sequenceNr)
    {
        if (_lastReplayed > 0 && sequenceNr > _lastReplayed + 1 && !IsOpen) _gaps.Add((_lastReplayed, Open));
        _lastReplayed = sequenceNr;
        if (!IsOpen) return entry;
        if (entry is SlotsExecuted { ForgetsDigests: true }) Close(sequenceNr);
        return entry switch
        {
            AcceptorAccepted accepted => new AcceptorAccepted(accepted.PValue),
            SlotsExecuted executed => new SlotsExecuted([], null, executed.ForgetsDigests),
            _ => entry,
        };
    }

    /// <summary>The <see cref="Closing"/> entry is in the journal.</summary>
    public void Close(long sequenceNr)
    {
        if (IsOpen) _gaps[^1] = (_gaps[^1].LastBefore, sequenceNr);
    }

    /// <summary>The first entry to keep if all from <paramref name="needed"/> on are, so that the next recovery sees their gap.</summary>
    public long FirstNeeded(long needed) =>
        _gaps.Where(gap => needed < gap.ClosedAt).Select(gap => gap.LastBefore).Append(needed).Min();
}
