using Google.Protobuf;

namespace AkkaPaxos.Coordination;

/// <summary>
/// A time by two clocks. The tick count may stand still while the machine is suspended, and the date can be set back: the clock that shows
/// more time counts against the lease.
/// </summary>
internal sealed record Moment(long Ticks, DateTime Date)
{
    // This share of a lease's TTL covers clock drift, and gives the holder time to stop.
    public const double Margin = 0.1;

    public static Moment Now => new(Environment.TickCount64, DateTime.UtcNow);

    /// <summary>The time until which a lease of the store certainly exists, if it was requested at this one.</summary>
    public Moment Plus(long seconds)
    {
        var time = TimeSpan.FromSeconds(seconds * (1 - Margin));
        return new(Ticks + (long)time.TotalMilliseconds, Date + time);
    }

    public TimeSpan Since(Moment earlier) =>
        TimeSpan.FromMilliseconds(Math.Min(Ticks - earlier.Ticks, (Date - earlier.Date).TotalMilliseconds));
}

/// <summary>A lease of Akka that this actor system holds, from the time that it is acquired until it is lost or released.</summary>
/// <param name="key">Its key in the store.</param>
/// <param name="id">The store's lease that the key is bound to.</param>
/// <param name="token">Its fencing token.</param>
/// <param name="until">The time until which no other owner can acquire the lease.</param>
/// <param name="lost">Is called when the lease is lost.</param>
internal sealed class HeldLease(ByteString key, long id, long token, Moment until, Action<Exception?>? lost)
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private volatile Moment _until = until;
    private Action<Exception?>? _lost = lost;

    public ByteString Key => key;

    public long Id => id;

    public long Token => token;

    /// <summary>Cancelled when the lease is lost or released.</summary>
    public CancellationToken Stopped => _stop.Token;

    public TimeSpan Left => _until.Since(Moment.Now) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>The time left by the monotonic clock alone, which setting the date does not affect.</summary>
    public TimeSpan TicksLeft => TimeSpan.FromMilliseconds(Math.Max(0, _until.Ticks - Environment.TickCount64));

    public bool IsCertain => !_stop.IsCancellationRequested && Left > TimeSpan.Zero;

    /// <summary>Notes a renewal.</summary>
    public void Renew(Moment until) => _until = until;

    /// <summary>Replaces the callback for the loss of the lease.</summary>
    /// <returns>False where the lease may be lost already.</returns>
    public bool Tell(Action<Exception?>? lost)
    {
        lock (_lock)
        {
            if (!IsCertain) return false;
            _lost = lost;
            return true;
        }
    }

    /// <summary>Ends the holding of the lease.</summary>
    /// <returns>The callback for a loss; null from the second call on.</returns>
    public Action<Exception?>? Stop()
    {
        lock (_lock)
        {
            _stop.Cancel();
            var tell = _lost;
            _lost = null;
            return tell;
        }
    }
}
