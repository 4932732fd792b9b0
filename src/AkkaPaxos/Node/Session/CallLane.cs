namespace AkkaPaxos.Node;

/// <summary>The calls of a session that share a queue and a window. Each kind has its own, so that none crowds out another.</summary>
internal enum LaneKind
{
    /// <summary>Commands that continue accepted work. They are never refused for lateness.</summary>
    Background,
    Commands,
    LargeCommands,
    Reads,
    LargeReads,

    /// <summary>Serializable reads, which must not wait for those that need a majority.</summary>
    LocalReads,
    LargeLocalReads,
}

/// <summary>One queue of a session, and the rule by which its calls are refused (invariant B2).</summary>
/// <remarks>
/// Calls wait in order for room in the window. One is refused only if it cannot be served within its deadline, so a burst waits.
/// <para>
/// The lane is overloaded if a deadline is missed although the group has been serving all along, and the queue is still long. It is then
/// cut to half a window, because every call would otherwise wait for its whole timeout. That ends after a round trip without a cut.
/// </para>
/// </remarks>
/// <param name="maxBytes">The maximum bytes of operations in flight; a larger one is sent alone.</param>
/// <param name="refuse">Fails a call as not executed.</param>
/// <param name="drop">Ends a call whose caller gave up before it was sent.</param>
internal sealed class CallLane(long maxBytes, Action<ClientCall> refuse, Action<ClientCall> drop)
{
    // More than the interval of Sweep, so that a refusal precedes the caller's timeout.
    private static readonly TimeSpan RefusalLead = TimeSpan.FromMilliseconds(150);

    private readonly CallWindow _window = new();
    private readonly Stack<ClientCall> _first = new(); // they go before _waiting
    private readonly SortedDictionary<long, ClientCall> _setAside = []; // commands whose predecessors still wait, by their arrival
    private Queue<ClientCall> _waiting = new();
    private int _inFlight;
    private long _sent;
    private long _highestAnswered;
    private long _answeredTick;
    private TimeSpan? _answeredAt;
    private TimeSpan _servingSince;
    private TimeSpan _lastTimeout;
    private TimeSpan _overloadedUpTo; // the longest timeout for which the lane is overloaded; zero if it is not
    private TimeSpan _cutAt;
    private bool _wereMostAbandoned;

    // Since the last sweep:
    private TimeSpan _missedTimeout;
    private TimeSpan _abandonedTimeout;
    private int _arrived;
    private int _served;
    private int _abandoned;

    public int Waiting => _first.Count + _waiting.Count + _setAside.Count;

    public long BytesInFlight { get; private set; }

    private TimeSpan MaxRoundTrip => CallWindow.TargetLatency + _window.Latency;

    public void Add(ClientCall call)
    {
        // An empty queue alone proves nothing: one batch of answers empties a queue that was just cut, whatever the load.
        if (_waiting.Count == 0 && call.ArrivedAt - _cutAt > MaxRoundTrip) _overloadedUpTo = TimeSpan.Zero;
        _waiting.Enqueue(call);
        _arrived++;
    }

    public void AddFirst(ClientCall call) => _first.Push(call);

    /// <summary>Gives a command the next turn if it was set aside. Call it when its predecessor has been sent or has ended.</summary>
    public void Resume(ClientCall call)
    {
        if (_setAside.Count > 0 && _setAside.Remove(call.Arrival)) AddFirst(call);
    }

    /// <summary>
    /// Returns the next call to send, or null. Those before it that are abandoned or too late leave the queue. Those whose predecessors
    /// wait in another lane are set aside, so that they hold up no other key.
    /// </summary>
    public ClientCall? FindNext(TimeSpan now)
    {
        while (_first.TryPeek(out var call) || _waiting.TryPeek(out call))
        {
            var mustWait = call.Previous is { IsInFlight: false };
            if (!mustWait && !IsObsolete(call, now)) return call;
            Dequeue();
            if (!TryDismiss(call, now)) _setAside.Add(call.Arrival, call);
        }
        return null;
    }

    public bool HasRoomFor(ClientCall call) =>
        _inFlight < _window.Size && (BytesInFlight == 0 || BytesInFlight + call.Operation.Length <= maxBytes);

    /// <summary>Takes the call that <see cref="FindNext"/> returned; null if its caller has given up meanwhile.</summary>
    public ClientCall? TakeNext(TimeSpan now)
    {
        var call = Dequeue();
        if (!call.TryMarkSent())
        {
            drop(call);
            return null;
        }
        call.LeaveQueue();
        call.IsInFlight = true;
        call.Ordinal = ++_sent;
        BytesInFlight += call.Operation.Length;
        _window.OnSent(call, ++_inFlight, now);
        return call;
    }

    /// <summary>A replica has answered a call. Call it before the caller gets the answer.</summary>
    public void OnAnswered(ClientCall call, TimeSpan now, long tick)
    {
        if (!IsServing(now)) _servingSince = now;
        _answeredAt = now;
        _lastTimeout = call.Timeout ?? TimeSpan.Zero;
        _answeredTick = tick;
        _highestAnswered = Math.Max(_highestAnswered, call.Ordinal);
        if (call.Task.IsCompleted) CountAbandoned(call);
        else _served++;
        Release(call);
        _window.OnAnswered(call, now, _wereMostAbandoned);
    }

