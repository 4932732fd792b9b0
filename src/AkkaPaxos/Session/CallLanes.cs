namespace AkkaPaxos.Node;

/// <summary>The queues of a session. It decides which call is sent next.</summary>
/// <remarks>
/// The callers' commands leave in their order of arrival, unless one has waited long behind another lane that is full. Background commands
/// take every other turn.
/// </remarks>
internal sealed class CallLanes(SessionSettings settings, ClientCalls calls)
{
    public const int Count = (int)LaneKind.LargeLocalReads + 1;

    private static readonly TimeSpan MaxWaitInOrder = TimeSpan.FromMilliseconds(300);

    private readonly CallLane?[] _lanes = new CallLane?[Count]; // a node has a session per group, and most use few lanes
    private long _arrived;
    private bool _isCallersTurn;

    public int WaitingCommands => Waiting(LaneKind.Background) + Waiting(LaneKind.Commands) + Waiting(LaneKind.LargeCommands);

    public bool HasWaiting => Array.Exists(_lanes, static lane => lane?.Waiting > 0);

    public long CommandBytesInFlight => _lanes.Take((int)LaneKind.Reads).Sum(lane => lane?.BytesInFlight ?? 0);

    /// <summary>The lane of a call; null if it waits in none.</summary>
    public CallLane? this[ClientCall call] => call.Lane is { } kind ? _lanes[(int)kind] ??= new(settings.InFlightBytes, Refuse) : null;

    public void Add(ClientCall call)
    {
        call.Arrival = ++_arrived;
        if (call.IsUrgent) this[call]!.AddFirst([call]);
        else this[call]!.Add(call);
    }

    /// <summary>Queues commands that were not executed, before those that have never been sent.</summary>
    public void AddAgain(IEnumerable<ClientCall> commands)
    {
        foreach (var ofLane in commands.GroupBy(call => this[call]!)) ofLane.Key.AddFirst(ofLane);
    }

    /// <summary>Takes the next command; null if none waits that has room.</summary>
    public ClientCall? TakeCommand(TimeSpan now)
    {
        while (NextCommandLane(now) is { } lane)
        {
            _isCallersTurn = lane == _lanes[(int)LaneKind.Background];
            if (lane.TakeNext(now) is { } call) return call;
        }
        return null;
    }

    /// <summary>Takes the next read; null if none waits that has room.</summary>
    public ClientCall? TakeRead(TimeSpan now)
    {
        for (var kind = LaneKind.Reads; (int)kind < Count; kind++)
            while (NextIn(kind, now) is { } next && HasRoomFor(next))
                if (this[next]!.TakeNext(now) is { } call) return call;
        return null;
    }

    /// <inheritdoc cref="CallLane.Sweep"/>
    public void Sweep(TimeSpan now)
    {
        foreach (var lane in _lanes) lane?.Sweep(now);
    }

    /// <summary>Takes all calls that wait, and forgets those in flight.</summary>
    public List<ClientCall> Clear()
    {
        List<ClientCall> waiting = [.. _lanes.SelectMany(lane => lane?.TakeWaiting() ?? [])];
        Array.Clear(_lanes);
        return waiting;
    }

    private CallLane? NextCommandLane(TimeSpan now)
    {
        var background = NextIn(LaneKind.Background, now) is { } next && HasRoomFor(next) ? next : null;
        var call = _isCallersTurn ? NextOfCallers(now) ?? background : background ?? NextOfCallers(now);
        return call is null ? null : this[call];
    }

    private ClientCall? NextOfCallers(TimeSpan now)
    {
        var (first, second) = (NextIn(LaneKind.Commands, now), NextIn(LaneKind.LargeCommands, now));
        if (first is null || second?.Arrival < first.Arrival) (first, second) = (second, first);
        if (first is null || HasRoomFor(first)) return first;
        return second is not null && now - second.ArrivedAt > MaxWaitInOrder && HasRoomFor(second) ? second : null;
    }

    private ClientCall? NextIn(LaneKind kind, TimeSpan now) => _lanes[(int)kind]?.FindNext(now);

    private bool HasRoomFor(ClientCall call) => this[call]!.HasRoomFor(call);

    private int Waiting(LaneKind kind) => _lanes[(int)kind]?.Waiting ?? 0;

    private void Refuse(ClientCall call)
    {
        call.LeaveQueue();
        call.Fail(calls.Refuse($"the {call.Noun} was not executed: its group gets more calls than it can serve before their deadlines; "
            + "retry later, or reduce the load"));
    }
}
