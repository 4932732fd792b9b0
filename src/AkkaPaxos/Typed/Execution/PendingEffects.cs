using System.IO.Hashing;
using AkkaPaxos.Consensus;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>
/// The effects that a group has emitted and not yet completed. An entity has one queue, and one per type that has its own.
/// </summary>
/// <remarks>Invariant: exactly the first effect of each queue is in an index, and only that one can run or change.</remarks>
internal sealed class PendingEffects(
    Contract contract, StateStore store, Transaction transaction, StoredFormats formats, ParkedWork parked, AbandonedEffects abandoned)
{
    private const int MaxViewBytes = 1 << 20;
    private const int QueuesPerPage = 128;
    private const int MaxEffectsPerMs = 1000; // keeps the numbers exact in JavaScript
    private const int MaxInterruptions = 5;
    private const string Interrupted = "the attempt was interrupted: its node crashed, stopped or lost the leadership";

    public EffectTotals Totals
    {
        get => EffectTotals.Parser.ParseFrom(store.Find(Keys.EffectTotals).Span);
        private set => transaction.Replace(Keys.EffectTotals.ToArray(), value.ToByteArray());
    }

    public bool HasWork => store.After(Keys.Effects, Keys.Effects) is not null;

    public static bool IsFailing(StoredEffect effect) => effect.Failures + effect.Interruptions > 0;

    /// <summary>The number that it was emitted with. The retry of a parked effect gives it another sequence.</summary>
    public static long NumberOf(StoredEffect effect) => effect.FirstSequence > 0 ? effect.FirstSequence : effect.Sequence;

    /// <summary>Whether a runner's failure no longer counts, because its attempt was taken for interrupted.</summary>
    public bool IsSuperseded(StoredEffect effect, ulong runner) => transaction.At.TracksOutcomes && runner != 0 && runner != effect.Runner;

    /// <returns>The effect's id.</returns>
    public Guid Emit(object effect, CommandContext context)
    {
        var at = transaction.At;
        var id = at.KeepsWork ? Guid.Empty : context.NewGuid();
        ArgumentNullException.ThrowIfNull(effect);
        var type = contract.Outbox.EffectOf(effect.GetType(), at.Version);
        // Earlier revisions encode it later, which decides the exception if the backlog is full too.
        var content = context.HasContentIds ? type.Encode(effect, transaction.Rules) : null;
        var label = content is null ? $"effect {type.Name}" : $"effect {type.Name} {XxHash128.HashToUInt128(content):x32}";
        if (at.KeepsWork) id = Lineage.AsGuid(context.NextId(label));
        var totals = Totals;
        // The replaced history may have gone on after the backup, and so may an earlier restore of it. Neither has outrun the clock.
        if (at.IsStrict && History.IsRecovered(at.Epoch))
            totals.Emitted = Math.Max(totals.Emitted, at.Time.ToUnixTimeMilliseconds() * MaxEffectsPerMs);
        var stored = new StoredEffect
        {
            Entity = transaction.Entity,
            Sequence = totals.Emitted + 1,
            Id = ByteString.CopyFrom(id.ToByteArray()),
            Name = type.Name,
            EmittedMs = at.Time.ToUnixTimeMilliseconds(),
            TraceParent = context.TraceParent,
        };
        var hasOwnQueue = at.KeepsWork && at.Version >= type.Policy.OwnQueueSince;
        var ofType = totals.ByType.FirstOrDefault(counted => counted.Name == type.Name) ?? new();
        // One entity that fills the backlog leaves room for those that have less than a hundredth of it.
        context.Admission.Admit(
            at.KeepsWork ? new(type.Name, null, ofType.Pending, ofType.Bytes) : new("", null, totals.Pending, totals.Bytes),
            () => !store.Below(Keys.Join(Keys.Effects, transaction.EntityKey)).Skip(contract.Limits.Backlog / 100).Any());
        stored.Content = UnsafeByteOperations.UnsafeWrap(content ?? type.Encode(effect, transaction.Rules));
        OutboxLimits.RequireSmall("effect", type.Name, stored.CalculateSize());
        parked.Admit(type.Name, transaction.Entity, context);
        formats.Record(type.Format);
        (stored.IsByType, stored.HasOwnQueue) = (at.KeepsWork, hasOwnQueue);
        stored.TracksOutcome = at.TracksOutcomes;
        Append(stored, totals);
        return id;
    }

    /// <summary>Appends an effect that was parked. It keeps its id, and the number that its handler sees.</summary>
    public void Requeue(StoredEffect effect)
    {
        if (effect.FirstSequence == 0) effect.FirstSequence = effect.Sequence;
        (effect.Failures, effect.Interruptions, effect.Error, effect.RetryMs, effect.IsByType) = (0, 0, "", 0, true);
        Append(effect, Totals);
    }

    /// <summary>Adds an effect of an old group, after the earlier ones of its queue. It keeps its numbers and attempt.</summary>
    public void Import(StoredEffect effect)
    {
        var totals = Totals;
        effect.IsMoved = true;
        if (IsFailing(effect)) totals.Failing++;
        Insert(effect, totals);
    }

    /// <summary>Lets later effects follow those of an old group.</summary>
    public void Import(EffectTotals totals) => Totals = new(Totals) { Emitted = Math.Max(Totals.Emitted, totals.Emitted) };

    /// <summary>Removes an effect of the running handler's entity, unless an attempt may have started.</summary>
    public bool Cancel(Guid id)
    {
        var effect = store.Below(Keys.Join(Keys.Effects, transaction.EntityKey)).Select(Parse)
            .FirstOrDefault(pending => new Guid(pending.Id.Span) == id);
        if (effect is not { IsByType: true, Runner: 0, FirstSequence: 0 } || IsFailing(effect)) return false;
        Remove(effect, hasAnswerFailed: false);
        return true;
    }

    /// <summary>An effect that is the first of its queue; null if it is not, or is no longer pending.</summary>
    public StoredEffect? FindFirst(string entity, long sequence)
    {
        var prefix = Keys.Join(Keys.Effects, Keys.Text(entity));
        for (var bound = prefix; store.After(bound, prefix) is { } row;)
        {
            var first = Parse(row);
            if (first.Sequence == sequence) return first;
            bound = EndOfQueue(first);
        }
        return null;
    }

    /// <summary>Records attempts before they start, so that one that crashes its node is known to the next leader.</summary>
    /// <returns>The effects that may start.</returns>
    public List<long> Start(EffectStart start)
    {
        List<long> started = [];
        foreach (var wanted in start.Effects)
        {
            if (FindFirst(wanted.Entity, wanted.Sequence) is not { } effect || effect.RetryMs != wanted.RetryMs) continue;
            if (effect.Renewals != wanted.Renewals) continue;
            if (effect.Runner != 0 && effect.Runner != start.Runner) Interrupt(effect, start.NowMs);
            else if (!parked.IsPaused(effect.Name))
            {
                var renewals = transaction.At.TracksOutcomes ? effect.Renewals + 1 : 0;
                Update(effect, new(effect) { Runner = start.Runner, StartedMs = start.NowMs, Renewals = renewals });
                started.Add(effect.Sequence);
            }
        }
        return started;
    }

    /// <summary>Records that attempts are still running, so that the leader does not repeat them.</summary>
    public bool Renew(EffectStart running)
    {
        foreach (var attempt in running.Effects)
            if (FindFirst(attempt.Entity, attempt.Sequence) is { } effect && effect.Runner == running.Runner)
                transaction.Replace(KeyOf(effect), new StoredEffect(effect) { Renewals = effect.Renewals + 1 }.ToByteArray());
        return true;
    }

    /// <returns>False if the effect is no longer pending, or the attempt is superseded.</returns>
    public bool Change(EffectChange change)
    {
        if (FindFirst(change.Entity, change.Sequence) is not { } effect || IsSuperseded(effect, change.Runner)) return false;
        effect.MayHaveSucceeded |= transaction.At.TracksOutcomes && change.MayHaveSucceeded;
        switch (change.Kind)
        {
            case EffectChange.Types.Kind.Remove:
                Remove(effect, hasAnswerFailed: false);
                break;
            case EffectChange.Types.Kind.Fail:
                Update(effect, new(effect)
                {
                    Failures = effect.Failures + 1,
                    Error = change.Error,
                    RetryMs = change.RetryMs,
                    Interruptions = 0,
                    Runner = 0,
                });
                break;
            case EffectChange.Types.Kind.Park when transaction.At.KeepsWork:
                Park(effect, change.Error);
                break;
            default:
                Update(effect, new(effect) { RetryMs = change.RetryMs });
                break;
        }
        return true;
    }

    public void Remove(StoredEffect effect, bool hasAnswerFailed)
    {
        transaction.Replace(IndexKeyOf(effect), default);
        transaction.Replace(KeyOf(effect), default);
        if (FirstInQueueOf(effect) is { } next) transaction.Replace(IndexKeyOf(next), KeyOf(next));
        var totals = Totals;
        if (IsFailing(effect)) totals.Failing--;
        if (hasAnswerFailed) totals.FailedAnswers++;
        Count(effect, -1, totals);
    }

    /// <summary>The effects that can start, as far as the runner has room for their types.</summary>
    public IEnumerable<StoredEffect> Due(OutboxQuery query)
    {
        var defaultBackoffMs = (long)EffectPolicy.Default.MaxBackoff.TotalMilliseconds;
        var due = Idle(Retries(Keys.EffectsByRetryTime.ToArray(), defaultBackoffMs), query.Limit)
            .Concat(Idle(store.Below(Keys.NewEffects.ToArray()), query.Limit));
        foreach (var room in query.Rooms.Where(room => !parked.IsPaused(room.Name)))
        {
            var retries = Retries(Keys.Join(Keys.EffectRetriesByType, Keys.Text(room.Name)), Math.Max(room.MaxBackoffMs, defaultBackoffMs));
            due = due.Concat(Idle(retries, room.Retries))
                .Concat(Idle(store.Below(Keys.Join(Keys.NewEffectsByType, Keys.Text(room.Name))), room.FirstAttempts));
        }
        var bytes = 0;
        // Moved effects may share a sequence, by which a runner identifies its attempts. They take turns.
        return due.DistinctBy(effect => effect.Sequence).TakeWhile(effect => (bytes += effect.CalculateSize()) <= MaxViewBytes);

        IEnumerable<Row> Retries(byte[] index, long maxBackoffMs)
        {
            var now = Keys.Join(index, Keys.Number(query.NowMs + 1));
            var retries = store.Below(index).TakeWhile(row => row.Key.Span.SequenceCompareTo(now) < 0);
            // A leader whose clock was far ahead must not postpone a retry beyond the longest backoff.
            return store.After(Keys.Join(index, Keys.Number(query.NowMs + 2 * maxBackoffMs)), index) is { } postponed
                ? retries.Append(postponed) : retries;
        }

        IEnumerable<StoredEffect> Idle(IEnumerable<Row> index, int limit) =>
            index.Select(row => StoredEffect.Parser.ParseFrom(store.Find(row.Value.Span).Span))
                .Where(effect => !query.RunningEffects.Contains(effect.Sequence) && (effect.IsByType || !parked.IsPaused(effect.Name)))
                .Take(limit);
    }

    /// <summary>A page of the queues' first effects, by entity and without their content. It may be empty although more follow.</summary>
    public OutboxView Page(ByteString cursor, Func<StoredEffect, bool> isWanted)
    {
        var (page, bytes) = (new OutboxView(), 0);
        var bound = cursor.IsEmpty ? Keys.Effects.ToArray() : cursor.ToByteArray();
        for (var i = 0; i < QueuesPerPage && bytes < MaxViewBytes; i++)
        {
            if (store.After(bound, Keys.Effects) is not { } row) return page;
            var effect = Parse(row);
            if (isWanted(effect)) page.Effects.Add(new StoredEffect(effect) { Content = ByteString.Empty });
            (bound, bytes) = (EndOfQueue(effect), bytes + row.Value.Length);
        }
        page.Cursor = ByteString.CopyFrom(bound);
        return page;
    }

    /// <summary>When the oldest pending effect was emitted; null if there is none. It reads all of them.</summary>
    public long? FindOldestEmission() => store.Below(Keys.Effects.ToArray()).Min(row => (long?)Parse(row).EmittedMs);

    /// <summary>The name of each pending effect.</summary>
    public IEnumerable<string> Names() => store.Below(Keys.Effects.ToArray()).Select(row => Parse(row).Name);

    // The pauses grow tenfold, and differ between effects, so that those that only ran beside a crashing one get through.
    private void Interrupt(StoredEffect effect, long nowMs)
    {
        if (transaction.At.TracksOutcomes)
        {
            effect.MayHaveSucceeded = true;
            effect.InterruptedMs = effect.StartedMs;
        }
        if (effect.Interruptions + 1 >= MaxInterruptions)
        {
            Park(effect, $"{MaxInterruptions} attempts in a row were interrupted; its handler may crash the node");
            return;
        }
        var pauseMs = 1000L;
        for (var i = 0; i < effect.Interruptions; i++) pauseMs *= 10;
        pauseMs = Math.Min(pauseMs, (long)EffectPolicy.Default.MaxBackoff.TotalMilliseconds) * (512 - effect.Id.Span[^1]) / 512;
        Update(effect, new(effect)
        {
            Interruptions = effect.Interruptions + 1,
            Error = Interrupted,
            RetryMs = nowMs + pauseMs,
            Runner = 0,
        });
    }

    private void Park(StoredEffect effect, string error)
    {
        Remove(effect, hasAnswerFailed: false);
        effect.Runner = 0;
        var item = new ParkedEntry { Kind = ParkedEntry.Types.Kind.Effect, Effect = effect };
        parked.Add(item, effect.Name, new() { Message = effect.MayHaveSucceeded ? $"{error} (an attempt may have succeeded)" : error });
        if (effect.MayHaveSucceeded) abandoned.Add(effect, item.Id);
    }

    private void Append(StoredEffect effect, EffectTotals totals)
    {
        effect.Sequence = ++totals.Emitted;
        Insert(effect, totals);
    }

    private void Insert(StoredEffect effect, EffectTotals totals)
    {
        if (FirstInQueueOf(effect) is null) transaction.Replace(IndexKeyOf(effect), KeyOf(effect));
        transaction.Replace(KeyOf(effect), effect.ToByteArray());
        Count(effect, 1, totals);
    }

    private void Update(StoredEffect before, StoredEffect after)
    {
        transaction.Replace(IndexKeyOf(before), default);
        transaction.Replace(KeyOf(after), after.ToByteArray());
        transaction.Replace(IndexKeyOf(after), KeyOf(after));
        if (IsFailing(after) && !IsFailing(before)) Totals = new(Totals) { Failing = Totals.Failing + 1 };
    }

    private void Count(StoredEffect effect, int change, EffectTotals totals)
    {
        var bytes = change * effect.Content.Length;
        (totals.Pending, totals.Bytes) = (totals.Pending + change, totals.Bytes + bytes);
        if (effect.IsByType)
        {
            if (totals.ByType.FirstOrDefault(counted => counted.Name == effect.Name) is not { } type)
                totals.ByType.Add(type = new() { Name = effect.Name });
            (type.Pending, type.Bytes) = (type.Pending + change, type.Bytes + bytes);
            if (type.Pending == 0) totals.ByType.Remove(type);
        }
        Totals = totals;
    }

    // The entity's common queue is a prefix of its others, which follow it.
    private StoredEffect? FirstInQueueOf(StoredEffect effect) =>
        QueueOf(effect) is var queue && store.After(queue, queue) is { } row && Parse(row) is var first
            && first.HasOwnQueue == effect.HasOwnQueue ? first : null;

    private static StoredEffect Parse(Row row) => StoredEffect.Parser.ParseFrom(row.Value.Span);

    private static byte[] QueueOf(StoredEffect effect) =>
        Keys.Join(Keys.Effects, Keys.Text(effect.Entity), effect.HasOwnQueue ? Keys.Join("~"u8, Keys.Text(effect.Name)) : []);

    private static byte[] EndOfQueue(StoredEffect effect) => Keys.Join(QueueOf(effect), Keys.Number(long.MaxValue));

    private static byte[] KeyOf(StoredEffect effect) => Keys.Join(QueueOf(effect), Keys.Number(effect.Sequence));

    private static byte[] IndexKeyOf(StoredEffect effect)
    {
        var type = effect.IsByType ? Keys.Text(effect.Name) : [];
        var number = effect.IsMoved ? Keys.Join(Keys.Number(effect.Sequence), Keys.Text(effect.Entity)) : Keys.Number(effect.Sequence);
        return IsFailing(effect)
            ? Keys.Join(effect.IsByType ? Keys.EffectRetriesByType : Keys.EffectsByRetryTime, type, Keys.Number(effect.RetryMs), number)
            : Keys.Join(effect.IsByType ? Keys.NewEffectsByType : Keys.NewEffects, type, number);
    }
}
