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
    private const int RowsPerSweep = 256;
    private const int BytesPerSweep = 1 << 20;
    private const int ExpiriesPerAlarm = 4096;

    private readonly Contract _contract;
    private readonly StateStore _store;
    private readonly IdempotencyKeys _idempotencyKeys;
    private readonly StoredFormats _formats;
    private readonly List<CollectionRows> _collections = [];
    private readonly RecentChanges _changes = new();
    private long _slot;
    private int _ordinal; // of the current operation in its slot
    private volatile Proto.Call? _running;
    private long _runs;

    public Executor(Contract contract, StateStore store)
    {
        (_contract, _store) = (contract, store);
        Transaction = new Transaction(store);
        _formats = new StoredFormats(contract, store, Transaction);
        Timers = new Timers(contract, store, Transaction, _formats);
        Outbox = new Outbox(contract, store, Transaction, _formats);
        _idempotencyKeys = new IdempotencyKeys(Transaction);
        UnsavedChanges = new UnsavedChanges(contract);
    }

    public Transaction Transaction { get; }

    public Timers Timers { get; }

    public Outbox Outbox { get; }

    public UnsavedChanges UnsavedChanges { get; }

    /// <inheritdoc cref="IRejectsOperations.WasLastRejected"/>
    public bool WasLastRejected { get; private set; }

    /// <inheritdoc cref="IHasContract.RunningCall"/>
    public RunningCall? RunningCall =>
        _running is { } call ? new($"{(Transaction.IsReadOnly ? "query" : "command")} {call.Name}", call.Entity, _runs) : null;

    /// <inheritdoc cref="IHasContract.Describe"/>
    public IEnumerable<string> Describe(IEnumerable<ReadOnlyMemory<byte>> operations) =>
        from name in operations.Select(operation => Parse(operation).Name).Distinct()
        where name.Length > 0
        let written = string.Join(", ", _collections.Where(rows => rows.Writers.Contains(name)).Select(rows => rows.Format.Subject))
        select Contract.CommandSubject(name) + (written.Length > 0 ? $" (writes {written})" : "");

    public CollectionRows AddCollection(string name, Format format)
    {
        _collections.Add(new CollectionRows(Transaction, _formats, _contract.Codec, UnsavedChanges, name, format));
        return _collections[^1];
    }

    /// <inheritdoc cref="CommandContext.DeleteEntity"/>
    public void DeleteEntity()
    {
        if (!_contract.IsEntity)
            throw new InvalidOperationException($"{_contract.Machine} is not a ReplicatedEntity; clear its collections instead");
        Timers.CancelAll();
        _collections.ForEach(rows => rows.Clear());
    }

    /// <inheritdoc cref="IHasContract.WhyUnreadable"/>
    public string? WhyUnreadable() => _formats.WhyUnreadable(
        Timers.Pending().Select(timer => (Contract.CommandSubject(timer.Name), "a timer with "))
            .Concat(Outbox.Messages.Compensations().Select(pending => (Contract.CommandSubject(pending.Call.Name), "the onFailure ")))
            .Concat(Outbox.Messages.Subjects().Select(subject => (subject, "a pending ")))
            .Concat(Outbox.Effects.Names().Select(name => (OutboxContract.EffectSubject(name), "a pending "))));

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        (WasLastRejected, _ordinal, _slot) = (true, at.Slot == _slot ? _ordinal + 1 : 0, at.Slot);
        var call = Parse(operation);
        if (_contract.IsEntity && _store.Groups == 0 && call.Groups > 0) _store.Groups = call.Groups;
        if (IsOfOutbox(call, at)) return ApplyToOutbox(call, operation, at, isSkipped: false).ToByteArray();
        if (call.Maintenance != Proto.Maintenance.None && at.Revision >= GroupVersion.MaintenanceRevision) return Maintain(call, at);
        if (Misrouted(call) is { } refusal) return refusal.ToByteArray();
        if (Contract.WhyUnavailable(call.Name, new(call.Since, call.Until > 0 ? call.Until : long.MaxValue), at.Version) is { } why)
            return Replies.OtherRelease(why).ToByteArray();
        // Other nodes may know the command, so no reply would be safe.
        if (_contract.Find(call.Name) is not { IsCommand: true } handler)
            throw new NotSupportedException($"{_contract.Machine} has no handler for command {call.Name}; deploy a release that has one, "
                + $"and if the class was renamed, mark it [WireName(\"{call.Name}\")]");
        Transaction.Begin(at, call.Entity, isReadOnly: false, call.Verify, handler.Name);
        try
        {
            _formats.AddMissingDetails();
            var reply = Execute(handler, call, operation);
            reply.OtherRelease |= at.IsRevised && !reply.Result.IsEmpty && call.Version > 0 && call.Version < at.Version;
            return reply.ToByteArray();
        }
        finally
        {
            Transaction.End();
        }
    }

    private ReadOnlyMemory<byte> Maintain(Proto.Call call, AppliedAt at)
    {
        Transaction.Begin(at, "", isReadOnly: false, verifies: false);
        try
        {
            if (call.Maintenance == Proto.Maintenance.Sweep) Transaction.SweepDeleted(RowsPerSweep, BytesPerSweep);
            else
            {
                MemoryAlarm.Raise(Transaction, call);
                _idempotencyKeys.DeleteExpired(ExpiriesPerAlarm); // the commands that usually do this are now refused
            }
            return default;
        }
        finally
        {
            Transaction.End();
        }
    }

    /// <inheritdoc cref="IHasContract.OnSkipped"/>
    public void Skip(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        if (Parse(operation) is { OutboxChange: null } call && IsOfOutbox(call, at)) ApplyToOutbox(call, operation, at, isSkipped: true);
    }

    private static bool IsOfOutbox(Proto.Call call, AppliedAt at) =>
        at.IsRevised && (call.OriginCase != Proto.Call.OriginOneofCase.None || call.OutboxChange is not null);

    private Proto.Reply ApplyToOutbox(Proto.Call call, ReadOnlyMemory<byte> operation, AppliedAt at, bool isSkipped)
    {
        if (call.Envelope is not null && Misrouted(call) is { } refusal) return refusal;
        Transaction.Begin(at, call.Entity, isReadOnly: false, call.Verify, call.Name);
        try
        {
            _formats.AddMissingDetails();
            return call.OutboxChange is { } change ? Outbox.Apply(change) : Outbox.ExecuteOnce(call, RunHandler);
        }
        finally
        {
            Transaction.End();
        }

        // Members agree on the commands of the group's version. An onFailure command outlives its removal, as a timer's does.
        Proto.Reply RunHandler() => isSkipped ? Replies.Refusal("an operator has skipped it")
            : _contract.Find(call.Name) is { IsCommand: true } handler
                && (call.FailureOf is not null || handler.Versions.Contains(at.Version))
            ? Execute(handler, call, operation) : Replies.Refusal($"{_contract.Name} has no command {call.Name} at version {at.Version}");
    }

    private Proto.Reply Execute(Handler handler, Proto.Call call, ReadOnlyMemory<byte> operation)
    {
        if (AdvanceMasterEpoch(call) is var latest && latest > call.MasterEpoch)
            return new Proto.Reply { Status = Proto.Status.Refused, Message = "its master's epoch is over", MasterEpoch = latest };
        if (call.EncodedAt > 0 && Transaction.At.IsRevised && Math.Min(call.Version, Transaction.At.Version) is var wanted
            && wanted != call.EncodedAt)
            return new Proto.Reply { Status = Proto.Status.Refused, Message = "it is encoded for another version", EncodeAt = wanted };
        var hasKey = call.IdempotencyKey.Length > 0;
        if (hasKey && _idempotencyKeys.Find(call) is { } earlier) return earlier;
        if (call.Version > 0 && call.Version < Transaction.At.Version && IsOutdated(handler, call))
            return Replies.OtherRelease($"command {call.Name} was sent by a release with version {call.Version}, and one of its "
                + "properties has been replaced since; finish the deployment");
        var bytesWithTimer = _store.Bytes;
        if (call.Timer.Length > 0)
        {
            if (!Timers.TryTake(call, operation.Span)) return Replies.Refusal("the timer is not due");
            Transaction.Commit(); // a timer that throws has still fired
        }
        var bytes = _store.Bytes;
        var reply = Run(handler, call, new CommandContext(this, call, operation, _ordinal));
        // A command removes more deleted rows than it adds, or commands that clear and refill would outrun the background sweep.
        if (_store.Bytes > bytes && _store.Deleted.HasAny) Transaction.SweepDeleted(int.MaxValue, 2 * (_store.Bytes - bytes));
        var isDeletion = _store.Bytes < bytes; // it passes the alarm even if its idempotency key takes more than it frees
        if (hasKey && reply.Status != Proto.Status.Refused) _idempotencyKeys.Keep(call, reply);
        if (!isDeletion && _store.Bytes > bytesWithTimer && MemoryAlarm.Refusal(Transaction, call) is { } refusal)
        {
            Transaction.Rollback();
            if (call.Timer.Length > 0) Timers.Postpone(call, MemoryAlarm.Interval);
            reply = refusal;
        }
        if (reply.Status == Proto.Status.Ok) UnsavedChanges.Report(call.Name);
        WasLastRejected = reply.Status != Proto.Status.Ok;
        if (!WasLastRejected) _changes.OnCommand(call.Entity, _slot);
        return reply;
    }

    /// <returns>The highest epoch of a master so far; 0 if the call has none.</returns>
    private long AdvanceMasterEpoch(Proto.Call call)
    {
        if (call.MasterEpoch == 0 || !Transaction.At.IsRevised) return 0;
        var stored = Transaction.Find(Keys.MasterEpoch).Span;
        if (!stored.IsEmpty && Keys.ReadNumber(ref stored) is var latest && latest >= call.MasterEpoch) return latest;
        Transaction.Replace(Keys.MasterEpoch.ToArray(), Keys.Number(call.MasterEpoch));
        Transaction.Commit(); // also if the handler throws
        return call.MasterEpoch;
    }

    private bool IsOutdated(Handler handler, Proto.Call call)
    {
        var isOutdated = false;
        if ((Transaction.Rules.Verifies || call.Envelope is not null) && _contract.Codec.IsJson)
            Attempt(Transaction.At, at => isOutdated = OutdatedCommands.Includes(handler, call, at));
        return isOutdated;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at)
    {
        var call = Parse(query);
        if (call.Watch is not null || call.Changes is not null) _changes.StartAfter(at.Slot);
        if (call.Changes is { } changes) return ReadChanges(changes.FromSlot);
        if (call.OutboxQuery is { } outbox) return new Proto.Reply { Outbox = Outbox.Query(outbox, at) }.ToByteArray();
        if (call is { Name: "", DueMs: not 0 }) return new Proto.Reply { Timers = { Timers.DueBy(call.DueMs) } }.ToByteArray();
        return (call.Scan is not null && _contract.IsEntity ? Scan(call, at)
            : Misrouted(call) ?? (call.Watch is null ? RunQuery(call, at) : RunQueryIfChanged(call, at))).ToByteArray();
    }

    /// <summary>The long poll that a query asks for; null if it is an ordinary one.</summary>
    public Func<bool, ReadOnlyMemory<byte>?>? LongPoll(ReadOnlyMemory<byte> query) => Parse(query) switch
    {
        { Changes.FromSlot: var from } => hasTimedOut =>
            hasTimedOut || _changes.HasAny(from) ? ReadChanges(from) : (ReadOnlyMemory<byte>?)null,
        { Name: "", Watch: { } watch } call => _changes.WatchEntity(call.Entity, watch.FromSlot),
        { Maintenance: Proto.Maintenance.Sweep } => hasTimedOut =>
            hasTimedOut || _store.Deleted.HasAny ? ReadOnlyMemory<byte>.Empty : (ReadOnlyMemory<byte>?)null,
        _ => null,
    };

    private ReadOnlyMemory<byte> ReadChanges(long fromSlot) => new Proto.Reply { Changes = _changes.Read(fromSlot) }.ToByteArray();

    private Proto.Reply Scan(Proto.Call call, AppliedAt at)
    {
        if (_store.Groups > 0 && call.Groups != _store.Groups) return new Proto.Reply { Groups = _store.Groups, Page = new() };
        return new Proto.Reply { Page = EntityScan.ReadPage(_store, call.Scan, call.Name.Length == 0 ? null : QueryEntity) };

        Proto.Reply QueryEntity(string id)
        {
            call.Entity = id;
            return RunQuery(call, at);
        }
    }

    private Proto.Reply RunQueryIfChanged(Proto.Call call, AppliedAt at)
    {
        var reply = _changes.MayHaveChanged(call.Entity, call.Watch.FromSlot) ? RunQuery(call, at) : new() { IsUnchanged = true };
        reply.Watch = new() { FromSlot = at.Slot + 1 };
        return reply;
    }

    private Proto.Reply RunQuery(Proto.Call call, AppliedAt at)
    {
        if (_contract.Find(call.Name) is not { IsCommand: false } handler)
            return Replies.OtherRelease($"{_contract.Machine} has no handler for query {call.Name}");
        if (_contract.QueryFormatOf(handler).WhyIncompatible(call, at.Version) is { } why) return Replies.OtherRelease(why);
        Transaction.Begin(at, call.Entity, isReadOnly: true, call.Verify);
        try
        {
            return Run(handler, call, new QueryContext(Transaction));
        }
        finally
        {
            _running = null; // the replica survives a query that throws
            Transaction.End();
        }
    }

    /// <exception cref="UpgradeRolledBackException">A step threw, and all steps were undone.</exception>
    public void Upgrade(int fromVersion, AppliedAt at)
    {
        _changes.OnUpgrade(at.Slot);
        Transaction.Begin(at, "", isReadOnly: false, at.VerifiesUpgrade);
        try
        {
            _formats.AddMissingDetails();
            var upgrader = new Upgrader(this, _contract, _store, _formats, _collections);
            for (var version = fromVersion + 1; version <= at.Version; version++) upgrader.UpgradeTo(at with { Version = version });
        }
        finally
        {
            Transaction.End();
        }
    }

    private Proto.Reply Run(Handler handler, Proto.Call call, QueryContext context)
    {
        var reply = new Proto.Reply();
        _runs++;
        _running = call;
        var failure = Attempt((handler, call, context, reply), static run =>
        {
            var message = run.handler.IsCommand ? run.handler.DecodeCommand(run.call, run.context.Transaction.At)
                : run.handler.Decode(run.call.Content.Span, CodecRules.AllVersions);
            run.reply.Result = UnsafeByteOperations.UnsafeWrap(run.handler.Run(message, run.context));
        });
        _running = null;
        // A full backlog is temporary, so the caller may retry with the same idempotency key.
        return failure is null ? reply
            : failure is CommandRefusedException { IsTemporary: true } && OutboxLimits.HasCaller(call)
                ? Replies.OtherRelease(failure.Message)
            : Replies.Failure(failure);
    }

    /// <summary>All handlers run here. Returns what the code threw, after the rollback.</summary>
    public Exception? Attempt<TState>(TState state, Action<TState> userCode)
    {
        Exception? failure = null;
        UnsavedChanges.Clear();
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
