using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>What an outbox has for its leader to do.</summary>
[Flags]
internal enum OutboxWork : byte
{
    None = 0,
    Messages = 1,
    Effects = 2,
}

/// <summary>A group's accepted work, and the changes and queries with which its leader and its operators manage that.</summary>
/// <remarks>Invariant: any node may submit these changes, late or repeatedly.</remarks>
internal sealed class Outbox
{
    private const int MaxScannedEffects = 1000;

    private readonly StateStore _store;
    private readonly Transaction _transaction;
    private readonly StoredFormats _formats;
    private long _changes;

    public Outbox(Contract contract, StateStore store, Transaction transaction, StoredFormats formats)
    {
        _store = store;
        _transaction = transaction;
        _formats = formats;
        Parked = new(contract, store, transaction);
        Abandoned = new(transaction, Parked);
        Timers = new(contract, store, transaction, formats, Parked);
        Messages = new(contract, store, transaction, formats, Parked);
        Effects = new(contract, store, transaction, formats, Parked, Abandoned);
    }

    /// <summary>The long poll of <see cref="WatchWork"/>. It is not a valid protobuf, so it is no other query.</summary>
    public static ReadOnlyMemory<byte> WorkQuery { get; } = new byte[] { 0 };

    public Timers Timers { get; }

    public SentMessages Messages { get; }

    public PendingEffects Effects { get; }

    public ParkedWork Parked { get; }

    public AbandonedEffects Abandoned { get; }

    public void NoteChange() => _changes++;

    public void CancelParkedTimers()
    {
        if (Parked.RemoveTimers()) NoteChange();
    }

    public Reply Apply(OutboxChange change, AppliedAt at)
    {
        NoteChange();
        if (!at.KeepsWork && change.ChangeCase > OutboxChange.ChangeOneofCase.Effect) return new Reply();
        if (change.Start is { } start)
            return new Reply { Receipt = Receipt.Done, Outbox = new() { Started = { Effects.Start(start) }, Version = at.Version } };
        if (at.TracksOutcomes && change.LateSuccess is { } succeeded) return Abandoned.RecordSuccess(succeeded);
        var isDone = change.ChangeCase switch
        {
            OutboxChange.ChangeOneofCase.Route => Messages.AddRoute(change.Route),
            OutboxChange.ChangeOneofCase.Hold => Messages.AddHold(change.Hold),
            OutboxChange.ChangeOneofCase.Release => Messages.Release(change.Release),
            OutboxChange.ChangeOneofCase.Effect => Effects.Change(change.Effect),
            OutboxChange.ChangeOneofCase.Requeue => Requeue(change.Requeue),
            OutboxChange.ChangeOneofCase.Discard => Parked.Remove(change.Discard) is not null,
            OutboxChange.ChangeOneofCase.Pause => SetPaused(change.Pause, true),
            OutboxChange.ChangeOneofCase.Resume => SetPaused(change.Resume, false),
            OutboxChange.ChangeOneofCase.Renew when at.TracksOutcomes => Effects.Renew(change.Renew),
            OutboxChange.ChangeOneofCase.Forget when at.TracksOutcomes =>
                new Inbox(_transaction, change.Forget.Source).Forget(change.Forget),
            _ => Messages.Settle(change.Settlements),
        };
        return new Reply { Receipt = isDone ? Receipt.Done : Receipt.Failed };
    }

    /// <summary>Whether another effect has the entity and number of this one, as after a roll-back.</summary>
    public bool HasOtherEffectAs(StoredEffect effect, AppliedAt at) =>
        (Effects.FindFirst(effect.Entity, effect.Sequence)?.Id ?? AbandonedEffects.FindId(_store, effect, at)) is { } id && id != effect.Id;

    public bool SetPaused(string name, bool isPaused)
    {
        NoteChange();
        Timers.NoteChange();
        return Parked.SetPaused(name, isPaused);
    }

    public OutboxView Query(OutboxQuery query, AppliedAt at)
    {
        var view = Read(query, at);
        view.Version = at.Version;
        view.History = at.Epoch;
        return view;
    }

    private OutboxView Read(OutboxQuery query, AppliedAt at) => query.Kind switch
    {
        OutboxQuery.Types.Kind.Messages =>
            new() { Batches = { Messages.Offer([.. query.BusyChannels], at) }, MessageTotals = Messages.Totals },
        OutboxQuery.Types.Kind.DueEffects => new() { Effects = { _store.IsActive ? Effects.Due(query) : [] } },
        OutboxQuery.Types.Kind.FailingEffects => Effects.Page(query.Cursor, PendingEffects.IsFailing),
        OutboxQuery.Types.Kind.RunningEffects => Effects.Page(query.Cursor, effect => effect.Runner != 0),
        OutboxQuery.Types.Kind.Parked => Parked.Page(query),
        OutboxQuery.Types.Kind.DueTimers => new() { Timers = { Timers.DueBy(query.NowMs) } },
        _ => new()
        {
            Batches = { Messages.Backlogs() },
            MessageTotals = Messages.Totals,
            EffectTotals = Effects.Totals,
            ParkedTypes = { Parked.Types },
            ParkedTotals = Parked.Totals,
            Erasable = query.Kind == OutboxQuery.Types.Kind.Erasable ? FindErasable(at) : null,
            Layout = _store.Layout,
            Routes = { query.Kind == OutboxQuery.Types.Kind.Erasable ? Messages.Routes : [] },
        },
    };

