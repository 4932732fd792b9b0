namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that can reject an operation, or roll it back. Log readers do not see such an operation, and replicas do not compare its
/// answer, which may quote an exception message that differs between releases.
/// </summary>
internal interface IRejectsOperations
{
    /// <summary>Whether the latest operation was rejected.</summary>
    bool WasLastRejected { get; }

    /// <summary>
    /// An answer without what may differ between nodes. Snapshots keep this form, because a transfer may continue from another node.
    /// </summary>
    ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer);
}
