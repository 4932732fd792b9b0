using System.Diagnostics;

namespace AkkaPaxos.Cli;

/// <summary>An acknowledged renewal. The lease cannot expire until its TTL has passed since the request was sent.</summary>
/// <param name="Seconds">The TTL.</param>
/// <param name="SentAt">The <see cref="Stopwatch"/> timestamp from before the request was sent.</param>
internal sealed record Renewal(long Seconds, long SentAt)
{
    private const long MaxSeconds = 3 * 24 * 60 * 60; // a timer cannot wait for years
    private const double MaxGraceSeconds = 5;

    public TimeSpan UntilNext => Until(Ttl / 3);

    /// <summary>The time until the holder must start to stop, unless another renewal is acknowledged.</summary>
    public TimeSpan UntilLoss => Until(Reliable - Grace);

    /// <summary>How long the holder may take to stop.</summary>
    public TimeSpan TimeToStop => TimeSpan.FromTicks(Math.Min(Grace.Ticks, Until(Reliable).Ticks));

    private TimeSpan Ttl => TimeSpan.FromSeconds(Math.Min(Seconds, MaxSeconds));

    // The last tenth covers clock drift and a late timer.
    private TimeSpan Reliable => Ttl * 0.9;

    private TimeSpan Grace => TimeSpan.FromSeconds(Math.Min(Seconds / 10.0, MaxGraceSeconds));

    private TimeSpan Until(TimeSpan age) => age - Stopwatch.GetElapsedTime(SentAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;
}
