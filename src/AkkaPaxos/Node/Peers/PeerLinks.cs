using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// A role of another node as this node's roles see it. The link bounds the bytes of values that are on their way to that node, as Akka's
/// remoting queues without a bound what a slow peer does not take.
/// </summary>
/// <remarks>
/// Such a queue would cost memory, grow by all that timers repeat, and hold up votes and heartbeats. So the link sends Akka's
/// <see cref="Identify"/> behind values; any actor answers it in turn, which shows that the values have been taken. A value too many is not
/// sent, nor a repeated one that is still on its way: the protocol lives with lost messages. Small messages always go, unless nobody is
/// there (<see cref="PeerBackoff"/>).
/// </remarks>
internal sealed class PeerLink : ActorRefBase
{
    // Values of so many bytes share a question. A larger value has its own, and is known for as long as it is on its way.
    private const int AskAfter = 64 << 10;

    private readonly IActorRef _peer;
    private readonly string _id;
    private readonly ByteBudget _node;
    private readonly PeerLinks _links;
    private readonly PeerBackoff _backoff;
    private readonly Lock _gate = new();
    // What was sent before each question, by the question's number.
    private readonly Queue<(long Number, long Bytes, object? Value)> _underWay = new();
    private readonly HashSet<object> _large = new(ReferenceEqualityComparer.Instance);
    private long _unasked; // bytes sent since the last question
    private long _asked; // the last question's number
    private long _answered;
    private bool _stalled; // no answer has come since the last look

    public PeerLink(IActorRef peer, string id, ByteBudget node, PeerLinks links) =>
        (_peer, _id, _node, _links, _backoff) = (peer, id, node, links, links.BackoffOf(peer.Path.Address));

    public override ActorPath Path => _peer.Path;

    /// <summary>Whether no value is known to be on its way.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_gate) return _underWay.Count == 0;
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (!_backoff.MaySend) return;
        var (value, bytes) = CarriedValue.Of(message);
        if (value is null || bytes == 0)
        {
            _peer.Tell(message, sender);
            return;
        }

        _links.RequestLook();
        // The lock keeps the question behind the value that it asks for.
        lock (_gate)
        {
            if (_large.Contains(value) || !_node.TryTake(bytes)) return;
            _unasked += bytes;
            _peer.Tell(message, sender);
            if (_unasked < AskAfter) return;
            if (bytes >= AskAfter) _large.Add(value);
            Close(value);
            Ask();
        }
    }

    /// <summary>
    /// The peer has answered a question. Messages do not overtake each other, so it has taken all that was sent before, or never will.
    /// </summary>
    public void Answered(long number)
    {
        lock (_gate)
        {
            (_answered, _stalled) = (Math.Max(_answered, number), false);
            while (_underWay.TryPeek(out var first) && first.Number <= number)
            {
                _underWay.Dequeue();
                _node.Return(first.Bytes);
                if (first.Value is not null) _large.Remove(first.Value);
            }
        }
    }

    /// <summary>
    /// Asks for values that no question covers yet, and again where a question or its answer may have been lost with a connection. To be
    /// called from time to time.
    /// </summary>
    public void Look()
    {
        lock (_gate)
        {
            var isNew = _unasked > 0;
            if (isNew) Close(null);
            if (_answered >= _asked) return;
            if (isNew || _stalled) Ask();
            _stalled = true;
        }
    }

    private void Close(object? value)
    {
        _underWay.Enqueue((++_asked, _unasked, value));
        _unasked = 0;
    }

    private void Ask() => _peer.Tell(new Identify($"{_asked} {_id}"), _links.Asker);
}

/// <summary>All links of a node.</summary>
/// <param name="limit">The bytes of values that may be on their way to one node.</param>
/// <param name="longestPause">The milliseconds for which a silent actor system is left alone at most; 0: never.</param>
internal sealed class PeerLinks(long limit, long longestPause = 0)
{
    private readonly ConcurrentDictionary<string, PeerLink> _links = new();
    private readonly ConcurrentDictionary<(NodeId, Address), ByteBudget> _nodes = new();
    private readonly ConcurrentDictionary<Address, PeerBackoff> _backoffs = new();
    private int _isLookDue;

    /// <summary>The node's <see cref="PeerLinkAnswers"/>.</summary>
    public IActorRef Asker { get; set; } = ActorRefs.Nobody;

    /// <summary>Raised with the address of an actor system whose Akka.Remote connection has ended.</summary>
    public event Action<string>? Disassociated;

