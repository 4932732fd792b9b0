using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The work that a group has set aside for an operator, because it has failed or its type is paused.</summary>
/// <remarks>
/// Invariant (X2): an item leaves only through an operator, a late success or the deletion of a timer's entity. Each type has one list of
/// failed items, and one of paused items. Accepted work never waits for room in a list, so it holds up no other. A full list refuses the
/// callers that would add to it. Only the node's <see cref="MemoryAlarm"/> stops work that keeps failing without any caller.
/// </remarks>
internal sealed class ParkedWork(Contract contract, StateStore store, Transaction transaction)
{
    private const int OverflowFactor = 4;
    private const int ExpiriesPerItem = 4;
    private const int ItemsPerPage = 256;
    private const int MaxViewBytes = 1 << 20;

    private readonly List<string> _expired = [];
    private readonly ParkedReasons _reasons = new(store, transaction);
    private int _indexedRevision;

    public ParkedTotals Totals
    {
        get => ParkedTotals.Parser.ParseFrom(store.Find(Keys.ParkedTotals).Span);
        private set => transaction.Replace(Keys.ParkedTotals.ToArray(), value.ToByteArray());
    }

    /// <summary>The types that are paused or have items.</summary>
    public IEnumerable<ParkedType> Types =>
        store.Below(Keys.ParkedTypes.ToArray()).Select(row => ParkedType.Parser.ParseFrom(row.Value.Span));

    public IEnumerable<ParkedEntry> Items => store.Below(Keys.Parked.ToArray()).Select(row => ParkedEntry.Parser.ParseFrom(row.Value.Span));

    public bool IsPaused(string name) => TypeOf(name).IsPaused;

    /// <summary>The types whose paused items fill their limit. Before revision 6, further ones wait.</summary>
    public IEnumerable<string> FullTypes => Types.Where(type => !HasRoomForPaused(type)).Select(type => type.Name);

    public bool HasRoomForPaused(string name) => HasRoomForPaused(TypeOf(name));

    public bool HasRoomForFailed(string name) => TypeOf(name).FailedBytes < contract.Limits.ParkedBytes;

    /// <summary>Call it before a command adds a message, timer or effect, or a command that follows a message.</summary>
    /// <param name="name">The type of that work.</param>
    /// <param name="entity">The entity whose handler will run it.</param>
    /// <param name="context">The command.</param>
    /// <exception cref="CommandRefusedException">That type's list is full, and the command has a caller.</exception>
    public void Admit(string name, string entity, CommandContext context)
    {
        if (!transaction.At.IsStrict)
        {
            if (transaction.At.Retains && TypeOf(name) is var type && IsFullFor(type, entity))
                context.Admission.OnParkedListFull(type, IsOverflowing(type));
        }
        else if (context.HasCaller && store.After(Keys.ParkedTypes, Keys.ParkedTypes) is not null)
        {
            foreach (var type in Types.Where(type => type.Name == name || type.Effects.Contains(name)))
                if (IsFullFor(type, entity) || !HasRoomForPaused(type)) throw Admission.RefusalFor(type);
        }
    }

    // Entities that have not failed are refused later.
    private bool IsFullFor(ParkedType type, string entity) => type.FailedBytes >= contract.Limits.ParkedBytes
        && (IsOverflowing(type) || (FailuresOf(type.Name, entity) is var failures && store.After(failures, failures) is not null));

    private bool IsOverflowing(ParkedType type) => type.FailedBytes >= (long)OverflowFactor * contract.Limits.ParkedBytes;

    /// <summary>Records that a type's list has the answer to an effect, so that it refuses the callers that emit more of those.</summary>
    public void AddCause(string name, string effect)
    {
        if (TypeOf(name) is var type && !type.Effects.Contains(effect)) Save(new(type) { Effects = { effect } });
    }

    public bool SetPaused(string name, bool isPaused)
    {
        Save(new(TypeOf(name)) { IsPaused = isPaused });
        return true;
    }

