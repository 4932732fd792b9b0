namespace AkkaPaxos.Consensus;

/// <summary>A command's identity, which a retry shares (PMMC 2.1: the pair of κ and cid).</summary>
/// <param name="Client">The client's session; 0 if the command requests a session.</param>
/// <param name="Sequence">The client's number for the command.</param>
public readonly record struct CommandId(long Client, long Sequence)
{
    /// <summary>Client and sequence with a slash between: <c>17/3</c>.</summary>
    public override string ToString() => $"{Client}/{Sequence}";
}

/// <summary>
/// A command of a client, c = ⟨κ, cid, op⟩ in PMMC 2.1. The replicated state machine executes it at most once per client and sequence.
/// </summary>
/// <param name="Client">The session that the log assigned; 0 requests a new session, whose id is the result.</param>
/// <param name="Sequence">
/// The number within the session, from 1, growing by one; with client 0 a random token that pairs the answer with the asker.
/// </param>
/// <param name="Oldest">The lowest sequence whose answer the client still waits for: replicas may forget lower ones.</param>
/// <param name="Operation">The operation, opaque to Paxos; the client serializes it once.</param>
public sealed record Command(long Client, long Sequence, long Oldest, ReadOnlyMemory<byte> Operation)
{
    /// <summary>
    /// The client's span, as W3C's header <c>traceparent</c> has it, where somebody traces the command; null otherwise.
    /// </summary>
    internal string? Trace { get; init; }

    /// <summary>
    /// The command is executed only if its slot has this <see cref="Stamp.Epoch"/> (Paxos Made Live 5.3). 0 means any epoch.
    /// </summary>
    public long Epoch { get; init; }

    /// <summary>
    /// The sequence of the session's command that must be executed first (R6); null if the command is independent of all others. A
    /// sequence below <see cref="Oldest"/> imposes no wait, because the client has its answer.
    /// </summary>
    internal long? After { get; init; }

    /// <summary>
    /// The command is sent back if its session has this many bytes of unacknowledged results (B1). 0 if its client does not know that
    /// outcome.
    /// </summary>
    internal int ResultLimit { get; init; }

    /// <summary>Client and sequence: the command's identity.</summary>
    public CommandId Id => new(Client, Sequence);

    /// <summary>The identity and the operation's size, but never its content.</summary>
    public override string ToString() => $"{Id} ({Operation.Length} B)";
}
