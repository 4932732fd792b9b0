namespace AkkaPaxos.Node;

/// <summary>A command may or may not have been executed, for example because the session was evicted or closed.</summary>
/// <param name="message">The cause.</param>
public sealed class OutcomeUnknownException(string message) : PaxosException(message)
{
    /// <inheritdoc/>
    public override bool IsOutcomeUnknown => true;
}

/// <summary>The group gets more calls than it can execute or queue. This call has no effect; retry later.</summary>
/// <param name="message">The limit that was reached.</param>
public sealed class OverloadedException(string message) : PaxosException(message);

/// <summary>A request exceeds <c>akkapaxos.max-request-bytes</c> and was not executed.</summary>
/// <param name="message">Its size and the limit.</param>
public sealed class RequestTooLargeException(string message) : PaxosException(message);

/// <summary>
/// A command was not executed and never will be: the cluster repeatedly evicted the client's session before the command arrived, because
/// more clients are active than <c>akkapaxos.sessions</c> allows.
/// </summary>
/// <param name="message">The cause.</param>
public sealed class SessionsForgottenException(string message) : PaxosException(message);

/// <summary>An operation was not executed and never will be: its epoch has ended, because the leader has changed.</summary>
/// <param name="epoch">The epoch that the caller required.</param>
/// <param name="present">The epoch in which the operation was chosen.</param>
public sealed class EpochOverException(long epoch, long present)
    : PaxosException($"the operation was not executed: it requires epoch {epoch}, but the current epoch is {present}")
{
    /// <summary>The epoch that the caller required.</summary>
    public long Epoch { get; } = epoch;

    /// <summary>The epoch in which the operation was chosen.</summary>
    public long Present { get; } = present;
}

/// <summary>The state machine threw while it answered a query. The node's log has the stack trace.</summary>
/// <param name="message">The node, and the exception's type and message.</param>
public sealed class QueryFailedException(string message) : PaxosException(message);