    /// <summary>Adds the items that have expired since the last call to a reply.</summary>
    public void ReportExpired(Reply reply)
    {
        if (_expired.Count == 0) return;
        reply.Expired.Add(_expired);
        _expired.Clear();
    }

    /// <param name="item">The work and its kind.</param>
    /// <param name="name">Its type.</param>
    /// <param name="reason">Why it has failed; null if it is paused.</param>
    public void Add(ParkedEntry item, string name, Failure? reason)
    {
        var totals = Totals;
        item.Id = new() { Name = name, IsPaused = reason is null, Sequence = ++totals.Sequence };
        item.ParkedMs = transaction.At.Time.ToUnixTimeMilliseconds();
        var call = item.Command ?? item.Message?.Call;
        var wasParked = call?.WasParked ?? item.Effect.FirstSequence > 0;
        call?.WasParked = true;
        Write(item.Id, item);
        totals.HasTimerIndex = transaction.At.TracksOutcomes;
        totals.HasFailureIndex = transaction.At.Retains;
        if (totals.HasTimerIndex) Index(item, item.Id.ToByteArray());
        if (reason is not null)
        {
            _reasons.Add(KeyOf(item.Id), reason, TypeOf(name).Failed);
            if (!wasParked && !transaction.At.Retains) totals.Expired += Expire(item);
        }
        Totals = totals;
    }

    /// <summary>Adds an item of an old group under a new number. It keeps its age.</summary>
    public void Import(ParkedEntry item, Failure? reason)
    {
        item.Id.Sequence = Totals.Sequence + 1;
        Totals = new(Totals) { Sequence = item.Id.Sequence, HasTimerIndex = true, HasFailureIndex = transaction.At.Retains };
        Write(item.Id, item);
        Index(item, item.Id.ToByteArray());
        if (reason is not null) _reasons.Add(KeyOf(item.Id), reason, TypeOf(item.Id.Name).Failed);
    }

    /// <summary>Adds the counter of an old group.</summary>
    public void Import(ParkedTotals totals) => Totals = new(Totals) { Expired = Totals.Expired + totals.Expired };

    /// <summary>Null if the item is no longer parked.</summary>
    public ParkedEntry? Find(ParkedId id) =>
        store.Find(KeyOf(id)) is { IsEmpty: false } row ? ParkedEntry.Parser.ParseFrom(row.Span) : null;

    /// <returns>The item; null if it is no longer parked.</returns>
    public ParkedEntry? Remove(ParkedId id)
    {
        if (Find(id) is not { } item) return null;
        Write(id, null);
        Index(item, default);
        _reasons.Remove(KeyOf(id));
        return item;
    }

    /// <summary>Removes the parked timers of the running handler's entity.</summary>
    /// <returns>False if it has none.</returns>
    public bool RemoveTimers()
    {
        var rows = store.Below(Keys.Join(Keys.ParkedTimers, transaction.EntityKey)).ToList();
        foreach (var row in rows) Remove(ParkedId.Parser.ParseFrom(row.Value.Span));
        return rows.Count > 0;
    }

    /// <summary>Indexes the items that earlier revisions have parked. Call it before a transaction's first write.</summary>
    public void AddMissingIndex()
    {
        var at = transaction.At;
        if (_indexedRevision == at.Revision || !at.TracksOutcomes) return;
        if (Totals is { Sequence: > 0 } totals && !(at.Retains ? totals.HasFailureIndex : totals.HasTimerIndex))
        {
            foreach (var item in Items) Index(item, item.Id.ToByteArray());
            Totals = new(totals) { HasTimerIndex = true, HasFailureIndex = at.Retains };
            transaction.Commit();
        }
        _indexedRevision = at.Revision;
    }

    private void Index(ParkedEntry item, ReadOnlyMemory<byte> id)
    {
        if (item.Kind == ParkedEntry.Types.Kind.Timer)
            transaction.Replace(Keys.Join(Keys.ParkedTimers, Keys.Text(item.Command.Entity), Keys.Number(item.Id.Sequence)), id);
        if (item.Id.IsPaused || !transaction.At.Retains) return;
        var entity = (item.Command ?? item.Message?.Call)?.Entity ?? item.Effect.Entity;
        transaction.Replace(Keys.Join(FailuresOf(item.Id.Name, entity), Keys.Number(item.Id.Sequence)), id);
    }

