using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;

// An acceptor that prints each hundredth value that it is asked to accept: the least that an acceptor of one's own can be.
//
//   Leader   Acceptor
//     l1     a1 a2 a3
//     X----->|->|->|     Accept(1.1, 100, V): each prints "asked for 100 votes"
//     |<-----X--X--X     Accepted(1.1, 100)

namespace AkkaPaxos.Experiments.Counting;

/// <summary>An acceptor that counts the values that leaders want its vote for, and prints each hundredth.</summary>
public class CountingAcceptor(RoleContext context) : Acceptor(context)
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private long _asked;

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        if (message is Accept accept && ++_asked % 100 == 0)
            _log.Info("{0} accept requests, the last for slot {1}", _asked, accept.PValue.Slot);
        base.OnCommand(message);
    }
}
