using System.Text;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The replies to commands with an idempotency key, which a retry through any node gets instead of a second execution.</summary>
internal sealed class IdempotencyKeys(StateStore store, Transaction transaction)
{
    // More than one, so that expired keys are deleted faster than new ones are added.
    private const int ExpiriesPerKey = 4;

    private long _changes;

    private long FirstByKeyClock => store.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry) is { } row ? Keys.TimeOf(row) : 0;

    /// <summary>Whether an earlier command had the call's key. It needs no transaction.</summary>
    public bool HasKeyOf(Proto.Call call) => call.IdempotencyKey.Length > 0
        && !store.Find(Keys.Join(Keys.Replies, Keys.Text(call.Entity), Keys.Text(call.IdempotencyKey))).IsEmpty;

    /// <summary>The reply to an earlier command with the call's key; null if there was none.</summary>
    public Proto.Reply? Find(Proto.Call call)
    {
        if (transaction.Find(KeyOf(call)) is not { IsEmpty: false } row) return null;
        var kept = Proto.KeptReply.Parser.ParseFrom(row.Span);
        if (kept.Name != call.Name)
            return Replies.Refusal($"idempotency key \"{call.IdempotencyKey}\" was already used for command {kept.Name}; use a new key");
        kept.Reply.KeyReused = Fingerprint.Differs(call, kept);
        if (kept.Reply.Status != Proto.Status.Threw) return kept.Reply;
        kept.Reply.Message = $"command {call.Name} {Replies.Repeated} \"{call.IdempotencyKey}\"";
        if (transaction.Find(ExceptionKeyOf(KeyOf(call))) is { IsEmpty: false } type)
            kept.Reply.ExceptionType = Encoding.UTF8.GetString(type.Span);
        return kept.Reply;
    }

    /// <summary>Keeps a reply. A failure is kept too, because a delayed duplicate must not succeed after the caller has seen it.</summary>
    public void Keep(Proto.Call call, Proto.Reply reply)
    {
        var clock = AdvancedClock();
        DeleteExpired(ExpiriesPerKey, clock.NowMs);
        Save(clock.ToRow());
        // An exception's message and stack trace differ between releases, so they are not kept. Its type may too, so it is an annotation.
        var kept = new Proto.KeptReply { Name = call.Name, Reply = new() { Status = reply.Status, Result = reply.Result } };
        var key = KeyOf(call);
        if (transaction.At.IsRevised)
        {
            Fingerprint.Keep(call, kept, transaction.At);
            if (reply.Status == Proto.Status.Threw) transaction.Replace(ExceptionKeyOf(key), Encoding.UTF8.GetBytes(reply.ExceptionType));
        }
        else kept.Reply.ExceptionType = reply.ExceptionType;
        transaction.Replace(key, kept.ToByteArray());
        transaction.Replace(Keys.Join(Keys.RepliesByExpiry, Keys.Number(clock.NowMs + call.KeyLifetimeMs), key.AsSpan(1)), key);
    }

    /// <summary>Advances the <see cref="KeyClock"/>, and deletes keys that have expired by it.</summary>
    public void DeleteExpired(int maxKeys)
    {
        var clock = AdvancedClock();
        DeleteExpired(maxKeys, clock.NowMs);
        Save(FirstByKeyClock == 0 ? [] : clock.ToRow());
    }

    /// <summary>When the first key expires unless there is an outage, in Unix milliseconds; 0 if there is none.</summary>
    public static long FirstExpiry(StateStore store) => ExpiryOf(store.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry), store);

    /// <summary>The same for the last key.</summary>
    public static long LastExpiry(StateStore store) =>
        ExpiryOf(store.Before(Keys.Join(Keys.RepliesByExpiry, "g"u8), Keys.RepliesByExpiry), store); // follows all digits

    /// <summary>
    /// A long poll that answers at first and after each change: when <see cref="DeleteExpired(int)"/> is next due; 0 if there is no key.
    /// </summary>
    public Func<bool, ReadOnlyMemory<byte>?> WatchNextSweep()
    {
        var seenChanges = -1L;
        return hasTimedOut =>
        {
            if (seenChanges == _changes && !hasTimedOut) return null;
            seenChanges = _changes;
            return Keys.Number(NextSweep());
        };
    }

    // Commands with keys delete expired ones too, so after the delay a busy group has none left.
    private long NextSweep()
    {
        if (FirstByKeyClock is not (> 0 and var first)) return 0;
        var clock = KeyClock.Of(store);
        var overdueMs = first + clock.OutagesMs + KeyClock.MinIntervalMs;
        return clock.AdvancedMs == 0 ? overdueMs : Math.Min(overdueMs, clock.AdvancedMs + clock.IntervalMs(first));
    }

    private KeyClock AdvancedClock()
    {
        var nowMs = transaction.At.Time.ToUnixTimeMilliseconds();
        return transaction.At.Retains ? KeyClock.Of(store).AdvancedTo(nowMs, FirstByKeyClock) : new(0, nowMs);
    }

    private void Save(byte[] clock)
    {
        if (transaction.At.Retains) transaction.Replace(Keys.KeyClock.ToArray(), clock);
        _changes++;
    }

    private void DeleteExpired(int maxKeys, long nowMs)
    {
        for (var i = 0; i < maxKeys && transaction.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry) is { } oldest; i++)
        {
            if (Keys.TimeOf(oldest) > nowMs) break;
            var expired = Proto.KeptReply.Parser.ParseFrom(transaction.Replace(oldest.Value, default).Span);
            if (expired.Reply?.Status == Proto.Status.Threw) transaction.Replace(ExceptionKeyOf(oldest.Value.Span), default);
            transaction.Replace(oldest.Key, default);
        }
    }

    private static long ExpiryOf(Row? row, StateStore store) => row is { } found ? Keys.TimeOf(found) + KeyClock.Of(store).OutagesMs : 0;

    private static byte[] ExceptionKeyOf(ReadOnlySpan<byte> replyKey) => Keys.Join(Keys.Annotations, replyKey);

    private byte[] KeyOf(Proto.Call call) => Keys.Join(Keys.Replies, transaction.EntityKey, Keys.Text(call.IdempotencyKey));
}
