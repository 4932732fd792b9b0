using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The plugins of Akka.Persistence that keep the journals and snapshots of an actor system's roles. Empty names stand for the system's
/// default plugins.
/// </summary>
/// <remarks>A node in a host's own actor system has a disk of its own by this, and the host's persistent actors keep theirs.</remarks>
internal sealed class PersistencePlugins : IExtension
{
    private sealed class Id : ExtensionIdProvider<PersistencePlugins>
    {
        public override PersistencePlugins CreateExtension(ExtendedActorSystem system) => new();
    }

    /// <summary>The journal's plugin.</summary>
    public string Journal { get; private set; } = "";

    /// <summary>The snapshot store's plugin.</summary>
    public string Snapshots { get; private set; } = "";

    /// <summary>The actor that checks each request to external stores. A new disk gets a new one.</summary>
    public IActorRef Guard { get; set; } = ActorRefs.Nobody;

    /// <summary>The plugins of an actor system.</summary>
    public static PersistencePlugins Of(ActorSystem system) => system.WithExtension<PersistencePlugins, Id>();

    /// <summary>The snapshot store of an actor system's roles.</summary>
    public static IActorRef SnapshotStoreOf(ActorSystem system) =>
        Persistence.Instance.Apply(system).SnapshotStoreFor(Of(system).Snapshots);

    public void Deconstruct(out string journal, out string snapshots) => (journal, snapshots) = (Journal, Snapshots);

    /// <summary>Sets the plugins, before any role starts.</summary>
    public void Are(string journal, string snapshots) => (Journal, Snapshots) = (journal, snapshots);
}
