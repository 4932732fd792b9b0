namespace AkkaPaxos.StateMachine;

/// <summary>A state machine that knows which entity an operation addresses.</summary>
internal interface IDescribesOperations
{
    /// <summary>The entity of the latest operation; empty if there are no entities, and null if the operation was no command.</summary>
    string? LastEntity { get; }

    /// <summary>A short form of an operation; null unless it is a command of this entity. Any thread may call it.</summary>
    byte[]? Summarize(ReadOnlySpan<byte> operation, string entity);
}
