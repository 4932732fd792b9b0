using System.Collections.Immutable;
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
internal sealed class DecisionLog : IExecutedLog
{
    private const long MinKeptBytes = 64 << 10; // a peer or log reader may be a few slots behind when a snapshot is saved

    private readonly RoleContext _context;
    private readonly ProtocolSettings _settings;
    private readonly Func<ReplicatedState> _newState;

    // Executed decisions are kept for other replicas, from _lowest on without a gap.
    private readonly SlotTable<(Ballot Ballot, Value Value)> _decided = new();
    private readonly Dictionary<long, Ballot> _unnamed = [];   // decided under this ballot, and the value has not come yet
    private readonly Dictionary<long, PValue> _acceptedLocally = []; // the local acceptor's latest pvalues; they may never be chosen
    private readonly SlotTable<ExecutedSlot> _executedSlots = new(); // from _lowest to slotOut, for those who read the log
    private long _lowest = 1;
    private long _readableFrom = 1; // the slots from here to _lowest are forgotten, but had no operation for log readers
    private long _bytes; // of the values in _decided
    private long _unexecutedBytes; // the memory of the decisions from slotOut on
    private long _undecidedBytes; // of the values in _acceptedLocally
    private long _keptBytes; // the memory of the decisions below SnapshotSlot
    private long _stuckSlot; // undecided, with decided slots behind it
    private long _stuckSince;
    private readonly ChecksumHistory _checksums;
    private readonly ReplayCheck _replay = new();

    /// <summary>An empty log.</summary>
    /// <param name="context">What the replica was given.</param>
    /// <param name="newState">Creates the state before the first slot from an empty state machine.</param>
    public DecisionLog(RoleContext context, Func<IStateMachine, ReplicatedState> newState)
    {
        (_context, _settings) = (context, context.Settings);
        _newState = () => newState(NewApplication(context));
        _checksums = new ChecksumHistory(context.Self, CommandsIn);
        State = _newState();
        Resume();
    }

