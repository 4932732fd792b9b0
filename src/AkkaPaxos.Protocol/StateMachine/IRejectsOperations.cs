namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine that can reject an operation, or roll it back. Log readers do not see such an operation, and replicas do not compare its
/// answer, which may quote an exception message that differs between releases.
/// </summary>
internal interface IRejectsOperations
{
    /// <summary>What the latest operation did, apart from its answer.</summary>
    OperationOutcome Last { get; }

    /// <summary>The size of the part of a rejected operation's answer that is equal on all nodes and in all releases.</summary>
    int ResultBytesOf(ReadOnlyMemory<byte> answer);

    /// <summary>
    /// An answer without what may differ between nodes. Snapshots keep this form, because a transfer may continue from another node.
    /// </summary>
    ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer);
}

/// <param name="IsRejected">Whether the operation was rejected or rolled back.</param>
/// <param name="IsRetried">Whether it had no effect and the library submits it again, so that its successors must wait (R6).</param>
/// <param name="Growth">The bytes that it added to the state. Replicas must agree on them, as on a result.</param>
/// <param name="Entity">The entity that it addressed; empty if there are no entities, and null if it was no command.</param>
internal readonly record struct OperationOutcome(bool IsRejected, bool IsRetried, long Growth, string? Entity)
{
    /// <summary>The outcome of every operation of a state machine that reports none.</summary>
    public static OperationOutcome Ordinary => new(IsRejected: false, IsRetried: false, Growth: 0, Entity: "");
}
