using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The acceptor of PMMC 2.2 (figure 4): the memory of Paxos. Every node has one, which promises ballots and accepts pvalues, and says so
/// only once that is in its journal.
/// </summary>
/// <remarks>
/// Invariants: its ballot only grows (A1). It accepts nothing under a lower ballot than its own (A2). It forgets an accepted pvalue only
/// where a majority's snapshots cover the slot (A3). Under one ballot a slot has one value (A4). An answer leaves only after what it says
/// is in the journal (S1).
/// <para>
/// Writing takes time, so there are two views of its state. What is <i>issued</i> decides what a message leads to; what is <i>on disk</i>
/// is what answers say. A message that changes something issues an event by PersistAsync, so that one write takes all that waits,
/// and is answered once that event is written. One that changes nothing is answered by DeferAsync, after all events issued before it.
/// </para>
/// <para>
/// Some messages are answered at once, whatever is being written: those about a ballot that the disk holds or refuses, or a pvalue that it
/// holds. The answer is the one they would have had, had they overtaken the others, as messages may. So a journal that hangs or is full
/// keeps nobody from learning what stands in it.
/// </para>
/// <para>
/// Figure 4 accepts only under the acceptor's own ballot; this one accepts under a higher one as well, and adopts it. A scout ends with a
/// majority's promises, and an acceptor whose Prepare was lost must still be able to vote.
/// </para>
/// </remarks>
public class Acceptor : JournaledRole
{
    // So many bytes of values may hold up a leader's heartbeats on the way.
    private const int SignAfterBytes = 64 << 10;

    private readonly RoleContext _context;

    // What is issued.
    private Ballot _promised = Ballot.Bottom; // the figure's ballot_num
    private long _truncatedBelow = 1;
    private readonly Dictionary<long, PValue> _inFlight = []; // the last pvalue issued for a slot, until it is on disk
    private long _bytesInFlight; // of all pvalues that are issued and not on disk
    private TimeSpan _longestLease;

    // What is on disk.
    private Ballot _promisedOnDisk = Ballot.Bottom;
    private long _truncatedBelowOnDisk = 1;
    private readonly AcceptedPValues _accepted = new(); // the figure's accepted
    private TimeSpan _longestLeaseOnDisk;

    // What is in memory only.
    private (NodeId Leader, TimeSpan Until) _lease; // until then, by its monotonic clock, it promises no other leader anything
    private TimeSpan _noLeaseBefore;
    private long _bytesSinceSign; // of values, since the leader beside it was told who sends them
    private readonly ExecutionRecords _executed = new();
    private bool _isStopping;

    /// <summary>The acceptor of the node that <paramref name="context"/> describes.</summary>
    public Acceptor(RoleContext context) : base(context, "acceptor")
    {
        _context = context;
        context.Health.AcceptorKeepsDigests = true;
    }