    /// <summary>Raises <see cref="Disassociated"/>.</summary>
    public void ReportDisassociated(Address system) => Disassociated?.Invoke($"{system}");

    /// <summary>The link to a role of another node. It replaces the link to an earlier address of that node.</summary>
    public PeerLink Add(NodeId node, string role, IActorRef peer)
    {
        PeerLink Create(string id) => new(peer, id, _nodes.GetOrAdd((node, peer.Path.Address), _ => new ByteBudget(limit)), this);
        return _links.AddOrUpdate($"{role} {node}", Create, (id, known) =>
        {
            if (known.Path.Address == peer.Path.Address) return known;
            _nodes.TryRemove((node, known.Path.Address), out _); // its bytes in flight will never be returned
            return Create(id);
        });
    }

    /// <summary>Says whether messages to an actor system may go; all links to that system share it.</summary>
    public PeerBackoff BackoffOf(Address system) =>
        _backoffs.GetOrAdd(system, _ => new PeerBackoff(longestPause, () => Environment.TickCount64));

    /// <summary>
    /// Takes whether there is a connection to an actor system. Nothing is kept of systems that are no peers, as a host may speak to
    /// anybody.
    /// </summary>
    public void Note(Address system, bool isConnected)
    {
        if (!_backoffs.TryGetValue(system, out var backoff)) return;
        if (isConnected) backoff.Connected();
        else backoff.Failed();
    }

    /// <summary>Takes the answer to a link's question.</summary>
    /// <param name="question">The question's number, a blank, and the link's id.</param>
    public void Answered(string question)
    {
        var blank = question.IndexOf(' ');
        if (blank > 0 && long.TryParse(question.AsSpan(0, blank), out var number)
            && _links.TryGetValue(question[(blank + 1)..], out var link))
            link.Answered(number);
    }

    /// <summary>A link has sent a value, or had no room for one, so <see cref="Look"/> must follow.</summary>
    public void RequestLook()
    {
        if (Interlocked.Exchange(ref _isLookDue, 1) == 0) Asker.Tell(Review.Local, ActorRefs.NoSender);
    }

    /// <summary>Has every link ask again where it waits for an answer.</summary>
    public void Look()
    {
        Volatile.Write(ref _isLookDue, 0);
        foreach (var link in _links.Values) link.Look();
    }
}

/// <summary>Hears the peers' answers to the questions of the node's links, and what Akka's remoting says of connections.</summary>
internal sealed class PeerLinkAnswers(PeerLinks links) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        Timers.TickAfter(Interval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ActorIdentity { MessageId: string question }: links.Answered(question); break;
            case AssociationErrorEvent { RemoteAddress: { } peer }: links.Note(peer, isConnected: false); break;
            case AssociatedEvent { RemoteAddress: { } peer }: links.Note(peer, isConnected: true); break;
            case DisassociatedEvent { RemoteAddress: { } peer }: links.ReportDisassociated(peer); break;
            case AssociationEvent: break;
            case Review: Timers.TickAfter(Interval); break;
            case Tick: links.Look(); break;
            default: Unhandled(message); break;
        }
    }
}

/// <summary>
/// Leaves an actor system alone where nobody answers, for ever longer, until there is a connection again from either side. Otherwise Akka's
/// remoting would try to connect at each message, and log each attempt.
/// </summary>
/// <param name="longestPause">The milliseconds for which the system is left alone at most; 0: never.</param>
/// <param name="now">Milliseconds by a clock that is never set.</param>
internal sealed class PeerBackoff(long longestPause, Func<long> now)
{
    private const long FirstPause = 100;

    private long _pause = FirstPause;
    private long _closedUntil;

    /// <summary>Whether a message may go.</summary>
    public bool MaySend => Volatile.Read(ref _closedUntil) is 0 || now() >= Volatile.Read(ref _closedUntil);

    /// <summary>
    /// An attempt to connect has failed. Further failures during a pause belong to attempts from before, and do not make it longer.
    /// </summary>
    public void Failed()
    {
        if (!MaySend || longestPause == 0) return;
        Volatile.Write(ref _closedUntil, now() + _pause);
        _pause = Math.Min(2 * _pause, longestPause);
    }

    /// <summary>There is a connection.</summary>
    public void Connected()
    {
        _pause = FirstPause;
        Volatile.Write(ref _closedUntil, 0);
    }
}
