using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The replies to commands with an idempotency key, which a retry through any node gets instead of a second execution.</summary>
internal sealed class IdempotencyKeys(Transaction transaction)
{
    // More than one, so that expired keys are deleted faster than new ones are added.
    private const int ExpiriesPerKey = 4;

    /// <summary>The reply to an earlier command with the call's key; null if there was none.</summary>
    public Proto.Reply? Find(Proto.Call call)
    {
        if (transaction.Find(KeyOf(call)) is not { IsEmpty: false } row) return null;
        var kept = Proto.KeptReply.Parser.ParseFrom(row.Span);
        if (kept.Name != call.Name)
            return Replies.Refusal($"idempotency key \"{call.IdempotencyKey}\" was already used for command {kept.Name}; use a new key");
        if (kept.Reply.Status == Proto.Status.Threw)
            kept.Reply.Message = $"command {call.Name} failed when it was first sent with idempotency key \"{call.IdempotencyKey}\"";
        return kept.Reply;
    }

    /// <summary>Keeps a reply. A failure is kept too, because a delayed duplicate must not succeed after the caller has seen it.</summary>
    public void Keep(Proto.Call call, Proto.Reply reply)
    {
        var now = transaction.At.Time.ToUnixTimeMilliseconds();
        for (var i = 0; i < ExpiriesPerKey && transaction.After(Keys.RepliesByExpiry, Keys.RepliesByExpiry) is { } oldest; i++)
        {
            if (Keys.TimeOf(oldest) > now) break;
            transaction.Replace(oldest.Value, default);
            transaction.Replace(oldest.Key, default);
        }
        // An exception's message and stack trace differ between releases, so they must stay out of the state.
        var stable = new Proto.Reply { Status = reply.Status, Result = reply.Result, ExceptionType = reply.ExceptionType };
        var key = KeyOf(call);
        transaction.Replace(key, new Proto.KeptReply { Name = call.Name, Reply = stable }.ToByteArray());
        transaction.Replace(Keys.Join(Keys.RepliesByExpiry, Keys.Number(now + call.KeyLifetimeMs), key.AsSpan(1)), key);
    }

    private byte[] KeyOf(Proto.Call call) => Keys.Join(Keys.Replies, transaction.EntityKey, Keys.Text(call.IdempotencyKey));
}
