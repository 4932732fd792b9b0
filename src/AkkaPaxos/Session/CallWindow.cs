namespace AkkaPaxos.Node;

/// <summary>
/// Limits the calls that a <see cref="CallLane"/> has in flight to those that the group serves in about a second (invariant B2). A call
/// that was sent can no longer be refused, so the excess must wait in the session.
/// </summary>
/// <remarks>
/// It times one call per round trip, and applies Little's law. That covers every cause of queueing, such as other sessions, and other
/// groups on the same processors.
/// </remarks>
internal sealed class CallWindow
{
    public const int MinSize = 4;

    public static readonly TimeSpan TargetLatency = TimeSpan.FromSeconds(1);

    private const int InitialSize = 1024;
    private const int TargetsPerTimeout = 4;

    private ClientCall? _timed;
    private TimeSpan _sentAt;
    private int _inFlight;          // when the timed call was sent, including it
    private TimeSpan _unqueued;     // the latency without a queue, which a smaller window cannot reduce
    private TimeSpan _lastLatency;

    public int Size { get; private set; } = InitialSize;

    /// <summary>The time from sending a call to its answer. A single stall, such as a failover, does not raise it.</summary>
    public TimeSpan Latency { get; private set; }

    /// <param name="call">The call.</param>
    /// <param name="inFlight">The number of calls in flight, including it.</param>
    /// <param name="now">The same for all calls of a batch, of which the last is timed.</param>
    public void OnSent(ClientCall call, int inFlight, TimeSpan now)
    {
        if (_timed is not null && now != _sentAt) return;
        _timed = call;
        _sentAt = now;
        _inFlight = inFlight;
    }

    public void OnAnswered(ClientCall call, TimeSpan now)
    {
        if (call != _timed) return;
        _timed = null;
        var latency = now - _sentAt;
        Latency = latency < _lastLatency ? latency : _lastLatency;
        _lastLatency = latency;
        if (_inFlight <= MinSize || latency < _unqueued) _unqueued = latency;

        var wanted = call.Timeout / TargetsPerTimeout is { } share && share < TargetLatency ? share : TargetLatency;
        var target = new TimeSpan(Math.Max(wanted.Ticks, 2 * _unqueued.Ticks));
        var served = (int)Math.Clamp(_inFlight * (double)target.Ticks / Math.Max(latency.Ticks, 1), MinSize, int.MaxValue);
        // Without a queue, the group may serve many more than that.
        Size = latency > 2 * _unqueued ? served : Math.Max(Size, served);
    }

    /// <summary>A call has left without an answer. Its caller may have a shorter deadline than the target.</summary>
    public void OnWithdrawn(ClientCall call)
    {
        if (call != _timed) return;
        _timed = null;
        if (_inFlight > MinSize) Size = Math.Max(MinSize, _inFlight / 2);
    }
}
