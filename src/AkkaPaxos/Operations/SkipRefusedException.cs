namespace AkkaPaxos;

/// <summary>An operation was not skipped, and nothing was changed.</summary>
/// <param name="message">The reason and the remedy, in one line.</param>
public sealed class SkipRefusedException(string message) : PaxosException(message);
