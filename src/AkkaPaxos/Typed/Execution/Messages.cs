namespace AkkaPaxos;

/// <summary>A request that may change a <see cref="ReplicatedStateMachine"/>. It is logged, and executed once on every node.</summary>
public interface ICommand;

/// <summary>A command with a result.</summary>
/// <typeparam name="TResult">The result.</typeparam>
public interface ICommand<TResult> : ICommand;

/// <summary>A request that reads a <see cref="ReplicatedStateMachine"/>. It is not logged, and runs on one replica.</summary>
/// <typeparam name="TResult">The result.</typeparam>
public interface IQuery<TResult>;

/// <summary>The entity or state machine that a command comes from.</summary>
/// <param name="Type">The wire name of its class.</param>
/// <param name="Id">The entity's id; empty if the class has no entities.</param>
public sealed record MessageSender(string Type, string Id);

/// <summary>Why a message or an effect has failed.</summary>
/// <param name="ExceptionType">The full name of the exception's type; empty if no handler ran, as after a skip.</param>
/// <param name="Message">Up to 512 characters of the exception's message, or why no handler ran.</param>
public sealed record FailureReason(string ExceptionType, string Message)
{
    /// <summary>Whether the handler threw exactly this type.</summary>
    public bool Is<TException>() where TException : Exception => ExceptionType == typeof(TException).ToString();
}
