using Akka.Event;
using Akka.Persistence;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// A role with a journal of its own, where it keeps what it must not forget: an acceptor its promises and pvalues, a leader its round. It
/// takes no snapshots of its journal.
/// </summary>
public abstract class JournaledRole : UntypedPersistentActor
{
    private protected JournaledRole(RoleContext context, string role)
    {
        Link = new RoleLink(Context, context, role);
        Journal = new RoleJournal(Context, context);
        PersistenceId = context.PersistenceId(role);
        // Recovery starts a snapshot store even if it loads nothing, and Akka's default one creates a directory.
        var plugins = PersistencePlugins.Of(Context.System);
        (JournalPluginId, SnapshotPluginId) = (plugins.Journal, plugins.Snapshots);
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <summary>The role takes no snapshots, so its recovery looks for none.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    /// <summary>The way by which the role sends.</summary>
    private protected RoleLink Link { get; }

    /// <summary>The role's view of its journal, which its node sees too. No role needs Akka's own reference by this name.</summary>
    private protected new RoleJournal Journal { get; }

    /// <summary>Deletes the entries before one.</summary>
    private protected void DeleteBefore(long sequenceNr)
    {
        if (sequenceNr > 1) DeleteMessages(sequenceNr - 1);
    }

    /// <inheritdoc/>
    protected override void Unhandled(object message)
    {
        if (message is DeleteMessagesFailure m)
            Log.Warning("{0}: journal entries up to {1} cannot be deleted: {2}; the next deletion will retry",
                PersistenceId, m.ToSequenceNr, m.Cause.OneLine());
        else if (message is not DeleteMessagesSuccess) base.Unhandled(message);
    }

    // ---- a journal that fails: the role never speaks of what may not be on disk ----

    /// <inheritdoc/>
    // Akka.Persistence stops the role after this.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Journal.WriteFailed(cause);

    /// <inheritdoc/>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        Journal.WriteFailed(cause);
        // After a rejection Akka.Persistence would let the role go on, and what it says later would tell of an event that is not there.
        Context.Stop(Self);
    }

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null) => Link.TellRecoveryFailed(Log, reason);
}
