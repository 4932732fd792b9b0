using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The pvalues that an acceptor has accepted and its journal holds. Of each slot only the one with the highest ballot is needed (PMMC 4.1),
/// and none below the truncation point.
/// </summary>
internal sealed class AcceptedPValues
{
    private readonly SortedList<long, Entry> _bySlot = []; // slots come in about their order, so most are added at the end

    private readonly record struct Entry(PValue PValue, long SequenceNr, bool IsChosen);

    /// <summary>Slots with a pvalue.</summary>
    public int Count => _bySlot.Count;

    /// <summary>About the bytes of memory that the pvalues take.</summary>
    public long Bytes { get; private set; }

    /// <summary>The highest slot with a pvalue; 0 where there is none.</summary>
    public long Highest => _bySlot.Count == 0 ? 0 : _bySlot.GetKeyAtIndex(_bySlot.Count - 1);

    /// <summary>The pvalue of a slot; null if there is none.</summary>
    public PValue? Find(long slot) => _bySlot.TryGetValue(slot, out var entry) ? entry.PValue : null;

    /// <summary>A pvalue takes the place of the slot's earlier one. If that had the chosen value, so has this one (A5).</summary>
    /// <param name="pvalue">The pvalue.</param>
    /// <param name="sequenceNr">Where in the journal it stands.</param>
    public void Set(PValue pvalue, long sequenceNr)
    {
        if (_bySlot.TryGetValue(pvalue.Slot, out var earlier)) Bytes -= SizeOf(earlier.PValue);
        _bySlot[pvalue.Slot] = new Entry(pvalue, sequenceNr, earlier.IsChosen);
        Bytes += SizeOf(pvalue);
    }

    private static long SizeOf(PValue pvalue) => pvalue.Value.Encoded.Length + 256;

    /// <summary>Notes which pvalues of some decided slots have the chosen value.</summary>
    public void Decided(DecidedRun run)
    {
        for (var i = FirstIndexFrom(run.FromSlot); i < _bySlot.Count && _bySlot.GetKeyAtIndex(i) < run.BelowSlot; i++)
            if (_bySlot.GetValueAtIndex(i) is var entry && entry.PValue.Ballot >= run.Ballot)
                _bySlot.SetValueAtIndex(i, entry with { IsChosen = true });
    }

    /// <summary>The pvalue of a slot if it is known to have the chosen value; otherwise null.</summary>
    public PValue? FindChosen(long slot) => _bySlot.TryGetValue(slot, out var entry) && entry.IsChosen ? entry.PValue : null;

    /// <summary>
    /// The pvalues from a slot on, up to so many bytes but at least one, and where the next page starts; 0 where there is none.
    /// </summary>
    public (IReadOnlyList<PValue> PValues, long NextSlot) Page(long fromSlot, long pageBytes)
    {
        var page = new List<PValue>();
        var bytes = 0L;
        for (var i = FirstIndexFrom(fromSlot); i < _bySlot.Count; i++)
        {
            var pvalue = _bySlot.GetValueAtIndex(i).PValue;
            bytes += pvalue.Value.Encoded.Length;
            if (page.Count > 0 && bytes > pageBytes) return (page, pvalue.Slot);
            page.Add(pvalue);
        }

        return (page, 0);
    }

    /// <summary>Forgets the slots below one.</summary>
    public void Truncate(long belowSlot)
    {
        var gone = FirstIndexFrom(belowSlot);
        if (gone == 0) return;
        var kept = _bySlot.Skip(gone).ToArray();
        _bySlot.Clear();
        _bySlot.Capacity = kept.Length; // a group that was busy once must not keep its peak
        foreach (var (slot, entry) in kept) _bySlot.Add(slot, entry);
        Bytes = kept.Sum(entry => SizeOf(entry.Value.PValue));
    }

    /// <summary>
    /// The number of the first journal entry that a pvalue needs, or of the latest entry where none needs an earlier one.
    /// </summary>
    /// <param name="latest">The latest entry's.</param>
    public long FirstNeeded(long latest)
    {
        foreach (var entry in _bySlot.Values) latest = Math.Min(latest, entry.SequenceNr);
        return latest;
    }

    private int FirstIndexFrom(long slot)
    {
        var (low, high) = (0, _bySlot.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_bySlot.GetKeyAtIndex(middle) < slot) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
