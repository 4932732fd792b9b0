namespace AkkaPaxos.StateMachine;

/// <summary>A state machine whose state counts against the node's memory budget.</summary>
internal interface IReportsMemory
{
    /// <summary>An estimate of the bytes that the state takes on the heap.</summary>
    long MemoryBytes { get; }
}
