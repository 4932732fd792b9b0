using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;

namespace AkkaPaxos.TestKit.Exercises;

/// <summary>Runs an <see cref="ExerciseAcceptor"/> in a scenario: journals what it saves, and then sends its reply.</summary>
internal sealed class ExerciseAcceptorActor : UntypedPersistentActor
{
    private readonly SynodContext _context;
    private readonly SynodLink _link;
    private readonly Type _type;
    private AcceptorMemory _disk = AcceptorMemory.Empty;
    private Proposal? _voted; // the last proposal that it reported as accepted
    private ExerciseAcceptor _acceptor = null!; // set when the recovery completes

    public ExerciseAcceptorActor(SynodContext context, Type type)
    {
        (_context, _type) = (context, type);
        _link = new SynodLink(Context, context, SynodRole.Acceptor);
        PersistenceId = context.PersistenceId("acceptor");
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    protected override void OnRecover(object message)
    {
        // A Promise has room for both variables, and can be serialized.
        if (message is Promise saved) _disk = new AcceptorMemory(saved.Ballot, saved.Accepted);
        if (message is RecoveryCompleted) _acceptor = Watchdog.Run(_ => ExerciseAcceptor.Start(_type, _disk));
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Prepare m: Handle(m, m.Ballot); break;
            case Accept m: Handle(m, m.Ballot); break;
            case Inquire m:
                if (_voted is not null) _link.Tell(SynodRole.Learner, m.From, new Accepted(_context.Self, _voted.Ballot, _voted.Value));
                break;
            case AskState:
                var (promised, accepted) = _acceptor.Memory;
                Sender.Tell(new AcceptorState(_context.Self, promised, accepted, promised, accepted), Self);
                break;
            default: Unhandled(message); break;
        }
    }

    private void Handle(object request, Ballot ballot)
    {
        var reply = Watchdog.Run(_ => _acceptor.Handle(request));
        if (_acceptor.Disk == _disk)
        {
            Send(request, ballot, reply);
            return;
        }
        _disk = _acceptor.Disk;
        Persist(new Promise(_context.Self, _disk.Promised, _disk.Accepted), _ => Send(request, ballot, reply));
    }

    private void Send(object request, Ballot ballot, AcceptorReply reply)
    {
        if (reply.Kind != ReplyKind.Accept)
        {
            _link.Tell(SynodRole.Proposer, ballot.Leader, reply.Kind == ReplyKind.Promise
                ? new Promise(_context.Self, ballot, reply.Reported) : new Nack(_context.Self, ballot, _acceptor.Memory.Promised));
            return;
        }
        _voted = new Proposal(ballot, ((Accept)request).Value);
        var accepted = new Accepted(_context.Self, ballot, _voted.Value);
        _link.Tell(SynodRole.Proposer, ballot.Leader, accepted);
        _link.TellLearners(accepted);
    }
}
