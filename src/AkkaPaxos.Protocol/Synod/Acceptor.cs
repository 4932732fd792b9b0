using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Synod;

/// <summary>
/// The acceptor is the memory of Paxos ("Paxos Made Simple", 2.2): the acceptors' journals determine what is chosen. It stores the highest
/// number that it has promised and the last proposal that it has accepted. It follows three rules:
/// <list type="number">
/// <item>Prepare(n): if n is not below the promised number, promise n and report the accepted proposal; otherwise reject.</item>
/// <item>Accept(n, v): if n is not below the promised number, promise n and accept (n, v); otherwise reject.</item>
/// <item>Reply only with state that is on disk (invariant S1).</item>
/// </list>
/// </summary>
/// <remarks>
/// The state is kept twice. The <i>issued</i> state includes pending writes and decides how the next message is handled; replies report the
/// state <i>on disk</i>.
/// <para>
/// A message that changes the state is journaled with PersistAsync, which batches writes, and is answered once it is on disk. Other
/// messages are answered with DeferAsync, so replies keep the order of the messages. The exception is a reply that depends only on the
/// state on disk: it is sent immediately, so that a stalled journal does not block it.
/// </para>
/// </remarks>
public class Acceptor : UntypedPersistentActor
{
    private readonly SynodContext _context;
    private readonly SynodLink _link;

    // The issued state.
    private Ballot _promised = Ballot.Bottom;
    private Proposal? _accepted;

    // The state on disk.
    private Ballot _promisedOnDisk = Ballot.Bottom;
    private Proposal? _acceptedOnDisk;

    /// <summary>Creates the acceptor.</summary>
    public Acceptor(SynodContext context)
    {
        _context = context;
        _link = new SynodLink(Context, context, SynodRole.Acceptor);
        PersistenceId = context.PersistenceId("acceptor");
    }

    /// <summary>The last accepted proposal, which may not be on disk yet; null if there is none.</summary>
    protected Proposal? LastAccepted => _accepted;

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <summary>An acceptor of single-decree Paxos has no snapshots.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Prepare m: OnPrepare(m); break;
            case Accept m: OnAccept(m); break;
            case Inquire m: OnInquire(m); break;
            case AskState: OnAskState(); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>Whether the acceptor's promise allows it to accept a proposal.</summary>
    /// <param name="asked">The number of the proposal.</param>
    /// <param name="promised">The highest number that the acceptor has promised.</param>
    protected virtual bool MayAccept(Ballot asked, Ballot promised) => asked >= promised;

    // ---- phase 1 ----

    private void OnPrepare(Prepare prepare)
    {
        if (prepare.Ballot <= _promisedOnDisk)
        {
            AnswerPrepare(prepare); // a repeated question, or a number that is too low
        }
        else if (prepare.Ballot > _promised)
        {
            _promised = prepare.Ballot;
            PersistAsync(new AcceptorPromised(prepare.Ballot), e =>
            {
                Apply(e);
                AnswerPrepare(prepare);
            });
        }
        else
        {
            DeferAsync(prepare, AnswerPrepare); // the same, but the promise is still being written
        }
    }

    private void AnswerPrepare(Prepare prepare)
    {
        object answer = prepare.Ballot == _promisedOnDisk
            ? new Promise(_context.Self, prepare.Ballot, _acceptedOnDisk)
            : new Nack(_context.Self, prepare.Ballot, _promisedOnDisk);
        _link.Tell(SynodRole.Proposer, prepare.Ballot.Leader, answer);
    }

    // ---- phase 2 ----

    private void OnAccept(Accept accept)
    {
        if (!MayAccept(accept.Ballot, _promisedOnDisk))
        {
            Refuse(accept);
        }
        else if (_acceptedOnDisk is { } proposal && proposal == new Proposal(accept.Ballot, accept.Value))
        {
            TellAccepted(proposal); // a repeated question: the answer was lost, or is late
        }
        else if (!MayAccept(accept.Ballot, _promised))
        {
            DeferAsync(accept, Refuse);
        }
        else if (_accepted?.Ballot == accept.Ballot)
        {
            if (_accepted.Value != accept.Value)
                throw new InvariantViolationException("A4", $"acceptor {_context.Self} was asked to accept two values under number "
                    + $"{accept.Ballot}: {_accepted.Value} and {accept.Value}");
            DeferAsync(accept, a => TellAccepted(new Proposal(a.Ballot, a.Value))); // still being written
        }
        else
        {
            // To accept is to promise the number, too: the proposer has a majority's promises, and its Prepare to this acceptor may be
            // lost.
            if (accept.Ballot > _promised) _promised = accept.Ballot;
            _accepted = new Proposal(accept.Ballot, accept.Value);
            PersistAsync(new AcceptorAccepted(_accepted), e =>
            {
                Apply(e);
                TellAccepted(e.Proposal);
            });
        }
    }

    private void Refuse(Accept accept) =>
        _link.Tell(SynodRole.Proposer, accept.Ballot.Leader, new Nack(_context.Self, accept.Ballot, _promisedOnDisk));

    /// <summary>Tells the proposer, and the distinguished learner or else all learners.</summary>
    private void TellAccepted(Proposal proposal)
    {
        var accepted = new Accepted(_context.Self, proposal.Ballot, proposal.Value);
        _link.Tell(SynodRole.Proposer, proposal.Ballot.Leader, accepted);
        _link.TellLearners(accepted);
    }

    private void OnInquire(Inquire inquire)
    {
        if (_acceptedOnDisk is { } proposal)
            _link.Tell(SynodRole.Learner, inquire.From, new Accepted(_context.Self, proposal.Ballot, proposal.Value));
    }

    private void OnAskState() => Sender.Tell(
        new AcceptorState(_context.Self, _promisedOnDisk, _acceptedOnDisk, _promised, _accepted), Self);

    // ---- after a crash ----

    /// <inheritdoc/>
    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case AcceptorPromised e: Apply(e); break;
            case AcceptorAccepted e: Apply(e); break;
            case RecoveryCompleted:
                (_promised, _accepted) = (_promisedOnDisk, _acceptedOnDisk);
                break;
        }
    }

    // An event changes the state on disk in the same way when it is written and when it is read again.

    private void Apply(AcceptorPromised e)
    {
        if (e.Ballot < _promisedOnDisk)
            throw new InvariantViolationException("A1",
                $"acceptor {_context.Self} journaled a promise of {e.Ballot} after {_promisedOnDisk}");
        _promisedOnDisk = e.Ballot;
    }

    private void Apply(AcceptorAccepted e)
    {
        if (e.Proposal.Ballot > _promisedOnDisk) _promisedOnDisk = e.Proposal.Ballot;
        _acceptedOnDisk = e.Proposal;
    }

    // ---- a journal that fails: no answer tells what may not be on disk ----

    /// <inheritdoc/>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Fail(cause); // Akka then stops the actor

    /// <inheritdoc/>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        Fail(cause);
        Context.Stop(Self); // Akka would go on, and later answers would tell of an event that is not on disk
    }

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        Log.Error("acceptor {0}: the journal cannot be read: {1}; it does not respond until it restarts successfully",
            _context.Self, reason.Message);

    private void Fail(Exception cause) =>
        Log.Error("acceptor {0}: the journal cannot be written: {1}; it does not respond until it restarts successfully",
            _context.Self, cause.Message);
}
