namespace AkkaPaxos.StateMachine;

/// <summary>A state machine that keeps parts of its operations instead of copying them.</summary>
/// <remarks>Only the replica calls it. User code that wraps such a state machine may reuse the buffers that it passes.</remarks>
internal interface IRetainsOperations
{
    /// <summary>Applies an operation that is part of a slot's value, and therefore never changes.</summary>
    ReadOnlyMemory<byte> ApplyAndRetain(ReadOnlyMemory<byte> operation);
}
