namespace AkkaPaxos.Node;

/// <summary>Decides when a <see cref="ClientSession"/> refuses commands that have waited too long in its queue (invariant B2).</summary>
/// <remarks>
/// A long queue alone is no overload: it drains after a burst or a failover, and a fixed number of callers keeps it constant. The group is
/// overloaded if it answers, and the queue still keeps growing or its callers give up. That ends when commands are no longer late.
/// </remarks>
internal sealed class OverloadDetector
{
    /// <summary>A command that has waited longer is late.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(300);

    private const int GrowingPeriods = 3;
    private const int Margin = 16; // commands; fewer may be chance
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(2);

    private bool _isOverloaded;
    private TimeSpan _lateAt;
    private TimeSpan _answeredAt;
    private long _round;
    private TimeSpan? _periodStart; // null unless the oldest command has been late at every answer since the first period began
    private int _shortest;          // the queue's lowest length at the start of a period
    private int _previous;
    private int _growths;
    private int _abandoned;

    /// <summary>A replica has answered commands.</summary>
    /// <param name="queued">The number of commands that wait.</param>
    /// <param name="oldest">When the first of them arrived; null if there is none.</param>
    /// <param name="round">The leader's round.</param>
    /// <param name="now">The monotonic clock.</param>
    public void OnAnswer(int queued, TimeSpan? oldest, long round, TimeSpan now)
    {
        var isLate = now - oldest > MaxWait;
        if ((oldest ?? now) - _lateAt > Memory) _isOverloaded = false;
        if (!isLate || round != _round) _periodStart = null;
        (_answeredAt, _round) = (now, round);
        if (!isLate) return;
        _lateAt = now;
        if (_periodStart is null) (_periodStart, _shortest, _previous, _growths, _abandoned) = (now, queued, queued, 0, 0);
        if (now - _periodStart < Period) return;
        (_growths, _shortest) = (queued > _previous ? _growths + 1 : 0, Math.Min(_shortest, queued));
        (_periodStart, _previous) = (now, queued);
        _isOverloaded |= (_growths >= GrowingPeriods && queued > _shortest + (_shortest / 4) + Margin) || _abandoned >= Margin;
    }

    /// <summary>A caller has given up before its command was sent.</summary>
    public void OnAbandoned() => _abandoned++;

    /// <summary>Refuses a command if it is late, and the group is overloaded and still answers.</summary>
    public bool TryRefuse(TimeSpan arrivedAt, TimeSpan now)
    {
        if (!_isOverloaded || now - arrivedAt <= MaxWait || arrivedAt - _lateAt > Memory || now - _answeredAt > Memory) return false;
        _lateAt = now;
        return true;
    }
}
