using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>What a group has received from one other group. It admits each message once, and in order (X1).</summary>
/// <remarks>
/// Groups that were restored from different moments disagree about the numbers. A restore raises the epoch, so a number that is used again
/// is not taken for a duplicate. A gap is accepted only if the sender no longer has the messages in it.
/// </remarks>
internal sealed class Inbox
{
    private readonly Transaction _transaction;
    private readonly byte[] _key;
    private readonly InboxState _last;

    public Inbox(Transaction transaction, string source)
    {
        (_transaction, _key) = (transaction, Keys.Join(Keys.Inboxes, Keys.Text(source)));
        _last = InboxState.Parser.ParseFrom(transaction.Find(_key).Span);
    }

    /// <summary>The reply to a message that was received before, or has overtaken another; null if it is the next.</summary>
    public Reply? Screen(Envelope message)
    {
        if ((message.Epoch, message.Sequence).CompareTo((_last.Epoch, _last.Sequence)) <= 0)
            return new Reply { Receipt = _last.Failed.Contains(message.Sequence) ? Receipt.Failed : Receipt.Done };
        return message.Sequence == _last.Sequence + 1 || message.Sequence == message.Settled + 1 ? null
            : Replies.Refusal("an earlier message has not arrived yet");
    }

    public void Record(Envelope message, Reply outcome)
    {
        outcome.FollowsGap = message.Sequence != _last.Sequence + 1;
        var next = new InboxState { Epoch = message.Epoch, Sequence = message.Sequence };
        foreach (var sequence in _last.Failed)
            if (message.Settled < sequence && sequence < message.Sequence) next.Failed.Add(sequence);
        if (outcome.Receipt == Receipt.Failed) next.Failed.Add(message.Sequence);
        _transaction.Replace(_key, next.ToByteArray());
    }
}
