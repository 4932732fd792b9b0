using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>The position in the log at which a handler runs. It is valid only until the handler returns.</summary>
public class QueryContext
{
    internal QueryContext(Transaction transaction) => Transaction = transaction;

    /// <summary>
    /// In a command, the log's time: the leader's clock when it proposed the command, in milliseconds. That never decreases. In a query,
    /// the present time by the answering node's clock, but never before the log's.
    /// </summary>
    public DateTimeOffset Time => Transaction.At is var at && at.NowMs > Math.Max(0, at.Time.ToUnixTimeMilliseconds())
        ? DateTimeOffset.FromUnixTimeMilliseconds(at.NowMs) : at.Time;

    /// <summary>The slot of the command; in a query, the last slot that the state includes. Several commands may share a slot.</summary>
    public long Slot => Transaction.Slot;

    /// <summary>A number that increases with each new leader, for fencing.</summary>
    public long Epoch => Transaction.At.Epoch;

    /// <summary>The group's version. During a rolling deployment it is lower than the version that your class declares.</summary>
    public int Version => Transaction.At.Version;

    /// <summary>The id of the <see cref="ReplicatedEntity"/>; empty in any other state machine.</summary>
    public string EntityId => Transaction.Entity;

    /// <summary>Whether a timer of this name has been started, and has neither fired nor been canceled.</summary>
    public bool IsTimerPending(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return !Transaction.Find(Keys.Join(Keys.TimersByName, Transaction.EntityKey, Keys.Text(name))).IsEmpty;
    }

    internal Transaction Transaction { get; }
}
