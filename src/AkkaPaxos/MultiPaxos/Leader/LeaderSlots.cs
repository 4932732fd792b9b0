using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// What a leader knows about slots: the <c>proposals</c> of PMMC figure 7, and which of them wait for a commander, have one, or are chosen.
/// </summary>
/// <param name="window">So many commanders there are at once, and for so many slots beyond those in use proposals are taken.</param>
/// <param name="windowBytes">Bytes of values that commanders have in flight at once; a larger value still goes alone.</param>
internal sealed class LeaderSlots(long window, long windowBytes)
{
    private readonly SortedDictionary<long, Value> _proposals = [];
    private readonly SortedSet<long> _waiting = []; // slots without a commander under this ballot; empty while not active
    private readonly SortedDictionary<long, LeaderChild> _commanders = [];
    private readonly HashSet<long> _found = []; // slots whose values the scout found; empty while not active
    private long _bytesInFlight; // of the commanders' values
    private readonly SortedSet<long> _chosen = []; // under this ballot, and not executed yet; empty while not active
    private long _truncatedBelow = 1;
    private long _scoutedFrom = 1;
    private long _toldFrom;    // the slotOut from which what is chosen was last told again
    private long _tellAgainAt; // the tick from which it may be told once more

    /// <summary>The slotOut of the replica beside the leader.</summary>
    public long Executed { get; private set; } = 1;

    /// <summary>
    /// The first slot for which the leader may propose. Lower ones are decided, and known here or in a majority's snapshots. Also where the
    /// replica falls back, this is never lower than where the ballot's scout began: what acceptors have accepted there nobody has asked.
    /// </summary>
    public long Floor => Math.Max(Executed, Math.Max(_truncatedBelow, _scoutedFrom));

    /// <summary>The highest slot in which anything can have been decided, as far as the active leader knows.</summary>
    public long Highest { get; private set; }

    /// <summary>
    /// The highest slot from which anybody can have had an answer, as far as the active leader knows: up to it all was found by the scout
    /// or chosen since.
    /// </summary>
    public long Answerable { get; private set; }

    /// <summary>Whether the leader has proposed the value that begins its epoch.</summary>
    public bool HasBegunEpoch { get; private set; }

    /// <summary>The proposals, by slot.</summary>
    public IEnumerable<KeyValuePair<long, Value>> Proposals => _proposals;

    /// <summary>The commanders in flight, by slot.</summary>
    public IEnumerable<LeaderChild> Commanders => _commanders.Values;

    /// <summary>A new ballot begins.</summary>
    /// <returns>Where its scout begins.</returns>
    public long Scout()
    {
        _scoutedFrom = Math.Max(Executed, _truncatedBelow);
        return Floor;
    }

    /// <summary>
    /// proposals ◁ pmax (PMMC figure 7): what acceptors have accepted takes the place of what was proposed. Gaps below the highest
    /// accepted slot get a no-op (PMMC 3), for no quorum can have chosen anything there.
    /// </summary>
    public void Adopt(Adopted adopted)
    {
        _truncatedBelow = Math.Max(_truncatedBelow, adopted.TruncatedBelow);
        Forget();
        Highest = Floor - 1;
        foreach (var pvalue in adopted.PValues)
        {
            if (pvalue.Slot < Floor) continue;
            _proposals[pvalue.Slot] = pvalue.Value;
            _found.Add(pvalue.Slot);
            Highest = Math.Max(Highest, pvalue.Slot);
        }

        Answerable = Highest;

        for (var slot = Floor; slot < Highest; slot++)
            if (!_proposals.ContainsKey(slot))
                _proposals.Add(slot, Value.NoOp);

        if (_proposals.Count > 0) Highest = Math.Max(Highest, _proposals.Keys.Last());
        _waiting.UnionWith(_proposals.Keys);
    }

    /// <summary>
    /// Proposes a value without commands behind all others, so that the log says who leads also where nobody writes. Otherwise whoever
    /// reads would be told of the epoch before, and what he then writes under that one be refused.
    /// </summary>
    public void BeginEpoch(Stamp stamp)
    {
        (Highest, HasBegunEpoch) = (Math.Max(Highest + 1, Floor), true);
        _proposals.Add(Highest, Value.Begins(stamp));
        _waiting.Add(Highest);
    }

