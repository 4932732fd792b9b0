using System.Text;

namespace AkkaPaxos.Typed;

/// <summary>
/// Makes a group refuse commands that grow its state, because one of its nodes is running out of memory. The alarm is a row in the state,
/// so all replicas refuse the same commands. It expires unless it is raised again, so it cannot outlive the node that raised it.
/// </summary>
/// <remarks>
/// Timers, messages and answers continue at first, because pending work may be what fills the memory. A critical alarm defers them too.
/// </remarks>
internal static class MemoryAlarm
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(15);

    /// <summary>How often a full node raises the alarm, and a deferred timer is tried.</summary>
    public static readonly TimeSpan Interval = Lifetime / 3;

    public static void Raise(Transaction transaction, Proto.Call alarm)
    {
        var row = Keys.Join(Keys.Number(transaction.At.Time.ToUnixTimeMilliseconds()), alarm.Content.Span);
        transaction.Replace(Keys.MemoryAlarm.ToArray(), row);
        if (alarm.Maintenance == Proto.Maintenance.CriticalMemoryAlarm) transaction.Replace(Keys.CriticalMemoryAlarm.ToArray(), row);
    }

    /// <summary>The reply to a command that has grown the state; null if no alarm forbids that.</summary>
    public static Proto.Reply? Refusal(Transaction transaction, Proto.Call call, OperationCase origin)
    {
        // There is at most one per message, and the messages are deferred.
        if (origin is OperationCase.OnFailure or OperationCase.OnReply) return null;
        var hasCaller = origin == OperationCase.Command;
        var row = transaction.Find(hasCaller ? Keys.MemoryAlarm : Keys.CriticalMemoryAlarm).Span;
        if (row.IsEmpty) return null;
        var age = transaction.At.Time.ToUnixTimeMilliseconds() - Keys.ReadNumber(ref row); // negative after the log's time was reset
        if (age < 0 || age >= Lifetime.TotalMilliseconds) return null;
        var refusal = Replies.Refusal($"command {call.Name} was not executed: it would grow the state, which has filled the memory of "
            + $"the node at {Encoding.UTF8.GetString(row)}; delete state or add memory");
        (refusal.OtherRelease, refusal.IsDeferred) = (hasCaller, !hasCaller);
        return refusal;
    }
}
