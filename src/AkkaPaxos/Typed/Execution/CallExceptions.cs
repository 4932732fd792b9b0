namespace AkkaPaxos;

/// <summary>A call got no answer in time, usually because no majority is reachable.</summary>
/// <param name="message">The call, its timeout, and what to do.</param>
/// <param name="isOutcomeUnknown">Whether a command was sent.</param>
public sealed class DeadlineExceededException(string message, bool isOutcomeUnknown) : PaxosException(message)
{
    /// <inheritdoc/>
    public override bool IsOutcomeUnknown { get; } = isOutcomeUnknown;
}

/// <summary>
/// A call had no effect: the group's version or release does not have it, its idempotency key belongs to another command, or a backlog of
/// messages or effects is full.
/// </summary>
/// <param name="message">The reason.</param>
public sealed class CommandRefusedException(string message) : PaxosException(message)
{
    /// <summary>Whether a node with another release could make the call now, or this one later.</summary>
    internal bool IsTemporary { get; init; }
}

/// <summary>
/// A handler threw an exception that cannot be recreated from its message, and its changes were rolled back. Callers get any other
/// exception as its own type.
/// </summary>
/// <param name="exceptionType">The full name of the exception's type.</param>
/// <param name="message">The exception's message.</param>
public sealed class HandlerException(string exceptionType, string message) : PaxosException(message)
{
    /// <summary>The full name of the exception's type.</summary>
    public string ExceptionType { get; } = exceptionType;
}
