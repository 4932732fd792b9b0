namespace AkkaPaxos.Typed;

/// <summary>
/// Makes a group refuse commands that grow its state, because one of its nodes is running out of memory. The alarm is a row in the state,
/// so all replicas refuse the same commands. It expires unless it is raised again, so it cannot outlive the node that raised it.
/// </summary>
internal static class MemoryAlarm
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(15);

    public static void Raise(Transaction transaction) =>
        transaction.Replace(Keys.MemoryAlarm.ToArray(), Keys.Number(transaction.At.Time.ToUnixTimeMilliseconds()));

    public static bool IsRaised(Transaction transaction)
    {
        var row = transaction.Find(Keys.MemoryAlarm).Span;
        // The age is negative after the log's time was reset.
        return !row.IsEmpty && transaction.At.Time.ToUnixTimeMilliseconds() - Keys.ReadNumber(ref row) is >= 0 and var age
            && age < Lifetime.TotalMilliseconds;
    }

    public static Proto.Reply Refusal(string command) => Replies.OtherRelease($"command {command} was not executed: it would grow the "
        + "state, which has filled the memory of a node; delete state or add memory, and see `akkapaxos status` for the node");
}
