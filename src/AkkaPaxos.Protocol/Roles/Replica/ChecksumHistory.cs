using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The checksums of a replica's state at the latest slots, compared with those that other replicas report (Paxos Made Live 6.2). Replicas
/// at the same slot have equal states (R3).
/// </summary>
/// <remarks>
/// Where two replicas differ, a majority says which one is right. Under load no two replicas report from the same slot, so each also
/// reports its checksum at agreed slots.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="commandsIn">Describes the commands from one slot up to another, if the state machine can.</param>
internal sealed class ChecksumHistory(NodeId self, Func<long, long, IEnumerable<string>> commandsIn)
{
    private const int Kept = 4096;
    private const int Agreed = 1024; // every replica reports its checksum at the multiples of this
    private const int SlotsCompared = 64;

    private readonly SortedList<long, SortedList<NodeId, StateChecksum>> _others = [];
    private StateChecksum[] _latest = new StateChecksum[8]; // a ring that grows up to Kept, as most groups of a node may be little used
    private long _rightUpTo; // a majority has this replica's checksum at this slot, so reports of earlier slots do not matter

    /// <summary>The checksum at the latest agreed slot; of slot 0 before the first one.</summary>
    public StateChecksum AtAgreedSlot { get; private set; }

    /// <summary>The checksum that was added last.</summary>
    public StateChecksum Latest { get; private set; }

    /// <summary>How another replica differs from this one, while no majority has shown which is right; otherwise null.</summary>
    public string? Doubt { get; private set; }

    /// <summary>The checksum before a slot; null if it is no longer kept, or the slot was not reached.</summary>
    public StateChecksum? Find(long slot) => IsKnown(slot) ? At(slot) : null;

    /// <summary>A snapshot has replaced the state: the checksums before it say nothing of the new one.</summary>
    public void StartFrom(StateChecksum state)
    {
        Array.Clear(_latest);
        (AtAgreedSlot, Doubt, _rightUpTo) = (default, null, 0);
        Add(state);
    }

    /// <summary>The state has this checksum.</summary>
    public void Add(StateChecksum state)
    {
        while (_latest.Length < Kept && At(state.Slot).Slot is > 0 and var other && other != state.Slot) Grow();
        Latest = At(state.Slot) = state;
        if (state.Slot % Agreed == 0) AtAgreedSlot = state;
    }

    /// <summary>Another replica reports its checksums.</summary>
    /// <param name="other">Its report.</param>
    /// <param name="voters">The nodes whose majority is right.</param>
    /// <exception cref="StateDivergedException">A majority has another state than this replica.</exception>
    /// <exception cref="InvariantViolationException">
    /// R3: all voters have reported, and no majority agrees.
    /// </exception>
    public void Compare(Progress other, IReadOnlyCollection<NodeId> voters)
    {
        Note(other.From, new StateChecksum(other.SlotOut, other.Checksum) { Digest = other.Digest });
        Note(other.From, other.Agreed);
        for (var at = _others.Count - 1; at >= 0 && _others.GetKeyAtIndex(at) > _rightUpTo; at--)
            if (_others.GetKeyAtIndex(at) is var slot && IsKnown(slot) && HasMajority(At(slot), voters)) _rightUpTo = slot;
        while (_others.Count > 0 && _others.GetKeyAtIndex(0) <= _rightUpTo) _others.RemoveAt(0);
        if (_others.Count == 0) Doubt = null;
        else FindDifference(voters);
    }

    private void FindDifference(IReadOnlyCollection<NodeId> voters)
    {
        var differ = _others.Where(slot => IsKnown(slot.Key) && slot.Value.Values.Any(c => !c.Matches(At(slot.Key))))
            .ToList();
        if (differ.Count == 0)
        {
            Doubt = null;
            return;
        }
        var suspects = Suspects(differ[0].Key);
        foreach (var (slot, reports) in differ)
            if (reports.Values.Any(report => !report.Matches(At(slot)) && HasMajority(report, voters)))
                throw new StateDivergedException($"{Difference(slot, reports)}, which a majority agrees with{suspects}");
        var (last, of) = differ[^1];
        Doubt = Difference(last, of) + suspects;
        if (!voters.All(v => v == self || of.ContainsKey(v))) return;
        throw new InvariantViolationException("R3", $"{Difference(last, of)}, and no majority agrees on a state{suspects}");
    }

    private string Suspects(long firstDifferent) =>
        string.Join(", ", commandsIn(_rightUpTo, firstDifferent).Order(StringComparer.Ordinal)) is not { Length: > 0 } commands ? ""
        : $"; the difference arose in slots {Math.Max(1, _rightUpTo)} to {firstDifferent - 1}, so check the determinism of {commands}";

    private void Note(NodeId from, StateChecksum report)
    {
        if (report.Slot <= _rightUpTo) return;
        if (!_others.TryGetValue(report.Slot, out var all)) _others.Add(report.Slot, all = []);
        all[from] = report;
        if (_others.Count > SlotsCompared) _others.RemoveAt(0);
    }

    private ref StateChecksum At(long slot) => ref _latest[slot & (_latest.Length - 1)];

    private void Grow()
    {
        var states = _latest;
        _latest = new StateChecksum[2 * states.Length];
        foreach (var state in states.Where(state => state.Slot > 0)) At(state.Slot) = state;
    }

    private bool IsKnown(long slot) => At(slot).Slot == slot;

    private bool HasMajority(StateChecksum state, IReadOnlyCollection<NodeId> voters)
    {
        var (reports, alike) = (_others[state.Slot], 0);
        foreach (var voter in voters)
        {
            var report = voter == self ? At(state.Slot) : reports.GetValueOrDefault(voter);
            if (report.Slot == state.Slot && report.Matches(state)) alike++;
        }
        return 2 * alike > voters.Count;
    }

    private string Difference(long slot, SortedList<NodeId, StateChecksum> reports)
    {
        var own = At(slot);
        var (node, other) = reports.First(s => !s.Value.Matches(own));
        return other.Digest.IsKnown && other.Digest.State == own.Digest.State
            ? $"before slot {slot} the state machine of node {self} returned different results than that of node {node}"
            : $"before slot {slot} the state of node {self} has checksum {own.Checksum:x16}, and that of node {node} {other.Checksum:x16}";
    }
}
