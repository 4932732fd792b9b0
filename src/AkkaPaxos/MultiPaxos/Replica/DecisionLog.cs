using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// What a replica knows of the log (PMMC figure 1: decisions, state and slot_out): which slots are decided, and the state to which
/// executing them has led.
/// </summary>
/// <remarks>
/// Two invariants hold here. A slot has one decision (R1), and slots are executed in order, without a gap (R2).
/// A decision may name only slot and ballot; its value is then the one that the acceptor beside the replica accepted under that ballot.
/// </remarks>
internal sealed class DecisionLog
{
    private readonly RoleContext _context;
    private readonly ProtocolSettings _settings;
    private readonly Func<ReplicatedState> _newState;

    private readonly Dictionary<long, Decision> _decided = []; // executed ones are kept for other replicas, from _lowest on without a gap
    private readonly Dictionary<long, Ballot> _unnamed = [];   // decided under this ballot, and the value has not come yet
    private readonly Dictionary<long, PValue> _learned = [];   // what the acceptor beside accepted last
    private readonly Dictionary<long, ExecutedSlot> _executedSlots = []; // from _lowest to slotOut, for those who read the log
    private long _lowest = 1;
    private long _bytes; // of the values in _decided
    private long _stuckSlot; // undecided, with decided slots behind it
    private long _stuckSince;
    private readonly ChecksumHistory _checksums;

    /// <summary>An empty log.</summary>
    /// <param name="context">What the replica was given.</param>
    /// <param name="newState">Makes the state before the first slot.</param>
    public DecisionLog(RoleContext context, Func<ReplicatedState> newState)
    {
        (_context, _settings, _newState) = (context, context.Settings, newState);
        _checksums = new ChecksumHistory(context.Self);
        State = newState();
        Resume();
    }

    /// <summary>PMMC's state.</summary>
    public ReplicatedState State { get; private set; }

    /// <summary>PMMC's slot_out: the lowest slot that is not executed.</summary>
    public long SlotOut => State.SlotOut;

    /// <summary>The highest slot that is known to be decided, even if its value is not known.</summary>
    public long Highest { get; private set; }

    /// <summary>The leader that last told the replica of a decision.</summary>
    public NodeId DecidedBy { get; private set; }

    /// <summary>Every slot below this one is in a snapshot on disk.</summary>
    public long SnapshotSlot { get; private set; } = 1;

    /// <summary>Bytes of the values that were executed since the state was last captured.</summary>
    public long Uncaptured { get; private set; }

    // ---- decisions ----

    /// <summary>The acceptor beside the replica accepted a pvalue.</summary>
    /// <returns>Whether that gives a decision its value.</returns>
    public bool Learn(PValue pvalue)
    {
        var slot = pvalue.Slot;
        if (slot < SlotOut || !IsNear(slot) || _decided.ContainsKey(slot)) return false;
        if (_unnamed.TryGetValue(slot, out var ballot) && ballot == pvalue.Ballot) return Add(new Decision(slot, ballot, pvalue.Value));
        // The latest pvalue replaces earlier ones. A decision under an earlier ballot has the same value (A5), and the replica asks for it.
        _learned[slot] = pvalue;
        return false;
    }

    /// <summary>A slot is decided.</summary>
    /// <returns>Whether the replica has learned a value by it.</returns>
    /// <exception cref="InvariantViolationException">R1: another value was decided for the slot.</exception>
    public bool Decide(Decision decision)
    {
        DecidedBy = decision.Ballot.Leader;
        if (IsNear(decision.Slot)) return Add(decision);
        Highest = Math.Max(Highest, decision.Slot);
        return false;
    }

    // A decision that lies farther ahead would only take memory: the replica fetches it when it gets there.
    private bool IsNear(long slot) => slot < SlotOut + 4 * _settings.Window;