    /// <summary>
    /// Takes a replica's proposal, unless the slot has one or is out of bounds. A replica proposes below its slotOut + WINDOW (R4), and
    /// its slotOut is at most one beyond the highest slot that an active leader has used.
    /// </summary>
    /// <returns>Whether there is something new to command.</returns>
    public bool Propose(long slot, Value value, bool active)
    {
        var from = active ? Math.Max(Floor, Highest + 1) : Floor;
        if (slot < Floor || slot >= from + window || !_proposals.TryAdd(slot, value)) return false;
        if (!active) return false;
        Highest = Math.Max(Highest, slot);
        _waiting.Add(slot);
        return true;
    }

    /// <summary>The lowest slot that waits for a commander, while there is room for one.</summary>
    public bool TryNext(out long slot, out Value value)
    {
        (slot, value) = (0, Value.NoOp);
        if (_commanders.Count >= window || _waiting.Count == 0) return false;
        slot = _waiting.Min;
        value = _proposals[slot];
        return _commanders.Count == 0 || _bytesInFlight + value.Encoded.Length <= windowBytes;
    }

    /// <summary>
    /// Stamps what is to be proposed for a slot. What the scout found stays as it is, as it may be chosen (C2). An earlier stamp on
    /// anything else is of a ballot of this leader's under which nothing can have been chosen there.
    /// </summary>
    /// <returns>What to propose.</returns>
    public Value Stamp(long slot, Stamp stamp)
    {
        if (!_found.Contains(slot)) _proposals[slot] = _proposals[slot].With(stamp);
        return _proposals[slot];
    }

    /// <summary>The slot has its commander (C1: it leaves the waiting ones, and comes back only under a new ballot).</summary>
    public void Started(long slot, LeaderChild commander)
    {
        if (!_waiting.Remove(slot)) throw new InvariantViolationException("C1", $"slot {slot} got a second commander under one ballot");
        _commanders.Add(slot, commander);
        _bytesInFlight += _proposals[slot].Encoded.Length;
    }

    /// <summary>The slot's commander has ended. The proposal stays until the slot is executed, so that no other is taken for it.</summary>
    public void Chosen(long slot)
    {
        if (!_proposals.TryGetValue(slot, out var value)) return;
        if (_commanders.Remove(slot)) _bytesInFlight -= value.Encoded.Length;
        _chosen.Add(slot);
        Advance();
    }

    // Replicas execute, and so answer, in the order of the slots: a gap ends what can have been answered.
    private void Advance()
    {
        Answerable = Math.Max(Answerable, Floor - 1);
        while (_chosen.Contains(Answerable + 1)) Answerable++;
    }

    /// <summary>
    /// What is chosen under this ballot and not executed by the replica, from its slotOut on, as much as that takes at once. Where every
    /// replica missed a decision, or was too far behind to keep it, only the leader knows of it: the commander is gone.
    /// </summary>
    /// <param name="tick">The present one.</param>
    /// <param name="pause">Ticks until the same is told once more: a replica may answer each decision with where it is.</param>
    public IReadOnlyList<(long Slot, Value Value)> ToTellAgain(long tick, long pause)
    {
        if (Executed == _toldFrom && tick < _tellAgainAt) return [];
        (_toldFrom, _tellAgainAt) = (Executed, tick + pause);
        return [.. _chosen.GetViewBetween(Executed, Executed + window - 1).Select(slot => (slot, _proposals[slot]))];
    }

    /// <summary>The replica beside the leader has executed every slot below, or was started again and is behind where it was.</summary>
    /// <returns>Commanders that are no longer needed.</returns>
    public List<LeaderChild> Execute(long slotOut)
    {
        Executed = slotOut;
        return Forget();
    }

    /// <summary>The ballot is given up.</summary>
    /// <returns>The commanders that were in flight.</returns>
    public List<LeaderChild> StepDown()
    {
        var commanders = _commanders.Values.ToList();
        _commanders.Clear();
        (_bytesInFlight, HasBegunEpoch) = (0, false);
        _waiting.Clear();
        _chosen.Clear();
        _found.Clear();
        return commanders;
    }

    /// <summary>Drops what is below the floor.</summary>
    private List<LeaderChild> Forget()
    {
        var gone = _proposals.Keys.TakeWhile(slot => slot < Floor).ToList();
        var commanders = new List<LeaderChild>();
        foreach (var slot in gone)
        {
            _proposals.Remove(slot, out var value);
            _waiting.Remove(slot);
            _chosen.Remove(slot);
            _found.Remove(slot);
            if (!_commanders.Remove(slot, out var commander)) continue;
            _bytesInFlight -= value!.Encoded.Length;
            commanders.Add(commander);
        }

        Advance();
        return commanders;
    }
}
