using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Creates a custom role, and keeps it from forgetting its votes, which the standard roles ensure themselves.</summary>
internal sealed class CustomRoleProducer(Props role, RoleContext context, ActorSystem system, bool hasLogReplica) : IIndirectActorProducer
{
    public Type ActorType => role.Type;

    /// <exception cref="InvariantViolationException">The members are fixed, and this one has lost its disk.</exception>
    public ActorBase Produce()
    {
        if (hasLogReplica && !context.Membership.Founding.Latest.Counts(context.Self, context.Disk))
            throw new InvariantViolationException("M2", $"node {context.Self} does not have the disk that it joined the cluster with, and "
                + "its custom replica cannot admit a new one; restore its latest data directory, or leave the node stopped");
        var actor = role.NewActor();
        // Other variants may have events in the host's journal, unless that is in memory.
        if (actor is Eventsourced persistent && (hasLogReplica || Durability.IsAkkasDefault(system.Settings.Config)))
            UseStoresOfNode(persistent);
        return actor;
    }

    public void Release(ActorBase actor)
    {
    }

    private void UseStoresOfNode(Eventsourced actor)
    {
        if (!string.IsNullOrEmpty(actor.JournalPluginId)) return;
        var (journal, snapshots) = PersistencePlugins.Of(system);
        SetJournal(actor, journal);
        if (string.IsNullOrEmpty(actor.SnapshotPluginId)) SetSnapshotStore(actor, snapshots);
    }

    // Both setters are protected.
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_JournalPluginId")]
    private static extern void SetJournal(Eventsourced actor, string plugin);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_SnapshotPluginId")]
    private static extern void SetSnapshotStore(Eventsourced actor, string plugin);
}
