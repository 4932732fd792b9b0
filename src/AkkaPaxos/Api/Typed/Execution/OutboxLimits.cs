namespace AkkaPaxos.Typed;

/// <summary>The bounds of messages and effects. They decide the outcome of commands, so they are no settings, and never change.</summary>
internal static class OutboxLimits
{
    public const int MaxItemBytes = 64 << 10;
    public const int MaxHops = 100;
    public const int Backlog = 10_000;
    public const int BacklogBytes = 16 << 20;

    private const int LongChain = 10;

    /// <summary>Whether a caller waits for a command, and can retry it. An upgrade step has no call.</summary>
    public static bool HasCaller(Proto.Call? cause) => cause is { OriginCase: Proto.Call.OriginOneofCase.None, Timer: "" };

    /// <summary>Whether a backlog has no room for what a command adds.</summary>
    /// <remarks>
    /// Callers are refused long before the work that was already accepted. Long chains are refused first, so that entities that message
    /// each other without end leave room for the others.
    /// </remarks>
    public static bool IsFull(long count, long bytes, Proto.Call? cause)
    {
        var percent = HasCaller(cause) ? 100L : cause is { Hops: > LongChain, FailureOf: null } ? 50 : 1000;
        return 100 * count >= percent * Backlog || 100 * bytes >= percent * BacklogBytes;
    }

    public static CommandRefusedException Full(string backlog, long count, long bytes) =>
        new($"the backlog of {backlog} is full ({count}, with {bytes} bytes); retry later, and see `akkapaxos outbox status` for the cause")
        {
            IsTemporary = true,
        };

    public static void RequireSmall(string kind, string name, int bytes)
    {
        if (bytes > MaxItemBytes)
            throw new ArgumentException($"{kind} {name} takes {bytes} bytes, and the limit is {MaxItemBytes}; split it, or pass an id");
    }
}
