namespace AkkaPaxos.Node;

/// <summary>The settings of a client session.</summary>
public sealed record SessionSettings
{
    /// <summary>
    /// The maximum number of commands in flight; more are queued. Use at most a quarter of the results that a replica keeps per session.
    /// The session sends fewer if the state machine is slow.
    /// </summary>
    public int InFlight { get; init; } = 1024;

    /// <summary>
    /// The timeout after which a command or read is resent to the next contact point. It doubles while none responds, up to
    /// <see cref="RetryAfterMax"/>.
    /// </summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromMilliseconds(400);

    /// <summary>The maximum time between retries.</summary>
    public TimeSpan RetryAfterMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a call of a remote client waits while no contact point has ever replied, before it fails with
    /// <see cref="ClusterUnreachableException"/>. After the first reply, calls wait until they are cancelled, as they always do with
    /// <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum bytes of calls in flight; more are queued. A larger one is sent alone. It applies separately to commands and to reads,
    /// and to calls of up to 4 KiB and larger ones.
    /// </summary>
    public long InFlightBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The maximum bytes of queued calls, counted like <see cref="InFlightBytes"/>. Further calls fail immediately with
    /// <see cref="OverloadedException"/>.
    /// </summary>
    public long WaitingBytes { get; init; } = 32 << 20;

    /// <summary>
    /// The maximum size of a command or read: the nodes' <c>akkapaxos.max-request-bytes</c>. Larger ones fail immediately.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 2 << 20;

    /// <summary>The maximum bytes of operations per message. A larger operation is sent alone.</summary>
    public long RequestBytes { get; init; } = 1 << 20;

    /// <summary>The <see cref="Consensus.Command.ResultLimit"/> of its commands, unless its node has too little memory for that.</summary>
    internal int ResultBytes { get; init; } = 2 << 20;
}
