using Akka.Event;
using Akka.Persistence;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// A role with a journal of its own, where it keeps what it must not forget: an acceptor its promises and pvalues, a leader its round. It
/// takes no snapshots of its journal.
/// </summary>
/// <remarks>
/// A custom role derives from it so that the node reports its journal's stalls and failures, and restarts it after a failed write. Its
/// events should implement <see cref="ICustomRecord"/>.
/// </remarks>
public abstract class JournaledRole : UntypedPersistentActor
{
    /// <summary>Creates a role whose journal has the persistence id of <paramref name="role"/>, on its node's disk.</summary>
    protected JournaledRole(RoleContext context, string role)
    {
        Link = new RoleLink(Context, context, role);
        Journal = new RoleJournal(Context, context);
        PersistenceId = context.PersistenceId(role);
        // Recovery starts a snapshot store even if it loads nothing, and Akka's default one creates a directory.
        (JournalPluginId, SnapshotPluginId) = PersistencePlugins.Of(Context.System);
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <summary>The role takes no snapshots, so its recovery looks for none.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    /// <summary>Whether the role may write to its journal. After a failed write it pauses first.</summary>
    protected bool MayWrite => Journal.MayWrite;

    /// <summary>The way by which the role sends.</summary>
    private protected RoleLink Link { get; }

    /// <summary>The role's view of its journal, which its node sees too. No role needs Akka's own reference by this name.</summary>
    private protected new RoleJournal Journal { get; }

    /// <summary>Reports to the node that the role has read its journal. Call it on <see cref="RecoveryCompleted"/>.</summary>
    protected void ReportRecovered() => Journal.Recovered();

    /// <summary>Journals an event, and calls <paramref name="then"/> once it is durable. The node reports a write that hangs.</summary>
    protected void Write<TEvent>(TEvent @event, Action<TEvent> then)
    {
        Journal.Writes();
        PersistAsync(@event, e =>
        {
            Journal.Wrote();
            then(e);
        });
    }

    /// <summary>
    /// Called through <see cref="Unhandled"/> when the pause after a failed write ends. The node reports a failed journal until the next
    /// successful write, so a role that seldom writes should write something here.
    /// </summary>
    protected virtual void OnWritable()
    {
    }

    /// <summary>Deletes the entries before one.</summary>
    protected void DeleteBefore(long sequenceNr)
    {
        if (sequenceNr > 1) DeleteMessages(sequenceNr - 1);
    }

    /// <inheritdoc/>
    protected override void Unhandled(object message)
    {
        if (message is TryJournal) OnWritable();
        else if (message is DeleteMessagesFailure m)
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
