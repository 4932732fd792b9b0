using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The part of a replica that follows the <see cref="SkipAgreement"/>: it submits and logs skip records.</summary>
internal sealed class SkipRecords(RoleContext context, DecisionLog log, Requests requests, ILoggingAdapter logger)
{
    private int? _logged;

    /// <summary>Throws if the replica's state contradicts what the members have agreed on.</summary>
    /// <exception cref="InvariantViolationException">U1: the other members have skipped a command that this replica executed.</exception>
    /// <exception cref="OperationCanceledException">A provisional skip has lost, so the replica must restart.</exception>
    public void ThrowIfContradicted()
    {
        _logged ??= log.State.Skips.Recorded.Count;
        if (context.Skips.FindConflict(context.Self, context.Membership.Latest) is { } conflict)
            throw new InvariantViolationException("U1", $"the group has skipped operation {conflict.Command} in slot {conflict.Slot}, but "
                + "this node executed it, and may have acknowledged it and later ones; its data directory has the only copy of those "
                + "results, so keep it, and start the node with an empty one to rejoin");
        if (log.State.Skips.Provisional.Count == 0) return;
        foreach (var skip in log.State.Skips.Provisional)
            if (!context.Skips.Includes(skip))
                throw new OperationCanceledException($"the skip in slot {skip.Slot} was abandoned: another member executed the operation");
    }

    /// <summary>Queues the records of approved skips, and logs those that were executed.</summary>
    /// <returns>Whether there is a record to propose.</returns>
    public bool SubmitIfDue()
    {
        var skips = log.State.Skips;
        for (; _logged < skips.Recorded.Count; _logged++)
            logger.Warning("group {0} has skipped operation {1} in slot {2} on an operator's request", context.Group,
                skips.Recorded[_logged.Value].Command, skips.Recorded[_logged.Value].Slot);
        if (skips.Provisional.Count == 0) return false;
        var approved = skips.Provisional.Where(context.Skips.IsApproved).ToList();
        foreach (var skip in approved) requests.Add(skip.ToRecord(), ActorRefs.Nobody, default);
        return approved.Count > 0;
    }
}
