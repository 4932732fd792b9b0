using System.Globalization;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Executes the commands, queries and upgrades of a <see cref="ReplicatedStateMachine"/>, each in a transaction.</summary>
/// <remarks>
/// Invariant: whatever user code throws becomes a reply, and its writes are undone. Only conditions of this node escape and stop the
/// replica (U2): a storage fault, lack of memory, or a command that this release does not know.
/// </remarks>
internal sealed class Executor
{
    private readonly Contract _contract;
    private readonly StateStore _store;
    private readonly IdempotencyKeys _idempotencyKeys;
    private readonly StoredFormats _formats;
    private readonly List<CollectionRows> _collections = [];
    private long _slot;
    private int _ordinal; // of the current operation in its slot

    public Executor(Contract contract, StateStore store)
    {
        (_contract, _store) = (contract, store);
        Transaction = new Transaction(store);
        _formats = new StoredFormats(contract, store, Transaction);
        Timers = new Timers(contract, store, Transaction, _formats);
        _idempotencyKeys = new IdempotencyKeys(Transaction);
    }

    public Transaction Transaction { get; }

    public Timers Timers { get; }

    /// <inheritdoc cref="IRejectsOperations.WasLastRejected"/>
    public bool WasLastRejected { get; private set; }

    public CollectionRows AddCollection(string name, Format format)
    {
        _collections.Add(new CollectionRows(Transaction, _formats, _contract.Serializer, name, format));
        return _collections[^1];
    }

