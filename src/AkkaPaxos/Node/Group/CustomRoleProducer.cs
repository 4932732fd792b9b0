using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Creates a custom role. A plain persistent actor gets the node's stores, because the host's may not be durable.</summary>
internal sealed class CustomRoleProducer(Props role, ActorSystem system, bool hasLogReplica) : IIndirectActorProducer
{
    public Type ActorType => role.Type;

    public ActorBase Produce()
    {
        var actor = role.NewActor();
        if (actor is not Eventsourced persistent) return actor;
        // Other variants may have events in the host's journal, unless that is in memory. A guard leads to that same journal (S3).
        var isGuarded = !PersistencePlugins.Of(system).Guard.IsNobody()
            && persistent.PersistenceId?.StartsWith("paxos-", StringComparison.Ordinal) == true;
        if (hasLogReplica || isGuarded || Durability.IsAkkasDefault(system.Settings.Config)) UseStoresOfNode(persistent);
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
