using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// When an active leader makes its node the master (Paxos Made Live 5.2): while it has a <see cref="LeaderLease"/>, and its replica has
/// executed all that earlier leaders had decided.
/// </summary>
/// <remarks>
/// Invariant: no two nodes are the master at one time (E3). A lease binds only the acceptors that granted it, and another configuration's
/// acceptors could adopt another ballot. So the node is no master from before it asks for a change of the members until that governs.
/// </remarks>
/// <param name="context">The node's.</param>
internal sealed class Mastership(RoleContext context)
{
    private long _awaited; // the replica has to execute this slot first

    /// <summary>Whether the leader is to renew its lease at each tick.</summary>
    public bool IsWanted => context.Master.IsWanted;

    /// <summary>What the replica beside the leader said last.</summary>
    public Executed Replica { private get; set; } = new(1);

    /// <summary>The node is no master before a slot is executed, which may change the members or hold what others decided.</summary>
    public void Await(long slot)
    {
        _awaited = Math.Max(_awaited, slot);
        context.Master.End();
    }

    /// <summary>Acceptors have answered the active leader, and may have made its lease longer.</summary>
    public void Renew(Ballot ballot, LeaderLease lease)
    {
        var members = context.Membership.History;
        if (IsWanted && Replica.Epoch == ballot.Epoch && Replica.SlotOut > _awaited && Replica.SlotOut >= members.LatestFrom
            && lease.Until(members.Latest) is { } until) context.Master.Renew(ballot.Epoch, until);
    }

    /// <summary>The leader's ballot is given up.</summary>
    public void End()
    {
        _awaited = 0;
        context.Master.End();
    }
}
