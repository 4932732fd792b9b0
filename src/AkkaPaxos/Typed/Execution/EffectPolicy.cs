namespace AkkaPaxos;

/// <summary>How the effects of one type run. Pass it to <c>Emits</c>. Only <see cref="OwnQueueSince"/> needs a version to change.</summary>
public sealed class EffectPolicy
{
    private static readonly TimeSpan MaxTime = TimeSpan.FromDays(30);

    internal static EffectPolicy Default { get; } = new();

    /// <summary>The time after which a handler is canceled, and counts as failed. The default is one minute.</summary>
    public TimeSpan Timeout { get; init => field = RequireValid(value); } = TimeSpan.FromMinutes(1);

    /// <summary>The number of first attempts that a group runs at a time, and of retries. The default is 32, and the limit 1,024.</summary>
    public int MaxConcurrency { get; init => field = RequireWithin(value, 1024); } = 32;

    /// <summary>
    /// The number of handlers that a node runs at a time for all its groups together, including those that ignore their timeout. Waiting
    /// for a turn is not part of an attempt. The default, null, sets no such limit.
    /// </summary>
    public int? MaxConcurrencyPerNode { get; init => field = value is { } calls ? RequireWithin(calls, int.MaxValue) : null; }

    /// <summary>About the pause after the first failure. It doubles with each further one. The default is one second.</summary>
    public TimeSpan MinBackoff { get; init => field = RequireValid(value); } = TimeSpan.FromSeconds(1);

    /// <summary>The longest pause between two attempts. The default is five minutes.</summary>
    public TimeSpan MaxBackoff { get; init => field = RequireValid(value); } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The number of failed attempts after which the entity gets the effect's onFailure command, or else the effect is parked. The default,
    /// null, retries without end.
    /// </summary>
    public int? MaxAttempts { get; init => field = value is { } attempts ? RequireWithin(attempts, int.MaxValue) : null; }

    /// <summary>
    /// The version of the class from which these effects have a queue of their own in each entity: 1 in a new class. They then neither wait
    /// for the entity's other effects nor hold them up. The default, null, keeps them in order with those.
    /// </summary>
    public int? OwnQueueSince { get; init => field = value is { } version ? RequireWithin(version, int.MaxValue) : null; }

    private static TimeSpan RequireValid(TimeSpan value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, MaxTime);
        return value;
    }

    private static int RequireWithin(int value, int max)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, max);
        return value;
    }
}
