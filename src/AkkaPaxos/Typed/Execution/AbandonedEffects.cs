using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The effects that were compensated or parked although one of their attempts may still succeed.</summary>
/// <remarks>
/// Invariant (X3): the first such success is not dropped. It completes an effect that is still parked. After an onFailure command it is
/// parked itself, because the entity expects no answer any more. An effect is identified by its entity and its first number.
/// </remarks>
internal sealed class AbandonedEffects(Transaction transaction, ParkedWork parked)
{
    // More than one, so that old records expire faster than new ones arrive.
    private const int ExpiriesPerEffect = 4;

    public static Failure LateSuccess => new()
    {
        Message = "the effect succeeded after its onFailure command had run; undo one of the two, and then retry or discard this",
    };

    /// <param name="effect">The effect.</param>
    /// <param name="parkedAs">Its parked item; null if it was compensated.</param>
    public void Add(StoredEffect effect, ParkedId? parkedAs)
    {
        if (!transaction.At.TracksOutcomes) return;
        var now = transaction.At.Time.ToUnixTimeMilliseconds();
        for (var i = 0; i < ExpiriesPerEffect && transaction.After(Keys.AbandonedEffects, Keys.AbandonedEffects) is { } oldest; i++)
        {
            if (now - AbandonedEffect.Parser.ParseFrom(oldest.Value.Span).AbandonedMs < OutboxLimits.Retention.TotalMilliseconds) break;
            transaction.Replace(oldest.Key, default);
        }
        Import(effect, new() { AbandonedMs = now, Parked = parkedAs, Entity = effect.Entity, Id = effect.Id });
    }

    public void Import(StoredEffect effect, AbandonedEffect record) => transaction.Replace(KeyOf(effect), record.ToByteArray());

    /// <summary>The id of the abandoned effect with this one's entity and number; null if there is none.</summary>
    public static ByteString? FindId(StateStore store, StoredEffect effect) => Read(store, effect)?.Id;

    /// <summary>The record of a parked effect; null if none of its attempts may still succeed.</summary>
    public static AbandonedEffect? FindParked(StateStore store, StoredEffect effect, ParkedId id) =>
        Read(store, effect) is { } record && id.Equals(record.Parked) ? record : null;

    /// <summary>Null if a success would be no news: the effect has succeeded before, or an operator has retried or discarded it.</summary>
    public AbandonedEffect? Find(string entity, long number)
    {
        if (transaction.Find(KeyOf(entity, number)) is not { IsEmpty: false } row) return null;
        var record = AbandonedEffect.Parser.ParseFrom(row.Span);
        return record.Parked is null || parked.Find(record.Parked) is not null ? record : null;
    }

    /// <summary>Forgets an effect whose success has been handled.</summary>
    public void Remove(long number, AbandonedEffect record)
    {
        transaction.Replace(KeyOf(record.Entity, number), default);
        if (record.Parked is not null) parked.Remove(record.Parked);
    }

    /// <summary>Handles a success that has no answer.</summary>
    public Reply RecordSuccess(StoredEffect effect)
    {
        var number = PendingEffects.NumberOf(effect);
        if (Find(effect.Entity, number) is not { } record) return new() { Receipt = Receipt.Done };
        Remove(number, record);
        effect.Runner = 0;
        effect.MayHaveSucceeded = true;
        if (record.Parked is null) parked.Add(new() { Kind = ParkedEntry.Types.Kind.Effect, Effect = effect }, effect.Name, LateSuccess);
        return new() { Receipt = Receipt.Done, IsLate = record.Parked is null };
    }

    private static AbandonedEffect? Read(StateStore store, StoredEffect effect) =>
        store.Find(KeyOf(effect)) is { IsEmpty: false } row ? AbandonedEffect.Parser.ParseFrom(row.Span) : null;

    private static byte[] KeyOf(StoredEffect effect) => KeyOf(effect.Entity, PendingEffects.NumberOf(effect));

    private static byte[] KeyOf(string entity, long number) => Keys.Join(Keys.AbandonedEffects, Keys.Number(number), Keys.Text(entity));
}
