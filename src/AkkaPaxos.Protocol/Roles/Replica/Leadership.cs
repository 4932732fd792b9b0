using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A replica's view of which node leads and how to reach it, as the local leader reports (<see cref="LeaderChanged"/>).</summary>
/// <param name="self">The replica's node.</param>
internal sealed class Leadership(NodeId self)
{
    /// <summary>The highest ballot that the local leader knows of.</summary>
    public Ballot Ballot { get; private set; } = Ballot.Bottom;

    /// <summary>Whether that ballot's leader is active.</summary>
    public bool IsLed { get; private set; }

    /// <summary>That ballot's node.</summary>
    public NodeId Leader => Ballot.Leader;

    /// <summary>The node that relays messages to the leader; <see cref="NodeId.None"/> if this node reaches it directly.</summary>
    public NodeId Via { get; private set; }

    /// <summary>Whether there is an active leader that this node does not reach directly.</summary>
    public bool IsRelayed => IsLed && Via != NodeId.None;

    /// <summary>The node to which messages for the leader are sent.</summary>
    public NodeId NextHop => Via == NodeId.None ? Leader : Via;

    /// <summary>Whether the replica's own node leads.</summary>
    public bool IsHere => IsLed && Leader == self;

    /// <summary>The highest round whose ballot is known to have been adopted by a quorum.</summary>
    public long Round { get; private set; }

    /// <summary>Applies the local leader's report.</summary>
    /// <returns>Whether there is an active leader now that is new, or that is reached by a new route.</returns>
    public bool Update(LeaderChanged changed)
    {
        var isNew = changed.Ballot.Leader != Leader || changed.Via != Via || !IsLed;
        (Ballot, IsLed, Via) = (changed.Ballot, changed.IsActive, changed.Via);
        if (IsLed) ObserveRound(Ballot.Round);
        return IsLed && isNew;
    }

    /// <summary>Records that a leader has been active in this round.</summary>
    public void ObserveRound(long round) => Round = Math.Max(Round, round);
}
