using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Decides when a node takes over from a live leader of lower priority (<c>akkapaxos.leader.priority</c>; OmniPaxos). What follows is a
/// planned transfer, like one that an operator requests.
/// </summary>
/// <remarks>
/// A failed attempt ends the other leader's ballot for nothing. So the node must have been caught up for a while, and must reach a quorum
/// of acceptors. Each attempt doubles the pause before the next, unless the node then stays the leader for that long.
/// </remarks>
/// <param name="context">The node's context.</param>
internal sealed class Takeover(RoleContext context)
{
    // In heartbeat intervals.
    private const long MinPause = 20;
    private const long MaxPause = 20_000;

    private long _pause = MinPause;
    private long _heartbeats; // received since the node caught up with a leader of lower priority
    private long _activeTicks; // since the last attempt

    /// <summary>Whether another voter has a higher priority, and so is expected to take over from this node.</summary>
    /// <remarks>A node that is down is not expected. Its return wakes the group.</remarks>
    public bool IsAwaited => context.Membership.Latest.Voters.Any(v => context.Membership.PriorityOf(v) > context.Settings.LeaderPriority
        && !(context.Ticks.MayQuiesce && context.LivePeers?.Contains(v) == false));

    /// <summary>Adds the local replica's position to a heartbeat if a takeover is awaited: the other node must catch up to it.</summary>
    public Heartbeat WithProgress(Heartbeat heartbeat, long slotOut) => IsAwaited ? heartbeat with { Executed = slotOut - 1 } : heartbeat;

    /// <summary>Counts a heartbeat of another node's active leader.</summary>
    /// <param name="heartbeat">The heartbeat.</param>
    /// <param name="slotOut">The local replica's slotOut.</param>
    /// <returns>Whether to probe the acceptors now. This recurs until they answer.</returns>
    public bool CountHeartbeat(Heartbeat heartbeat, long slotOut)
    {
        if (heartbeat.Executed == 0) return false; // sent by an acceptor, or by an earlier release
        var isWanted = context.Settings.LeaderPriority > context.Membership.PriorityOf(heartbeat.Ballot.Leader)
            && heartbeat.Executed < slotOut + context.Window;
        _heartbeats = isWanted ? _heartbeats + 1 : 0;
        return _heartbeats >= _pause && _heartbeats % MinPause == 0;
    }

    /// <summary>Begins an attempt if one is due. Call it when a quorum of acceptors has answered.</summary>
    /// <returns>Whether to try to lead now.</returns>
    public bool TryBegin()
    {
        if (_heartbeats < _pause) return false;
        (_heartbeats, _activeTicks, _pause) = (0, 0, Math.Min(2 * _pause, MaxPause));
        return true;
    }

    /// <summary>Counts a heartbeat interval in which this leader was active.</summary>
    public void CountActiveTick()
    {
        if (++_activeTicks == _pause) _pause = MinPause;
    }
}