    private bool Add(Decision decision)
    {
        var slot = decision.Slot;
        if (slot < _lowest) return false;
        var value = decision.Value;
        if (value is null && _learned.TryGetValue(slot, out var learned) && learned.Ballot == decision.Ballot) value = learned.Value;
        if (_decided.TryGetValue(slot, out var known))
        {
            if (value is null || value.Equals(known.Value)) return false;
            throw new InvariantViolationException(
                "R1",
                $"slot {slot} is decided as {known.Value} under ballot {known.Ballot}, and as {value} under ballot {decision.Ballot}");
        }
        Highest = Math.Max(Highest, slot);
        if (value is null)
        {
            _unnamed[slot] = decision.Ballot;
            return false;
        }
        _learned.Remove(slot);
        _unnamed.Remove(slot);
        _decided.Add(slot, decision.Value is null ? decision with { Value = value } : decision);
        _bytes += value.Encoded.Length;
        return true;
    }

    /// <summary>Whether a slot is known to be decided, even if its value is not known.</summary>
    public bool IsDecided(long slot) => slot < _lowest || _decided.ContainsKey(slot) || _unnamed.ContainsKey(slot);

    /// <summary>Whether a slot is decided as this value, which a leader may have stamped.</summary>
    public bool IsDecidedAs(long slot, Value value) =>
        _decided.TryGetValue(slot, out var decision) && value.IsSameButForStamp(decision.Value!);

    /// <summary>
    /// The undecided slots below decided ones, within the window, once they have held up the execution for <paramref name="patience"/>
    /// ticks.
    /// </summary>
    /// <param name="tick">The replica's tick.</param>
    /// <param name="patience">How many ticks a gap is given to close by itself.</param>
    public IReadOnlyList<long> Gaps(long tick, long patience)
    {
        if (Highest < SlotOut || IsDecided(SlotOut)) return [];
        if (_stuckSlot != SlotOut) (_stuckSlot, _stuckSince) = (SlotOut, tick);
        if (tick - _stuckSince < patience) return [];
        var gaps = new List<long>();
        for (var slot = SlotOut; slot < Math.Min(Highest, SlotOut + _context.Window); slot++)
            if (!IsDecided(slot)) gaps.Add(slot);
        return gaps;
    }

    /// <summary>The values that are kept, by slot.</summary>
    public IReadOnlyList<KeyValuePair<long, Value>> Values =>
        [.. _decided.Select(d => KeyValuePair.Create(d.Key, d.Value.Value!)).OrderBy(d => d.Key)];

    /// <summary>
    /// The decisions from a slot on, without a gap, as many as fit in one message; null where the slot's decision is no longer kept.
    /// </summary>
    public Decisions? From(long first)
    {
        if (first < _lowest) return null;
        var (page, room) = (new List<Decision>(), _settings.PageBytes);
        for (var slot = first; _decided.TryGetValue(slot, out var decision); slot++)
        {
            room -= decision.Value!.Encoded.Length + 32; // about what slot, ballot and framing take
            if (room < 0 && page.Count > 0) break;
            page.Add(decision);
        }
        return new Decisions(page);
    }

    // ---- execution ----

    /// <summary>Executes the next slot, if its value is known.</summary>
    /// <param name="answered">Is told the answer to each command.</param>
    /// <returns>The ballot under which the slot was decided; null where nothing was executed.</returns>
    /// <exception cref="StateMachineException">The state machine threw.</exception>
    public Ballot? ExecuteNext(Action<Command, Answer> answered)
    {
        if (!_decided.TryGetValue(SlotOut, out var decision)) return null;
        try
        {
            State.Execute(decision.Value!, answered);
        }
        // A disk may refuse a write of the application's own files, or have changed them: then the state machine is not to blame.
        catch (Exception e) when (!State.HasFiles || e is not (IOException or InvalidDataException))
        {
            throw new StateMachineException(decision.Slot, e);
        }
        _executedSlots[decision.Slot] = State.LastSlot;
        _checksums.Add(new StateChecksum(SlotOut, State.Checksum));
        Uncaptured += decision.Value!.Encoded.Length;
        // The roles hear of a configuration before the leader beside the replica may propose for the slots that it governs.
        if (decision.Value!.IsReconfiguration) _context.Membership.Learn(State.Configurations);
        if (State.Epoch > 0) _context.Membership.HasStamps();
        return decision.Ballot;
    }

