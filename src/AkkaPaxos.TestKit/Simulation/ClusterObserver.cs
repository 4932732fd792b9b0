using System.Globalization;
using System.Runtime.InteropServices;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>A violation of something that must always hold.</summary>
/// <param name="At">The virtual time.</param>
/// <param name="Invariant">
/// The name of the broken invariant or check, as docs/lab/simulation.md lists it: <c>A1</c>, <c>linearizability</c>, <c>liveness</c>.
/// </param>
/// <param name="What">A description of what the simulation saw.</param>
public sealed record Violation(TimeSpan At, string Invariant, string What)
{
    /// <inheritdoc/>
    public override string ToString() => $"{At.TotalMilliseconds:0.###} ms: {Invariant}: {What}";
}

/// <summary>
/// The observer checks a cluster at every event against the invariants that docs/lab/simulation.md defines. It sees the acceptors' disks,
/// the messages between nodes, the commands that replicas execute, and the answers that clients get.
/// </summary>
internal sealed class ClusterObserver(
    Func<TimeSpan> now, Configuration founding, Func<string, DiskId> disk, bool areIntroduced, Type? checker)
{
    private readonly SortedDictionary<string, AcceptorView> _acceptors = new(StringComparer.Ordinal);
    private readonly Dictionary<long, SlotView> _slots = [];
    // The key has the disk too, as a leader with a new disk may use a round again that no acceptor had adopted.
    private readonly Dictionary<(Ballot Ballot, DiskId Disk), Life> _scouts = [];
    private readonly Dictionary<(Ballot, long), (Life Actor, Value Value)> _commanders = [];
    private readonly Dictionary<long, (ulong Checksum, NodeId Node)> _checksums = [];
    private readonly Dictionary<long, (ExecutionDigest Digest, string Node)> _digests = [];
    private readonly Dictionary<string, long> _decidedUpTo = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _slotOut = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _snapshots = new(StringComparer.Ordinal); // on disk, of all slots below
    // The same, also of disks that were lost later, as a cluster can bear that.
    private readonly SortedDictionary<string, long> _saved = new(StringComparer.Ordinal);
    private readonly Dictionary<Ballot, HashSet<(NodeId, DiskId)>> _adopted = []; // the acceptors that adopted it
    private readonly Membership _members = new(founding); // as the chosen slots below _chosenBelow change them
    private readonly HashSet<NodeId> _everMembers = [.. founding.Ids];
    private long _chosenBelow = 1;
    private readonly Dictionary<string, long> _checks = new(StringComparer.Ordinal);

    /// <summary>
    /// One actor, from its start to its end. Its uid is random and differs when a run is replayed, so it is compared and never shown.
    /// </summary>
    private sealed record Life(ActorPath Actor, int NodeStart)
    {
        private long Uid { get; } = Actor.Uid;

        public override string ToString() => $"{Actor.ToStringWithoutAddress()} of {Actor.Address.System}'s start {NodeStart}";
    }

    private sealed class AcceptorView
    {
        public Ballot Promised { get; set; } = Ballot.Bottom;

        public long TruncatedBelow { get; set; } = 1;

        /// <summary>All ballots under which it accepted, by slot.</summary>
        public Dictionary<long, SortedSet<Ballot>> Accepted { get; } = [];

        public long HighestSlot { get; set; }

        public long LastDigestSlot { get; set; }

        /// <summary>The last read lease that it has granted, by its node's clock.</summary>
        public (NodeId Holder, SimulatedNode Node, TimeSpan Until)? Lease { get; set; }
    }

    private sealed class SlotView
    {
        public SortedDictionary<Ballot, (Value Value, HashSet<(NodeId Node, DiskId Disk)> By)> PValues { get; } = [];

        public Ballot ChosenUnder { get; set; }

        public Value? Chosen { get; set; }
    }

    public List<Violation> Violations { get; } = [];

    /// <summary>Receives every violation instead of <see cref="Violations"/>, if set.</summary>
    public Action<Violation>? Report { get; init; }

    /// <summary>The variant's own checker; null if it has none.</summary>
    public ProtocolChecker? Checker => checker is null ? null : field ??= ProtocolChecker.Create(checker, this);

    /// <summary>For a further group its name, and the first group's observer, which collects all violations and counts.</summary>
    public (string Group, ClusterObserver First)? Beside { get; init; }

    /// <summary>The invariants that are not checked, by name.</summary>
    public IReadOnlySet<string> Exempt { get; init; } = new HashSet<string>();

    /// <summary>See <see cref="SimulationSettings.Skips"/>.</summary>
    public Func<object, SkippedSlots?>? Skips { get; init; }

    /// <summary>Whether acceptors must honor read leases as the standard one does.</summary>
    public bool ChecksLeases { get; init; }

    /// <summary>Whether a node runs a release that executes past operations differently.</summary>
    public required Func<string, bool> RunsChangedRelease { get; init; }

    /// <summary>Whether a node has had another's address, and so may get requests that were meant for a voter.</summary>
    public Func<string, bool>? HasReusedAddress { get; init; }

    /// <summary>The number of times that each invariant was checked, which shows an idle run.</summary>
    public IReadOnlyDictionary<string, long> Checks => _checks;

    /// <summary>The number of slots in which a value was chosen.</summary>
    public long Chosen { get; private set; }

    /// <summary>Checks what the built-in store executes, and what its clients are told.</summary>
    public ExecutionObserver Executions => field ??= new ExecutionObserver(this, Checker?.Order ?? ExecutionOrder.Total);

    /// <summary>The highest ballot under which a value was chosen.</summary>
    public Ballot HighestAdopted { get; private set; }

    public TimeSpan Now => now();

    /// <summary>The latencies that the built-in clients see.</summary>
    public LatencyRecorder Latencies => field ??= new LatencyRecorder(now);

    /// <summary>A variant's checker reports that a node knows a command to be committed.</summary>
    public void Committed(string node, Command command) => Latencies.Committed(Id(node).Value, command);

    public void Violated(string invariant, string what)
    {
        if (Beside is var (group, first)) first.Violated(invariant, $"group {group}: {what}");
        else if (Report is not null) Report(new Violation(now(), invariant, what));
        // The first violation counts. One that makes all later events wrong need not be reported a thousand times.
        else if (Violations.Count < 10) Violations.Add(new Violation(now(), invariant, what));
    }

    /// <summary>Counts a check.</summary>
    public void Count(string invariant) => CollectionsMarshal.GetValueRefOrAddDefault((Beside?.First ?? this)._checks, invariant, out _)++;

    public void Check(string invariant, bool holds, Func<string> what)
    {
        if (Exempt.Contains(invariant)) return;
        Count(invariant);
        if (!holds) Violated(invariant, what());
    }

    // ---- the variant's checker ----

    public void NotifySent(string from, string to, object message) =>
        Notify((from, to, message), static (own, e) => own.OnSent(e.from, e.to, e.message));

    public void NotifyConverged() => Notify(0, static (own, _) => own.OnConverged());

    private void Notify<T>(T argument, Action<ProtocolChecker, T> call) => Ask<(T Argument, Action<ProtocolChecker, T> Call), object>(
        (argument, call), static (own, e) =>
        {
            e.Call(own, e.Argument);
            return null;
        });

    // The checker runs inside a role or a journal, where its exception would look like a crash or a failed write.
    private TResult? Ask<T, TResult>(T argument, Func<ProtocolChecker, T, TResult?> call)
    {
        if (Checker is not { } own) return default;
        try
        {
            return call(own, argument);
        }
        catch (Exception e)
        {
            Violated((e as InvariantViolationException)?.Invariant ?? "failure", $"the checker {checker!.Name} threw: {e}");
            return default;
        }
    }

    public bool IsChosen(PValue pvalue, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        Ask((pvalue, acceptors, governing), static bool? (own, e) => own.IsChosen(e.pvalue, e.acceptors, e.governing))
        ?? governing.Phase2.IsMetBy(acceptors);

    private bool IsAdopted(Ballot ballot, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
        Ask((ballot, acceptors, governing), static bool? (own, e) => own.IsAdopted(e.ballot, e.acceptors, e.governing))
        ?? governing.Phase1.IsMetBy(acceptors);

    // ---- acceptors: what is on disk ----

    public void Synced(string node, object payload)
    {
        Notify((node, payload), static (to, e) => to.OnStored(e.node, e.payload));
        switch (payload)
        {
            // The log of an older copy reports again the writes that were under way when its node crashed, and they were seen then. Only
            // what the copy says of itself is news.
            case AcceptorPromised or AcceptorAccepted or AcceptorTruncated or SlotsExecuted or SavedSnapshot
                when _rolledBack.Contains(node):
                break;
            case AcceptorPromised e:
                CheckLease(node, e.Ballot);
                Adopted(node, e.Ballot);
                if (!_adopted.TryGetValue(e.Ballot, out var by)) _adopted.Add(e.Ballot, by = []);
                by.Add((Id(node), disk(node)));
                break;
            case AcceptorAccepted e:
                Accepted(node, e.PValue);
                Recorded(node, e.Digest);
                break;
            case SlotsExecuted { ForgetsDigests: true }: View(node).LastDigestSlot = 0; break;
            case SlotsExecuted e: Recorded(node, e.Digest); break;
            case AcceptorTruncated e:
                var view = View(node);
                for (var slot = view.TruncatedBelow; slot < e.BelowSlot; slot++)
                {
                    var closed = slot;
                    Check("A3", Slot(closed).Chosen is not null,
                        () => $"{node} truncated below {e.BelowSlot}, but slot {closed} is not chosen");
                }
                Check("A3", e.BelowSlot <= view.TruncatedBelow || _members.History.Between(e.BelowSlot, e.BelowSlot + founding.Window - 1)
                    .All(c => c.IsKeptBy(HaveBelow(_saved, e.BelowSlot))), () => $"{node} truncated below {e.BelowSlot}, "
                    + $"beyond a majority's snapshots: {string.Join(", ", _saved.Select(s => $"{s.Key} has below {s.Value}"))}");
                view.TruncatedBelow = Math.Max(view.TruncatedBelow, e.BelowSlot);
                Adopted(node, e.Promised);
                break;
            case SavedSnapshot e:
                // The latest record counts, also where it takes back an earlier one whose write was reported as failed.
                _snapshots[node] = e.SlotOut;
                _saved[node] = Math.Max(_saved.GetValueOrDefault(node), e.SlotOut);
                break;
            case DiskStarted or StartWelcomed
                or DiskMarked or FoundingRecorded or ClusterFounded or ClusterJoined or MembersChanged or PeerStarted:
                _disks[node] = MemoryOf(node).With(payload);
                break;
        }
    }

    /// <summary>The slot of the latest snapshot on a node's disk; 1 if it has none.</summary>
    public long SnapshotSlotOf(string node) => _snapshots.GetValueOrDefault(node, 1);

    /// <summary>The chosen value of a slot; null if there is none.</summary>
    public Value? ChosenIn(long slot) => Slot(slot).Chosen;

    /// <summary>The slot below which a node's journal has a digest of what execution produced; 0 if it has none.</summary>
    public long LastDigestSlot(string node) => IsRolledBack(node) ? 0 : _acceptors.GetValueOrDefault(node)?.LastDigestSlot ?? 0;

    private void Recorded(string node, RecordedDigest? recorded)
    {
        if (recorded is not var (slot, digest)) return;
        View(node).LastDigestSlot = Math.Max(View(node).LastDigestSlot, slot);
        CheckDigest("U1", node, slot, digest);
    }

    private void CheckDigest(string invariant, string node, long slot, ExecutionDigest digest)
    {
        if (!digest.IsKnown || _digests.TryAdd(slot, (digest, node))) return;
        var (first, other) = _digests[slot];
        Check(invariant, first.Matches(digest), () => $"before slot {slot}, the state or results of {node} differ from {other}'s");
    }

    private void Adopted(string node, Ballot ballot)
    {
        var view = View(node);
        Check("A1", ballot >= view.Promised, () => $"{node} went from ballot {view.Promised} back to {ballot}");
        if (ballot > view.Promised) view.Promised = ballot;
    }

    // After a restart an acceptor knows only its ballot's leader, so a lease may end once it has accepted under another.
    private void CheckLease(string node, Ballot ballot)
    {
        if (View(node) is { Lease: var (holder, grantor, until) } view && view.Promised.Leader == holder)
            Check("E3", ballot.Leader == holder || grantor.MonotonicClock >= until,
                () => $"{node} promised {ballot} before the lease that it had granted to n{holder} expired");
    }

    private void Granted(SimulatedNode node, Confirmed grant, string to)
    {
        Check("S1", View(node.Name).Promised >= grant.Promised && grant.Promised.Leader == Id(to),
            () => $"{node.Name} grants {to} a lease, but its disk has ballot {View(node.Name).Promised}");
        View(node.Name).Lease = (Id(to), node, node.MonotonicClock + grant.Lease);
    }

    private void Accepted(string node, PValue pvalue)
    {
        var view = View(node);
        if (pvalue.Value.Stamp is { } stamp)
            Check("E1", stamp.Epoch <= pvalue.Ballot.Epoch,
                () => $"{node} accepted {pvalue.Value} in slot {pvalue.Slot} under {pvalue.Ballot}, which precedes its epoch");
        Check("A2", pvalue.Ballot >= view.Promised,
            () => $"{node} accepted {pvalue.Ballot} in slot {pvalue.Slot} after it promised {view.Promised}");
        Adopted(node, pvalue.Ballot);
        if (!view.Accepted.TryGetValue(pvalue.Slot, out var ballots)) view.Accepted.Add(pvalue.Slot, ballots = []);
        view.HighestSlot = Math.Max(view.HighestSlot, pvalue.Slot);
        ballots.Add(pvalue.Ballot);
        var slot = Proposed(pvalue, $"{node} accepted");
        var (value, by) = slot.PValues[pvalue.Ballot];
        by.Add((Id(node), disk(node)));
        if (slot.Chosen is { } chosen && pvalue.Ballot > slot.ChosenUnder)
            Check("A5", chosen.Equals(value),
                () => $"{node} accepted {value} under {pvalue.Ballot} in slot {pvalue.Slot}, where {chosen} is chosen");
        var governing = _members.At(pvalue.Slot);
        var acceptors = Counted(governing, by);
        if (IsChosen(pvalue, acceptors, governing)
            && (slot.Chosen is null || pvalue.Ballot < slot.ChosenUnder)) Choose(pvalue.Slot, slot, pvalue.Ballot, value);
    }

    private void Choose(long number, SlotView slot, Ballot ballot, Value value)
    {
        if (slot.Chosen is null) Chosen++;
        Check("R1", slot.Chosen is null || slot.Chosen.Equals(value),
            () => $"slot {number}: {slot.Chosen} was chosen under {slot.ChosenUnder}, {value} under {ballot}");
        (slot.Chosen, slot.ChosenUnder) = (value, ballot);
        if (ballot > HighestAdopted) HighestAdopted = ballot;
        ChooseSkipped(number, ballot);
        for (; Slot(_chosenBelow).Chosen is { } next; _chosenBelow++)
            if (next.Configuration is { } configuration)
            {
                CheckDisks(_members.Latest, configuration);
                if (_members.Learn(_members.History.Decided(_chosenBelow, configuration))) Count("configuration");
                _everMembers.UnionWith(Members.Ids);
            }
        foreach (var (higher, (other, _)) in slot.PValues)
            if (higher > ballot)
                Check("A5", other.Equals(value),
                    () => $"slot {number}: {value} is chosen under {ballot}, but {other} was proposed under {higher}");
    }

    // ---- slots that their owner skips: they have a no-op, once a higher slot is chosen under the same ballot ----

    private readonly Dictionary<Ballot, (SortedSet<long> Slots, long Chosen)> _skipped = [];

    private void Skipped(string node, SkippedSlots skipped)
    {
        var (slots, chosen) = _skipped.GetValueOrDefault(skipped.Ballot, ([], 0));
        _skipped[skipped.Ballot] = (slots, chosen);
        foreach (var slot in skipped.Slots.Where(slots.Add)) Proposed(new PValue(skipped.Ballot, slot, Value.NoOp), $"{node} skipped with");
        ChooseSkipped(chosen, skipped.Ballot);
    }

    private void ChooseSkipped(long number, Ballot ballot)
    {
        if (Skips is null && Checker is null) return;
        var (slots, chosen) = _skipped.GetValueOrDefault(ballot, ([], 0));
        if (number < chosen) return;
        _skipped[ballot] = (slots, number);
        foreach (var slot in slots.TakeWhile(s => s < number).ToList())
        {
            slots.Remove(slot);
            if (Slot(slot).Chosen is null) Choose(slot, Slot(slot), ballot, Value.NoOp);
        }
    }

    // A pvalue is proposed by a commander, or found on an acceptor's disk.
    private SlotView Proposed(PValue pvalue, string by)
    {
        var slot = Slot(pvalue.Slot);
        if (slot.PValues.TryGetValue(pvalue.Ballot, out var known))
        {
            Check("A4", known.Value.Equals(pvalue.Value),
                () => $"{by} {pvalue.Value} under ballot {pvalue.Ballot} in slot {pvalue.Slot}, where {known.Value} was proposed before");
            return slot;
        }
        slot.PValues.Add(pvalue.Ballot, (pvalue.Value, []));
        if (slot.Chosen is { } chosen && pvalue.Ballot > slot.ChosenUnder)
            Check("C2", chosen.Equals(pvalue.Value),
                () =>
                $"{by} {pvalue.Value} under {pvalue.Ballot} in slot {pvalue.Slot}, where {chosen} is chosen under {slot.ChosenUnder}");
        return slot;
    }

    // ---- messages, as they leave ----

    /// <summary>A message was put into a mailbox.</summary>
    /// <param name="node">The receiver's node.</param>
    /// <param name="receiver">The receiving actor.</param>
    /// <param name="envelope">The message and its sender.</param>
    /// <param name="isFromActor">Whether an actor of the same node sent it, and not the network or a timer.</param>
    public void Told(SimulatedNode node, ActorPath receiver, Envelope envelope, bool isFromActor)
    {
        var message = envelope.Message;
        if (isFromActor) NotifySent(node.Name, node.Name, message);
        if (envelope.Sender is not SimulatedLink
            && message is MultiPaxos.Accepted or Promise or Accept or Prepare or Executed or Propose or Decision or Recalled)
            CheckMessage(node.Name, message, envelope.Sender?.Path, node.Starts, node.Name, receiver.Name);
    }

    /// <summary>A message was sent over the network.</summary>
    public void Sent(Frame frame)
    {
        NotifySent(frame.From.Name, frame.To, frame.Message);
        if (ChecksLeases && frame.Message is Confirmed { Lease.Ticks: > 0 } grant) Granted(frame.From, grant, frame.To);
        CheckMessage(frame.From.Name, frame.Message, frame.Sender, frame.From.Starts, frame.To, frame.Target.Name);
    }

    /// <param name="node">The sender's node.</param>
    /// <param name="message">The message.</param>
    /// <param name="sender">The sending actor, with its uid.</param>
    /// <param name="start">The number of the present start of the sender's node.</param>
    /// <param name="to">The receiver's node.</param>
    /// <param name="toName">The name of the receiving actor.</param>
    private void CheckMessage(string node, object message, ActorPath? sender, int start, string to, string toName)
    {
        if ((Skips?.Invoke(message) ?? Ask(message, static (own, m) => own.SkippedBy(m))) is { } skipped) Skipped(node, skipped);
        switch (message)
        {
            case Prepare m when sender is not null:
                var scout = new Life(sender, start);
                if (!_scouts.TryAdd((m.Ballot, disk(node)), scout))
                    Check("S2", _scouts[(m.Ballot, disk(node))] == scout,
                        () => $"ballot {m.Ballot} is used by {scout}, and was already used by {_scouts[(m.Ballot, disk(node))]}");
                break;
            case Accept m when sender is not null:
                var commander = new Life(sender, start);
                var key = (m.PValue.Ballot, m.PValue.Slot);
                // A relay may forward the same value.
                if (!_commanders.TryAdd(key, (commander, m.PValue.Value)) && _commanders[key] is var first)
                    Check("C1", first.Actor == commander || first.Value.Equals(m.PValue.Value),
                        () => $"slot {key.Slot} under {key.Ballot} has two commanders with different values: {commander}, {first.Actor}");
                Proposed(m.PValue, $"{node} proposed");
                CheckQuorums(m.PValue, to);
                break;
            case Decision m: Decided(node, m); break;
            case Decisions m:
                foreach (var decision in m.Entries) Decided(node, decision);
                break;
            case Recalled m:
                foreach (var decision in m.Entries) Decided(node, decision);
                break;
            case Promise m: Promised(node, m, to, toName); break;
            case Accepted m: AnsweredAccept(node, m, to, toName); break;
            case Progress m when Executions.IsTotal: Progressed(node, m); break;
            case Reconfigure { Force: true } m: _insisted.Add(m.Changes); break;
            // A leader may pass this on to a child, when the replica has told it of a later slot already.
            case Executed m when toName.AsSpan().TrimEnd("-0123456789") is "leader": _slotOut[node] = m.SlotOut; break;
            case Propose m:
                var slotOut = _slotOut.GetValueOrDefault(node, 1);
                if (m.Value.Configuration is { } configuration) CheckChange(node, configuration);
                Check("R4", m.Slot < slotOut + founding.Window,
                    () => $"{node} proposes for slot {m.Slot}, but its slotOut is {slotOut} and the window is {founding.Window}");
                break;
        }
    }

    /// <summary>Takes a replica's slotOut from a message that its leader never read. It may be an old one that waited there.</summary>
    public void ExecutedAtLeast(string node, long slotOut) => _slotOut[node] = Math.Max(slotOut, _slotOut.GetValueOrDefault(node, 1));

    // A decision must be one that is chosen, which means that it is on the disks of a majority.
    private void Decided(string node, Decision decision)
    {
        var (chosen, value) = (Slot(decision.Slot).Chosen, decision.Value);
        Check("R2", chosen is not null,
            () => $"{node} reports slot {decision.Slot} as decided under {decision.Ballot}, but no value is chosen for it");
        if (chosen is not null && value is not null)
            Check("R1", value.Equals(chosen), () => $"{node} reports slot {decision.Slot} as decided with {value}, but {chosen} is chosen");
    }

    private void Promised(string node, Promise promise, string to, string toName)
    {
        var view = View(node);
        CheckWhole(node);
        Check("S1", view.Promised >= promise.Promised, () => $"{node} promised {promise.Promised}, but its disk has {view.Promised}");
        foreach (var pvalue in promise.Accepted)
            Check("S1", view.Accepted.TryGetValue(pvalue.Slot, out var ballots) && ballots.Contains(pvalue.Ballot),
                () => $"{node} reports accepting {pvalue.Ballot} in slot {pvalue.Slot}, which is not on its disk");
        // A promise must have all that the acceptor accepted before it (A3). The scout's name, scout-ROUND, shows whether this is a promise
        // or a refusal.
        if (!IsAbout(promise.Promised, to, toName, 2)) return;
        var said = promise.Accepted.ToDictionary(p => p.Slot, p => p.Ballot);
        var last = promise.NextSlot > 0 ? promise.NextSlot - 1 : long.MaxValue;
        var first = Math.Max(promise.FromSlot, promise.TruncatedBelow); // its own words, as a forgotten truncation point is a loss too
        for (var slot = first; slot <= Math.Min(last, view.HighestSlot); slot++)
        {
            if (!view.Accepted.TryGetValue(slot, out var ballots)) continue;
            var before = ballots.Where(b => b < promise.Promised).DefaultIfEmpty(Ballot.Bottom).Max();
            if (before == Ballot.Bottom) continue;
            Check("A3", said.TryGetValue(slot, out var ballot) && ballot >= before,
                () => $"{node} promised {promise.Promised} without reporting that it had accepted {before} in slot {slot}");
        }
    }

    // Returns whether an answer to scout-ROUND or commander-ROUND-SLOT has exactly that actor's ballot. An actor that works under another
    // node's ballot has the whole ballot in its name.
    private static bool IsAbout(Ballot ballot, string to, string toName, int parts)
    {
        var name = toName.Split('-');
        return name.Length == parts && (name[1] == $"{ballot}"
            || (long.TryParse(name[1], CultureInfo.InvariantCulture, out var round) && ballot.Round == round && $"n{ballot.Leader}" == to));
    }

    private void AnsweredAccept(string node, Accepted answer, string to, string toName)
    {
        var view = View(node);
        CheckWhole(node);
        Check("S1", view.Promised >= answer.Promised, () => $"{node} reports ballot {answer.Promised}, but its disk has {view.Promised}");
        if (!IsAbout(answer.Promised, to, toName, 3)) return; // the acceptor refused
        Check("S1",
            answer.Slot < view.TruncatedBelow
            || (view.Accepted.TryGetValue(answer.Slot, out var ballots) && ballots.Contains(answer.Promised)),
            () => $"{node} reports accepting {answer.Promised} in slot {answer.Slot}, which is not on its disk");
    }

    private void Progressed(string node, Progress progress)
    {
        var invariant = RunsChangedRelease(node) ? "U1" : "R3";
        if (!_checksums.TryAdd(progress.SlotOut, (progress.Checksum, progress.From)))
        {
            var (checksum, other) = _checksums[progress.SlotOut];
            Check(invariant, checksum == progress.Checksum,
                () => $"at slot {progress.SlotOut} nodes {progress.From} and {other} have different states");
        }
        CheckDigest(invariant, node, progress.SlotOut, progress.Digest);
        var from = _decidedUpTo.GetValueOrDefault(node, 1);
        for (var slot = from; slot < progress.SlotOut; slot++)
        {
            var executed = slot;
            Check("R2", Slot(executed).Chosen is not null, () => $"{node} executed slot {executed}, which is not chosen");
        }
        _decidedUpTo[node] = Math.Max(from, progress.SlotOut);
    }

    private AcceptorView View(string node)
    {
        if (!_acceptors.TryGetValue(node, out var view)) _acceptors.Add(node, view = new AcceptorView());
        return view;
    }

    private SlotView Slot(long slot)
    {
        if (!_slots.TryGetValue(slot, out var view)) _slots.Add(slot, view = new SlotView());
        return view;
    }

    // ---- epochs: what names one takes effect in no other ----

    private readonly Dictionary<ulong, long> _named = []; // by entry
    private readonly HashSet<ulong> _refused = [];
    private readonly Dictionary<ulong, string> _notExecuted = [];

    /// <summary>The highest epoch that any client or master was told of.</summary>
    public long Epoch { get; private set; }

    /// <summary>A client is about to write an entry that names an epoch, or none.</summary>
    public void Named(ulong entry, long epoch)
    {
        if (epoch > 0) _named.Add(entry, epoch);
    }

    /// <summary>A client was told that its entry was not executed, as its epoch is over.</summary>
    public void Refused(string client, ulong entry, long epoch, long present)
    {
        _refused.Add(entry);
        Check("E2", present > epoch && Executions.FirstExecution(entry) is null,
            () => $"{client} was told that entry {entry:x} was not executed, because epoch {epoch} has ended (now {present})");
    }

    /// <summary>A session has reported that an entry was not executed, and never will be.</summary>
    public void NotExecuted(ulong entry, string reason)
    {
        _notExecuted.Add(entry, reason);
        Check("R5", Executions.FirstExecution(entry) is null, () => $"entry {entry:x} was executed, but its caller got: {reason}");
    }

    /// <summary>A client was told an epoch with the answer to a read.</summary>
    public void ReadIn(string client, long epoch, long floor)
    {
        Check("E2", epoch >= floor, () => $"{client} read in epoch {epoch}, but epoch {floor} had already been observed");
        Epoch = Math.Max(Epoch, epoch);
    }

    /// <summary>A node is the master, while these others are, too.</summary>
    public void IsMaster(string node, long epoch, IReadOnlyList<string> others)
    {
        Check("E3", others.Count == 0, () => $"{node} is the master in epoch {epoch}, but {string.Join(", ", others)} still is");
        Check("E3", epoch >= Epoch, () => $"{node} is the master in epoch {epoch}, but epoch {Epoch} had already been observed");
        Epoch = Math.Max(Epoch, epoch);
    }

    /// <summary>A replica is the first to execute an entry.</summary>
    public void CheckFirstExecution(string node, ulong entry, AppliedAt at)
    {
        if (_notExecuted.TryGetValue(entry, out var reason))
            Check("R5", false, () => $"{node} executed entry {entry:x} after its caller got: {reason}");
        if (_named.TryGetValue(entry, out var epoch))
            Check("E2", epoch == at.Epoch && !_refused.Contains(entry),
                () => $"{node} executed entry {entry:x}, which is fenced to epoch {epoch}, in epoch {at.Epoch}");
    }

    // ---- the members and their disks, as the chosen slots have them ----

    /// <summary>The latest configuration that is chosen.</summary>
    public Configuration Members => _members.Latest;

    /// <summary>Whether an open slot still needs the quorums of a configuration before <see cref="Members"/>.</summary>
    public bool AreQuorumsChanging => _chosenBelow < _members.History.QuorumsFrom;

    /// <summary>Whether a node is a member of the latest configuration that is chosen.</summary>
    public bool IsMember(string node) => Members.Find(Id(node)) is not null;

    /// <summary>
    /// Whether a node was a member and is needed no more. The configuration without it governs all slots that are still open, and a quorum
    /// has on disk that configuration and all that was chosen before.
    /// </summary>
    public bool IsGone(string node) => !IsMember(node) && _acceptors.ContainsKey(node) && IsLatestSelfSufficient;

    /// <summary>Whether a quorum of some configuration since a node's removal has saved everything that earlier voters decided.</summary>
    public bool IsDispensable(string node) => _members.History.Entries.Reverse().TakeWhile(e => e.Configuration.Find(Id(node)) is null)
        .Any(e => e.QuorumsFrom == 1 || e.Configuration.IsKeptBy(HaveBelow(_saved, e.QuorumsFrom)));

    private bool IsLatestSelfSufficient =>
        (!areIntroduced || Members.IsKeptBy(
            Members.Ids.Where(id => MemoryOf($"n{id}").Configurations?.Latest.Version >= Members.Version).ToHashSet()))
        && _chosenBelow >= _members.History.LatestFrom && Members.IsKeptBy(HaveBelow(_snapshots, _members.History.QuorumsFrom));

    /// <summary>Whether the group can do without a node's disk, be the node a member, a former member or neither.</summary>
    public bool ToleratesLoss(string node) =>
        IsMember(node) ? MayLoseDisk(node) : !_everMembers.Contains(Id(node)) || IsLatestSelfSufficient;

    /// <summary>
    /// Whether a cluster can bear that a node loses its disk. All other voters must have theirs and be enough for a quorum, and a majority
    /// must have on disk what was decided before they voted.
    /// </summary>
    private bool MayLoseDisk(string node) =>
        (!areIntroduced || HaveMet) && Members.IsKeptBy(Members.Voters.Where(v => v != Id(node)).ToHashSet())
            && Members.Members.Where(m => m.Votes || m.Id == Id(node)).All(m => m.Disk == disk($"n{m.Id}"))
        && _chosenBelow >= _members.History.LatestFrom
        // The initial voters need no snapshot. Waiting for one in an idle group would keep the other groups from ever losing a disk.
        && ((Beside is not null && _members.History.QuorumsFrom == 1)
            || Members.IsKeptBy(HaveBelow(_snapshots, _members.History.QuorumsFrom)));

    /// <summary>
    /// Whether enough voters have the disks that the log knows, in their latest state. Where they do not, a member was removed while
    /// another one's disk was lost, and nothing can be done about it (M2).
    /// </summary>
    public bool CanDecide =>
        Members.IsKeptBy(Counted(Members, Members.Voters.Where(v => !IsRolledBack($"n{v}")).Select(v => (v, disk($"n{v}")))));

    /// <summary>
    /// Whether every member's disk is the one that the log knows, and every member that had lost its disk votes again. One whose place
    /// another node has taken need not, where the quorums have no room for one more voter.
    /// </summary>
    public bool IsWhole =>
        Members.Members.All(m => (!m.Returns || Members.Quorums.Against([.. Members.Voters.Append(m.Id).Order()]) is not null)
            && m.Disk == disk($"n{m.Id}"));

    // ---- disks that are put back as they were ----

    // The records that the disks have of themselves, where nodes are introduced.
    private readonly SortedDictionary<string, DiskMemory> _disks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _rolledBack = new(StringComparer.Ordinal);
    private readonly HashSet<string> _failedOver = [];

    /// <summary>The record that a node's disk has of itself and of the other nodes.</summary>
    public DiskMemory MemoryOf(string node) => _disks.GetValueOrDefault(node, DiskMemory.Empty);

    // Only one disk goes wrong at a time, and only once each member has heard of all others. An older copy is found out only where every
    // majority has a member that knows better.
    private bool HaveMet => _rolledBack.Count + _failedOver.Count == 0
        && Members.Ids.All(id => MemoryOf($"n{id}") is { IsMember: true, Own: { } own }
            && Members.Ids.All(other => other == id || MemoryOf($"n{other}").Peers.GetValueOrDefault(id) == own));

    /// <summary>A node's disk has been replaced by an older copy of it.</summary>
    public void RolledBack(string node, DiskMemory memory)
    {
        _disks[node] = memory;
        _rolledBack.Add(node);
        _snapshots.Remove(node);
    }

    /// <summary>A node's database has lost its latest commits. Roles that are running still remember them, and so may vote.</summary>
    public void FailedOver(string node)
    {
        _failedOver.Add(node);
        _snapshots.Remove(node);
    }

    /// <summary>Whether a node's disk is an older copy.</summary>
    public bool IsRolledBack(string node) => _rolledBack.Contains(node) || _failedOver.Contains(node);

    private void CheckWhole(string node)
    {
        if (areIntroduced) Check("M2", !_rolledBack.Contains(node), () => $"{node} votes with an outdated copy of its disk");
    }

    /// <summary>All that a node had on disk is gone.</summary>
    public void DiskLost(string node)
    {
        Notify(node, static (to, name) => to.OnDiskLost(name));
        _disks.Remove(node);
        _rolledBack.Remove(node);
        _failedOver.Remove(node);
        _acceptors.Remove(node);
        _snapshots.Remove(node);
        _slotOut.Remove(node);
    }

    // The log must not forget which disk a node has, as any disk would count from then on.
    private void CheckDisks(Configuration last, Configuration next)
    {
        if (next.Version != last.Version + 1) return; // a configuration out of turn has no effect
        foreach (var member in next.Members)
            Check("M2", member.Disk != DiskId.None || last.Find(member.Id) is not { Disk.Value: > 0 },
                () => $"{next} records no disk for node {member.Id}, but {last} did");
    }

    // ---- changes that nobody insists on (M3) ----

    private readonly List<IReadOnlyList<MemberChange>> _insisted = [];

    private void CheckChange(string by, Configuration next)
    {
        if (_members.History.Entries.FirstOrDefault(e => e.Configuration.Version == next.Version - 1)
            is not { Configuration: var last } governing) return;
        if (next.HasQuorumsOf(last) || _insisted.Any(changes => next.Equals(MemberChange.Apply(last, changes, out _)))) return;
        Check("M3", governing.QuorumsFrom == 1 || last.Phase1.IsMetBy(HaveBelow(_saved, governing.QuorumsFrom)),
            () =>
            $"{by} changes the voters from {last} to {next}, but the decisions before slot {governing.QuorumsFrom} are not on a "
                + "majority's disks");
    }

    private static HashSet<NodeId> HaveBelow(SortedDictionary<string, long> snapshots, long slot) =>
        [.. snapshots.Where(s => s.Value >= slot).Select(s => Id(s.Key))];

    private void CheckQuorums(PValue pvalue, string to)
    {
        var governing = _members.At(pvalue.Slot);
        Check("M1", governing.HasVoter(Id(to)) || HasReusedAddress?.Invoke(to) == true,
            () => $"{to} is asked to accept {pvalue.Ballot} in slot {pvalue.Slot}, governed by {governing}");
        var by = _adopted.GetValueOrDefault(pvalue.Ballot) ?? [];
        var acceptors = Counted(governing, by);
        Check("M1", IsAdopted(pvalue.Ballot, acceptors, governing),
            () =>
            $"slot {pvalue.Slot}, governed by {governing}, has a commander under {pvalue.Ballot}, adopted by only "
                + string.Join(", ", by));
    }

    // An acceptor counts only where its answer comes from the disk that the configuration knows (M2).
    private static HashSet<NodeId> Counted(Configuration governing, IEnumerable<(NodeId Node, DiskId Disk)> by) =>
        [.. by.Where(v => governing.Counts(v.Node, v.Disk)).Select(v => v.Node)];

    private static NodeId Id(string node) => new(int.Parse(node.AsSpan(1), CultureInfo.InvariantCulture));
}
