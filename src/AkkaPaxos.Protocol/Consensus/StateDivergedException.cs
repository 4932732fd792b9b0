namespace AkkaPaxos.Consensus;

/// <summary>
/// This replica's state differs from a majority's at the same slot (R3), because of faulty memory or storage, or a nondeterministic state
/// machine. This replica must stop serving; the others can continue.
/// </summary>
/// <param name="message">What was found, and where.</param>
public sealed class StateDivergedException(string message) : InvariantViolationException("R3", message);