    /// <summary>The executed slots from one on, as many as make a page; none where that slot is no longer kept.</summary>
    public LogPage Read(long first) =>
        new(_lowest, [.. (From(first)?.Entries ?? []).TakeWhile(d => d.Slot < SlotOut).Select(d => _executedSlots[d.Slot])]);

    /// <summary>The state's checksum at the latest slot at which all replicas report theirs.</summary>
    public StateChecksum AtAgreedSlot => _checksums.AtAgreedSlot;

    /// <summary>Compares another replica's checksums with the ones here.</summary>
    /// <exception cref="InvariantViolationException">
    /// R3: a majority's checksum differs, or another replica's does and no majority says which one is right.
    /// </exception>
    public void Compare(Progress other) => _checksums.Compare(other, _context.Membership.Latest.Voters);

    // ---- snapshots ----

    /// <summary>Goes on from the files that the application keeps itself, where it does; returns whether they held a state.</summary>
    public bool OpenFiles() => State.Open(_context.StateFolder);

    /// <summary>
    /// Puts the state before the first slot in the place of the one here, whose memory a snapshot needs that is about to be restored.
    /// </summary>
    public void ClearState()
    {
        State.Close();
        State = _newState();
        State.OpenEmpty(_context.StateFolder);
    }

    /// <summary>Goes on from the state as it is, also where that skips slots.</summary>
    public void Resume()
    {
        Uncaptured = 0;
        // A snapshot from another node may be far ahead, so this walks over what is kept instead of counting up to it.
        foreach (var old in _decided.Keys.Concat(_learned.Keys).Concat(_unnamed.Keys).Where(s => s < SlotOut).ToList()) Forget(old);
        _lowest = Math.Max(_lowest, SlotOut);
        Highest = Math.Max(Highest, SlotOut - 1);
        _checksums.StartFrom(new StateChecksum(SlotOut, State.Checksum));
        _context.Membership.Learn(State.Configurations);
        if (State.Epoch > 0) _context.Membership.HasStamps();
    }

    /// <summary>Takes hold of the state, to be written while the replica goes on.</summary>
    /// <param name="isWhole">Whether the application's part is wanted also where its own files hold it.</param>
    public CapturedState Capture(bool isWhole)
    {
        Uncaptured = 0;
        if (isWhole || State.Checkpoint() is not { } sync) return new CapturedState(SlotOut, State.Snapshot());
        return new CapturedState(SlotOut, () =>
        {
            sync();
            return [];
        })
        { IsInFiles = true };
    }

    /// <summary>A snapshot of the slots below this one is on disk: only the latest decisions below it are kept.</summary>
    public void Saved(long slotOut)
    {
        SnapshotSlot = slotOut;
        while (_lowest < slotOut && (_lowest < slotOut - _settings.SnapshotKeepSlots || _bytes > _settings.SnapshotBytes))
            Forget(_lowest++);
    }

    private void Forget(long slot)
    {
        if (_decided.Remove(slot, out var decision)) _bytes -= decision.Value!.Encoded.Length;
        _executedSlots.Remove(slot);
        _learned.Remove(slot);
        _unnamed.Remove(slot);
    }
}

/// <summary>
/// The checksums of a replica's state at the latest slots, compared with those that other replicas report (Paxos Made Live 6.2). Replicas
/// at the same slot have equal states (R3).
/// </summary>
/// <remarks>
/// Where two replicas differ, a majority says which one is right. Under load no two replicas report from the same slot, so each also
/// reports its checksum at agreed slots.
/// </remarks>
internal sealed class ChecksumHistory(NodeId self)
{
    private const int Kept = 4096;
    private const int Agreed = 1024; // every replica reports its checksum at the multiples of this
    private const int SlotsCompared = 64;
    // So many reports come in a few seconds. A replica that has not reported by then will not do so soon.
    private const int Patience = 100;

