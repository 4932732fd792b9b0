namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that can reject an operation, or roll it back. Log readers do not see such an operation, and replicas do not compare its
/// answer, which may quote an exception message that differs between releases.
/// </summary>
internal interface IRejectsOperations
{
    /// <summary>Whether the latest operation was rejected.</summary>
    bool WasLastRejected { get; }

    /// <summary>Whether the library submits the latest operation again after this rejection, so its successors must wait (R6).</summary>
    bool IsLastRetried { get; }

    /// <summary>The size of the part of a rejected operation's answer that is equal on all nodes and in all releases.</summary>
    int ResultBytesOf(ReadOnlyMemory<byte> answer);

    /// <summary>
    /// An answer without what may differ between nodes. Snapshots keep this form, because a transfer may continue from another node.
    /// </summary>
    ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer);
}
