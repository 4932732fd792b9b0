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
    // A slow disk raises the latency too, but needs large batches. So a node's groups together may send this many commands.
    private const int MinCommandsPerNode = 256;
    private const double Growth = 1.5;

    private ClientCall? _timed;
    private TimeSpan _sentAt;
    private int _inFlight; // when the timed call was sent, including it
    private int _withdrawn; // of those
    private (int InFlight, TimeSpan Latency) _previous;
    private TimeSpan _unqueuedLatency = TimeSpan.MaxValue;
    private int? _limit; // while callers give up earlier than their timeouts show, as with a cancellation token

    public int Size { get => Math.Min(field, _limit ?? field); private set; } = InitialSize;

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
        _withdrawn = 0;
    }

    public void OnAnswered(ClientCall call, TimeSpan now, bool areMostAbandoned)
    {
        if (call != _timed) return;
        _timed = null;
        var latency = now - _sentAt;
        AdjustLimit(call, latency, areMostAbandoned);
        // Each measurement takes longer than the last while a queue builds up, so the window must not wait for the target.
        var isQueueGrowing = _previous.InFlight > 0 && _inFlight > Growth * _previous.InFlight && latency > Growth * _previous.Latency;
        Latency = latency < _previous.Latency ? latency : _previous.Latency;
        _previous = (_inFlight, latency);

        var target = call.Timeout / 2 is { } half && half < TargetLatency ? half : TargetLatency;
        var min = call.Kind == CallKind.Command ? Math.Max(MinSize, MinCommandsAfter(call, latency)) : MinSize;
        var perTarget = (_inFlight - _withdrawn) * (double)target.Ticks / Math.Max(latency.Ticks, 1);
        var served = (int)Math.Clamp(Math.Ceiling(perTarget), min, int.MaxValue);
        Size = isQueueGrowing || Latency > target ? served : Math.Max(Size, served);
    }

    public void OnOverloadEnded() => _limit = null;

    // A narrower window helps only if the latency comes from queueing. On a slow disk it would starve the callers that can wait.
    private void AdjustLimit(ClientCall call, TimeSpan latency, bool areMostAbandoned)
    {
        var wasNarrowedInVain = _limit is not null && Growth * _inFlight < _previous.InFlight && 1.1 * latency > _previous.Latency;
        if (wasNarrowedInVain || latency < _unqueuedLatency) _unqueuedLatency = latency;
        if (wasNarrowedInVain) _limit = null;
        else if (!call.Task.IsCompleted) _limit += _inFlight >= _limit ? 1 : 0;
        else if (areMostAbandoned && latency > Growth * _unqueuedLatency) _limit = Math.Max(MinSize, _inFlight / 2);
    }

    // Large batches are of no use if their callers time out.
    private double MinCommandsAfter(ClientCall call, TimeSpan latency)
    {
        var share = MinCommandsPerNode * call.LanesShareOfNode;
        if (call.Timeout is not { } timeout) return share;
        var isLate = _sentAt + latency - call.ArrivedAt > timeout;
        return Math.Min(share, isLate ? _inFlight / 2 : Size * Math.Max(1, timeout / 2 / latency));
    }

    /// <summary>A call has left without an answer. Its caller may have a shorter deadline than the target.</summary>
    public void OnWithdrawn(ClientCall call)
    {
        if (call.Ordinal < _timed?.Ordinal) _withdrawn++; // the timed call no longer waits for it
        if (call != _timed) return;
        _timed = null;
        if (_inFlight > MinSize) Size = Math.Max(MinSize, _inFlight / 2);
    }
}