    private readonly StateChecksum[] _latest = new StateChecksum[Kept];
    private readonly SortedDictionary<long, SortedDictionary<NodeId, ulong>> _others = [];
    private long _rightUpTo; // a majority has this replica's checksum at this slot, so reports of earlier slots do not matter
    private int _doubts;

    /// <summary>The checksum at the latest agreed slot; of slot 0 before the first one.</summary>
    public StateChecksum AtAgreedSlot { get; private set; }

    /// <summary>A snapshot has replaced the state: the checksums before it say nothing of the new one.</summary>
    public void StartFrom(StateChecksum state)
    {
        Array.Clear(_latest);
        (AtAgreedSlot, _doubts, _rightUpTo) = (default, 0, 0);
        Add(state);
    }

    /// <summary>The state has this checksum.</summary>
    public void Add(StateChecksum state)
    {
        _latest[state.Slot % Kept] = state;
        if (state.Slot % Agreed == 0) AtAgreedSlot = state;
    }

    /// <summary>Another replica reports its checksums.</summary>
    /// <param name="other">Its report.</param>
    /// <param name="voters">The nodes whose majority is right.</param>
    /// <exception cref="StateDivergedException">A majority has another state than this replica.</exception>
    /// <exception cref="InvariantViolationException">
    /// R3: this replica and another one differ, and no majority says which one is right.
    /// </exception>
    public void Compare(Progress other, IReadOnlyCollection<NodeId> voters)
    {
        Note(other.From, new StateChecksum(other.SlotOut, other.Checksum));
        Note(other.From, other.Agreed);
        var majority = Quorum.Majority(voters);
        _rightUpTo = Math.Max(_rightUpTo,
            _others.Keys.LastOrDefault(slot => IsKnown(slot) && majority.IsMetBy(Alike(slot).Append(self).ToHashSet())));
        while (_others.Count > 0 && _others.First().Key <= _rightUpTo) _others.Remove(_others.First().Key);
        var differ = _others.Where(slot => IsKnown(slot.Key) && slot.Value.Values.Any(c => c != _latest[slot.Key % Kept].Checksum))
            .ToList();
        if (differ.Count == 0)
        {
            _doubts = 0;
            return;
        }
        foreach (var (slot, reports) in differ)
            if (reports.GroupBy(s => s.Value, s => s.Key).Any(alike => majority.IsMetBy(alike.ToHashSet())))
                throw new StateDivergedException($"{Difference(slot, reports)}, as a majority has");
        var (last, of) = differ[^1];
        if (++_doubts < Patience && !voters.All(v => v == self || of.ContainsKey(v))) return;
        throw new InvariantViolationException("R3", $"{Difference(last, of)}, and no majority has the same");
    }

    private void Note(NodeId from, StateChecksum report)
    {
        if (report.Slot <= _rightUpTo) return;
        if (!_others.TryGetValue(report.Slot, out var all)) _others.Add(report.Slot, all = []);
        all[from] = report.Checksum;
        if (_others.Count > SlotsCompared) _others.Remove(_others.First().Key);
    }

    private bool IsKnown(long slot) => _latest[slot % Kept].Slot == slot;

    private IEnumerable<NodeId> Alike(long slot) => _others[slot].Where(s => s.Value == _latest[slot % Kept].Checksum).Select(s => s.Key);

    private string Difference(long slot, SortedDictionary<NodeId, ulong> reports)
    {
        var own = _latest[slot % Kept].Checksum;
        var (node, checksum) = reports.First(s => s.Value != own);
        return $"before slot {slot} the state of node {self} has checksum {own:x16}, and that of node {node} {checksum:x16}";
    }
}
