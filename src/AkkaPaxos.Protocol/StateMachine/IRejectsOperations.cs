namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that can reject an operation, or roll it back. Log readers do not see such an operation, and replicas do not compare its
/// answer, which may quote an exception message that differs between releases.
/// </summary>
internal interface IRejectsOperations
{
    /// <summary>Whether the latest operation was rejected.</summary>
    bool WasLastRejected { get; }

    /// <summary>Whether the latest operation had no effect and the library submits it again, so its successors must wait (R6).</summary>
    /// <remarks>This is independent of <see cref="WasLastRejected"/>.</remarks>
    bool IsLastRetried { get; }

    /// <summary>The size of the part of a rejected operation's answer that is equal on all nodes and in all releases.</summary>
    int ResultBytesOf(ReadOnlyMemory<byte> answer);

    /// <summary>
    /// An answer without what may differ between nodes. Snapshots keep this form, because a transfer may continue from another node.
    /// </summary>
    ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer);
}
