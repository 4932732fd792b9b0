using System.ComponentModel;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The health of a role's journal and snapshot store. The role records its pending calls here, and the node checks their age, because a
/// call that hangs raises no error.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StoreWatch
{
    private const string Reading = "the store being read for recovery";

    private readonly Lock _lock = new();
    private int _calls;
    private string _call = "";
    private TimeSpan _patience;
    private TimeSpan _waitsSince;
    private string? _failure;
    private DateTimeOffset _failingSince;

    /// <summary>If it is set, waits are measured on its monotonic clock, and the times that callers pass only date a failure.</summary>
    internal Akka.Actor.ITimeProvider? Clock { get; set; }

    private TimeSpan Elapsed(DateTimeOffset now) => Clock?.MonotonicClock ?? new TimeSpan(now.UtcTicks);

    /// <summary>A call to the store begins.</summary>
    /// <param name="call">The target's name in reports: <c>the journal</c>.</param>
    /// <param name="patience">How long it may take; of calls that wait at the same time the first one's counts.</param>
    /// <param name="now">The time.</param>
    public void Asked(string call, TimeSpan patience, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (_calls++ == 0) (_call, _patience, _waitsSince) = (call, patience, Elapsed(now));
        }
    }

    /// <summary>A call has succeeded.</summary>
    /// <param name="now">The time.</param>
    public void Answered(DateTimeOffset now)
    {
        lock (_lock)
        {
            (_calls, _waitsSince) = (Math.Max(0, _calls - 1), Elapsed(now)); // the next call's wait counts from here
            if (_call != Reading) _failure = null;
        }
    }

    /// <summary>A call has failed or timed out.</summary>
    /// <param name="what">The failure and its cause, in one line: <c>the journal cannot be written: disk full</c>.</param>
    /// <param name="now">The time.</param>
    public void Failed(string what, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (_failure is null) _failingSince = now;
            (_calls, _failure) = (0, what);
        }
    }

    /// <summary>The role starts recovery. Calls from before this start will never complete.</summary>
    /// <param name="patience">How long that may take.</param>
    /// <param name="now">The time.</param>
    public void Starts(TimeSpan patience, DateTimeOffset now)
    {
        lock (_lock) (_calls, _call, _patience, _waitsSince) = (1, Reading, patience, Elapsed(now));
    }

    /// <summary>The role has ended for another reason, and waits for nothing.</summary>
    public void Stops()
    {
        lock (_lock) _calls = 0;
    }

    /// <summary>How many calls have not come back.</summary>
    internal int Calls
    {
        get
        {
            lock (_lock) return _calls;
        }
    }

    /// <summary>Whether the role is still recovering.</summary>
    public bool IsReading
    {
        get
        {
            lock (_lock) return _calls > 0 && _call == Reading;
        }
    }

    /// <summary>Whether the role is recovering again, because a write has failed.</summary>
    internal bool IsRereading
    {
        get
        {
            lock (_lock) return IsReading && _failure is not null;
        }
    }

    /// <summary>How long calls have been pending without any completing; zero if there are none.</summary>
    /// <param name="now">The time.</param>
    public TimeSpan Waits(DateTimeOffset now)
    {
        lock (_lock) return _calls > 0 && Elapsed(now) > _waitsSince ? Elapsed(now) - _waitsSince : TimeSpan.Zero;
    }

    /// <summary>The store's problem, in one line; null if it is healthy.</summary>
    /// <param name="now">The time.</param>
    public string? Problem(DateTimeOffset now)
    {
        lock (_lock)
        {
            var waits = Elapsed(now) - _waitsSince;
            if (_calls > 0 && waits >= _patience) return $"{_call} has not answered for {waits.TotalSeconds:0} s";
            return _failure is null ? null : $"{_failure} (since {_failingSince.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z)";
        }
    }
}
