namespace AkkaPaxos.StateMachine;

/// <summary>
/// An operation's position in the log, with the epoch and time from the leader that first proposed it. A state machine can depend on these
/// values: they are the same on every node, and after a restart.
/// </summary>
/// <param name="Slot">The slot. All operations of a batch share it.</param>
/// <param name="Epoch">
/// A number that is unique to one leadership and never decreases along the log. 0 in slots without a stamp: those of
/// the earliest logs, and of scenarios.
/// </param>
/// <param name="Time">
/// The leader's clock, in millisecond precision. It never decreases along the log, and pauses while a new leader's clock is behind. The
/// Unix epoch if the log has no time yet. Only an operator can set it back, with <c>akkapaxos reset-time</c>.
/// </param>
public readonly record struct AppliedAt(long Slot, long Epoch, DateTimeOffset Time)
{
    /// <summary>The group's version of the state machine; 1 until an <see cref="IVersionedStateMachine"/> is upgraded.</summary>
    public int Version { get => field + 1; init => field = value - 1; } // so that the default is 1

    /// <inheritdoc cref="GroupVersion.Revision"/>
    internal int Revision { get; init; }

    /// <summary>In a query, the answering node's clock in Unix milliseconds; otherwise 0.</summary>
    internal long NowMs { get; init; }

    /// <summary>In an upgrade, the setting <c>akkapaxos.verify-values</c> of the node that submitted its record.</summary>
    internal bool VerifiesUpgrade { get; init; }
}
