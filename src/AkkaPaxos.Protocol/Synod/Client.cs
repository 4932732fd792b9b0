using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Synod;

/// <summary>
/// The client asks a proposer to get its value chosen. On timeout it retries with the next proposer, until it learns the chosen value,
/// which may not be its own.
/// </summary>
public class Client : UntypedActor, IWithTimers
{
    private readonly SynodContext _context;
    private readonly SynodLink _link;

    private string? _requested;
    private int _proposer; // the index of the proposer that it asked last
    private IActorRef? _asker; // the actor that waits for the answer
    private string? _chosen;

    /// <summary>Creates the client.</summary>
    public Client(SynodContext context)
    {
        _context = context;
        _link = new SynodLink(Context, context, SynodRole.Client);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!; // Akka sets it before the actor starts

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Submit m: OnSubmit(m); break;
            case Response m: OnResponse(m); break;
            case AskNext: OnAskNext(); break;
            case AskState: OnAskState(); break;
            default: Unhandled(message); break;
        }
    }

    private void OnSubmit(Submit submit)
    {
        (_requested, _asker) = (submit.Value, Sender);
        _proposer = 0;
        for (var i = 0; i < _context.Peers.Proposers.Count; i++)
            if (_context.Peers.Proposers[i] == submit.Proposer)
                _proposer = i;
        Request();
    }

    private void Request()
    {
        _link.Tell(SynodRole.Proposer, _context.Peers.Proposers[_proposer], new Request(_requested!));
        Timers.StartSingleTimer(AskNext.Instance, AskNext.Instance, _context.Settings.ClientTimeout);
    }

    private void OnAskNext()
    {
        if (_asker is null) return;
        _proposer = (_proposer + 1) % _context.Peers.Proposers.Count;
        Request();
    }

    private void OnResponse(Response response)
    {
        if (_chosen is not null && !Agrees(_chosen, response.Value))
            throw new InvariantViolationException("A5",
                $"client {_context.Self} was told of two chosen values: {_chosen} and {response.Value}");
        _chosen = response.Value;
        Timers.Cancel(AskNext.Instance);
        _asker?.Tell(response, Self);
        _asker = null;
    }

    /// <summary>Whether two responses are consistent: only one value can be chosen.</summary>
    protected virtual bool Agrees(string before, string now) => before == now;

    private void OnAskState()
    {
        var asked = _requested is null ? NodeId.None : _context.Peers.Proposers[_proposer];
        Sender.Tell(new ClientState(_context.Self, _requested, asked, _asker is not null, _chosen), Self);
    }

    private sealed record AskNext
    {
        public static readonly AskNext Instance = new();
    }
}
