using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The commands of one session that count in its node's <see cref="SendingLimit"/>.</summary>
/// <param name="sender">The session's part in that limit; null outside a node.</param>
internal sealed class SendingLeases(SendingLimit.Sender? sender)
{
    // A group that is down or slow must not stop the others.
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(1);

    private readonly Queue<ClientCall> _sent = []; // from the oldest one that has a lease

    /// <summary>Returns whether a command may be sent. If not, the session is woken when it may.</summary>
    public bool TryTake(ClientCall command, TimeSpan now)
    {
        if (sender is null || command.IsBackground || command.Operation.Length <= SharedBytes.SmallBytes) return true;
        if (!sender.TryAdd(command.Operation.Length)) return false;
        command.LeasedUntil = now + Lease;
        _sent.Enqueue(command);
        return true;
    }

    /// <summary>Ends a command's lease, if it has one.</summary>
    public void Return(ClientCall command)
    {
        EndLease(command);
        Expire(TimeSpan.MinValue); // forgets the commands without a lease, whose memory is no longer counted
    }

    public void Expire(TimeSpan now)
    {
        while (_sent.TryPeek(out var oldest) && !(oldest.LeasedUntil > now)) EndLease(_sent.Dequeue());
    }

    public void Clear()
    {
        sender?.Leave();
        Expire(TimeSpan.MaxValue);
    }

    private void EndLease(ClientCall command)
    {
        if (command.LeasedUntil is null) return;
        command.LeasedUntil = null;
        sender!.Return(command.Operation.Length);
    }
}
