namespace AkkaPaxos;

/// <summary>The options of one command.</summary>
public sealed record CommandOptions
{
    /// <summary>
    /// A unique name for the request, such as an HTTP Idempotency-Key header; null or empty for none. A repetition through any node is not
    /// executed, and gets the first result, or the type of the first exception. All callers share the keys, so prefix an untrusted one with
    /// the caller's id.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// Whether a command fails with <see cref="CommandRefusedException"/> if its idempotency key was used with other properties. The
    /// default is true. Turn it off only if a retry may differ, for example in a timestamp: any such command then gets the first outcome.
    /// </summary>
    public bool RefuseReusedKey { get; init; } = true;

    /// <summary>The minimum time for which the key and its result are kept, not counting outages. The default is one hour.</summary>
    public TimeSpan IdempotencyKeyLifetime { get; init; } = TimeSpan.FromHours(1);

    /// <summary>How long to wait for the result; null for <c>akkapaxos.call-timeout</c>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Executes the command only in this epoch, such as a master's; null for any. After a change of leader the call fails with
    /// <see cref="Node.EpochOverException"/>. Entities with a master service take its epoch, whichever group they are in.
    /// </summary>
    public long? Epoch { get; init; }
}

/// <summary>How current the state must be that a query reads.</summary>
public enum ReadConsistency
{
    /// <summary>It includes every command that was acknowledged before, by any node. This needs a majority.</summary>
    Linearizable,

    /// <summary>It is this node's state, which may be stale. This needs no other node.</summary>
    Local,
}

/// <summary>The options of one query.</summary>
public sealed record QueryOptions
{
    /// <summary>How current the state must be. The default is <see cref="ReadConsistency.Linearizable"/>.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>How long to wait for the result; null for <c>akkapaxos.call-timeout</c>.</summary>
    public TimeSpan? Timeout { get; init; }
}
