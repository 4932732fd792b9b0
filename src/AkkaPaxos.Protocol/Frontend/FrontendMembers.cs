using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Turns membership changes into values for an <see cref="IReconfigurableReplica"/>, by the standard replica's rules.</summary>
/// <remarks>Any node may propose a change, because a configuration takes effect only if it directly follows the latest.</remarks>
internal sealed class FrontendMembers(IActorContext actor, RoleContext context, FrontendState log)
{
    private readonly Reconfigurations _changes = new WithUnusedIds(context, log) { Clock = actor.System.Scheduler };

    /// <summary>Whether a change waits to be proposed or executed.</summary>
    public bool IsPending => _changes.IsWaiting || _changes.Proposed is not null;

    /// <summary>Whether a configuration is decided, but does not govern until more slots are.</summary>
    public bool MustFillWindow => log.State.Configurations.LatestFrom > log.State.SlotOut;

    /// <summary>The value of the change that is in flight; null if there is none.</summary>
    public Value? Proposed => _changes.Proposed is { } configuration ? Value.Reconfiguration(configuration) : null;

    public void Add(Reconfigure request, bool hasLeader)
    {
        if (hasLeader) _changes.Add(request, actor.Sender);
        else actor.Sender.Tell(new Reconfigured(Reconfigured.Unled, null), actor.Self);
    }

    /// <summary>Takes the next change to propose; null if none is ready.</summary>
    public Value? TakeNext() => _changes.TakeNext() is null ? null : Proposed;

    public void OnProgress(Progress peer) => _changes.Heard(peer);

    public void OnExecuted() => _changes.Executed();

    /// <summary>Drops the changes, which could otherwise take effect long after their clients have given up.</summary>
    public void OnNewLeader() => _changes.GiveUp();

    // A leader that lags behind a node's removal may still ask it to vote, and the node may have lost its disk since (M2). A change is
    // judged when it is proposed, because it may have waited behind that removal.
    private sealed class WithUnusedIds(RoleContext context, FrontendState log) : Reconfigurations(context, log)
    {
        private readonly Membership _membership = context.Membership;

        protected override Reconfigured? Objection(Reconfigure what, Configuration next) =>
            what.Changes.FirstOrDefault(ReusesId) is { Node: var node }
                ? new($"{Reconfigured.Unsupported}node {node} may have been a member, and this protocol could not tell its new votes from "
                    + $"its old ones; add it with an unused id, above {_membership.HighestId}, and an empty data directory", null)
                : base.Objection(what, next);

        private bool ReusesId(MemberChange change) =>
            change.Kind == MemberChangeKind.Add && (Decided.FindLast(change.Node) is not null || _membership.MayHaveUsed(change.Node));
    }
}
