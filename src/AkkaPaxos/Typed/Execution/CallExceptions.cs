using System.Runtime.Serialization;

namespace AkkaPaxos;

/// <summary>A call got no answer in time, usually because no majority is reachable.</summary>
public sealed class DeadlineExceededException : PaxosException, ISerializable
{
    // Hyperion drops the fields of exceptions, so the default value must be the safe one.
    private readonly bool _hadNoEffect;

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The call, its timeout, and what to do.</param>
    /// <param name="isOutcomeUnknown">Whether a command was sent.</param>
    public DeadlineExceededException(string message, bool isOutcomeUnknown) : base(message) => _hadNoEffect = !isOutcomeUnknown;

    private DeadlineExceededException(SerializationInfo info, StreamingContext context) : base(info, context) =>
        _hadNoEffect = !info.GetBoolean(nameof(IsOutcomeUnknown));

    /// <inheritdoc/>
    public override bool IsOutcomeUnknown => !_hadNoEffect;

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        GetObjectData(info, context);
        info.AddValue(nameof(IsOutcomeUnknown), IsOutcomeUnknown.ToString());
    }
}

/// <summary>
/// A call had no effect: the group's version or release does not have it, its idempotency key belongs to another command, or a backlog of
/// messages or effects is full.
/// </summary>
public sealed class CommandRefusedException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The reason.</param>
    public CommandRefusedException(string message) : base(message) { }

    private CommandRefusedException(SerializationInfo info, StreamingContext context) : base(info, context) { }

    /// <summary>Whether a node with another release could make the call now, or this one later.</summary>
    internal bool IsTemporary { get; init; }

    /// <summary>Whether an earlier command with other properties had its idempotency key.</summary>
    internal bool IsKeyReused { get; init; }
}

/// <summary>
/// A handler threw an exception that cannot be recreated from its message, and its changes were rolled back. Callers get any other
/// exception as its own type.
/// </summary>
public sealed class HandlerException : PaxosException, ISerializable
{
    /// <summary>Creates the exception.</summary>
    /// <param name="exceptionType">The full name of the exception's type.</param>
    /// <param name="message">The exception's message.</param>
    public HandlerException(string exceptionType, string message) : base(message) => ExceptionType = exceptionType;

    private HandlerException(SerializationInfo info, StreamingContext context) : base(info, context) =>
        ExceptionType = info.GetString(nameof(ExceptionType))!;

    /// <summary>The full name of the exception's type.</summary>
    public string ExceptionType { get; }

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        GetObjectData(info, context);
        info.AddValue(nameof(ExceptionType), ExceptionType);
    }
}
