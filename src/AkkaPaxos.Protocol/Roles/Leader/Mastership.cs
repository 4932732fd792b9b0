using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Makes an active leader's node the master (Paxos Made Live 5.2) while it holds a <see cref="LeaderLease"/> and its replica has executed
/// everything that was chosen under earlier leaders.
/// </summary>
/// <remarks>
/// Invariant: no two nodes are the master at the same time (E3). A lease binds only the acceptors that granted it, and another
/// configuration's acceptors could adopt another ballot. So mastership ends before a reconfiguration is proposed, until that takes effect.
/// </remarks>
/// <param name="context">The node's context.</param>
internal sealed class Mastership(RoleContext context)
{
    private long _awaited; // the replica must execute this slot first
    private Executed _replica = new(1); // the local replica's last report

    /// <summary>Whether the application wants a master, so that the leader must renew its lease at each tick.</summary>
    public bool IsWanted => context.Master.IsWanted;

    /// <summary>Records the local replica's position.</summary>
    public void OnExecuted(Executed executed) => _replica = executed;

    /// <summary>Ends mastership until a slot is executed, because it may hold a reconfiguration or an earlier leader's value.</summary>
    public void SuspendUntilExecuted(long slot)
    {
        _awaited = Math.Max(_awaited, slot);
        context.Master.End();
    }

    /// <summary>Extends mastership to the end of the active leader's lease, if the replica has caught up.</summary>
    public void Renew(Ballot ballot, LeaderLease lease)
    {
        var members = context.Membership.History;
        if (IsWanted && _replica.Epoch == ballot.Epoch && _replica.SlotOut > _awaited && _replica.SlotOut >= members.LatestFrom
            && lease.Until(members.Latest) is { } until) context.Master.Renew(ballot.Epoch, until);
    }

    /// <summary>Ends mastership, because the leader's ballot has ended.</summary>
    public void End()
    {
        _awaited = 0;
        context.Master.End();
    }
}
