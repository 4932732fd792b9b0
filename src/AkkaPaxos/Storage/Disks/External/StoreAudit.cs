namespace AkkaPaxos.Node;

/// <summary>
/// Reads acknowledged writes back in the background, because a database can fail over without failing a call. Safety does not depend on
/// it: a running role has its state in memory, and the <see cref="StoreGuard"/> checks every recovery.
/// </summary>
/// <remarks>
/// A round reads what was written since the last one. A failover loses the latest commits, so the last write to each store stands for all
/// earlier ones, and the cost of an idle node does not grow with its groups.
/// </remarks>
internal sealed class StoreAudit
{
    private const int MaxChunksPerRound = 8; // of each snapshot

    private readonly AcknowledgedWrites _acknowledged;
    private readonly Action<StoreRequest, Action<bool>> _read;
    private readonly Action _progressed;
    private readonly OrderedDictionary<StoreKey, long> _unreadFrom = [];
    private readonly SortedDictionary<StoreKind, StoreKey> _lastWritten = [];
    private StoreKey[] _lastRead = [];
    private IEnumerator<StoreRequest>? _round;
    private bool _hasFailed; // since the last complete round

    /// <param name="acknowledged">What to read.</param>
    /// <param name="read">Calls a store, and reports whether it had everything that is required.</param>
    /// <param name="progressed">Is called while the reads succeed.</param>
    public StoreAudit(AcknowledgedWrites acknowledged, Action<StoreRequest, Action<bool>> read, Action progressed)
    {
        _acknowledged = acknowledged;
        _read = read;
        _progressed = progressed;
        acknowledged.Written += (key, from) =>
        {
            _unreadFrom[key] = Math.Min(from, _unreadFrom.GetValueOrDefault(key, from));
            _lastWritten[key.Store] = key;
        };
    }

    /// <summary>Begins a round, unless one is running.</summary>
    public void Start()
    {
        if (_round is not null) return;
        _round = Reads().GetEnumerator();
        ReadNext();
    }

    private void ReadNext()
    {
        if (_round!.MoveNext())
        {
            _read(_round.Current, OnRead);
            return;
        }
        _round = null;
        _hasFailed = false;
        _progressed();
    }

    private void OnRead(bool isComplete)
    {
        _hasFailed |= !isComplete;
        if (!_hasFailed) _progressed();
        if (isComplete) ReadNext();
        else _round = null;
    }

    // The code after a yield runs only if that read has succeeded.
    private IEnumerable<StoreRequest> Reads()
    {
        StoreKey[] lastWritten = [.. _lastWritten.Values];
        StoreKey[] unread = [.. _unreadFrom.Keys];
        foreach (var key in _lastRead)
            if (_acknowledged[key].Last is > 0 and var last) yield return StoreRequest.Read(key, last, last, maxEntries: 0);
        foreach (var key in unread)
        {
            var range = _acknowledged[key];
            var from = Math.Min(Math.Max(range.First, _unreadFrom[key]), range.Last);
            var to = key.Store == StoreKind.Journal ? range.Last : Math.Min(range.Last, from + MaxChunksPerRound);
            if (key.Store == StoreKind.Journal) yield return StoreRequest.Read(key, from, to);
            else
                for (var number = Math.Max(from, 1); number <= to; number++) yield return StoreRequest.Read(key, number, number);
            if (_acknowledged[key].Last == to) _unreadFrom.Remove(key);
            else _unreadFrom[key] = to;
        }
        _lastRead = lastWritten;
    }
}
