namespace AkkaPaxos.Consensus;

/// <summary>A node's id: positive, unique in its cluster, and stable across restarts. 0 means no node.</summary>
/// <param name="Value">The number itself.</param>
public readonly record struct NodeId(int Value) : IComparable<NodeId>
{
    /// <summary>No node: the leader of <see cref="Ballot.Bottom"/>.</summary>
    public static readonly NodeId None = default;

    /// <inheritdoc/>
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    /// <summary>The bare number, as logs and paths show it.</summary>
    public override string ToString() => Value.ToString();
}

/// <summary>
/// A ballot number (PMMC 2.2). Ballots are ordered by round, and within a round by the node that leads them, so that no two leaders share
/// one.
/// </summary>
/// <param name="Round">The round, from 1; 0 only in <see cref="Bottom"/>.</param>
/// <param name="Leader">The node whose leader uses this ballot.</param>
public readonly record struct Ballot(long Round, NodeId Leader) : IComparable<Ballot>
{
    /// <summary>
    /// PMMC's ⊥, which is lower than every ballot that a leader uses: the ballot of an acceptor that has promised nothing yet.
    /// </summary>
    public static readonly Ballot Bottom = default;

    private const long EpochsInRound = 10_000_000_000; // more than a node's number can be

    /// <summary>The highest round whose <see cref="Epoch"/> fits in a <see cref="long"/>.</summary>
    internal const long MaxRound = long.MaxValue / EpochsInRound - 1;

    /// <summary>
    /// The ballot as one number, in the order of ballots: the epoch that its leader begins. Two leaders may use one round, as neither has
    /// heard of the other, but never one epoch.
    /// </summary>
    internal long Epoch => Round * EpochsInRound + Leader.Value;

    /// <summary>The ballot whose leader has begun an epoch; <see cref="Bottom"/> for 0.</summary>
    internal static Ballot OfEpoch(long epoch) => new(epoch / EpochsInRound, new NodeId((int)(epoch % EpochsInRound)));

    /// <inheritdoc/>
    public int CompareTo(Ballot other)
    {
        var byRound = Round.CompareTo(other.Round);
        return byRound != 0 ? byRound : Leader.CompareTo(other.Leader);
    }

    /// <summary>Whether <paramref name="a"/> is the lower ballot.</summary>
    public static bool operator <(Ballot a, Ballot b) => a.CompareTo(b) < 0;

    /// <summary>Whether <paramref name="a"/> is the higher ballot.</summary>
    public static bool operator >(Ballot a, Ballot b) => a.CompareTo(b) > 0;

    /// <summary>Whether <paramref name="a"/> is not higher than <paramref name="b"/>.</summary>
    public static bool operator <=(Ballot a, Ballot b) => a.CompareTo(b) <= 0;

    /// <summary>Whether <paramref name="a"/> is not lower than <paramref name="b"/>.</summary>
    public static bool operator >=(Ballot a, Ballot b) => a.CompareTo(b) >= 0;

    /// <summary>Round and leader with a dot between: <c>4.5</c>.</summary>
    public override string ToString() => $"{Round}.{Leader}";
}
