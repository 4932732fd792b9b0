namespace AkkaPaxos.Typed;

/// <summary>The bounds of messages and effects. They decide the outcome of commands, so they are no settings.</summary>
/// <param name="Backlog">The number of items from which a backlog refuses callers.</param>
/// <param name="BacklogBytes">The same in bytes.</param>
/// <param name="ParkedBytes">The size from which a list of parked work is full.</param>
internal sealed record OutboxLimits(int Backlog, int BacklogBytes, int ParkedBytes)
{
    public const int MaxItemBytes = 64 << 10;

    /// <summary>The limits of every group outside a test. Changing them needs a new revision.</summary>
    public static OutboxLimits Default { get; } = new(10_000, 16 << 20, 16 << 20);

    /// <summary>How long the late success of an abandoned effect is recognized.</summary>
    public static TimeSpan Retention { get; } = TimeSpan.FromDays(30);

    public static void RequireSmall(string kind, string name, int bytes)
    {
        if (bytes > MaxItemBytes)
            throw new ArgumentException($"{kind} {name} takes {bytes} bytes, and the limit is {MaxItemBytes}; split it, or pass an id");
    }
}
