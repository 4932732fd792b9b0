using System.Globalization;
using AkkaPaxos.Consensus;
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
    private readonly AcceptedCommands _accepted;
    private readonly List<CollectionRows> _collections = [];
    private readonly ValueCopies _copies = new();
    private readonly RecentChanges _changes = new();
    private long _slot;
    private int _ordinal; // of the current operation in its slot
    private bool _hasSucceeded; // the handler of the current operation
    private volatile Proto.Call? _running;
    private long _runs;

    public Executor(Contract contract, StateStore store)
    {
        (_contract, _store) = (contract, store);
        Transaction = new Transaction(store);
        _formats = new StoredFormats(contract, store, Transaction);
        Outbox = new Outbox(contract, store, Transaction, _formats);
        _accepted = new AcceptedCommands(contract, Outbox, Transaction, _formats);
        _idempotencyKeys = new IdempotencyKeys(store, Transaction);
        Layout = new GroupLayout(contract, store, Transaction, Outbox, _formats);
    }

    public Transaction Transaction { get; }

    public Contract Contract => _contract;

    public Timers Timers => Outbox.Timers;

    public Outbox Outbox { get; }

    public GroupLayout Layout { get; }

    /// <inheritdoc cref="IRejectsOperations.Last"/>
    public OperationOutcome Last { get; private set; }

    /// <inheritdoc cref="IHasContract.RunningCall"/>
    public RunningCall? RunningCall =>
        _running is { } call ? new($"{(Transaction.IsReadOnly ? "query" : "command")} {call.Name}", call.Entity, _runs) : null;

    /// <inheritdoc cref="IHasContract.Describe"/>
    public IEnumerable<string> Describe(IEnumerable<ReadOnlyMemory<byte>> operations) =>
        from name in operations.Select(operation => Parse(operation).Name).Distinct()
        where name.Length > 0
        let written = string.Join(", ", _collections.Where(rows => rows.Writers.Contains(name)).Select(rows => rows.Format.Subject))
        select Contract.CommandSubject(name) + (written.Length > 0 ? $" (writes {written})" : "");

    public CollectionRows AddCollection<T>(string name, Format format, bool isValue, KeyCodec? keys)
    {
        _collections.Add(new CollectionRows(Transaction, _formats, _contract.Codec, _copies, name, format)
        {
            IsValue = isValue,
            MapKeys = keys,
            Encoder = (value, rules) => _contract.Codec.Encode((T)value!, rules, ValueUse.Stored),
            Decoder = (bytes, rules) => _contract.Codec.Decode<T>(bytes, rules),
        });
        return _collections[^1];
    }

    /// <inheritdoc cref="CommandContext.DeleteEntity"/>
    public void DeleteEntity()
    {
        if (!_contract.IsEntity)
            throw new InvalidOperationException($"{_contract.Machine} is not a ReplicatedEntity; clear its collections instead");
        Timers.CancelAll();
        Outbox.CancelParkedTimers();
        _collections.ForEach(rows => rows.Clear());
    }

    /// <inheritdoc cref="IHasContract.WhyUnreadable"/>
    public string? WhyUnreadable() => _formats.WhyUnreadable(Outbox.StoredSubjects(_contract.Outbox));

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        (_ordinal, _slot) = (at.Slot == _slot ? _ordinal + 1 : 0, at.Slot);
        _hasSucceeded = false;
        var call = Parse(operation);
        var entity = call.Name.Length > 0 ? call.Entity : null;
        if (_contract.IsEntity && _store.Groups == 0 && call.Groups > 0) _store.Groups = call.Groups;
        var bytes = _store.Bytes;
        var reply = Apply(new Operation(CallCases.OfOperation(call, at), call, operation), at);
        Last = new(IsRejected: !_hasSucceeded, Replies.IsRetried(reply), Growth: _store.Bytes - bytes, entity);
        return reply.ToByteArray();
    }

    /// <inheritdoc cref="IHasContract.OnSkipped"/>
    /// <returns>The outcome, which no caller gets; null if the skip changes nothing.</returns>
    public Proto.Reply? Skip(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        var call = Parse(operation);
        var origin = CallCases.OfOperation(call, at);
        if (!origin.IsAcceptedWork() || (origin == OperationCase.Timer && !at.KeepsWork)) return null;
        return Apply(new Operation(origin, call, operation) { IsSkipped = true }, at);
    }

    private Proto.Reply Apply(Operation operation, AppliedAt at)
    {
        if (at.TracksOutcomes && !History.IsSame(operation.Call.History, at.Epoch)) return Replies.OtherHistory();
        if (!_store.IsActive && !IsAllowedWhileRegrouping(operation)) return Replies.Regrouping();
        if (operation.Call.Forwarded is { } effect && at.TracksOutcomes && Outbox.HasOtherEffectAs(effect, at))
            return Replies.OtherHistory();
        if (!operation.IsSkipped && WhyNotBegun(operation, at) is { } refusal) return refusal;
        var call = operation.Call;
        Transaction.Begin(at, call.Entity, isReadOnly: false, call.Verify, call.Name);
        try
        {
            Migrate();
            var reply = operation.Case switch
            {
                OperationCase.Command => ExecuteForCaller(operation),
                OperationCase.Maintenance => Maintain(call),
                OperationCase.OutboxChange => Outbox.Apply(call.OutboxChange, at),
                OperationCase.Regroup => Regroup(call.Regroup),
                OperationCase.Scrub => new Scrubber(this, _formats, _collections, call.Scrub).Run(),
                _ => ExecuteAccepted(operation),
            };
            Outbox.Parked.ReportExpired(reply);
            return reply;
        }
        finally
        {
            Transaction.End();
        }
    }

    // A call without a name asks for the number of groups. An alarm stops an import that would exhaust a node's memory.
    private bool IsAllowedWhileRegrouping(Operation operation) => operation.Case switch
    {
        OperationCase.Regroup => true,
        OperationCase.Command => operation.Call.Name.Length == 0,
        OperationCase.Maintenance => operation.Call.Maintenance == Proto.Maintenance.CriticalMemoryAlarm
            && _store.Layout.Stage == Proto.LayoutState.Types.Stage.Filling,
        _ => false,
    };

    private Proto.Reply Regroup(Proto.RegroupStep step)
    {
        var reply = Layout.Apply(step);
        if (step.Retire) _changes.OnUpgrade(_slot); // wakes all watchers, which then move to the new groups
        return reply;
    }

    /// <inheritdoc cref="IRegroupable.Reopen"/>
    public string? Reopen(AppliedAt at)
    {
        Transaction.Begin(at, "", isReadOnly: false, verifies: false);
        try
        {
            return Layout.Reopen();
        }
        finally
        {
            Transaction.End();
        }
    }

    // Adds the rows that earlier revisions did not write.
    private void Migrate()
    {
        _formats.AddMissingDetails();
        Outbox.Parked.AddMissingIndex();
    }

    private Proto.Reply? WhyNotBegun(Operation operation, AppliedAt at)
    {
        var call = operation.Call;
        if (operation.Case is OperationCase.Message)
            return at.TracksOutcomes && call.Layout != _store.Layout.Id ? Replies.Regrouping() : Misrouted(call);
        if (operation.Case is not (OperationCase.Command or OperationCase.Timer)) return null;
        // A timer keeps the number of groups that it was started with.
        var isMovedTimer = operation.Case == OperationCase.Timer && _store.Layout.Id != 0;
        if (!isMovedTimer && Misrouted(call) is { } refusal) return refusal;
        // A retry gets its outcome even then, because a refusal would tell its caller that it was never executed.
        if (Contract.WhyUnavailable(call.Name, new(call.Since, call.Until > 0 ? call.Until : long.MaxValue), at.Version) is { } why)
            return at.Retains && _idempotencyKeys.HasKeyOf(call) ? null : Replies.OtherRelease(why);
        // Other nodes may know the command, so no reply would be safe.
        return _contract.Find(call.Name) is { IsCommand: true } ? null
            : throw new NotSupportedException($"{_contract.Machine} has no handler for command {call.Name}; deploy a release that has one, "
                + $"and if the class was renamed, mark it [WireName(\"{call.Name}\")]");
    }

    private Proto.Reply Maintain(Proto.Call call)
    {
        if (call.Maintenance == Proto.Maintenance.Sweep) Transaction.SweepDeleted(RowsPerSweep, BytesPerSweep);
        else if (call.Maintenance == Proto.Maintenance.ExpireKeys) _idempotencyKeys.DeleteExpired(RowsPerSweep);
        else
        {
            MemoryAlarm.Raise(Transaction, call);
            if (_store.IsActive) _idempotencyKeys.DeleteExpired(ExpiriesPerAlarm); // the commands that usually do this are now refused
        }
        return new();
    }

    private Proto.Reply ExecuteForCaller(Operation operation)
    {
        var (call, at) = (operation.Call, Transaction.At);
        if (AdvanceMasterEpoch(call) is var latest && latest > call.MasterEpoch)
            return new Proto.Reply { Status = Proto.Status.Refused, Message = "its master's epoch is over", MasterEpoch = latest };
        if (call.EncodedAt > 0 && at.IsRevised && Math.Min(call.Version, at.Version) is var wanted && wanted != call.EncodedAt)
            return new Proto.Reply { Status = Proto.Status.Refused, Message = "it is encoded for another version", EncodeAt = wanted };
        var reply = (call.IdempotencyKey.Length > 0 ? _idempotencyKeys.Find(call) : null)
            ?? Execute(_contract.Find(call.Name)!, operation, _store.Bytes);
        reply.OtherRelease |= at.IsRevised && !reply.Result.IsEmpty && call.Version > 0 && call.Version < at.Version;
        return reply;
    }

    private Proto.Reply ExecuteAccepted(Operation operation)
    {
        var (call, bytes) = (operation.Call, _store.Bytes);
        return _accepted.Execute(operation.Case, call, operation.Bytes.Span, () =>
        {
            if (operation.IsSkipped) return Replies.Refusal("an operator has skipped it");
            if (call.Envelope is { Conversions.Count: > 0 } && Transaction.At.TracksOutcomes) ConvertIfOutdated(operation);
            return HandlerOfAccepted(operation) is { } handler ? Execute(handler, operation, bytes)
                : Replies.Refusal($"{_contract.Name} has no command {call.Name} at version {Transaction.At.Version}");
        });
    }

    // Members agree on the commands of the group's version. One that the group has stored outlives its removal.
    private Handler? HandlerOfAccepted(Operation operation) => _contract.Find(operation.Call.Name) is { IsCommand: true } handler
        && (operation.Case is not (OperationCase.Message or OperationCase.Answer) || handler.Versions.Contains(Transaction.At.Version))
            ? handler : null;

    private void ConvertIfOutdated(Operation message)
    {
        var call = message.Call;
        if (call.Envelope.Conversions.LastOrDefault(form => form.Version <= Transaction.At.Version) is not { } converted) return;
        if (HandlerOfAccepted(message) is { } handler && WhyOutdated(handler, call) is null) return;
        call.Name = converted.Name;
        call.Content = converted.Content;
        call.Version = converted.Version;
        call.Envelope.IsReadable = false;
    }

    /// <param name="handler">The command's handler.</param>
    /// <param name="operation">The command.</param>
    /// <param name="bytesBefore">The size of the state before the operation, which may have removed its timer since.</param>
    private Proto.Reply Execute(Handler handler, Operation operation, long bytesBefore)
    {
        var call = operation.Call;
        if (WhyOutdated(handler, call) is { } outdated) return outdated;
        var (bytes, context) = (_store.Bytes, new CommandContext(this, call, operation.Case, operation.Bytes, _ordinal));
        var reply = Run(handler, call, context, hasCaller: operation.Case == OperationCase.Command);
        if (reply.Status == Proto.Status.Ok && context.UsedAdmission is ({ IsRunaway: true } or { Deferral: not null }) and var admission)
        {
            Transaction.Rollback();
            return admission.Deferral ?? new() { Status = Proto.Status.Refused, Message = $"{call.Name} is paused", IsRunaway = true };
        }
        // A command removes more deleted rows than it adds, or commands that clear and refill would outrun the background sweep.
        if (_store.Bytes > bytes && _store.Deleted.HasAny) Transaction.SweepDeleted(int.MaxValue, 2 * (_store.Bytes - bytes));
        var isDeletion = _store.Bytes < bytes; // it passes the alarm even if its idempotency key takes more than it frees
        if (call.IdempotencyKey.Length > 0 && reply.Status != Proto.Status.Refused) _idempotencyKeys.Keep(call, reply);
        if (!isDeletion && _store.Bytes > bytesBefore && MemoryAlarm.Refusal(Transaction, call, operation.Case) is { } refusal)
        {
            Transaction.Rollback();
            reply = refusal;
        }
        _hasSucceeded = reply.Status == Proto.Status.Ok;
        if (_hasSucceeded) _changes.OnCommand(call.Entity, _slot);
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

    private Proto.Reply? WhyOutdated(Handler handler, Proto.Call call) =>
        call.Version == 0 || call.Version >= Transaction.At.Version || !_contract.Codec.IsJson ? null : CheckEarlierVersion(handler, call);

    private Proto.Reply? CheckEarlierVersion(Handler handler, Proto.Call call)
    {
        var (at, isOutdated) = (Transaction.At, false);
        if (Transaction.Rules.Verifies || call.Envelope is not null)
            Attempt(at, _ => isOutdated = OutdatedCommands.Includes(handler, call, at));
        if (!isOutdated) return null;
        var reply = Replies.OtherRelease($"command {call.Name} was sent by a release with version {call.Version}, and one of its "
            + "properties has been replaced since; "
            + (call.Envelope is null ? "finish the deployment" : $"convert it with OnUpgradeTimer<{call.Name}>, using no collections"));
        // The next release of the message's courier may know that the change is harmless.
        reply.IsDeferred = at.KeepsWork && call.Envelope is { KnownVersion: > 0 and var known } && known < at.Version;
        return reply;
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at)
    {
        var call = Parse(query);
        var read = CallCases.OfRead(call);
        if (read is ReadCase.WatchedQuery or ReadCase.Changes) _changes.StartAfter(at.Slot);
        return read switch
        {
            ReadCase.Changes => ReadChanges(FromSlotOf(call.Changes, at), at.Epoch),
            ReadCase.Outbox => new Proto.Reply { Outbox = Outbox.Query(call.OutboxQuery, at) }.ToByteArray(),
            ReadCase.Regroup => Layout.Query(call.Regroup, at).ToByteArray(),
            _ when !Layout.ServesReads && (call.Name.Length > 0 || read != ReadCase.Query) => Replies.Regrouping().ToByteArray(),
            ReadCase.Inspect => new Proto.Reply { Inspection = new StateInspector(_store, call.Inspect).Read(at) }.ToByteArray(),
            ReadCase.Scan when _contract.IsEntity => Scan(call, at).ToByteArray(),
            ReadCase.WatchedQuery => (Misrouted(call) ?? RunQueryIfChanged(call, at)).ToByteArray(),
            _ => (Misrouted(call) ?? RunQuery(call, at)).ToByteArray(),
        };
    }

    /// <summary>The long poll that a query asks for; null if it is an ordinary one.</summary>
    public Func<bool, ReadOnlyMemory<byte>?>? LongPoll(ReadOnlyMemory<byte> query)
    {
        var call = Parse(query);
        return CallCases.OfRead(call) switch
        {
            ReadCase.Changes => hasTimedOut =>
                hasTimedOut || _changes.HasAny(call.Changes.FromSlot) ? ReadChanges(call.Changes.FromSlot) : (ReadOnlyMemory<byte>?)null,
            ReadCase.Sweep => hasTimedOut =>
                hasTimedOut || (_store.IsActive && _store.Deleted.HasAny) ? ReadOnlyMemory<byte>.Empty : (ReadOnlyMemory<byte>?)null,
            ReadCase.KeyExpiry => _idempotencyKeys.WatchNextSweep(),
            _ => null,
        };
    }

    private ReadOnlyMemory<byte> ReadChanges(long fromSlot, long history = 0)
    {
        var changes = _changes.Read(fromSlot);
        changes.History = history;
        return new Proto.Reply { Changes = changes }.ToByteArray();
    }

    // A watcher of a replaced history starts over.
    private static long FromSlotOf(Proto.Watch watch, AppliedAt at) => History.IsSame(watch.History, at.Epoch) ? watch.FromSlot : 0;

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
        var reply = _changes.MayHaveChanged(call.Entity, FromSlotOf(call.Watch, at)) ? RunQuery(call, at) : new() { IsUnchanged = true };
        reply.Watch = new() { FromSlot = at.Slot + 1, History = at.Epoch };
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
            return Run(handler, call, new QueryContext(Transaction), hasCaller: true);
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
            if (Layout.SpoilIfPartial()) return;
            Migrate();
            var upgrader = new Upgrader(this, _contract, _store, _formats, _collections);
            for (var version = fromVersion + 1; version <= at.Version; version++) upgrader.UpgradeTo(at with { Version = version });
        }
        finally
        {
            Transaction.End();
        }
    }

    private Proto.Reply Run(Handler handler, Proto.Call call, QueryContext context, bool hasCaller)
    {
        var reply = new Proto.Reply();
        _runs++;
        _running = call;
        var failure = Attempt((handler, call, context, reply), static run =>
        {
            var message = run.handler.IsCommand ? run.handler.DecodeCommand(run.call, run.context.Transaction.At)
                : run.handler.Decode(run.call.Content.Span, CodecRules.AllVersions);
            var result = run.handler.Run(message, run.context);
            if (run.call.Envelope is { WantsResult: true }) OutboxLimits.RequireSmall("the result of", run.call.Name, result.Length);
            run.reply.Result = UnsafeByteOperations.UnsafeWrap(result);
        });
        _running = null;
        // A full backlog is temporary, so the caller may retry with the same idempotency key.
        return failure is null ? reply
            : failure is CommandRefusedException { IsTemporary: true } && hasCaller ? Replies.OtherRelease(failure.Message)
            : Replies.Failure(failure);
    }

    /// <summary>All handlers run here. Returns what the code threw, after the rollback.</summary>
    public Exception? Attempt<TState>(TState state, Action<TState> userCode)
    {
        Exception? failure = null;
        var culture = CultureInfo.CurrentCulture;
        var isLocalized = culture.Name.Length > 0; // nodes may have different locales
        if (isLocalized) CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        try
        {
            userCode(state);
            _copies.RequireStored();
        }
        catch (Exception e) when (e.GetBaseException() is not OutOfMemoryException)
        {
            failure = e;
        }
        finally
        {
            _copies.Clear();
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
            ? new Proto.Reply { Groups = _store.Groups, Layout = _store.Layout.Id, SlotBase = _store.Layout.SlotBase }
        : call.Name.Length == 0 || (call.Entity.Length > 0) != _contract.IsEntity || (call.Groups > 0) != _contract.IsEntity
            ? Replies.Refusal($"{_contract.Machine} cannot parse the call; use IReplicated{(_contract.IsEntity ? "Entities" : "")}")
        : null;

    private readonly record struct Operation(OperationCase Case, Proto.Call Call, ReadOnlyMemory<byte> Bytes)
    {
        public bool IsSkipped { get; init; }
    }
}
