using System.ComponentModel;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

// The messages between clients and replicas, which both sides know: Messages/Messages.cs draws where they stand in an exchange.

/// <summary>
/// Client to a replica: ⟨request, c⟩ (PMMC figure 1), for several commands. The sender gets a <see cref="Reply"/> to each, in one or more
/// <see cref="Response"/>s.
/// </summary>
public sealed record Request(IReadOnlyList<Command> Commands) : IPaxosMessage;

/// <summary>Replica to client: answers to its commands, in the order in which they were executed.</summary>
/// <param name="Replies">The answers.</param>
/// <param name="Round">
/// The highest round known to have had an active leader. It is never lower than in any reply received before one of these commands was
/// sent.
/// </param>
public sealed record Response(IReadOnlyList<Reply> Replies, long Round = 0) : IPaxosMessage
{
    /// <summary>The number of commands that the client should have in flight at most; 0 for any.</summary>
    internal int Window { get; init; }
}

/// <summary>The outcome of a command.</summary>
public enum ReplyStatus
{
    /// <summary>
    /// It was executed, now or by an earlier try; the result is the state machine's. For a command with client 0: the new session's number,
    /// 8 bytes big-endian.
    /// </summary>
    Ok,

    /// <summary>
    /// It will not be executed: no such session is known. It may have been executed by an earlier try, before the session was forgotten.
    /// </summary>
    SessionUnknown,

    /// <summary>The client had stopped waiting for this command's result. It may have been executed.</summary>
    Stale,

    /// <summary>It exceeds the node's <c>akkapaxos.max-request-bytes</c>, and was not executed. The result is an error text.</summary>
    TooLarge,

    /// <summary>It was not executed, by no try, and never will be: its session was forgotten before it came.</summary>
    NotExecuted,

    /// <summary>
    /// It was not executed, and never will be: it required another epoch than its slot's. The result is the slot's epoch, 8 bytes
    /// big-endian.
    /// </summary>
    EpochOver,

    /// <inheritdoc cref="StateMachine.Outcome.SentBack"/>
    SentBack,
}

/// <summary>The answer to one command.</summary>
/// <param name="Client">The command's client.</param>
/// <param name="Sequence">The command's sequence.</param>
/// <param name="Status">The outcome.</param>
/// <param name="Result">The state machine's result, or the data that the status describes; otherwise empty.</param>
public sealed record Reply(long Client, long Sequence, ReplyStatus Status, ReadOnlyMemory<byte> Result)
{
    /// <summary>The slot in which it was executed; 0 if it was not, or if that is no longer known.</summary>
    public long Slot { get; init; }

    /// <summary><see cref="StateMachine.Answer.CountedBytes"/> if that exceeds the result's size; otherwise 0.</summary>
    internal int CountedBytes { get; init; }
}

/// <summary>A read: it queries the state machine without changing it.</summary>
/// <param name="Id">Pairs the answer with the read; the client chooses it.</param>
/// <param name="Serializable">
/// True: the replica answers from its state as it is, which may be old. False: the read is linearizable, and its answer reflects every
/// write that was acknowledged before the read was sent.
/// </param>
/// <param name="Operation">The query, opaque to Paxos.</param>
/// <param name="IsHeld">True for a long poll: the replica answers from its state when there is news, or after a second.</param>
public sealed record Query(long Id, bool Serializable, ReadOnlyMemory<byte> Operation, bool IsHeld = false)
{
    /// <summary>
    /// After so long a held read is answered in any case. So its client knows that the node is there, and the replica keeps no read of a
    /// client that is gone.
    /// </summary>
    internal static readonly TimeSpan HeldAtMost = TimeSpan.FromSeconds(1);

    /// <summary>Whether the replica answers with no bytes instead of calling the state machine. It is not sent between nodes.</summary>
    public bool IsProbe { get; internal init; }
}

/// <summary>
/// Client to a replica: answer these reads. The sender gets a <see cref="QueryResult"/> to each, in one or more
/// <see cref="QueryResponse"/>s.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record QueryRequest(IReadOnlyList<Query> Queries) : IPaxosMessage;

/// <summary>
/// The limit for what a client may send: the client checks it before it sends, and the replica that is asked checks it too.
/// </summary>
internal static class RequestSize
{
    /// <summary>Why a command or read is too large; null where it is not.</summary>
    /// <param name="operation">What it carries.</param>
    /// <param name="limit">Bytes: <c>akkapaxos.max-request-bytes</c>.</param>
    public static string? Problem(ReadOnlyMemory<byte> operation, int limit) => operation.Length <= limit
        ? null
        : $"the request has {operation.Length} bytes, and the limit is {limit} (akkapaxos.max-request-bytes)";
}

/// <summary>The outcome of a read.</summary>
public enum QueryStatus
{
    /// <summary>It is answered.</summary>
    Ok,

    /// <summary>The replica is overloaded, and dropped the read. The result is an error text.</summary>
    Overloaded,

    /// <summary>It exceeds the node's <c>akkapaxos.max-request-bytes</c>. The result is an error text.</summary>
    TooLarge,

    /// <summary>The state machine threw. The result has the exception's type and message, as text.</summary>
    Failed,
}

/// <summary>The answer to one read.</summary>
/// <param name="Id">The read's.</param>
/// <param name="Result">The state machine's answer, or the first part of it.</param>
/// <param name="Status">The outcome.</param>
/// <param name="Size">The size of the whole answer; if the result is shorter, fetch the rest (<see cref="FetchAnswer"/>).</param>
public sealed record QueryResult(long Id, ReadOnlyMemory<byte> Result, QueryStatus Status, long Size)
{
    /// <summary>A whole answer.</summary>
    public QueryResult(long id, ReadOnlyMemory<byte> result) : this(id, result, QueryStatus.Ok, result.Length)
    {
    }

    /// <summary>The epoch of the state that answered it; 0 if the log has none yet.</summary>
    public long Epoch { get; init; }
}

/// <summary>
/// Client to the replica that answered in part: send me the answer from this offset on. The replica sends an <see cref="AnswerPart"/>;
/// where it does not, the client sends its read again.
/// </summary>
/// <param name="Id">The read's.</param>
/// <param name="Offset">Bytes received.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FetchAnswer(long Id, long Offset) : IPaxosMessage;

/// <summary>A further part of an answer.</summary>
/// <param name="Id">The read's.</param>
/// <param name="Offset">Where it begins.</param>
/// <param name="Bytes">The part.</param>
internal sealed record AnswerPart(long Id, long Offset, ReadOnlyMemory<byte> Bytes) : IPaxosMessage;

/// <summary>Client to a replica: nobody waits for the answers to these reads any more.</summary>
/// <param name="Ids">The reads.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Withdraw(IReadOnlyList<long> Ids) : IPaxosMessage;

/// <summary>Replica to client: answers to reads.</summary>
/// <param name="Results">The answers.</param>
/// <param name="Round">As in <see cref="Response"/>, unless all of the reads are serializable.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record QueryResponse(IReadOnlyList<QueryResult> Results, long Round = 0) : IPaxosMessage;
