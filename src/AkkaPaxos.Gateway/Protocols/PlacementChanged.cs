namespace AkkaPaxos.Gateway;

/// <summary>The answer to a change of the placement.</summary>
/// <param name="Message">What has happened, in one line.</param>
internal sealed record PlacementChanged(string Message);