    private Erasable FindErasable(AppliedAt at)
    {
        var erasable = new Erasable
        {
            HasDeletedRows = _store.Deleted.HasAny,
            FirstKeyExpiryMs = IdempotencyKeys.FirstExpiry(_store),
            LastKeyExpiryMs = IdempotencyKeys.LastExpiry(_store),
            Changes = _changes,
            Inboxes = { Inbox.WithOutcomes(_store) },
            CanScrub = at.IsErasable,
            Removed = { _formats.FindRemovedProperties(Timers.Pending()) },
        };
        if (Effects.Totals.Pending > MaxScannedEffects) erasable.OldestEffectMs = 0;
        else if (Effects.FindOldestEmission() is { } emittedMs) erasable.OldestEffectMs = emittedMs;
        return erasable;
    }

    /// <summary>
    /// A long poll that answers at first, and then after each change. Its first byte is the <see cref="OutboxWork"/>, and its second is 1
    /// if the group has ever parked work or has a paused type.
    /// </summary>
    public Func<bool, ReadOnlyMemory<byte>?> WatchWork()
    {
        var seenChanges = -1L;
        return hasTimedOut =>
        {
            if (seenChanges == _changes && !hasTimedOut) return null;
            seenChanges = _changes;
            var work = (Messages.HasWork ? OutboxWork.Messages : 0) | (Effects.HasWork ? OutboxWork.Effects : 0);
            if (!_store.IsActive) work = OutboxWork.None;
            return new[] { (byte)work, (byte)(Parked.Totals.Sequence > 0 || Parked.Types.Any() ? 1 : 0) };
        };
    }

    /// <summary>The commands that this group may still execute, except for pending timers, each with a function that replaces it.</summary>
    public IEnumerable<(Call Call, string Holder, Action<Call> Replace)> StoredCommands()
    {
        foreach (var (message, save) in Messages.All())
            foreach (var command in CommandsOf(message, "", save)) yield return command;
        foreach (var item in Parked.Items)
        {
            if (item.Command is { } call) yield return (call, "a parked ", converted => Rewrite(item, call, converted));
            if (item.Message is not { } message) continue;
            foreach (var command in CommandsOf(message, " of a parked message", () => Parked.Rewrite(item))) yield return command;
        }

        static IEnumerable<(Call, string, Action<Call>)> CommandsOf(StoredMessage message, string of, Action save)
        {
            if (message.OnFailure is { } onFailure) yield return (onFailure, $"the onFailure{of} ", call => Save(message.OnFailure = call));
            if (message.OnReply is { } onReply) yield return (onReply, $"the onReply{of} ", call => Save(message.OnReply = call));

            void Save(Call _) => save();
        }

        void Rewrite(ParkedEntry item, Call call, Call converted)
        {
            (call.Name, call.Content) = (converted.Name, converted.Content);
            Parked.Rewrite(item);
        }
    }

    /// <summary>The subject of each stored command, message and effect, and what has it.</summary>
    public IEnumerable<(string Subject, string Holder)> StoredSubjects(OutboxContract contract)
    {
        foreach (var timer in Timers.Pending()) yield return (Contract.CommandSubject(timer.Name), "a timer with ");
        foreach (var (call, holder, _) in StoredCommands()) yield return (Contract.CommandSubject(call.Name), holder);
        foreach (var subject in Messages.Subjects().Concat(Effects.Names().Select(OutboxContract.EffectSubject)))
            yield return (subject, "a pending ");
        foreach (var item in Parked.Items)
            if (item.Message?.Call is { } call) yield return (contract.MessageSubject(call.Name, item.Receiver, call.Version), "a parked ");
            else if (item.Effect is { } effect) yield return (OutboxContract.EffectSubject(effect.Name), "a parked ");
    }

    // A parked command is retried by a call of its own, so that the log shows what has run.
    private bool Requeue(ParkedId id)
    {
        if (Parked.Find(id) is not { Command: null } item) return false;
        Parked.Remove(id);
        if (item.Message is { } message) Messages.Requeue(item.Receiver, message);
        else Effects.Requeue(item.Effect);
        return true;
    }
}
