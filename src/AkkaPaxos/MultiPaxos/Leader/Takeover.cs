using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// When a leader that hears another one takes over from it, as its own node has the higher priority (<c>akkapaxos.leader.priority</c>;
/// OmniPaxos). What follows is a planned move, like one that an operator asks for.
/// </summary>
/// <remarks>
/// An attempt that fails ends the other one's ballot for nothing. So the node must have caught up for a while, and a quorum of acceptors
/// must answer it. Each attempt also doubles the time until the next one, unless the node has kept the lead for as long.
/// </remarks>
/// <param name="context">The node's.</param>
internal sealed class Takeover(RoleContext context)
{
    // In heartbeat intervals.
    private const long ShortestPause = 20;
    private const long LongestPause = 20_000;

    private long _pause = ShortestPause;
    private long _heard; // heartbeats since the node had caught up with a leader of lower priority
    private long _led; // ticks since the last attempt in which this leader was active

    /// <summary>Whether another node has a higher priority than this one.</summary>
    public bool IsAwaited => context.Membership.Latest.Voters.Any(v => context.Membership.PriorityOf(v) > context.Settings.LeaderPriority);

    /// <summary>What this leader says where another node has a higher priority: how far that one has to be.</summary>
    public Heartbeat Say(Heartbeat heartbeat, long slotOut) => IsAwaited ? heartbeat with { Executed = slotOut - 1 } : heartbeat;

    /// <summary>The active leader of another node is heard.</summary>
    /// <param name="heartbeat">What it says.</param>
    /// <param name="slotOut">The slotOut of the replica beside this leader.</param>
    /// <returns>Whether acceptors are to be asked whether they answer: again and again until they do.</returns>
    public bool IsDue(Heartbeat heartbeat, long slotOut)
    {
        if (heartbeat.Executed == 0) return false; // an acceptor's, or of an earlier release
        var isWanted = context.Settings.LeaderPriority > context.Membership.PriorityOf(heartbeat.Ballot.Leader)
            && heartbeat.Executed < slotOut + context.Window;
        _heard = isWanted ? _heard + 1 : 0;
        return _heard >= _pause && _heard % ShortestPause == 0;
    }

    /// <summary>A quorum of acceptors has answered.</summary>
    /// <returns>Whether to lead now.</returns>
    public bool Begin()
    {
        if (_heard < _pause) return false;
        (_heard, _led, _pause) = (0, 0, Math.Min(2 * _pause, LongestPause));
        return true;
    }

    /// <summary>A heartbeat interval has passed in which this leader was active.</summary>
    public void Leads()
    {
        if (++_led == _pause) _pause = ShortestPause;
    }
}