    /// <summary>The highest slot in which it has accepted something, as far as its journal says; 0 where there is none.</summary>
    protected long HighestSlot => Math.Max(_accepted.Highest, _truncatedBelowOnDisk - 1);

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Prepare m: OnPrepare(m); break;
            case Accept when _isStopping: break;
            case Accept m: OnAccept(m); break;
            case Confirm m: OnConfirm(m); break;
            case Truncate m: OnTruncate(m); break;
            case Decided m: _executed.Add(m); break;
            case RecordExecuted m: OnRecordExecuted(m); break;
            case StopAccepting m: OnStopAccepting(m); break;
            case Recall m: OnRecall(m); break;
            case TryJournal: PersistTruncation(); break; // mostly one that is on disk: it shows whether the journal can be written
            default: Unhandled(message); break;
        }
    }

    // ---- phase 1: p1a and p1b ----

    private void OnPrepare(Prepare prepare)
    {
        var scout = Sender;
        // A leader whose node has been removed, and that does not know it yet, unseats nobody.
        if (!_context.Membership.Latest.HasVoter(prepare.Ballot.Leader))
        {
            _context.Dropped.Add(DroppedVote.LeaderRemoved);
            return;
        }
        if (prepare.Ballot <= _promisedOnDisk)
        {
            AnswerPrepare(prepare, scout);
        }
        else if (prepare.Ballot > _promised)
        {
            if (!Journal.MayWrite)
            {
                _context.Dropped.Add(DroppedVote.DiskFailed); // the scout asks again
                return;
            }
            if (IsBound(prepare.Ballot))
            {
                _context.Dropped.Add(DroppedVote.Leased);
                // It grants no further lease for a while: where clients always read, the one that leads would bind it for ever.
                _noLeaseBefore = Now + _context.Settings.LeaderTimeoutMax;
                return;
            }

            _promised = prepare.Ballot;
            _noLeaseBefore = TimeSpan.Zero; // a leader has got its turn, and may have a lease at once
            PersistThen(new AcceptorPromised(prepare.Ballot), e =>
            {
                Apply(e);
                AnswerPrepare(prepare, scout);
            });
        }
        else
        {
            DeferAsync(prepare, p => AnswerPrepare(p, scout));
        }
    }

    // The page of pvalues is taken as the answer leaves: so it has all that was accepted before the promise, and nothing that is not on
    // disk.
    private void AnswerPrepare(Prepare prepare, IActorRef scout) => Link.Tell(prepare.Ballot.Leader, "scout", scout, PromiseFor(prepare));

    /// <summary>
    /// The answer to a Prepare, from what is on disk: the acceptor's ballot, and where that is the asked one a page of pvalues.
    /// </summary>
    protected virtual Promise PromiseFor(Prepare prepare)
    {
        var adopted = _promisedOnDisk == prepare.Ballot;
        var (page, next) = adopted ? _accepted.Page(prepare.FromSlot, _context.Settings.PageBytes) : ([], 0);
        return new Promise(_context.Self, _promisedOnDisk, prepare.FromSlot, next, _truncatedBelowOnDisk, page, _context.Disk);
    }

    // ---- phase 2: p2a and p2b ----

    private void OnAccept(Accept accept)
    {
        var (pvalue, commander) = (accept.PValue, Sender);
        TellSignOfLife(pvalue);
        TellStall(pvalue.Ballot);

        // The slot is decided, and a majority has it in snapshots. To accept would bring back what was forgotten, and Accepted without that
        // would be a lie. The commander does not wait for ever: its node is behind, catches up, and then its leader ends the commander.
        if (pvalue.Slot < _truncatedBelow)
        {
            _context.Dropped.Add(DroppedVote.SlotSaved);
            return;
        }

        if (!MayAccept(pvalue.Ballot, _promisedOnDisk))
        {
            AnswerAccept(pvalue, commander);
        }
        else if (_accepted.TryGet(pvalue.Slot, out var known) && IsSame(pvalue, known))
        {
            Learn(pvalue, commander);
        }
        else if (!MayAccept(pvalue.Ballot, _promised))
        {
            DeferAsync(pvalue, p => AnswerAccept(p, commander));
        }
        else if (_inFlight.TryGetValue(pvalue.Slot, out var issued) && IsSame(pvalue, issued))
        {
            DeferAsync(pvalue, p => Learn(p, commander));
        }
        else if (!Journal.MayWrite)
        {
            _context.Dropped.Add(DroppedVote.DiskFailed); // others accept the pvalue, or the commander asks again
        }
        else if (_context.Health.IsFailing && _accepted.Bytes > 2 * _context.Settings.SnapshotBytes)
        {
            // Without a replica there is no snapshot to truncate the log, which would grow until it fills the memory or the disk.
            _context.Dropped.Add(DroppedVote.ReplicaStopped);
        }
        else if (_bytesInFlight > 0 && _bytesInFlight + pvalue.Value.Encoded.Length > _context.Settings.UnderWayBytes)
        {
            // The disk is too slow for what comes, which must not pile up in memory.
            _context.Dropped.Add(DroppedVote.DiskSlow);
        }
        else
        {
            _promised = pvalue.Ballot;
            _inFlight[pvalue.Slot] = pvalue;
            _bytesInFlight += pvalue.Value.Encoded.Length;
            Action<AcceptorAccepted> accepted = e =>
            {
                _bytesInFlight -= e.PValue.Value.Encoded.Length;
                Apply(e);
                Learn(e.PValue, commander);
            };
            PersistThen(_executed.TakeWith(pvalue, _context.Health.TakeDigest()),
                pvalue.Value.IsTraced ? Timed(accepted) : accepted);
        }
    }

    private Action<AcceptorAccepted> Timed(Action<AcceptorAccepted> accepted)
    {
        var from = Link.Now;
        return e =>
        {
            Link.Done("journal", e.PValue, from);
            accepted(e);
        };
    }

    /// <summary>Whether the promise it has given allows it to accept under a ballot (A2).</summary>
    /// <param name="asked">The pvalue's ballot.</param>
    /// <param name="promised">The acceptor's own.</param>
    protected virtual bool MayAccept(Ballot asked, Ballot promised) => asked >= promised;

    /// <summary>Whether a known pvalue of its slot is the one that is asked for: the commander asked again.</summary>
    private bool IsSame(PValue asked, PValue known)
    {
        if (known.Ballot != asked.Ballot) return false;
        if (!known.Value.Equals(asked.Value))
            throw new InvariantViolationException("A4", $"node {_context.Self} was asked to accept two values for slot {asked.Slot} "
                + $"under ballot {asked.Ballot}: {known.Value} and {asked.Value}");
        return true;
    }

    // The replica beside it is told first. So it knows the value when the decision comes, which may name slot and ballot only.
    private void Learn(PValue pvalue, IActorRef commander)
    {
        if (_accepted.TryGet(pvalue.Slot, out var known) && known.Ballot == pvalue.Ballot)
            Link.Tell(_context.Self, "replica", _context.Peers.Replica(_context.Self), new Learned(known), pvalue.Slot);
        AnswerAccept(pvalue, commander);
    }

    private void AnswerAccept(PValue pvalue, IActorRef commander) =>
        Link.Tell(pvalue.Ballot.Leader, "commander", commander, new Accepted(_context.Self, _promisedOnDisk, pvalue.Slot, _context.Disk),
            pvalue.Slot);

    // A leader's heartbeats stand in line behind the values that it sends, so those count as a sign of life, too.
    private void TellSignOfLife(PValue pvalue)
    {
        _bytesSinceSign += pvalue.Value.Encoded.Length;
        if (_bytesSinceSign < SignAfterBytes || pvalue.Ballot.Leader == _context.Self) return;
        _bytesSinceSign = 0;
        Link.Tell(_context.Self, "leader", _context.Peers.Leader(_context.Self), new Heartbeat(pvalue.Ballot));
    }

    // A journal that hangs fails nowhere, so nobody else would hear of it.
    private void TellStall(Ballot ballot)
    {
        if (ballot.Leader == _context.Self && Journal.Waits is var waits && waits >= HandOver.Patience)
            Link.Tell(_context.Self, "leader", _context.Peers.Leader(_context.Self), new StoreStalls(waits));
    }

    // ---- the replica beside it executes the chosen pvalues again after a restart (Recollection.cs); no vote depends on that ----

    private void OnRecordExecuted(RecordExecuted request)
    {
        if (Journal.MayWrite && _executed.Take(request.ForgetsDigests) is { } record)
        {
            Journal.Writes();
            PersistAsync(record, e =>
            {
                Journal.Wrote();
                Apply(e);
            });
        }
        var waiting = Sender;
        if (!waiting.Equals(Context.System.DeadLetters)) DeferAsync(request, done => waiting.Tell(done, Self));
    }

    private void OnStopAccepting(StopAccepting request)
    {
        _isStopping = true;
        var waiting = Sender;
        DeferAsync(request, _ => waiting.Tell(new StoppedAccepting(HighestSlot), Self));
    }

    private void OnRecall(Recall recall) => Sender.Tell(
        new Recalled(recall.FromSlot, _accepted.Decisions(recall.FromSlot, _context.Settings.PageBytes)) { Digests = _executed.Digests },
        Self);

    // ---- garbage collection (PMMC 4.2) ----

    // The replica beside it says that a majority has snapshots of all slots below one (A3).
    private void OnTruncate(Truncate truncate)
    {
        if (truncate.BelowSlot <= _truncatedBelow) return;
        _truncatedBelow = truncate.BelowSlot;
        if (Journal.MayWrite) PersistTruncation(); // otherwise with TryJournal
    }

    // The event repeats the ballot. So with it on disk every earlier entry can go that no remaining pvalue or digest needs, and the
    // acceptor takes no snapshots.
    private void PersistTruncation()
    {
        Journal.Writes();
        PersistAsync(new AcceptorTruncated(_truncatedBelow, _promised, _longestLease), e =>
        {
            Journal.Wrote();
            Apply(e);
            DeleteBefore(_executed.FirstNeeded(_accepted.FirstNeeded(LastSequenceNr))); // this event at the latest
        });
    }

    // ---- reads: whether a leader's ballot is still the highest, and leases (Paxos Made Live 5.2) ----

    // The ballot on disk is the right answer, also while a higher promise is being written: nobody has been told of that one, so it counts
    // in no quorum yet. The leader needs to know that no higher ballot had a quorum of phase 1 when it asked, as without one nothing can
    // have been chosen above its own.
    private void OnConfirm(Confirm confirm) =>
        Link.Tell(confirm.Ballot.Leader, "confirmer", Sender,
            new Confirmed(_context.Self, _promisedOnDisk, confirm.Id, Lease(confirm), _context.Disk));

    private TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    /// <summary>
    /// Whether it may promise nothing to a ballot's leader, as another one has its lease. Accepting needs no such rule: a pvalue of a
    /// higher ballot comes only once that is adopted, and then no quorum was bound.
    /// </summary>
    protected virtual bool IsBound(Ballot asked) => asked.Leader != _lease.Leader && Now < _lease.Until;

    // Binds the acceptor to the leader that asks, and returns for how long; zero where it does not.
    private TimeSpan Lease(Confirm confirm)
    {
        var lease = confirm.Lease < _context.Settings.LeaderTimeoutMax ? confirm.Lease : _context.Settings.LeaderTimeoutMax;
        // With a higher promise on its way it would break its word. Only the leader of the ballot on disk may have a lease, as a restart
        // binds it to that one.
        if (lease <= TimeSpan.Zero || Now < _noLeaseBefore || _promised != confirm.Ballot || _promisedOnDisk != confirm.Ballot)
            return TimeSpan.Zero;
        // A restart has to keep leases that were granted before, so the journal must know how long they can be.
        if (lease > _longestLeaseOnDisk)
        {
            if (lease <= _longestLease || !Journal.MayWrite) return TimeSpan.Zero;
            _longestLease = lease;
            PersistTruncation();
            return TimeSpan.Zero;
        }
        _lease = (confirm.Ballot.Leader, Now + lease);
        return lease;
    }

    // At a start a lease may be out that was granted before. Only the leader of its ballot can have it: any other one's was over before
    // that ballot was promised.
    private void KeepLeases() => _lease = (_promisedOnDisk.Leader, Now + _longestLeaseOnDisk);

    // ---- the journal: what events do to the state on disk, alike when they are written and when they are read again ----

    /// <summary>
    /// Writes a promise or an accepted pvalue to the journal and then acts on it: nothing is said of it before (S1).
    /// </summary>
    /// <param name="event">The event.</param>
    /// <param name="then">Applies it and answers.</param>
    protected virtual void PersistThen<TEvent>(TEvent @event, Action<TEvent> then)
    {
        Journal.Writes();
        PersistAsync(@event, e =>
        {
            Journal.Wrote();
            then(e);
        });
    }

    private void Apply(AcceptorPromised e) => Adopt(e.Ballot);

    private void Apply(AcceptorAccepted e)
    {
        var pvalue = e.PValue;
        Adopt(pvalue.Ballot);
        if (_inFlight.TryGetValue(pvalue.Slot, out var issued) && issued.Ballot == pvalue.Ballot) _inFlight.Remove(pvalue.Slot);
        if (pvalue.Slot >= _truncatedBelowOnDisk) _accepted.Set(pvalue, LastSequenceNr);
        foreach (var run in e.Decided) _accepted.Decided(run);
        _executed.Written(e.Digest, LastSequenceNr);
    }

    private void Apply(SlotsExecuted e)
    {
        foreach (var run in e.Decided) _accepted.Decided(run);
        if (e.ForgetsDigests) _executed.ForgetDigests();
        _executed.Written(e.Digest, LastSequenceNr);
    }

    private void Apply(AcceptorTruncated e)
    {
        Adopt(e.Promised);
        _truncatedBelowOnDisk = Math.Max(_truncatedBelowOnDisk, e.BelowSlot);
        if (e.LongestLease > _longestLeaseOnDisk) _longestLeaseOnDisk = e.LongestLease;
        _accepted.Truncate(_truncatedBelowOnDisk);
        _executed.Truncate(_truncatedBelowOnDisk);
    }

    private void Adopt(Ballot ballot)
    {
        if (ballot < _promisedOnDisk)
            throw new InvariantViolationException("A1",
                $"the acceptor of node {_context.Self} journaled ballot {ballot} after {_promisedOnDisk}");
        _promisedOnDisk = ballot;
    }

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case AcceptorPromised e: Apply(e); break;
            case AcceptorAccepted e: Apply(e); break;
            case AcceptorTruncated e: Apply(e); break;
            case SlotsExecuted e: Apply(e); break;
            case RecoveryCompleted:
                Journal.Recovered();
                (_promised, _truncatedBelow, _longestLease) = (_promisedOnDisk, _truncatedBelowOnDisk, _longestLeaseOnDisk);
                KeepLeases();
                Log.Debug("acceptor of node {0} has promised ballot {1} and accepted {2} slots above {3}",
                    _context.Self, _promised, _accepted.Count, _truncatedBelow - 1);
                break;
        }
    }
}
