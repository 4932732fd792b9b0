namespace AkkaPaxos.Consensus;

/// <summary>Tells a group's history from one that a recovery or roll-back has replaced, and whose slots and numbers it reuses.</summary>
/// <remarks>
/// An election raises the round by about one, and a recovery by <see cref="SkippedRounds"/>. So any recent epoch identifies a history,
/// and a caller that keeps a position in a group keeps such an epoch with it.
/// </remarks>
internal static class History
{
    public const long SkippedRounds = 1_000_000;

    /// <summary>Whether a recovery lies before an epoch.</summary>
    public static bool IsRecovered(long epoch) => Ballot.OfEpoch(epoch).Round >= SkippedRounds;

    /// <summary>Whether no recovery lies between two epochs. 0 stands for an unknown epoch, which matches any.</summary>
    public static bool IsSame(long epoch, long other) =>
        epoch == 0 || other == 0 || Math.Abs(Ballot.OfEpoch(epoch).Round - Ballot.OfEpoch(other).Round) < SkippedRounds / 2;
}
