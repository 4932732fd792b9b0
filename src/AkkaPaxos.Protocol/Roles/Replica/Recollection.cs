using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// How a replica that starts gets back, from its own node's disk, the decisions that it had executed since its snapshot (Paxos Made Live
/// 5.5: a snapshot, and the log behind it).
/// </summary>
/// <remarks>
/// The acceptor beside the replica has the values in its journal, but does not know which of them were chosen. So the replica tells it at
/// each tick which slots it has executed, and asks for them after its next start. It also gives the acceptor the decisions that only the
/// replica received, so that the disk has no gaps (D1). Each report includes a digest of the execution, for the <see cref="ReplayCheck"/>.
/// </remarks>
/// <param name="replica">The replica.</param>
/// <param name="context">What the replica was given.</param>
/// <param name="log">The replica's log.</param>
internal sealed class Recollection(IActorRef replica, RoleContext context, DecisionLog log)
{
    // An acceptor answers once it has read its journal. If that takes longer than this, the decisions come from peers.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private const int MaxUnverifiedIntervals = 4; // of snapshot.bytes

    private readonly DecidedRuns _untold = new();
    private long _executedBelow;
    private long _reportedBelow;
    private long _dueBelow; // what had been reported a tick ago, and so should be in the journal
    private long _journaledBelow; // the snapshot and the journal have every lower slot
    private long _askedFrom;
    private long _silentTicks;
    private long? _downAt; // the value of _silentTicks when the acceptor was last seen to be down
    private long _digestSlot; // of the last digest that the acceptor was sent
    private bool _hasDigests; // the acceptor has reported those in its journal
    private bool _isUnwritten; // that digest may still be waiting for a pvalue to carry it

    /// <summary>Whether more decisions may come from the acceptor, so that other nodes need not be asked yet.</summary>
    public bool IsUnderWay { get; private set; } = true;

    /// <summary>Whether the journal may lack executed slots.</summary>
    public bool IsJournalBehind => FirstUnjournaled < _dueBelow && context.Health.AcceptorKeepsDigests;

    /// <summary>Whether the next ticks have executed slots to report, or to have written.</summary>
    public bool HasUnwritten => _dueBelow < _executedBelow || _isUnwritten;

    private IActorRef Acceptor => context.Peers.Acceptor(context.Self);

    /// <summary>The replica has executed a slot that was decided under this ballot.</summary>
    public void Executed(long slot, Ballot ballot) => _untold.Add(new DecidedRun(slot, _executedBelow = slot + 1, ballot));

    /// <summary>Asks the acceptor for the decisions from the replica's slotOut on, unless it has no more.</summary>
    public void Ask(long slotOut)
    {
        var isDown = Acceptor.IsNobody();
        var mayAnswer = !isDown || context.Health.ExpectsAcceptor;
        if (isDown) _downAt = _silentTicks;
        IsUnderWay &= mayAnswer;
        // Whether an acceptor keeps digests is unknown until its constructor has run, which is some time after its start.
        var mayKeepDigests = context.Health.AcceptorKeepsDigests
            || (_downAt is { } downAt && (_silentTicks - downAt) * context.Settings.ResendInterval < Patience);
        // Peers cannot replace the digests: they may all run the same changed release (U1).
        log.AwaitsDigests = !_hasDigests && mayAnswer && mayKeepDigests && (IsUnderWay || context.Settings.VerifyReplay);
        if (IsUnderWay || log.AwaitsDigests) Acceptor.Tell(new Recall(_askedFrom = slotOut), replica);
    }

    /// <summary>The acceptor has answered; false where the answer has no decisions, or is to an earlier question.</summary>
    public bool Answered(Recalled answer)
    {
        (_hasDigests, log.AwaitsDigests) = (true, false);
        if (context.Settings.VerifyReplay) log.Expect(answer.Digests);
        else if (IsUnderWay && !answer.Digests.IsEmpty) ForgetDigests();
        if (!IsUnderWay || answer.FromSlot != _askedFrom) return false;
        _silentTicks = 0;
        return IsUnderWay = answer.Entries.Count > 0;
    }

    /// <summary>Reports what was executed, and has it written if no pvalue has carried it by the next tick, or none is expected.</summary>
    public void Tick(long slotOut, bool isQuiet)
    {
        if (isQuiet) Report();
        _dueBelow = _reportedBelow;
        if (!Report() && _isUnwritten)
        {
            Acceptor.Tell(new RecordExecuted(), ActorRefs.NoSender);
            _isUnwritten = false;
        }
        if (IsJournalBehind && !Acceptor.IsNobody()) CheckJournal([]);
        if (!IsUnderWay && !log.AwaitsDigests) return;
        IsUnderWay &= ++_silentTicks * context.Settings.ResendInterval < Patience;
        if (_silentTicks > 1 || !IsUnderWay) Ask(slotOut); // the acceptor may have been started again
        // An unverified state is never saved, so its decisions would fill the memory. A restart releases them.
        if (log.AwaitsDigests && Acceptor.IsNobody() && log.Uncaptured / MaxUnverifiedIntervals > context.Settings.SnapshotBytes)
            throw new TimeoutException("the replica cannot verify its state while this node's acceptor is down: see the acceptor's error");
    }

    /// <summary>The acceptor has checked its journal. If that has a gap, this sends it the next page of decisions.</summary>
    public void OnChecked(JournalChecked journal)
    {
        _journaledBelow = Math.Max(_journaledBelow, journal.BelowSlot);
        if (journal.HasGap && MissingPage is [_, ..] page) CheckJournal(page);
    }

    private long FirstUnjournaled => Math.Max(_journaledBelow, log.StoredBelow);

    private List<Decision> MissingPage => [.. (log.From(FirstUnjournaled)?.Entries ?? []).TakeWhile(d => d.Slot < _dueBelow)];

    private void CheckJournal(IReadOnlyList<Decision> missing) =>
        Acceptor.Tell(new CheckJournal(FirstUnjournaled, _dueBelow, missing), replica);

    /// <summary>Has the acceptor journal everything that was executed, and then answer <paramref name="waiting"/>.</summary>
    public void Flush(IActorRef waiting)
    {
        Report();
        if (Acceptor.IsNobody()) waiting.Tell(new RecordExecuted(), replica);
        else Acceptor.Tell(new RecordExecuted(), waiting);
    }

    /// <summary>Voids the journal's digests, so that they keep no other release from starting.</summary>
    public void ForgetDigests()
    {
        context.Health.OfferDigest(null);
        Acceptor.Tell(new RecordExecuted(ForgetsDigests: true), ActorRefs.NoSender);
    }

    /// <summary>The replica has executed slots; the acceptor's next write carries their digest.</summary>
    public void OfferDigest()
    {
        if (NewDigest() is { } digest) context.Health.OfferDigest(digest);
    }

    // No digest is added before all those in the journal have been verified.
    private RecordedDigest? NewDigest() =>
        _executedBelow == log.SlotOut && _executedBelow > _digestSlot && !IsUnderWay && !log.IsReplaying && !log.IsUnverified
            ? new RecordedDigest(log.SlotOut, log.Checksum.Digest) : null;

    // Returns whether there was anything to report.
    private bool Report()
    {
        var (runs, digest) = (_untold.Take(), NewDigest());
        if (runs.Length == 0 && digest is null) return false;
        _reportedBelow = _executedBelow;
        if (digest is not null) (_digestSlot, _isUnwritten) = (digest.SlotOut, true);
        Acceptor.Tell(new Decided(runs) { Digest = digest }, replica);
        return true;
    }
}
