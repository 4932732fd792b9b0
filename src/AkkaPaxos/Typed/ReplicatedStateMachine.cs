using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// Replicated state with typed commands and queries. Declare collections and register handlers in the constructor, and call them through
/// <see cref="IReplicated{TStateMachine}"/>. Serialization, snapshots and checksums are automatic.
/// </summary>
/// <remarks>
/// Every node executes every command, one at a time, so handlers must be deterministic: keep all state in the collections, and take time
/// and randomness from the <see cref="CommandContext"/>. A command that throws is rolled back. Handlers run with the invariant culture.
/// </remarks>
public abstract class ReplicatedStateMachine
    : IVersionedStateMachine, IHasContract, IHostsEntities, IRejectsOperations, IWithUpkeep, IScrubbable, ITestedSnapshots, IRegroupable
{
    /// <summary>Starts with an empty state.</summary>
    /// <param name="version">
    /// The highest version that this code supports. Raise it when you add or remove a command or property, or change what a command does.
    /// </param>
    /// <param name="serializer">Serializes messages and stored values; null for System.Text.Json. It must never change.</param>
    protected ReplicatedStateMachine(int version = 1, IStateSerializer? serializer = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(version);
        Contract = new Contract(GetType(), this is ReplicatedEntity, version, serializer ?? JsonStateSerializer.Default);
        Store = new StateStore(this is IStoredOnDisk ? new DiskRows() : new MemoryRows());
        Executor = new Executor(Contract, Store);
    }

    internal Contract Contract { get; }

    internal StateStore Store { get; }

    internal Executor Executor { get; }

    /// <summary>Declares a single value, which is the default of its type until it is set.</summary>
    /// <param name="name">The name under which it is stored, which must never change.</param>
    /// <param name="since">The version that added it.</param>
    /// <param name="until">The version that removed it. Its data is deleted after that version's upgrade step.</param>
    protected ReplicatedValue<T> Value<T>(string name, int since = 1, int? until = null) =>
        new(Declare<T>(name, since, until, "value"));

    /// <summary>Declares a map that is ordered by key.</summary>
    /// <typeparam name="TKey">
    /// A string, integer, enum, Guid, DateTimeOffset or DateOnly, an id type whose only field is one of these, or a value tuple of keys.
    /// </typeparam>
    /// <typeparam name="TValue">The values.</typeparam>
    /// <param name="name">The name under which it is stored, which must never change.</param>
    /// <param name="since">The version that added it.</param>
    /// <param name="until">The version that removed it. Its data is deleted after that version's upgrade step.</param>
    protected ReplicatedMap<TKey, TValue> Map<TKey, TValue>(string name, int since = 1, int? until = null) where TKey : notnull
    {
        var keys = KeyCodec.For(typeof(TKey));
        return new(Declare<TValue>(name, since, until, $"map by {keys.Shape}", typeof(TKey), keys), keys);
    }

    /// <summary>Declares a first-in, first-out queue.</summary>
    /// <param name="name">The name under which it is stored, which must never change.</param>
    /// <param name="since">The version that added it.</param>
    /// <param name="until">The version that removed it. Its data is deleted after that version's upgrade step.</param>
    protected ReplicatedQueue<T> Queue<T>(string name, int since = 1, int? until = null) =>
        new(Declare<T>(name, since, until, "queue"));

    private CollectionRows Declare<T>(string name, int since, int? until, string kind, Type? keyType = null, KeyCodec? keys = null)
    {
        var format = Contract.AddCollection(name, new VersionRange(since, until ?? long.MaxValue), kind, typeof(T), keyType);
        return Executor.AddCollection<T>(name, format, isValue: kind == "value", keys);
    }

    /// <summary>Registers the handler of a command with a result.</summary>
    protected void Command<TCommand, TResult>(Func<TCommand, CommandContext, TResult> handler) where TCommand : ICommand<TResult> =>
        Contract.Add(Handler.OfCommand(handler, Contract.Codec));

    /// <summary>Registers the handler of a command without a result.</summary>
    protected void Command<TCommand>(Action<TCommand, CommandContext> handler) where TCommand : ICommand =>
        Contract.Add(Handler.OfCommand(handler, Contract.Codec));

    /// <summary>Registers the handler of a query.</summary>
    protected void Query<TQuery, TResult>(Func<TQuery, TResult> handler) where TQuery : IQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        Query<TQuery, TResult>((query, _) => handler(query));
    }

    /// <summary>Registers the handler of a query that needs the time, the slot or the entity's id.</summary>
    protected void Query<TQuery, TResult>(Func<TQuery, QueryContext, TResult> handler) where TQuery : IQuery<TResult> =>
        Contract.Add(Handler.OfQuery(handler, Contract.Codec));

    /// <summary>Declares that handlers send a command to a class. The node starts only if it runs that class, with a handler.</summary>
    /// <typeparam name="TReceiver">The receiver's class, which may be this one.</typeparam>
    /// <typeparam name="TCommand">The receiver's command.</typeparam>
    /// <param name="since">The version of this class that added the message.</param>
    /// <param name="until">The version of this class that removed it.</param>
    /// <param name="receiverVersion">The version in which another class last changed the command. Messages wait until it has that.</param>
    protected void Sends<TReceiver, TCommand>(int since = 1, int? until = null, int receiverVersion = 1)
        where TReceiver : ReplicatedStateMachine where TCommand : ICommand =>
        Contract.Outbox.AddMessage<TCommand>(typeof(TReceiver), typeof(TReceiver).IsAssignableTo(typeof(ReplicatedEntity)),
            new VersionRange(since, until ?? long.MaxValue), receiverVersion);

    /// <summary>Declares that handlers emit an effect. The node starts only if the effect has a handler.</summary>
    /// <typeparam name="TEffect">The effect. Version it like a command, with <c>[Since]</c> and <c>[Until]</c>.</typeparam>
    protected void Emits<TEffect>() where TEffect : notnull => Emits<TEffect>(EffectPolicy.Default);

    /// <inheritdoc cref="Emits{TEffect}()"/>
    /// <param name="policy">Its timeout, concurrency, retries and queue.</param>
    /// <param name="onFailure">
    /// Returns the command that the entity executes, exactly once, when an effect has used up <see cref="EffectPolicy.MaxAttempts"/>. It
    /// runs outside the log, so it cannot use collections. Without it, the effect is parked.
    /// </param>
    protected void Emits<TEffect>(EffectPolicy policy, Func<TEffect, ICommand>? onFailure = null) where TEffect : notnull =>
        Contract.Outbox.AddEffect(policy, onFailure);

    /// <summary>
    /// Registers a step that converts the state to a version. It runs once, when every member supports that version; in a
    /// <see cref="ReplicatedEntity"/>, once for each entity that has state. If it throws, the group stays at its old version.
    /// </summary>
    /// <param name="version">The version, from 2.</param>
    /// <param name="step">The conversion.</param>
    protected void OnUpgrade(int version, Action<CommandContext> step) => Contract.AddUpgrade(version, step);

    /// <summary>
    /// Registers the conversion of pending timers to a version, which runs before that version's <see cref="OnUpgrade"/> step. If a version
    /// replaces a property of a pending timer's command, the upgrade fails without one. It also converts the onReply and onFailure
    /// commands of messages, parked commands, and messages that arrive in the old form. For those it cannot use collections.
    /// </summary>
    /// <param name="version">The version, from 2.</param>
    /// <param name="convert">Receives a timer's command, with its removed properties, and returns the one to execute instead.</param>
    protected void OnUpgradeTimer<TCommand>(int version, Func<TCommand, ICommand> convert) where TCommand : ICommand =>
        Contract.AddTimerUpgrade(version, convert);

    int IVersionedStateMachine.Version => Contract.Version;

    ulong IStateMachine.Checksum => Store.Checksum;

    long IHasContract.MemoryBytes => this is IStoredOnDisk ? 0 : Store.Bytes + Store.AnnotationBytes;

    int IHostsEntities.GroupCount => Store.Groups;

    bool IRegroupable.HasEntities => Contract.IsEntity;

    object? IRegroupable.ServingTerm => Store.Layout is { Stage: Typed.Proto.LayoutState.Types.Stage.Active } layout ? layout : null;

    string? IRegroupable.Reopen(AppliedAt at) => Executor.Reopen(at);

    byte[] IRegroupable.BeginImport(OfflineRegrouping regrouping) => Executor.Layout.BeginImport(regrouping);

    IEnumerable<(int Group, byte[] Operation)> IRegroupable.Export(OfflineRegrouping regrouping, int source, int version) =>
        Executor.Layout.Export(regrouping, source, version);

    IEnumerable<string> IHasContract.Receivers => Contract.Outbox.Messages.Select(message => message.ReceiverName);

    OperationOutcome IRejectsOperations.Last => Executor.Last;

    int IRejectsOperations.ResultBytesOf(ReadOnlyMemory<byte> answer) => Typed.Proto.Reply.Parser.ParseFrom(answer.Span).Result.Length;

    ReadOnlyMemory<byte> IRejectsOperations.WithoutDetails(ReadOnlyMemory<byte> answer) => Replies.WithoutDetails(answer);

    byte[]? IHasContract.Summarize(ReadOnlySpan<byte> operation, string entity) => StateInspector.Summarize(operation, entity);

    (int Required, int Latest) IHasContract.Revisions => (Revisions.Required, Revisions.Latest);

    long IHasContract.MinEpoch => Store.Layout.MinEpoch;

    bool IHasContract.HasData => Store.HasData();

    ulong IHasContract.ContractAt(int version) => Contract.HashAt(version);

    string? IHasContract.WhyUnreadable() => Executor.WhyUnreadable();

    RunningCall? IHasContract.RunningCall => Executor.RunningCall;

    IEnumerable<string> IHasContract.Describe(IEnumerable<ReadOnlyMemory<byte>> operations) => Executor.Describe(operations);

    void IHasContract.OnTimeReset(AppliedAt at) => Executor.Timers.RestartDelays(at);

    void IHasContract.OnSkipped(ReadOnlyMemory<byte> operation, AppliedAt at) => Executor.Skip(operation, at);

    void IVersionedStateMachine.Upgrade(int fromVersion, AppliedAt at) => Executor.Upgrade(fromVersion, at);

    ReadOnlyMemory<byte> IStateMachine.Apply(ReadOnlyMemory<byte> operation) => Executor.Apply(operation, default);

    ReadOnlyMemory<byte> IStateMachine.Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => Executor.Apply(operation, at);

    ReadOnlyMemory<byte> IStateMachine.Query(ReadOnlyMemory<byte> query) => Executor.Query(query, default);

    ReadOnlyMemory<byte> IStateMachine.Query(ReadOnlyMemory<byte> query, AppliedAt at) => Executor.Query(query, at);

    Func<bool, ReadOnlyMemory<byte>?>? IStateMachine.HeldQuery(ReadOnlyMemory<byte> query) =>
        query.IsEmpty ? Executor.Timers.WatchNextDue()
        : query.Span.SequenceEqual(Outbox.WorkQuery.Span) ? Executor.Outbox.WatchWork() : Executor.LongPoll(query);

    Func<IEnumerable<ReadOnlyMemory<byte>>> IStateMachine.Snapshot() => Store.Snapshot();

    void IStateMachine.Restore(ReadOnlyMemory<byte> part) => Store.Restore(part);

    void IScrubbable.ScrubStep() => Store.ScrubStep();

    void IScrubbable.SetLimits(FileLimits limits) => Store.SetLimits(limits);

    string? IScrubbable.Vacuum() => Store.Vacuum();

    IAsyncDisposable IWithUpkeep.KeepUp(Paxos paxos, Config config, Action<Exception> failed) =>
        new GroupServices(paxos, Contract, isInMemory: this is not IStoredOnDisk, failed);
}

/// <summary>
/// One of many small replicated states, such as an account or a cart, each with an id. Write it like a
/// <see cref="ReplicatedStateMachine"/>: its collections, timers and idempotency keys belong to the entity that a call addresses. Call it
/// through <see cref="IReplicatedEntities{TEntity}"/>.
/// </summary>
/// <remarks>One instance serves all entities of a group. An entity needs no creation, and takes no space while it is empty.</remarks>
/// <inheritdoc cref="ReplicatedStateMachine(int, IStateSerializer?)" path="/param"/>
public abstract class ReplicatedEntity(int version = 1, IStateSerializer? serializer = null) : ReplicatedStateMachine(version, serializer);
