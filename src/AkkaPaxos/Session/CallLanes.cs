namespace AkkaPaxos.Node;

/// <summary>The queues of a session. It decides which call is sent next.</summary>
/// <remarks>
/// Commands with the same <see cref="ClientCall.OrderKey"/> leave in their order of arrival (R6). Others overtake those whose lane is full.
/// Background commands take every other turn.
/// </remarks>
internal sealed class CallLanes(SessionSettings settings, ClientCalls calls)
{
    public const int Count = (int)LaneKind.LargeLocalReads + 1;

    private readonly CallLane?[] _lanes = new CallLane?[Count]; // a node has a session per group, and most use few lanes
    private readonly Dictionary<string, ClientCall> _latest = []; // by order key, the last command that has not ended
    private long _arrived;
    private bool _isCallersTurn;

    public int WaitingCommands => Waiting(LaneKind.Background) + Waiting(LaneKind.Commands) + Waiting(LaneKind.LargeCommands);

    public bool HasWaiting => Array.Exists(_lanes, static lane => lane?.Waiting > 0);

    public long CommandBytesInFlight => _lanes.Take((int)LaneKind.Reads).Sum(lane => lane?.BytesInFlight ?? 0);

    /// <summary>The lane of a call; null if it waits in none.</summary>
    public CallLane? this[ClientCall call] =>
        call.Lane is { } kind ? _lanes[(int)kind] ??= new(settings.InFlightBytes, Refuse, Drop) : null;

    public void Add(ClientCall call)
    {
        call.Arrival = ++_arrived;
        if (call.OrderKey is { } key) Chain(call, key);
        if (call.IsUrgent) this[call]!.AddFirst([call]);
        else this[call]!.Add(call);
    }

    private void Chain(ClientCall call, string key)
    {
        if (_latest.TryGetValue(key, out var previous))
        {
            previous.Next = call;
            call.Previous = previous;
            // Among the small commands it would hold up those with other keys.
            call.FollowsLarge = previous is { IsInFlight: false, Lane: LaneKind.LargeCommands };
        }
        _latest[key] = call;
    }

    /// <summary>Records that a command will not be sent again, so that no other one waits for it.</summary>
    public void End(ClientCall call)
    {
        if (call.OrderKey is not { } key) return;
        call.Previous?.Next = call.Next;
        if (call.Next is { } next) next.Previous = call.Previous;
        else if (call.Previous is { } previous) _latest[key] = previous;
        else _latest.Remove(key);
        call.Previous = call.Next = null;
    }

    /// <summary>Queues commands that were not executed, before those that have never been sent.</summary>
    public void AddAgain(IReadOnlyCollection<ClientCall> commands)
    {
        foreach (var call in commands) call.IsInFlight = false;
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
        _latest.Clear();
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
        if (first is null || MaySend(first)) return first;
        return second is not null && MaySend(second) ? second : null;
    }

    private bool MaySend(ClientCall command) => command.Previous is not { IsInFlight: false } && HasRoomFor(command);

    private ClientCall? NextIn(LaneKind kind, TimeSpan now) => _lanes[(int)kind]?.FindNext(now);

    private bool HasRoomFor(ClientCall call) => this[call]!.HasRoomFor(call);

    private int Waiting(LaneKind kind) => _lanes[(int)kind]?.Waiting ?? 0;

    private void Drop(ClientCall call)
    {
        End(call);
        call.LeaveQueue();
        call.ReleaseMemory();
    }

    private void Refuse(ClientCall call)
    {
        Drop(call);
        call.Fail(calls.Refuse($"the {call.Noun} was not executed: its group gets more calls than it can serve before their deadlines; "
            + "retry later, or reduce the load"));
    }
}
