namespace AkkaPaxos.StateMachine;

/// <summary>A state machine whose state counts against the node's memory budget.</summary>
internal interface IReportsMemory
{
    /// <summary>An estimate of the bytes that the state takes on the heap.</summary>
    long MemoryBytes { get; }
}

/// <summary>A state machine whose operations may grow its state by far more than their own size.</summary>
internal interface IReportsGrowth
{
    /// <summary>The bytes that the latest operation added to the state. Replicas must agree on it, as on a result.</summary>
    long LastGrowth { get; }
}
