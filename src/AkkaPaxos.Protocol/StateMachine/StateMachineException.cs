using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// The state machine threw while executing a slot. The replica stops, because a retry would fail the same way.
/// </summary>
/// <param name="slot">The slot being executed.</param>
/// <param name="cause">What the application threw.</param>
public sealed class StateMachineException(long slot, Exception cause)
    : Exception($"the state machine failed in slot {slot}: {cause.GetType().Name}: {cause.Message}", cause)
{
    /// <summary>The slot being executed.</summary>
    public long Slot { get; } = slot;

    /// <summary>The command for which <c>Apply</c> threw; null if another method did.</summary>
    internal CommandId? Command => Call?.Operation?.Command;

    /// <summary>What was running.</summary>
    internal RunningCall? Call { get; init; }
}

/// <summary>A snapshot was not saved. The log is kept, so nothing is lost.</summary>
/// <param name="message">The cause, in one line.</param>
/// <param name="cause">What the state machine or the disk threw, if anything.</param>
public sealed class SnapshotFailedException(string message, Exception? cause = null) : Exception(message, cause);
