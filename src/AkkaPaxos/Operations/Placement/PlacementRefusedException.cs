namespace AkkaPaxos;

/// <summary>A change of the placement was refused, and nothing was changed.</summary>
/// <param name="message">The reason and the remedy, in one line.</param>
public sealed class PlacementRefusedException(string message) : PaxosException(message);
