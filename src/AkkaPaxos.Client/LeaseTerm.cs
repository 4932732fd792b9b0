using System.Diagnostics;

namespace AkkaPaxos.Client;

/// <summary>An acknowledged grant or renewal. The lease cannot expire until its TTL has passed since the request was sent.</summary>
/// <remarks>The gRPC client and the program compile this file too.</remarks>
/// <param name="Id">The lease.</param>
/// <param name="Seconds">The TTL; 0 if the lease has ended.</param>
/// <param name="SentAt">The <see cref="Stopwatch"/> timestamp from before the request was sent.</param>
internal sealed record LeaseTerm(long Id, long Seconds, long SentAt)
{
    private const long MaxSeconds = 30 * 24 * 60 * 60; // timers cannot wait much longer

    private static readonly TimeSpan MaxGrace = TimeSpan.FromSeconds(5);

    public TimeSpan Length => TimeSpan.FromSeconds(Math.Min(Seconds, MaxSeconds));

    public TimeSpan UntilRenewal => Until(Length / 3);

    /// <summary>How long the holder may rely on the lease. The last tenth of the TTL covers clock drift and a late timer.</summary>
    public TimeSpan UntilLoss => Until(Reliable);

    /// <summary>When a holder that is another process must be asked to stop, so that it has the <see cref="TimeToStop"/>.</summary>
    public TimeSpan UntilStop => Until(Reliable - Grace);

    public TimeSpan TimeToStop => TimeSpan.FromTicks(Math.Min(Grace.Ticks, UntilLoss.Ticks));

    private TimeSpan Reliable => Length * 0.9;

    private TimeSpan Grace => TimeSpan.FromTicks(Math.Min(Length.Ticks / 10, MaxGrace.Ticks));

    private TimeSpan Until(TimeSpan age) => age - Stopwatch.GetElapsedTime(SentAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;
}