    /// <inheritdoc cref="IHasContract.WhyUnreadable"/>
    public string? WhyUnreadable() => _formats.WhyUnreadable(Timers.PendingCommands());

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        (WasLastRejected, _ordinal, _slot) = (true, at.Slot == _slot ? _ordinal + 1 : 0, at.Slot);
        var call = Parse(operation);
        if (_contract.IsEntity && _store.Groups == 0 && call.Groups > 0) _store.Groups = call.Groups;
        if (Misrouted(call) is { } refusal) return refusal.ToByteArray();
        if (Contract.WhyUnavailable(call.Name, new(call.Since, call.Until > 0 ? call.Until : long.MaxValue), at.Version) is { } why)
            return Replies.Refusal(why).ToByteArray();
        // Other nodes may know the command, so no reply would be safe.
        if (_contract.Find(call.Name) is not { IsCommand: true } handler)
            throw new NotSupportedException($"{_contract.Machine} has no handler for command {call.Name}; deploy a release that has one, "
                + $"and if the class was renamed, mark it [WireName(\"{call.Name}\")]");
        Transaction.Begin(at, call.Entity, isReadOnly: false);
        try
        {
            return Execute(handler, call, operation).ToByteArray();
        }
        finally
        {
            Transaction.End();
        }
    }

    private Proto.Reply Execute(Handler handler, Proto.Call call, ReadOnlyMemory<byte> operation)
    {
        var hasKey = call.IdempotencyKey.Length > 0;
        if (hasKey && _idempotencyKeys.Find(call) is { } earlier) return earlier;
        if (call.Timer.Length > 0)
        {
            if (!Timers.TryTake(call, operation.Span)) return Replies.Refusal("the timer is not due");
            Transaction.Commit(); // a timer that throws has still fired
        }
        var reply = Run(handler, call, new CommandContext(Transaction, Timers, operation, _ordinal), Transaction.At.Version);
        if (hasKey) _idempotencyKeys.Keep(call, reply);
        WasLastRejected = reply.Status != Proto.Status.Ok;
        return reply;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at)
    {
        var call = Parse(query);
        if (call is { Name: "", DueMs: not 0 }) return new Proto.Reply { Timers = { Timers.DueBy(call.DueMs) } }.ToByteArray();
        if (Misrouted(call) is { } refusal) return refusal.ToByteArray();
        if (_contract.Find(call.Name) is not { IsCommand: false } handler)
            return Replies.Refusal($"{_contract.Machine} has no handler for query {call.Name}").ToByteArray();
        Transaction.Begin(at, call.Entity, isReadOnly: true);
        try
        {
            return Run(handler, call, new QueryContext(Transaction), int.MaxValue).ToByteArray();
        }
        finally
        {
            Transaction.End();
        }
    }

    /// <exception cref="UpgradeRolledBackException">A step threw, and all steps were undone.</exception>
    public void Upgrade(int fromVersion, AppliedAt at)
    {
        Transaction.Begin(at, "", isReadOnly: false);
        try
        {
            for (var version = fromVersion + 1; version <= at.Version; version++) UpgradeOneStep(at with { Version = version });
        }
        finally
        {
            Transaction.End();
        }
    }

    private void UpgradeOneStep(AppliedAt at)
    {
        Transaction.At = at;
        var (step, removed) = (_contract.UpgradeTo(at.Version), _collections.FindAll(rows => rows.Format.Versions.Until == at.Version));
        foreach (var entity in step is null && removed.Count == 0 ? [] : _contract.IsEntity ? EntitiesWithState() : [""])
        {
            Transaction.Entity = entity;
            if (step is not null && Attempt(new CommandContext(Transaction, Timers, default, ordinal: -at.Version), step) is { } failure)
                throw new UpgradeRolledBackException($"the upgrade to version {at.Version} threw {failure.GetType().Name}"
                    + $"{(entity.Length > 0 ? $" for entity \"{entity}\"" : "")}: {failure.Message}", failure);
            removed.ForEach(rows => rows.Clear());
        }
        removed.ForEach(rows => _formats.Forget(rows.Format));
        _formats.Upgrade();
    }

    private IEnumerable<string> EntitiesWithState()
    {
        for (var bound = Keys.Collections.ToArray(); _store.After(bound, Keys.Collections) is { } row;)
        {
            var rest = row.Key.Span[Keys.Collections.Length..];
            var entity = Keys.ReadText(ref rest);
            bound = Keys.Beyond(row.Key.Span[..^rest.Length]);
            yield return entity;
        }
    }

    private Proto.Reply Run(Handler handler, Proto.Call call, QueryContext context, int version)
    {
        var reply = new Proto.Reply();
        var failure = Attempt((handler, call, context, version, reply), static run => run.reply.Result =
            UnsafeByteOperations.UnsafeWrap(run.handler.Run(run.handler.Decode(run.call.Content.Span, run.version), run.context)));
        return failure is null ? reply : Replies.Failure(failure);
    }

    // All user code runs here. Returns what it threw, after the rollback.
    private Exception? Attempt<TState>(TState state, Action<TState> userCode)
    {
        Exception? failure = null;
        var culture = CultureInfo.CurrentCulture;
        var isLocalized = culture.Name.Length > 0; // nodes may have different locales
        if (isLocalized) CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        try
        {
            userCode(state);
        }
        catch (Exception e) when (e.GetBaseException() is not OutOfMemoryException)
        {
            failure = e;
        }
        finally
        {
            if (isLocalized) CultureInfo.CurrentCulture = culture;
        }
        _store.ThrowIfFailed(); // the handler may have caught or wrapped a storage fault
        if (failure is not null) Transaction.Rollback();
        return failure;
    }

    private Proto.Call Parse(ReadOnlyMemory<byte> bytes)
    {
        _store.ThrowIfFailed();
        try
        {
            return Proto.Call.Parser.ParseFrom(bytes.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            return new Proto.Call();
        }
    }

    // A call without a name that has a number of groups asks for the actual number.
    private Proto.Reply? Misrouted(Proto.Call call) =>
        _contract.IsEntity && call.Groups > 0 && (call.Name.Length == 0 || (_store.Groups > 0 && call.Groups != _store.Groups))
            ? new Proto.Reply { Groups = _store.Groups }
        : call.Name.Length == 0 || (call.Entity.Length > 0) != _contract.IsEntity || (call.Groups > 0) != _contract.IsEntity
            ? Replies.Refusal($"{_contract.Machine} cannot parse the call; use IReplicated{(_contract.IsEntity ? "Entities" : "")}")
        : null;
}