    /// <summary>Replaces an item's content, in an upgrade.</summary>
    public void Rewrite(ParkedEntry item) => Write(item.Id, item);

    /// <summary>A page of the items with their reasons, by type and then by age.</summary>
    public OutboxView Page(OutboxQuery query)
    {
        if (query.Item is { } id) return Find(id) is { } wanted ? new() { Parked = { wanted } } : new();
        var prefix = Keys.Join(Keys.Parked, query.Name.Length > 0 ? Keys.Text(query.Name) : []);
        var (page, bytes, bound) = (new OutboxView { ParkedTotals = Totals }, 0, query.Cursor.IsEmpty ? prefix : query.Cursor.Memory);
        while (page.Parked.Count < ItemsPerPage && bytes < MaxViewBytes)
        {
            if (store.After(bound.Span, prefix) is not { } row) return page;
            var item = ParkedEntry.Parser.ParseFrom(row.Value.Span);
            item.Reason = Failure.Parser.ParseFrom(ParkedReasons.Find(store, row.Key.Span).Span);
            page.Parked.Add(item);
            (bound, bytes) = (row.Key, bytes + item.CalculateSize());
        }
        page.Cursor = ByteString.CopyFrom(bound.Span);
        return page;
    }

    // Logs from before revision 5 delete the oldest items of a full list, and those of a certain age.
    private int Expire(ParkedEntry latest)
    {
        var count = 0;
        var maxBytes = Math.Max(contract.Limits.ParkedBytes, TypeOf(latest.Id.Name).FailedBytes - latest.CalculateSize());
        foreach (var row in store.Below(ListOf(latest.Id)))
        {
            var oldest = ParkedEntry.Parser.ParseFrom(row.Value.Span);
            var isOld = count < ExpiriesPerItem && latest.ParkedMs - oldest.ParkedMs > OutboxLimits.Retention.TotalMilliseconds;
            if (oldest.Id.Equals(latest.Id) || !(isOld || TypeOf(latest.Id.Name).FailedBytes > maxBytes)) break;
            Remove(oldest.Id);
            _expired.Add(oldest.Id.Name);
            count++;
        }
        return count;
    }

    private void Write(ParkedId id, ParkedEntry? item)
    {
        var bytes = item?.ToByteArray() ?? [];
        var previous = transaction.Replace(KeyOf(id), bytes).Length;
        var (type, count, size) = (TypeOf(id.Name), Math.Sign(bytes.Length) - Math.Sign(previous), bytes.Length - previous);
        if (id.IsPaused) (type.Held, type.HeldBytes) = (type.Held + count, type.HeldBytes + size);
        else (type.Failed, type.FailedBytes) = (type.Failed + count, type.FailedBytes + size);
        Save(type);
    }

    private bool HasRoomForPaused(ParkedType type) => type.HeldBytes < contract.Limits.ParkedBytes;

    private ParkedType TypeOf(string name) => store.Find(Keys.Join(Keys.ParkedTypes, Keys.Text(name))) is { IsEmpty: false } row
        ? ParkedType.Parser.ParseFrom(row.Span) : new() { Name = name };

    private void Save(ParkedType type) => transaction.Replace(Keys.Join(Keys.ParkedTypes, Keys.Text(type.Name)),
        type is { IsPaused: false, Failed: 0, Held: 0 } ? default : type.ToByteArray());

    private static byte[] FailuresOf(string name, string entity) => Keys.Join(Keys.ParkedFailures, Keys.Text(name), Keys.Text(entity));

    private static byte[] ListOf(ParkedId id) => Keys.Join(Keys.Parked, Keys.Text(id.Name), Keys.Number(id.IsPaused ? 1 : 0));

    private static byte[] KeyOf(ParkedId id) => Keys.Join(ListOf(id), Keys.Number(id.Sequence));
}
