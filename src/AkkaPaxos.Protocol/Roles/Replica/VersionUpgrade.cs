using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The part of a replica that submits an upgrade record once the cluster allows a higher version of the state machine
/// (<see cref="IVersionedStateMachine"/>).
/// </summary>
/// <remarks>
/// The record takes the path of a client's command to the leader's replica. Any replica submits it, because under a partial partition the
/// leader may not be the one that reaches every member.
/// </remarks>
internal sealed class VersionUpgrade(RoleContext context, DecisionLog log, Leadership leadership, Requests requests, ILoggingAdapter logger)
{
    private int _logged = 1;

    /// <summary>Whether an upgrade is imminent, so that client calls wait for it.</summary>
    /// <remarks>A stored log may end at a revision that is too old to serve calls, and a new group should begin with the latest.</remarks>
    public bool IsAwaited => Target().Version > Version.Attempted || IsRevisionDue;

    /// <summary>Why the group is not at the version of this release, if an upgrade failed; otherwise null.</summary>
    public string? Warning => Version.Failure is { } failure && Version.Supported >= Version.Attempted
        ? $"{failure.OneLine()}; the group stays at version {Version.Current} until every member runs a fix with version "
            + $"{Version.Attempted + 1} or higher"
        : null;

    private GroupVersion Version => log.State.GroupVersion;

    private bool IsRevisionDue =>
        context.Membership.UsesStamps && Version.Revision < Version.Revisions.Latest && Version.Revision < CommonRevision;

    private int CommonRevision =>
        context.Membership.Version.Common >= ClusterVersion.Current ? Version.Revisions.Latest : Version.Revisions.Required;

    /// <summary>Queues the upgrade records that are due, and logs the outcome of earlier ones.</summary>
    /// <param name="isRecovering">Whether the replica is still recovering its state.</param>
    /// <returns>Whether there is a record to propose.</returns>
    public bool SubmitIfDue(bool isRecovering)
    {
        // A release that cannot reproduce the log must be rolled back, which an upgrade record would prevent.
        if (isRecovering || log.IsReplaying || log.Doubt is not null) return false;
        context.Host.OnLogVerified();
        if (_logged < Version.Attempted) LogOutcome();
        if (!leadership.IsLed) return false;
        // A group with a revision is no longer new, so a new one gets both records together.
        var (target, isPartial) = Target();
        if (isPartial && target > Version.Attempted) return false;
        var isRevising = IsRevisionDue;
        if (isRevising) requests.Add(ControlRecord.Revision(CommonRevision), ActorRefs.Nobody, default);
        if (target <= Version.Attempted) return isRevising;
        var verifies = context.Settings.VerifyValues && (isRevising || Version.Revision > 0);
        requests.Add(ControlRecord.Upgrade(target, verifies), ActorRefs.Nobody, default);
        return true;
    }

    private (int Version, bool IsPartial) Target()
    {
        if (Version.Supported <= Version.Attempted) return (Version.Supported, false);
        var (common, isPartial) = context.Host.CommonVersion(isNew: log.State.IsUnused && Version is { Attempted: 1, Revision: 0 });
        return (Math.Min(common, Version.Supported), isPartial);
    }

    private void LogOutcome()
    {
        _logged = Version.Attempted;
        if (Warning is { } warning) logger.Error(Version.Failure!.InnerException, "group {0}: {1}", context.Group, warning);
        else logger.Info("group {0} is at version {1} of its state machine", context.Group, Version.Current);
    }
}
