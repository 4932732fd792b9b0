using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The effects that a group has emitted and not yet completed, in one queue per entity.</summary>
/// <remarks>Invariant: exactly the first effect of each entity is in one of the two indexes, and only that one can run or change.</remarks>
internal sealed class PendingEffects(Contract contract, StateStore store, Transaction transaction, StoredFormats formats)
{
    private const int MaxViewBytes = 1 << 20;
    private const int EntitiesPerPage = 128;

    public EffectTotals Totals
    {
        get => EffectTotals.Parser.ParseFrom(store.Find(Keys.EffectTotals).Span);
        private set => transaction.Replace(Keys.EffectTotals.ToArray(), value.ToByteArray());
    }

    public bool HasWork => store.After(Keys.Effects, Keys.Effects) is not null;

    public void Emit(object effect, Guid id, Call? cause)
    {
        ArgumentNullException.ThrowIfNull(effect);
        var type = contract.Outbox.EffectOf(effect.GetType(), transaction.At.Version);
        var totals = Totals;
        if (OutboxLimits.IsFull(totals.Pending, totals.Bytes, cause)) throw OutboxLimits.Full("effects", totals.Pending, totals.Bytes);
        var stored = new StoredEffect
        {
            Entity = transaction.Entity,
            Sequence = ++totals.Emitted,
            Id = ByteString.CopyFrom(id.ToByteArray()),
            Name = type.Name,
            Content = UnsafeByteOperations.UnsafeWrap(type.Encode(effect, transaction.Rules)),
            EmittedMs = transaction.At.Time.ToUnixTimeMilliseconds(),
            TraceParent = cause?.TraceParent ?? "",
        };
        OutboxLimits.RequireSmall("effect", type.Name, stored.CalculateSize());
        formats.Record(type.Format);
        if (FirstOf(stored.Entity) is null) transaction.Replace(IndexKeyOf(stored), KeyOf(stored));
        transaction.Replace(KeyOf(stored), stored.ToByteArray());
        (totals.Pending, totals.Bytes) = (totals.Pending + 1, totals.Bytes + stored.Content.Length);
        Totals = totals;
    }

    /// <summary>The first effect of an entity; null if it has none.</summary>
    public StoredEffect? FirstOf(string entity)
    {
        var prefix = Keys.Join(Keys.Effects, Keys.Text(entity));
        return store.After(prefix, prefix) is { } row ? StoredEffect.Parser.ParseFrom(row.Value.Span) : null;
    }

    /// <returns>False if the effect is no longer pending.</returns>
    public bool Change(EffectChange change)
    {
        if (FirstOf(change.Entity) is not { } effect || effect.Sequence != change.Sequence) return false;
        if (change.Kind == EffectChange.Types.Kind.Remove)
        {
            Remove(effect, hasAnswerFailed: false);
            return true;
        }
        transaction.Replace(IndexKeyOf(effect), default);
        if (change.Kind == EffectChange.Types.Kind.Fail)
        {
            if (effect.Failures++ == 0) Totals = new(Totals) { Failing = Totals.Failing + 1 };
            effect.Error = change.Error;
        }
        effect.RetryMs = change.RetryMs;
        transaction.Replace(KeyOf(effect), effect.ToByteArray());
        transaction.Replace(IndexKeyOf(effect), KeyOf(effect));
        return true;
    }

    /// <summary>Deletes an entity's first effect.</summary>
    public void Remove(StoredEffect effect, bool hasAnswerFailed)
    {
        transaction.Replace(IndexKeyOf(effect), default);
        transaction.Replace(KeyOf(effect), default);
        if (FirstOf(effect.Entity) is { } next) transaction.Replace(IndexKeyOf(next), KeyOf(next));
        var totals = Totals;
        (totals.Pending, totals.Bytes) = (totals.Pending - 1, totals.Bytes - effect.Content.Length);
        if (effect.Failures > 0) totals.Failing--;
        if (hasAnswerFailed) totals.FailedAnswers++;
        Totals = totals;
    }

    /// <summary>Effects that can start: up to the query's limit of retries, and as many first attempts.</summary>
    public IEnumerable<StoredEffect> Due(OutboxQuery query)
    {
        var retries = store.Below(Keys.EffectsByRetryTime.ToArray()).TakeWhile(row => Keys.TimeOf(row) <= query.NowMs);
        // A leader whose clock was far ahead must not postpone a retry beyond the longest backoff.
        var horizon = Keys.Join(Keys.EffectsByRetryTime, Keys.Number(query.NowMs + (long)(2 * MaxBackoff).TotalMilliseconds));
        if (store.After(horizon, Keys.EffectsByRetryTime) is { } postponed) retries = retries.Append(postponed);
        return Idle(retries).Concat(Idle(store.Below(Keys.NewEffects.ToArray())));

        IEnumerable<StoredEffect> Idle(IEnumerable<Row> index)
        {
            var bytes = 0;
            return index.Select(row => StoredEffect.Parser.ParseFrom(store.Find(row.Value.Span).Span))
                .Where(effect => !query.RunningEffects.Contains(effect.Sequence)).Take(query.Limit)
                .TakeWhile(effect => (bytes += effect.CalculateSize()) <= MaxViewBytes / 2);
        }
    }

    /// <summary>The longest pause between two attempts.</summary>
    public static TimeSpan MaxBackoff { get; } = TimeSpan.FromMinutes(5);

    /// <summary>A page of the failing effects, by entity and without their content. It may be empty although more follow.</summary>
    public OutboxView Failing(ByteString cursor)
    {
        var (page, bytes) = (new OutboxView(), 0);
        var bound = cursor.IsEmpty ? Keys.Effects.ToArray() : cursor.ToByteArray();
        for (var i = 0; i < EntitiesPerPage && bytes < MaxViewBytes; i++)
        {
            if (store.After(bound, Keys.Effects) is not { } row) return page;
            var effect = StoredEffect.Parser.ParseFrom(row.Value.Span);
            if (effect.Failures > 0) page.Effects.Add(new StoredEffect(effect) { Content = ByteString.Empty });
            (bound, bytes) = (Keys.Beyond(Keys.Join(Keys.Effects, Keys.Text(effect.Entity))), bytes + row.Value.Length);
        }
        page.Cursor = ByteString.CopyFrom(bound);
        return page;
    }

    /// <summary>The name of each pending effect.</summary>
    public IEnumerable<string> Names() =>
        store.Below(Keys.Effects.ToArray()).Select(row => StoredEffect.Parser.ParseFrom(row.Value.Span).Name);

    private static byte[] KeyOf(StoredEffect effect) => Keys.Join(Keys.Effects, Keys.Text(effect.Entity), Keys.Number(effect.Sequence));

    private static byte[] IndexKeyOf(StoredEffect effect) => effect.Failures == 0 ? Keys.Join(Keys.NewEffects, Keys.Number(effect.Sequence))
        : Keys.Join(Keys.EffectsByRetryTime, Keys.Number(effect.RetryMs), Keys.Number(effect.Sequence));
}
