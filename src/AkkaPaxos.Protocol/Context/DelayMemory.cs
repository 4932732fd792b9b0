namespace AkkaPaxos.MultiPaxos;

/// <summary>Remembers recent delays. Each counts for less as time passes, and is forgotten after a multiple of its length.</summary>
/// <remarks>Thread-safe, because all groups of a node share the one for its journal.</remarks>
internal sealed class DelayMemory
{
    /// <summary>A delay is remembered for this many times its length.</summary>
    public const int Factor = 8;

    // In limits. A node that has hung for an hour must not be barred from leading for eight.
    private const int MaxDelay = 8;

    private readonly Lock _lock = new();
    private TimeSpan _forgetsAt;

    /// <summary>The delay from which a node is stalled.</summary>
    public static TimeSpan LimitOf(ProtocolSettings settings) => TimeSpan.FromSeconds(Math.Max(1, settings.LeaderTimeout.TotalSeconds));

    public void Record(TimeSpan delay, TimeSpan limit, TimeSpan now)
    {
        if (delay < limit / 4) return; // no rule asks for less, and this keeps the lock off the write path
        var forgetsAt = now + (Factor * (delay < MaxDelay * limit ? delay : MaxDelay * limit));
        lock (_lock)
        {
            if (forgetsAt > _forgetsAt) _forgetsAt = forgetsAt;
        }
    }

    /// <summary>Whether no remembered delay counts for more than <paramref name="bound"/>.</summary>
    public bool IsWithin(TimeSpan bound, TimeSpan now)
    {
        lock (_lock) return _forgetsAt <= now + (Factor * bound);
    }
}
