using System.IO.Hashing;
using System.Text;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The replies to commands with an idempotency key, which a retry through any node gets instead of a second execution.</summary>
internal sealed class IdempotencyKeys(Transaction transaction)
{
    // More than one, so that expired keys are deleted faster than new ones are added.
    private const int ExpiriesPerKey = 4;

    private long _changes;

    private long Now => transaction.At.Time.ToUnixTimeMilliseconds();

    /// <summary>The reply to an earlier command with the call's key; null if there was none.</summary>
    public Proto.Reply? Find(Proto.Call call)
    {
        if (transaction.Find(KeyOf(call)) is not { IsEmpty: false } row) return null;
        var kept = Proto.KeptReply.Parser.ParseFrom(row.Span);
        if (kept.Name != call.Name)
            return Replies.Refusal($"idempotency key \"{call.IdempotencyKey}\" was already used for command {kept.Name}; use a new key");
        // Another version encodes the same command differently.
        kept.Reply.KeyReused = kept.Version > 0 && kept.Version == VersionOf(call) && kept.ContentHash != HashOf(call);
        if (kept.Reply.Status != Proto.Status.Threw) return kept.Reply;
        kept.Reply.Message = $"command {call.Name} {Replies.Repeated} \"{call.IdempotencyKey}\"";
        if (transaction.Find(ExceptionKeyOf(KeyOf(call))) is { IsEmpty: false } type)
            kept.Reply.ExceptionType = Encoding.UTF8.GetString(type.Span);
        return kept.Reply;
    }

    /// <summary>Keeps a reply. A failure is kept too, because a delayed duplicate must not succeed after the caller has seen it.</summary>
    public void Keep(Proto.Call call, Proto.Reply reply)
    {
        DeleteExpired(ExpiriesPerKey);
        _changes++;
        // An exception's message and stack trace differ between releases, so they are not kept. Its type may too, so it is an annotation.
        var kept = new Proto.KeptReply { Name = call.Name, Reply = new() { Status = reply.Status, Result = reply.Result } };
        var key = KeyOf(call);
        if (transaction.At.IsRevised)
        {
            (kept.Version, kept.ContentHash) = (VersionOf(call), HashOf(call));
            if (reply.Status == Proto.Status.Threw) transaction.Replace(ExceptionKeyOf(key), Encoding.UTF8.GetBytes(reply.ExceptionType));
        }
        else kept.Reply.ExceptionType = reply.ExceptionType;
        transaction.Replace(key, kept.ToByteArray());
        transaction.Replace(Keys.Join(Keys.RepliesByExpiry, Keys.Number(Now + call.KeyLifetimeMs), key.AsSpan(1)), key);
    }

    public void DeleteExpired(int maxKeys)
    {
        for (var i = 0; i < maxKeys && transaction.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry) is { } oldest; i++)
        {
            if (Keys.TimeOf(oldest) > Now) break;
            var expired = Proto.KeptReply.Parser.ParseFrom(transaction.Replace(oldest.Value, default).Span);
            if (expired.Reply?.Status == Proto.Status.Threw) transaction.Replace(ExceptionKeyOf(oldest.Value.Span), default);
            transaction.Replace(oldest.Key, default);
            _changes++;
        }
    }

    /// <summary>When the first key expires, in Unix milliseconds; 0 if there is none.</summary>
    public static long FirstExpiry(StateStore store) =>
        store.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry) is { } row ? Keys.TimeOf(row) : 0;

    /// <summary>When the last key expires, in Unix milliseconds; 0 if there is none.</summary>
    public static long LastExpiry(StateStore store) =>
        store.Before(Keys.Join(Keys.RepliesByExpiry, "g"u8), Keys.RepliesByExpiry) is { } row ? Keys.TimeOf(row) : 0; // follows all digits

    /// <summary>A long poll that answers with <see cref="FirstExpiry"/> at first, and after each change of the keys.</summary>
    public Func<bool, ReadOnlyMemory<byte>?> WatchFirstExpiry(StateStore store)
    {
        var seenChanges = -1L;
        return hasTimedOut =>
        {
            if (seenChanges == _changes && !hasTimedOut) return null;
            seenChanges = _changes;
            return Keys.Number(FirstExpiry(store));
        };
    }

    private static int VersionOf(Proto.Call call) => call.EncodedAt > 0 ? call.EncodedAt : call.Version;

    private static ulong HashOf(Proto.Call call) => XxHash3.HashToUInt64(call.Content.Span);

    private static byte[] ExceptionKeyOf(ReadOnlySpan<byte> replyKey) => Keys.Join(Keys.Annotations, replyKey);

    private byte[] KeyOf(Proto.Call call) => Keys.Join(Keys.Replies, transaction.EntityKey, Keys.Text(call.IdempotencyKey));
}