    // Whatever the constructor throws is about user code, and must not be mistaken for a fault of the node's disk (U2).
    private static IStateMachine NewApplication(RoleContext context)
    {
        try
        {
            return context.StateMachine();
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            var cause = e.GetBaseException();
            throw new InvalidOperationException($"the state machine's constructor threw {cause.GetType().Name}: {cause.Message}");
        }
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

    /// <summary>Every slot below this one is in a snapshot or in the state machine's files, which a crash can leave ahead of it.</summary>
    public long StoredBelow => Math.Max(SnapshotSlot, _lowest);

    /// <summary>Bytes of the values that were executed since the state was last captured.</summary>
    public long Uncaptured { get; private set; }

    /// <summary>The progress of the latest snapshot of this state; null before the first.</summary>
    public SnapshotPace? Pace { get; private set; }

    /// <summary>The value of <see cref="SlotOut"/>; null if it is not known.</summary>
    public Value? NextValue => _decided.TryGetValue(SlotOut, out var decision) ? decision.Value : null;

    /// <summary>Whether proposals must wait, because the log grows faster than the snapshot that will truncate it is saved.</summary>
    public bool MustWaitForSnapshot => Pace?.MustWait(Uncaptured) == true || _context.Host.Memory.MustWaitForSnapshot;

    /// <summary>Returns whether a batch may be proposed. If not, the node knows that it waits, so that the leader can hand over.</summary>
    public bool TryAdmit(long batchBytes)
    {
        _context.Host.Memory.NextValue = batchBytes;
        if (MustWaitForSnapshot) return false;
        _context.Host.Memory.NextValue = 0;
        return true;
    }

    /// <summary>Whether a decision's value may be kept (B1). A full log takes commands only if it must execute them to make room.</summary>
    public bool HasRoomFor(Decision decision)
    {
        var memory = _context.Host.Memory;
        if (decision.Value is not { Encoded.Length: var bytes } value) return true;
        if (!memory.IsLogFull && memory.HasRoomToAccept(bytes)) return true;
        return value.Commands.Count == 0 || (decision.Slot == SlotOut && !memory.MustWaitForSnapshot && memory.HasRoomToDecide(bytes));
    }

    // ---- decisions ----

    /// <summary>Records a pvalue that the local acceptor has accepted, which does not mean that it is chosen.</summary>
    /// <returns>Whether that gives a decision its value.</returns>
    public bool AddAccepted(PValue pvalue)
    {
        var slot = pvalue.Slot;
        ShareValue(pvalue);
        if (slot < SlotOut || !IsNear(slot) || _decided.Contains(slot)) return false;
        if (_unnamed.TryGetValue(slot, out var ballot) && ballot == pvalue.Ballot) return Add(new Decision(slot, ballot, pvalue.Value));
        // The latest pvalue replaces earlier ones. A decision under an earlier ballot has the same value (A5), and the replica asks for it.
        TakeAccepted(slot);
        _acceptedLocally.Add(slot, pvalue);
        _context.Host.Memory.Undecided = _undecidedBytes += pvalue.Value.Encoded.Length;
        return false;
    }

    private PValue? TakeAccepted(long slot)
    {
        if (_acceptedLocally.Remove(slot, out var pvalue)) _context.Host.Memory.Undecided = _undecidedBytes -= pvalue.Value.Encoded.Length;
        return pvalue;
    }

    // A decision that overtook the local acceptor brought its own copy of the value. Both would stay in memory until the next snapshot.
    private void ShareValue(PValue accepted)
    {
        if (!_decided.TryGetValue(accepted.Slot, out var decision) || !accepted.Value.Equals(decision.Value)) return;
        _decided[accepted.Slot] = decision with { Value = accepted.Value };
        if (_executedSlots.TryGetValue(accepted.Slot, out var executed))
            _executedSlots[accepted.Slot] = executed with { Value = accepted.Value };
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
        if (value is null && _acceptedLocally.TryGetValue(slot, out var local) && local.Ballot == decision.Ballot) value = local.Value;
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
        _unnamed.Remove(slot);
        _decided[slot] = (decision.Ballot, value);
        if (TakeAccepted(slot) is { } accepted && decision.Value is not null) ShareValue(accepted);
        _bytes += value.Encoded.Length;
        _unexecutedBytes += MemoryOf(slot);
        ReportMemory();
        return true;
    }

    /// <summary>Whether a slot is known to be decided, even if its value is not known.</summary>
    public bool IsDecided(long slot) => slot < _lowest || _decided.Contains(slot) || _unnamed.ContainsKey(slot);

    /// <summary>Whether a slot is decided as this value, which a leader may have stamped.</summary>
    public bool IsDecidedAs(long slot, Value value) =>
        _decided.TryGetValue(slot, out var decision) && value.IsSameButForStamp(decision.Value);

    /// <summary>
    /// Tracks how long execution has been stalled. After <paramref name="timeoutTicks"/>, returns the undecided slots below decided ones,
    /// within the window.
    /// </summary>
    /// <param name="tick">The replica's tick.</param>
    /// <param name="timeoutTicks">How many ticks a gap is given to close by itself.</param>
    public IReadOnlyList<long> TrackGaps(long tick, long timeoutTicks)
    {
        if (Highest < SlotOut || IsDecided(SlotOut)) return [];
        if (_stuckSlot != SlotOut) (_stuckSlot, _stuckSince) = (SlotOut, tick);
        if (tick - _stuckSince < timeoutTicks) return [];
        var gaps = new List<long>();
        for (var slot = SlotOut; slot < Math.Min(Highest, SlotOut + _context.Window); slot++)
            if (!IsDecided(slot)) gaps.Add(slot);
        return gaps;
    }

    /// <summary>The values that are kept, by slot.</summary>
    public IReadOnlyList<KeyValuePair<long, Value>> Values => [.. _decided.Select(d => KeyValuePair.Create(d.Slot, d.Value.Value))];

    /// <summary>
    /// The decisions from a slot on, without a gap, as many as fit in one message; null where the slot's decision is no longer kept.
    /// </summary>
    public Decisions? From(long first)
    {
        if (first < _lowest) return null;
        var (page, room) = (new List<Decision>(), _settings.PageBytes);
        for (var slot = first; _decided.TryGetValue(slot, out var decided); slot++)
        {
            var decision = new Decision(slot, decided.Ballot, decided.Value);
            room -= decision.EncodedSize();
            if (room < 0 && page.Count > 0) break;
            page.Add(decision);
        }
        return new Decisions(page);
    }

    // ---- execution ----

    /// <summary>Executes the next slot, whose value must be known (R2).</summary>
    /// <param name="answered">Is told the answer to each command.</param>
    /// <returns>The ballot under which the slot was decided.</returns>
    /// <exception cref="StateMachineException">The state machine threw.</exception>
    /// <exception cref="StateFilesException">The state machine's files failed.</exception>
    /// <exception cref="UnsupportedVersionException">The slot upgrades the group beyond this release.</exception>
    /// <exception cref="ReplayMismatchException">The outcome is not the one that the journal recorded.</exception>
    public Ballot ExecuteNext(Action<Command, Answer> answered)
    {
        var slot = SlotOut;
        if (!_decided.TryGetValue(slot, out var decision))
            throw new InvariantViolationException("R2", $"slot {slot} was about to be executed without its decision");
        var value = _context.Host.Load(decision.Value);
        State.KeepResultsWithin(_context.Host.Memory.MaxResults);
        try
        {
            // A new leader's decision for such a slot can arrive before the journal's page.
            using var replay = Replay.BeginIf(slot < _context.Health.PreviouslyExecutedBelow);
            State.Execute(value, answered, _context.Host.Skips.BeginSlot(SlotOut));
            _checksums.Add(ComputeChecksum());
        }
        catch (Exception e) when (e is not UnsupportedVersionException)
        {
            State.ThrowIfStorageFault(e);
            throw new StateMachineException(slot, e) { Call = State.RunningCall };
        }
        finally
        {
            ReportExecuted();
        }
        _replay.Verify(Checksum);
        _context.Health.Reached(SlotOut);
        _executedSlots[slot] = State.LastSlot with { Value = decision.Value };
        State.LastSlot = default;
        Uncaptured += value.Encoded.Length;
        _unexecutedBytes -= MemoryOf(slot);
        ReportMemory();
        // The roles hear of a configuration before the leader beside the replica may propose for the slots that it governs.
        if (value.IsReconfiguration) _context.Membership.Learn(State.Configurations);
        return decision.Ballot;
    }

    /// <summary>Tells the other members, through the node's hellos, which commands they can no longer skip.</summary>
    public void ReportExecuted() => _context.Host.Skips.OnExecuted(State);

    /// <summary>The executed slots from one on, as many as make a page; none if an operation in them is no longer kept.</summary>
    public LogPage Read(long first)
    {
        if (first >= _readableFrom) first = Math.Max(first, _lowest);
        var decisions = (From(first)?.Entries ?? []).TakeWhile(d => d.Slot < State.FinalBelow);
        return new(_readableFrom, first, [.. decisions.Select(d => _executedSlots[d.Slot])]);
    }

    // ---- verification ----

    /// <summary>The state's checksum at <see cref="SlotOut"/>.</summary>
    public StateChecksum Checksum => _checksums.Latest;

    private StateChecksum ComputeChecksum()
    {
        var (checksum, digest) = State.Checksums();
        return new StateChecksum(SlotOut, checksum) { Digest = digest };
    }

    /// <summary>Why the state must not be shown to clients or saved at the moment; null if it can be.</summary>
    public string? Doubt => _context.Health.IsRebuilding ? "its state files were damaged, and it is rebuilding them from its peers"
        : State.Skips.Provisional is [var skip, ..]
        ? $"it is skipping an operation in slot {skip.Slot}, and waiting for the record in the log; if this lasts, request the skip again"
        : IsUnverified ? "it is replaying and verifying its log"
        : _checksums.Doubt is { } difference ? $"{difference}; it is waiting for a majority to show which is right"
        : null;

    /// <summary>
    /// Whether slots were executed that a digest or a skip record has yet to confirm. Neither clients nor peers may see their outcome.
    /// </summary>
    public bool IsUnverified => _replay.IsPending(SlotOut) || State.FinalBelow < SlotOut;

    /// <inheritdoc cref="ReplayCheck.Verified"/>
    public StateChecksum Verified => _replay.Verified;

    /// <inheritdoc cref="ReplayCheck.AwaitsDigests"/>
    public bool AwaitsDigests { get => _replay.AwaitsDigests; set => _replay.AwaitsDigests = value; }

    /// <summary>Whether slots remain that were executed before the restart, and have a digest in the journal.</summary>
    public bool IsReplaying => SlotOut < _replay.Last;

    /// <inheritdoc cref="ReplayCheck.Expect"/>
    public void Expect(ImmutableSortedDictionary<long, ExecutionDigest> recorded) => _replay.Expect(recorded, _checksums);

    /// <summary>The state's checksum at the latest slot at which all replicas report theirs.</summary>
    public StateChecksum AtAgreedSlot => _checksums.AtAgreedSlot;

    /// <summary>Compares another replica's checksums with the ones here.</summary>
    /// <exception cref="InvariantViolationException">
    /// R3: a majority's checksum differs, or another replica's does and no majority says which one is right.
    /// </exception>
    public void Compare(Progress other)
    {
        // A changed release must be reported as that by the journal's digests, and not as a divergence that condemns the disk.
        if (!IsUnverified) _checksums.Compare(other, _context.Membership.Latest.Voters);
    }

    private IEnumerable<string> CommandsIn(long fromSlot, long belowSlot) => (State.Application as IHasContract)?.Describe(
        from slot in _executedSlots.From(fromSlot)
        where slot.Slot < belowSlot
        from command in slot.Value.Value.Commands
        where command.Client > 0
        select command.Operation) ?? [];

    // ---- snapshots ----

    /// <summary>Goes on from the files that the application keeps itself, where it does; returns whether they held a state.</summary>
    public bool OpenFiles() => State.Open(_context.StateFolder);

    /// <summary>
    /// Puts the state before the first slot in the place of the one here, whose memory a snapshot needs that is about to be restored.
    /// </summary>
    public void ClearState()
    {
        State.Files?.Close();
        State = _newState();
        State.Files?.OpenEmpty(_context.StateFolder);
    }

    /// <summary>Goes on from the state as it is, also where that skips slots.</summary>
    public void Resume()
    {
        Uncaptured = 0;
        _context.Health.State.SetTarget(State);
        State.SpillResultsWith(_context.Host.TrySpill);
        State.KeepResultsWithin(_context.Host.Memory.MaxResults);
        State.Skips.StopAt = [.. _settings.StopAt.Where(point => point.Group == _context.Group).Select(point => point.Operation)];
        // A snapshot from another node may be far ahead, so this walks over what is kept instead of counting up to it.
        var kept = _decided.Select(decision => decision.Slot).Concat(_acceptedLocally.Keys).Concat(_unnamed.Keys);
        foreach (var old in kept.Where(slot => slot < SlotOut).ToList()) Forget(old);
        (_lowest, _keptBytes) = (Math.Max(_lowest, SlotOut), 0);
        _readableFrom = Math.Max(_readableFrom, State.QuietFrom);
        _unexecutedBytes = _decided.Sum(decision => MemoryOf(decision.Slot));
        ReportMemory();
        Highest = Math.Max(Highest, SlotOut - 1);
        _checksums.StartFrom(ComputeChecksum());
        _replay.StartFrom(Checksum);
        _context.Membership.Learn(State.Configurations);
    }

    /// <summary>Takes hold of the state, to be written while the replica goes on.</summary>
    /// <param name="isWhole">Whether the application's part is wanted also where its own files hold it.</param>
    public CapturedState Capture(bool isWhole)
    {
        if (Doubt is { } doubt) throw new InvariantViolationException("U1", $"the replica was about to save its state, but {doubt}");
        if (isWhole && State.HasFiles) return CaptureWhole(); // an export, during which checkpoints go on
        Uncaptured = 0;
        if (isWhole || State.Checkpoint() is not { } sync) return Paced(CaptureWhole());
        return new CapturedState(SlotOut, () =>
        {
            sync();
            return [];
        })
        { IsInFiles = true };
    }

    private CapturedState Paced(CapturedState captured)
    {
        var pace = Pace = new SnapshotPace(_settings.Memory);
        return captured with
        {
            Encode = () => pace.Count(captured.Encode()),
            EncodeChecked = captured.EncodeChecked is { } encode ? () => pace.Count(encode()) : null,
        };
    }

    /// <summary>Captures the state with the application's part. If the application throws, the reader of the parts gets that.</summary>
    public CapturedState CaptureWhole()
    {
        try
        {
            var (state, encode) = (State, State.Snapshot());
            return new CapturedState(SlotOut, encode)
            {
                EncodeChecked = state.NeedsSnapshotCheck ? () => SnapshotCheck.Checked(encode(), state, _newState) : null,
            };
        }
        catch (SnapshotFailedException e)
        {
            return new CapturedState(SlotOut, () => throw e);
        }
    }

    /// <summary>A snapshot of the slots below this one is on disk: only the latest decisions below it are kept.</summary>
    public void Saved(long slotOut)
    {
        SnapshotSlot = slotOut;
        while (_lowest < slotOut && (_lowest < slotOut - _settings.SnapshotKeepSlots || _bytes > _settings.SnapshotBytes))
            Forget(_lowest++);
        _keptBytes = 0;
        for (var slot = _lowest; slot < slotOut; slot++) _keptBytes += MemoryOf(slot);
        TrimKept();
    }

    /// <summary>Forgets decisions below the snapshot until the rest fit into the node's memory budget.</summary>
    public void TrimKept()
    {
        ReportMemory();
        while (_keptBytes > MinKeptBytes && !_context.Host.Memory.KeptLog.HasRoom) ForgetOldestKept();
    }

    /// <summary>Forgets the decisions that are below both the snapshot and a slot.</summary>
    public void ForgetKeptBelow(long slot)
    {
        while (_keptBytes > 0 && _lowest < slot) ForgetOldestKept();
    }

    private void ForgetOldestKept()
    {
        _keptBytes -= MemoryOf(_lowest);
        Forget(_lowest++);
        ReportMemory();
    }

    private long MemoryOf(long slot) => _decided[slot].Value.Encoded.Length + RoleMemory.SlotOverhead;

    private void ReportMemory()
    {
        var memory = _context.Host.Memory;
        memory.KeptLog.Set(_keptBytes);
        memory.Results.Set(State.KeptResultBytes);
        memory.State.Set((State.Application as IHasContract)?.MemoryBytes ?? 0);
        memory.HasReplica = true;
        memory.HasFiles = State.HasFiles;
        // A snapshot in progress holds the rows that commands have replaced since its capture.
        var replaced = Pace is { IsDone: false } ? Math.Min(Uncaptured, memory.State.Used) : 0;
        memory.Unsaved = _bytes + ((long)_decided.Count * RoleMemory.SlotOverhead) - _keptBytes + replaced;
        memory.Savable = Doubt is null ? memory.Unsaved - _unexecutedBytes : 0;
    }

    private void Forget(long slot)
    {
        if (_decided.Remove(slot, out var decision)) _bytes -= decision.Value.Encoded.Length;
        if (_executedSlots.Remove(slot, out var executed) && executed.HasOperations) _readableFrom = Math.Max(_readableFrom, slot + 1);
        TakeAccepted(slot);
        _unnamed.Remove(slot);
    }
}
