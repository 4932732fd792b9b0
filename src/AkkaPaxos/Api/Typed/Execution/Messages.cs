namespace AkkaPaxos;

/// <summary>A request that may change a <see cref="ReplicatedStateMachine"/>. It is logged, and executed once on every node.</summary>
public interface ICommand;

/// <summary>A command with a result.</summary>
/// <typeparam name="TResult">The result.</typeparam>
public interface ICommand<TResult> : ICommand;

/// <summary>A request that reads a <see cref="ReplicatedStateMachine"/>. It is not logged, and runs on one replica.</summary>
/// <typeparam name="TResult">The result.</typeparam>
public interface IQuery<TResult>;
