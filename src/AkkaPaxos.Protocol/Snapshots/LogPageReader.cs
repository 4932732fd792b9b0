using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Answers one <see cref="CatchUp"/> from the log that is retained for state transfers, in its parent's name, and stops. If this node does
/// not have the slot, it sends its parent <see cref="Missing"/> instead.
/// </summary>
/// <param name="replica">The persistence id of the replica whose log it is.</param>
/// <param name="acceptor">
/// The local acceptor. After a crash, only it has the slots that a checkpoint has committed before their pages were saved.
/// </param>
/// <param name="request">The request.</param>
/// <param name="asker">Its sender.</param>
internal sealed class LogPageReader(string replica, IActorRef acceptor, CatchUp request, IActorRef asker) : UntypedActor
{
    private static readonly TimeSpan AcceptorTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The requested slot is not on this node, or cannot be read.</summary>
    internal sealed record Missing(CatchUp Request, IActorRef Asker) : INodeMessage;

    /// <inheritdoc/>
    protected override void PreStart() => PersistencePlugins.SnapshotStoreOf(Context.System).Tell(
        new LoadSnapshot(SavedDecisions.PersistenceId(replica), new SnapshotSelectionCriteria(request.FromSlot), request.FromSlot), Self);

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // The store returns the last page that starts at or before the slot.
            case LoadSnapshotResult { Snapshot.Snapshot: SavedDecisions { Entries: [.., var last] } page }
                when last.Slot >= request.FromSlot:
                asker.Tell(new Decisions([.. page.Entries.SkipWhile(d => d.Slot < request.FromSlot)]), Context.Parent);
                break;
            case LoadSnapshotResult or LoadSnapshotFailed when !acceptor.IsNobody():
                Context.SetReceiveTimeout(AcceptorTimeout);
                acceptor.Tell(new Recall(request.FromSlot), Self);
                return;
            case Recalled { Entries.Count: > 0 } recalled: asker.Tell(new Decisions(recalled.Entries), Context.Parent); break;
            default: Context.Parent.Tell(new Missing(request, asker), Self); break;
        }
        Context.Stop(Self);
    }
}
