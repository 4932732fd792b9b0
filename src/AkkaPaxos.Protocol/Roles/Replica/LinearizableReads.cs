using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Linearizable reads at a replica (PMMC 4; etcd's ReadIndex). The leader names a slot, and the reads wait until the replica has executed
/// it.
/// </summary>
/// <remarks>
/// A near leader gets one request at a time, and the reads that arrive meanwhile share the next. Across regions that would double the
/// latency, so a distant leader gets several. A result also covers the reads of earlier requests, which arrived before it was requested.
/// </remarks>
internal sealed class LinearizableReads(ITimeProvider clock)
{
    // This many requests go to a distant leader at once, and as many more are spread over the round trip.
    private const int Burst = 16;
    private static readonly TimeSpan DistantFrom = TimeSpan.FromMilliseconds(10);

    private readonly List<(long Id, long Tick, TimeSpan SentAt, List<PendingRead> Reads)> _asked = []; // oldest first
    private readonly SortedList<long, List<PendingRead>> _bySlot = []; // waiting for this slot to be executed
    private List<PendingRead> _waiting = []; // for the next request
    private long _id = clock.Now.UtcTicks; // ids grow across restarts, so that a late result matches no new read
    private long _resentAt;
    private TimeSpan? _roundTrip; // the fastest to this leader, so that load does not look like distance

    /// <summary>Bytes of all reads that wait.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether <see cref="Ask"/> has something to ask the leader.</summary>
    public bool CanAsk => _waiting.Count > 0 && (_asked.Count == 0 || (_roundTrip >= DistantFrom && _asked.Count < 2 * Burst
        && (_asked.Count < Burst || clock.HighResMonotonicClock - _asked[^1].SentAt >= _roundTrip / Burst)));

    /// <summary>The leader, or the route to it, has changed.</summary>
    public void ForgetRoundTrip() => _roundTrip = null;

    public void Add(PendingRead read)
    {
        _waiting.Add(read);
        Bytes += read.Bytes;
    }

    /// <summary>What to ask the leader; null if enough requests are in flight, or no read waits.</summary>
    public ReadIndex? Ask(long tick)
    {
        if (!CanAsk) return null;
        _asked.Add((++_id, tick, clock.HighResMonotonicClock, _waiting));
        _waiting = [];
        return new ReadIndex(_id);
    }

    /// <summary>What to ask again, where the answer is overdue; null where the leader is asked nothing.</summary>
    public ReadIndex? AskAgain(long tick, long patience)
    {
        if (_asked.Count == 0 || tick - Math.Max(_asked[0].Tick, _resentAt) < patience) return null;
        _resentAt = tick;
        return new ReadIndex(_asked[^1].Id);
    }

    /// <summary>The leader has answered. False where that does not count: it is an older answer, or its sender does not lead.</summary>
    public bool Answered(ReadIndexResult result)
    {
        var last = _asked.FindIndex(request => request.Id == result.Id);
        if (last < 0 || result.Slot < 0) return false;
        var took = clock.HighResMonotonicClock - _asked[last].SentAt;
        if (_roundTrip is null || took < _roundTrip) _roundTrip = took;
        for (var i = 0; i <= last; i++)
            if (!_bySlot.TryAdd(result.Slot, _asked[i].Reads)) _bySlot[result.Slot].AddRange(_asked[i].Reads);
        _asked.RemoveRange(0, last + 1);
        return true;
    }

    /// <summary>Takes the reads whose slot is executed, in the order of their slots.</summary>
    public List<PendingRead> TakeReady(long slotOut)
    {
        var ready = new List<PendingRead>();
        while (_bySlot.Count > 0 && _bySlot.GetKeyAtIndex(0) < slotOut)
        {
            var reads = _bySlot.GetValueAtIndex(0);
            ready.AddRange(reads);
            foreach (var read in reads) Bytes -= read.Bytes;
            _bySlot.RemoveAt(0);
        }
        return ready;
    }

    /// <summary>Forgets the reads that came before a tick: a client that still waits has asked again since.</summary>
    public void Forget(long before) => Remove(r => r.Since < before);

    /// <summary>Nobody waits for these reads any more.</summary>
    public void Withdraw(IActorRef client, IReadOnlySet<long> ids) => Remove(r => r.IsOneOf(client, ids));

    private void Remove(Func<PendingRead, bool> isGone)
    {
        RemoveFrom(_waiting);
        _asked.RemoveAll(request => RemoveFrom(request.Reads) && request.Reads.Count == 0);
        foreach (var (slot, reads) in _bySlot.ToList())
            if (RemoveFrom(reads) && reads.Count == 0) _bySlot.Remove(slot);

        bool RemoveFrom(List<PendingRead> reads)
        {
            foreach (var read in reads)
                if (isGone(read)) Bytes -= read.Bytes;
            return reads.RemoveAll(r => isGone(r)) > 0;
        }
    }
}
