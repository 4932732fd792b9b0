namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The time until which a node is the master (Paxos Made Live 5.2). The node's leader writes it, and any thread may read it. Times are by
/// the scheduler's monotonic clock, so the lease also ends while the leader gets no turn.
/// </summary>
internal sealed class MasterLease
{
    private sealed record Held(long Epoch, TimeSpan Until);

    private volatile Held? _held;
    private volatile bool _isWanted;

    /// <summary>The lease was renewed or given up. The leader waits for the handlers.</summary>
    public event Action? Changed;

    /// <summary>Whether anybody asks for a master. Only then does the leader spend messages on the lease.</summary>
    public bool IsWanted
    {
        get => _isWanted;
        set => _isWanted = value;
    }

    /// <summary>The read lease if there is one. Otherwise it ends shortly before an election would begin.</summary>
    public static TimeSpan DurationBy(ProtocolSettings settings) =>
        settings.ReadLease > TimeSpan.Zero ? settings.ReadLease : 0.8 * settings.LeaderTimeout;

    /// <summary>The epoch in which the node is the master, and how much of its lease is left; 0 for both where it is not.</summary>
    /// <param name="clock">It is read after the lease, so a caller that is held up in between errs on the safe side.</param>
    public (long Epoch, TimeSpan Left) By(Akka.Actor.ITimeProvider clock) =>
        _held is { } held && held.Until - clock.HighResMonotonicClock is { Ticks: > 0 } left ? (held.Epoch, left) : default;

    /// <summary>No other node can be the master before this time.</summary>
    public void Renew(long epoch, TimeSpan until)
    {
        _held = new Held(epoch, until);
        Changed?.Invoke();
    }

    /// <summary>The node is the master no more.</summary>
    public void End()
    {
        if (_held is null) return;
        _held = null;
        Changed?.Invoke();
    }
}
