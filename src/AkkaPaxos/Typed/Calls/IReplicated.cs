using System.Runtime.CompilerServices;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos;

/// <summary>Calls a replicated state machine, or one entity, through the local node. It is thread-safe.</summary>
/// <typeparam name="TStateMachine">The class that handles the calls.</typeparam>
public interface IReplicated<TStateMachine> where TStateMachine : ReplicatedStateMachine
{
    /// <summary>Executes a command once on every node, and returns when a majority has it on disk.</summary>
    /// <remarks>This node's commands to the same state machine or entity are executed in the order of the calls.</remarks>
    /// <param name="command">The command.</param>
    /// <param name="options">An idempotency key, timeout or epoch; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting. The command may still be executed.</param>
    /// <exception cref="PaxosException">The call failed; see <see cref="PaxosException.IsOutcomeUnknown"/>.</exception>
    /// <exception cref="Exception">What the handler threw, with its type and message. The command was rolled back.</exception>
    Task<TResult> SubmitAsync<TResult>(ICommand<TResult> command, CommandOptions? options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="SubmitAsync{TResult}(ICommand{TResult}, CommandOptions?, CancellationToken)"/>
    Task SubmitAsync(ICommand command, CommandOptions? options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="SubmitAsync{TResult}(ICommand{TResult}, CommandOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // so that new() { ... } means the options
    Task<TResult> SubmitAsync<TResult>(ICommand<TResult> command, CancellationToken cancellationToken = default) =>
        SubmitAsync(command, null, cancellationToken);

    /// <inheritdoc cref="SubmitAsync{TResult}(ICommand{TResult}, CommandOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    Task SubmitAsync(ICommand command, CancellationToken cancellationToken = default) => SubmitAsync(command, null, cancellationToken);

    /// <summary>Reads the state. By default it includes every command that was acknowledged before, by any node.</summary>
    /// <param name="query">The query.</param>
    /// <param name="options">The consistency or timeout; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PaxosException">The call failed.</exception>
    /// <exception cref="Exception">What the handler threw, with its type and message.</exception>
    Task<TResult> QueryAsync<TResult>(IQuery<TResult> query, QueryOptions? options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QueryAsync{TResult}(IQuery{TResult}, QueryOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    Task<TResult> QueryAsync<TResult>(IQuery<TResult> query, CancellationToken cancellationToken = default) =>
        QueryAsync(query, null, cancellationToken);

    /// <summary>
    /// Streams a query's current result, and then a new one whenever commands have changed it, also across failovers and moves. Each
    /// result is linearizable. A slow reader skips to the latest.
    /// </summary>
    /// <param name="query">The query. It runs again after commands on this state machine or entity, not when time passes.</param>
    /// <param name="cancellationToken">Ends the stream with <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="PaxosException">The group did not answer within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    /// <exception cref="Exception">What the handler threw, with its type and message.</exception>
    IAsyncEnumerable<TResult> WatchAsync<TResult>(IQuery<TResult> query, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType()} does not implement WatchAsync; add it to that class");

    /// <summary>
    /// Reads the version that is in force for this state machine or entity. Until a deployment is finalized, it is lower than that of the
    /// class, and commands that need the new one are refused.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PaxosException">The group did not answer within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    Task<int> GetVersionAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType()} does not implement GetVersionAsync; add it to that class");

    /// <summary>
    /// Streams the commands that took effect, including those of timers, from a slot on and then live, until the node stops. It omits
    /// commands that were refused, repeated or rolled back.
    /// </summary>
    /// <param name="fromSlot">The first slot, from 1.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="Node.LogTruncatedException">The node no longer keeps the next slot, or it precedes a regrouping.</exception>
    IAsyncEnumerable<LoggedCommand> ReadLogAsync(long fromSlot, CancellationToken cancellationToken = default);
}

/// <summary>Calls replicated entities, which are spread over several groups by id. It is thread-safe.</summary>
/// <typeparam name="TEntity">The class that handles the calls.</typeparam>
public interface IReplicatedEntities<TEntity> where TEntity : ReplicatedEntity
{
    /// <summary>An entity. This only creates a reference.</summary>
    /// <param name="id">Any non-empty string.</param>
    IReplicated<TEntity> this[string id] { get; }

    /// <summary>The number of groups, each with its own log. A regrouping changes it.</summary>
    /// <remarks>A starting node may not know it yet, so start log readers with <see cref="GetGroupCountAsync"/>.</remarks>
    int GroupCount { get; }

    /// <summary>Reads <see cref="GroupCount"/> from the cluster.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="PaxosException">No group answered within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    Task<int> GetGroupCountAsync(CancellationToken cancellationToken = default) => Task.FromResult(GroupCount);

    /// <summary>Reads the version that is in force for all entities: the lowest among the groups.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PaxosException">A group did not answer within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    Task<int> GetVersionAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType()} does not implement GetVersionAsync; add it to that class");

    /// <summary>
    /// Streams the ids of the entities that have a stored value or a timer, in no particular order. An entity that exists throughout
    /// appears exactly once, and one that is created or deleted meanwhile at most once.
    /// </summary>
    /// <param name="prefix">The start of the ids, which is case-sensitive; empty for all.</param>
    /// <param name="cancellationToken">Ends the stream with <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="PaxosException">A group did not answer within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    IAsyncEnumerable<string> ListAsync(string prefix = "", CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType()} does not implement ListAsync; add it to that class");

    /// <summary>
    /// Runs a query on each entity of <see cref="ListAsync"/>. Each result is linearizable, but together they are not a snapshot.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="prefix">The start of the ids, which is case-sensitive; empty for all.</param>
    /// <param name="cancellationToken">Ends the stream with <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="PaxosException">A group did not answer within <c>akkapaxos.call-timeout</c>, or the node has stopped.</exception>
    /// <exception cref="Exception">What the handler threw, with the entity's id in <c>Data["EntityId"]</c>.</exception>
    IAsyncEnumerable<(string Id, TResult Result)> QueryAllAsync<TResult>(
        IQuery<TResult> query, string prefix = "", CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType()} does not implement QueryAllAsync; add it to that class");

    /// <summary>Streams the commands of all entities of one group, like <see cref="IReplicated{TStateMachine}.ReadLogAsync"/>.</summary>
    /// <param name="group">The group's index, from 0 to <see cref="GroupCount"/> - 1.</param>
    /// <param name="fromSlot">The first slot of that group's log, from 1.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    IAsyncEnumerable<LoggedCommand> ReadLogAsync(int group, long fromSlot, CancellationToken cancellationToken = default);
}

/// <summary>A command as the state machine executed it.</summary>
/// <param name="At">Its slot, epoch, time and version.</param>
/// <param name="EntityId">The entity; empty if the state machine has no entities.</param>
/// <param name="Command">The command.</param>
/// <param name="EndsSlot">Whether it is the last command of its slot in this stream, so a reader can resume from the next slot.</param>
public sealed record LoggedCommand(AppliedAt At, string EntityId, ICommand Command, bool EndsSlot);