    /// <summary>A call that was sent needs no answer any more.</summary>
    public void OnWithdrawn(ClientCall call)
    {
        CountAbandoned(call);
        Release(call);
        _window.OnWithdrawn(call);
    }

    /// <summary>The tick from which a call's resend timeout counts. It is not lost while only earlier calls are being answered.</summary>
    public long AwaitedSince(ClientCall call) =>
        call.SentAt >= 0 && call.Ordinal > _highestAnswered ? Math.Max(call.SentAt, _answeredTick) : call.SentAt;

    /// <summary>Removes the calls that are abandoned or cannot be served in time. Call it at every tick.</summary>
    public void Sweep(TimeSpan now)
    {
        foreach (var call in _setAside.Count == 0 ? [] : _setAside.Values.Where(call => IsObsolete(call, now)).ToList()) Resume(call);
        if (_first.Count > 0) _waiting = new(_first.Concat(_waiting));
        _first.Clear();
        RemoveWhere(call => TryDismiss(call, now));
        if (IsServing(now)) DetectOverload();
        else _wereMostAbandoned = false;
        if (!IsServing(now)) _overloadedUpTo = TimeSpan.Zero;
        _missedTimeout = _abandonedTimeout = TimeSpan.Zero;
        _arrived = _served = _abandoned = 0;
        if (_overloadedUpTo > TimeSpan.Zero) RefuseOldest(_waiting.Count - Math.Max(_inFlight / 2, CallWindow.MinSize), now);
        else if (!_wereMostAbandoned) _window.OnOverloadEnded();
    }

    /// <summary>Takes all calls that wait.</summary>
    public List<ClientCall> TakeWaiting()
    {
        List<ClientCall> calls = [.. _first, .. _waiting, .. _setAside.Values];
        _first.Clear();
        _waiting.Clear();
        _setAside.Clear();
        return calls;
    }

    private ClientCall Dequeue() => _first.TryPop(out var call) ? call : _waiting.Dequeue();

    private void DetectOverload()
    {
        var timeToDrain = _window.Latency * _waiting.Count / Math.Max(_inFlight, 1);
        if (_missedTimeout > _overloadedUpTo && timeToDrain > _missedTimeout / 2) _overloadedUpTo = _missedTimeout;
        // A token or a client's connection may hide a deadline. A single interval may only show one caller that cancels its burst.
        // And while nothing is served, as in a failover, a few cancellations prove nothing.
        if (_served == 0 && _abandoned <= _arrived / 3) return;
        if (_wereMostAbandoned && _abandoned > _served && _abandonedTimeout > _overloadedUpTo) _overloadedUpTo = _abandonedTimeout;
        _wereMostAbandoned = _abandoned > _served;
    }

    // Without answers the cause is no overload, and the caller's timeout reports it. But groups that compete for threads answer in
    // bursts, and a pause of less than half the timeout does not explain a missed deadline.
    private bool IsServing(TimeSpan now) => now - _answeredAt is { } pause && (pause <= MaxRoundTrip || pause < _lastTimeout / 2);

    private bool IsObsolete(ClientCall call, TimeSpan now) =>
        call.Task.IsCompleted || call.Run?.Refusal is not null || IsTooLate(call, now);

    private bool TryDismiss(ClientCall call, TimeSpan now)
    {
        if (call.Task.IsCompleted)
        {
            CountAbandoned(call);
            drop(call);
        }
        else if (call.Run?.Refusal is { } refusal)
        {
            drop(call);
            call.Answer(refusal);
        }
        else if (IsTooLate(call, now))
        {
            if (call.ArrivedAt >= _servingSince && call.Timeout > _missedTimeout) _missedTimeout = call.Timeout.Value;
            refuse(call);
        }
        else return false;
        return true;
    }

    private bool IsTooLate(ClientCall call, TimeSpan now)
    {
        if (call.Timeout is not { } timeout || call.IsBackground) return false;
        var waited = now - call.ArrivedAt;
        return waited > timeout / 2 && waited + (1.25 * _window.Latency) + RefusalLead > timeout && IsServing(now);
    }

    private void RefuseOldest(int count, TimeSpan now) => RemoveWhere(call =>
    {
        if (count <= 0 || call.IsBackground || !call.MayGiveUpWithin(_overloadedUpTo)) return false;
        count--;
        _cutAt = now;
        refuse(call);
        return true;
    });

    private void RemoveWhere(Func<ClientCall, bool> tryRemove)
    {
        for (var left = _waiting.Count; left > 0; left--)
            if (_waiting.Dequeue() is var call && !tryRemove(call)) _waiting.Enqueue(call);
    }

    private void CountAbandoned(ClientCall call)
    {
        if (call.ArrivedAt < _servingSince) return;
        _abandoned++;
        if ((call.Timeout ?? TimeSpan.MaxValue) is var timeout && timeout > _abandonedTimeout) _abandonedTimeout = timeout;
    }

    private void Release(ClientCall call)
    {
        _inFlight--;
        BytesInFlight -= call.Operation.Length;
    }
}
